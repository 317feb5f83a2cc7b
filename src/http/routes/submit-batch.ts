/** The route that starts many runs of one compiled task. */
import * as z from 'zod';
import { jobFields } from '../../pipeline/jobs/job-fields.ts';
import { withJobOptions } from '../../pipeline/jobs/with-job-options.ts';
import { callerOf } from '../auth/guard.ts';
import { operation } from '../server/operation.ts';
import { runSpecSchema } from '../server/schemas.ts';
import {
  BATCH_DESCRIPTION,
  batchAnswerSchema,
  jobsSchema,
  startJobs,
} from '../submissions/job-batch.ts';

export const batchOperations = [
  operation('POST /api/v1/runs:batch', {
    summary: 'Submit several jobs of one task',
    role: 'runner',
    // The log commands that create the runs also add their audit entries.
    isAudited: false,
    description: BATCH_DESCRIPTION,
    isWrite: true,
    body: z.strictObject({ spec: runSpecSchema, jobs: jobsSchema }),
    answer: batchAnswerSchema,
    status: 202,
    hasOwnRoute: true,
    handle: ({ api }, { body: { spec, jobs }, request, write }) =>
      startJobs(request, spec, jobs, ({ requestKey, params, ...options }) => {
        const plain = { ...spec, params: { ...spec.params, ...params } };
        const run = withJobOptions(plain, jobFields(options), { name: spec.name, now: Date.now() });
        return api.submit(run, { ...write, requestKey, by: callerOf(request).actor });
      }),
  }),
];
