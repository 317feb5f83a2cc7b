/** Reruns one finished run for an HTTP request. */
import type { FastifyRequest } from 'fastify';
import type * as z from 'zod';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { SubmitAnswer, WriteOptions } from '../../runtime/api.ts';
import { callerOf } from '../auth/guard.ts';
import type { rerunBodySchema } from '../server/schemas.ts';
import type { Services } from '../server/services.ts';
import { orPlainNumbers } from '../../pipeline/params/plain-numbers.ts';
import { readSubmission } from './read.ts';
import { rerunSubmission } from '../../io/submissions/run-origin.ts';
import { plainParamsOf } from '../server/json-body.ts';
import { hasSameModules, outdatedRun } from '../../io/submissions/share-reruns.ts';
import { decodeSpec } from '../../protocol/spec-codec.ts';
import { withLimitsOf } from '../../pipeline/jobs/with-job-options.ts';
import { submittedTaskOf } from '../../core/cell/spec/submitted-task.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';

export type RerunBody = NonNullable<z.output<typeof rerunBodySchema>> & {
  readonly keepsDueTime?: boolean;
};

/** @returns With `repaired`, the earlier repair that has made the rerun unnecessary. */
export async function rerunRun(
  services: Services,
  request: FastifyRequest,
  run: string,
  body: RerunBody,
  write: WriteOptions,
): Promise<SubmitAnswer & { readonly repaired?: string }> {
  const { params, skipRepaired = false, ...options } = body;
  if (skipRepaired && params !== undefined)
    throw new SkeinError(
      'REQUEST_INVALID',
      '`params` cannot be combined with `skipRepaired`, because a run with other parameters repairs nothing',
    );
  const submission = { ...write, by: callerOf(request).actor };
  const outdated = params
    ? undefined
    : await outdatedRun(run, {
        api: services.api,
        shares: services.blobs.shares,
        requestKey: write.requestKey,
      });
  if (params === undefined && outdated === undefined) {
    const given = { ...options, ...(skipRepaired && { skipRepaired }), ...submission };
    try {
      return await services.api.rerun(run, given);
    } catch (error) {
      if (skipRepaired || !isSkeinError(error, 'RUN_REPAIRED')) throw error;
      // Asking again starts nothing, and gives the repair that there is.
      const { repair } = await services.api.summary(run, { consistency: 'strong' });
      if (repair === undefined) throw error;
      const runId = repair.runId as SubmitAnswer['runId'];
      const answer = { runId, requestKey: write.requestKey ?? '', duplicate: true };
      return { ...answer, repaired: error.message };
    }
  }
  const isPartial = options.failedOnly === true || (options.modules ?? []).length > 0;
  if (outdated && (isPartial || skipRepaired || outdated.spec.origin === undefined))
    throw outdated.refusal;
  if (isPartial)
    throw new SkeinError(
      'REQUEST_INVALID',
      '`params` cannot be combined with `failedOnly` or `modules`, because no results can be reused with different parameters',
    );
  const spec = await orPlainNumbers(params ?? {}, plainParamsOf(request), async (given) =>
    readSubmission(
      await rerunSubmission(services.api, services.blobs, run, given, options),
      services,
    ),
  );
  const decoded = (): RunSpec => ('bytes' in spec ? decodeSpec(spec.bytes) : spec);
  if (outdated && !hasSameModules(outdated.spec, decoded())) throw outdated.refusal;
  const task = submittedTaskOf(outdated?.spec ?? (await services.api.spec(run)));
  const again = task === undefined ? spec : withLimitsOf(task, decoded());
  return services.api.submit(again, submission);
}
