/** The route that starts many runs of one compiled task. */
import * as z from 'zod';
import { anyRequires } from '../../core/cell/spec/matching.ts';
import { TASK_EXPORT } from '../../core/cell/spec/task-modules.ts';
import { jobFields } from '../../pipeline/jobs/job-fields.ts';
import { jobSettingsOf, withJobOptions } from '../../pipeline/jobs/with-job-options.ts';
import { callerOf } from '../auth/guard.ts';
import { operation } from '../server/operation.ts';
import { CID_EXAMPLE, runSpecSchema } from '../server/schemas.ts';
import {
  BATCH_DESCRIPTION,
  batchAnswerSchema,
  jobsSchema,
  startJobs,
  type JobStarter,
} from '../submissions/job-batch.ts';
import type { SubmitOptions } from '../../runtime/api.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { isSkeinError } from '../../errors.ts';
import { assert } from '../../core/lib/assert.ts';
import type { RuntimeNodeApi } from '../../runtime/node-api.ts';
import { isTemplate } from '../../core/cell/spec/templates.ts';

const example = {
  spec: {
    name: 'mail',
    params: {},
    env: {},
    bundles: {
      [CID_EXAMPLE]: { kind: 'file', cid: CID_EXAMPLE, size: 40_000, name: 'jobs.ts', count: 1 },
    },
    modules: [
      {
        name: 'mail',
        needs: [],
        action: {
          type: 'bundle',
          bundle: CID_EXAMPLE,
          export: TASK_EXPORT,
          sourceName: './jobs.ts',
        },
        env: { _SKEIN_TASK: 'mail' },
        requires: anyRequires,
        timeoutMs: 60_000,
        retry: { attempts: 1, backoffMs: 5000, factor: 2, jitter: true, capMs: 300_000 },
        effectful: false,
        durationMs: 0,
      },
    ],
  },
  jobs: [{ requestKey: 'welcome-7', params: { input: '7' } }],
};

export const batchOperations = [
  operation('POST /api/v1/runs:batch', {
    summary: 'Submit several jobs of one task',
    role: 'runner',
    // The log commands that create the runs also add their audit entries.
    isAudited: false,
    description: BATCH_DESCRIPTION,
    isWrite: true,
    body: z.strictObject({ spec: runSpecSchema, jobs: jobsSchema }).meta({ examples: [example] }),
    answer: batchAnswerSchema,
    status: 202,
    hasOwnRoute: true,
    handle: ({ api }, { body: { spec, jobs }, request, write }) =>
      startJobs(
        request,
        spec,
        jobs,
        starterOf(api, spec, { ...write, by: callerOf(request).actor }),
      ),
  }),
];

function starterOf(api: RuntimeNodeApi, spec: RunSpec, sender: SubmitOptions): JobStarter {
  const start = { name: spec.name, now: Date.now() };
  const isShareable = isTemplate(spec.modules);
  return {
    settingsOf({ params, ...options }) {
      const settings = { ...params, ...jobSettingsOf(spec, jobFields(options), start) };
      return isShareable && (params?.input?.isWellFormed() ?? true) ? settings : undefined;
    },
    async together(jobs) {
      const outcomes = await api.submitJobs(spec, jobs, sender);
      return outcomes.map((one) => {
        if (one === undefined || isSkeinError(one)) return one;
        assert(one.type === 'run', 'only a trigger skips a job');
        return { runId: one.runId, duplicate: one.duplicate };
      });
    },
    alone({ requestKey, params, ...options }) {
      const plain = { ...spec, params: { ...spec.params, ...params } };
      return api.submit(withJobOptions(plain, jobFields(options), start), {
        ...sender,
        requestKey,
      });
    },
  };
}
