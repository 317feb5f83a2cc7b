/** Routes that cancel or rerun many runs. The node finishes the work even if the client goes away. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { declaredFields } from '../../api/view.ts';
import { concernsOneRun } from '../../api/run-refusals.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { WriteOptions } from '../../runtime/api.ts';
import type { RunSelection } from '../../runtime/client/views/run-selection.ts';
import { NAME_LENGTH_MAX } from '../../records/limits.ts';
import { RUNS_NAMED_MAX } from '../limits.ts';
import { operation } from '../server/operation.ts';
import { reasonBodySchema, rerunBodySchema, runsQuerySchema } from '../server/schemas.ts';
import { rerunRun } from '../submissions/rerun.ts';
import { count, warningShape } from '../views/common.ts';
import { acceptedSchema, runSummarySchema } from '../views/runs.ts';

/** A large repair fills the cluster, which accepts more reruns as the earlier ones finish. */
const FULL_CLUSTER_WAIT_MS = 1000;
/** The request fails if the cluster has accepted no rerun for an hour. */
const FULL_CLUSTER_WAITS_MAX = 3600;
/** The response for a selection from a list has at most this many refusals. */
const REFUSALS_LISTED_MAX = 10;

const targetShape = {
  runs: z
    .array(z.string().min(1).max(NAME_LENGTH_MAX))
    .min(1)
    .max(RUNS_NAMED_MAX)
    .exactOptional()
    .meta({
      description: 'The IDs of the runs. Without `asOf`, each is treated as by its own request',
    }),
  filter: runsQuerySchema
    .pick({ state: true, name: true, find: true, findGit: true, trigger: true, since: true })
    .exactOptional()
    .meta({ description: 'The filters of the list. Requires `asOf`, and `state` or `runs`' }),
  asOf: z.string().max(NAME_LENGTH_MAX).exactOptional().meta({
    description:
      'The `asOf` of the list. A run that is newer, or whose state has changed, is skipped',
  }),
};

type Target = z.output<z.ZodObject<typeof targetShape>>;

const refusalSchema = z.strictObject({ run: z.string(), code: z.string(), message: z.string() });

const outcomeShape = {
  done: count.meta({ description: 'Number of runs that were cancelled or rerun' }),
  skipped: count.meta({ description: 'Number of runs that had changed or needed no rerun' }),
  refused: count,
  refusals: z
    .array(refusalSchema)
    .meta({ description: `With \`asOf\`, only the first ${REFUSALS_LISTED_MAX}` }),
  ...warningShape,
};

const cancelledSchema = z
  .strictObject({
    ...outcomeShape,
    runs: z.array(runSummarySchema).meta({ description: 'The cancelled runs. Empty with `asOf`' }),
  })
  .meta({ id: 'RunsCancelled' });

const rerunSchema = z
  .strictObject({
    ...outcomeShape,
    runs: z.array(acceptedSchema).meta({ description: 'The new runs. Empty with `asOf`' }),
  })
  .meta({ id: 'RunsRerun' });

export const manyRunsOperations = [
  operation('POST /api/v1/runs:cancel', {
    summary: 'Cancel many runs',
    role: 'runner',
    description:
      'With `asOf`, a waiting run that has started meanwhile continues, and so does the clean-up of a cancelled one. If more than 1,000 waiting runs are selected, most cancelled jobs are not listed afterwards.',
    isWrite: true,
    body: z
      .strictObject({ ...targetShape, ...reasonBodySchema.unwrap().unwrap().shape })
      .meta({ examples: [{ runs: ['7f01', '8a2c'], reason: 'wrong branch' }] }),
    answer: cancelledSchema,
    handle: async ({ api }, { body, write }) => {
      const selection = selectionOf(body);
      if (selection !== undefined) {
        const counts = await api.cancelRuns(selection, body.reason, write);
        return { ...counts, refused: 0, refusals: [], runs: [] };
      }
      return applyToEach(body.runs!, write, async (run, options) =>
        declaredFields(runSummarySchema, await api.cancel(run, body.reason, options)),
      );
    },
  }),
  operation('POST /api/v1/runs:rerun', {
    summary: 'Rerun many finished runs',
    role: 'runner',
    description:
      'With `asOf`, only `failed` and `cancelled` runs are rerun, each at most once, and a job keeps a due time that is still ahead. While the cluster is full, the request waits.',
    // The log commands that create the runs also add their audit entries.
    isAudited: false,
    isWrite: true,
    body: z
      .strictObject({
        ...targetShape,
        ...rerunBodySchema.unwrap().unwrap().omit({ params: true }).shape,
      })
      .meta({ examples: [{ runs: ['7f01', '8a2c'], failedOnly: true }] }),
    answer: rerunSchema,
    handle: async (services, { body, request, write }) => {
      const { runs: named = [], filter: _filter, asOf: _asOf, ...given } = body;
      const selection = selectionOf(body);
      const selected = selection && (await services.api.selectRuns('rerun', selection));
      const settings = { ...given, ...(selected && { skipRepaired: true, keepsDueTime: true }) };
      const runs = selected?.idle.toReversed() ?? named;
      const outcome = await applyToEach(runs, write, async (run, options) => {
        const answer = await whenAccepted(() =>
          rerunRun(services, request, run, settings, options),
        );
        return answer.repaired === undefined
          ? ({ ...answer, status: 'pending' } as const)
          : undefined;
      });
      if (selected === undefined) return outcome;
      const skipped = selected.confirmed - outcome.done - outcome.refused;
      return {
        ...outcome,
        skipped,
        refusals: outcome.refusals.slice(0, REFUSALS_LISTED_MAX),
        runs: [],
      };
    },
  }),
];

/** Returns undefined if the request names its runs without a list. */
function selectionOf({ runs, filter, asOf }: Target): RunSelection | undefined {
  if (runs === undefined && filter?.state === undefined)
    throw new SkeinError(
      'REQUEST_INVALID',
      'The body must have `runs`, or a `filter` with a `state`',
    );
  if (asOf === undefined) {
    if (filter === undefined) return undefined;
    throw new SkeinError(
      'REQUEST_INVALID',
      '`filter` requires `asOf`, which `GET /api/v1/runs` returns for the same filters',
    );
  }
  const { state, name, find, findGit, trigger, since } = filter ?? {};
  return {
    asOf,
    ...(runs && { runs }),
    filter: {
      ...(state !== undefined && { state }),
      ...(name !== undefined && { name }),
      ...(find !== undefined && { find }),
      ...(findGit === 'true' && { findGit: true }),
      ...(trigger !== undefined && { trigger }),
      ...(since !== undefined && { submittedMin: Date.parse(since) }),
    },
  };
}

/**
 * Gives each run a request key of its own. A run that refuses does not stop the others.
 * @param act Returns undefined if it has skipped the run.
 */
async function applyToEach<Result>(
  ids: readonly string[],
  { requestKey = randomUUID(), isAbandoned: _isAbandoned, ...write }: WriteOptions,
  act: (run: string, options: WriteOptions) => Promise<Result | undefined>,
) {
  const runs: Result[] = [];
  const refusals: z.output<typeof refusalSchema>[] = [];
  const distinct = new Set(ids);
  for (const run of distinct)
    try {
      const result = await act(run, { ...write, requestKey: `${requestKey}.${run}` });
      if (result !== undefined) runs.push(result);
    } catch (error) {
      if (!isSkeinError(error) || !concernsOneRun(error)) throw error;
      const { code, message } = error;
      if (code !== 'RUN_REPAIRED') refusals.push({ run, code, message });
    }
  const [done, refused] = [runs.length, refusals.length];
  return { done, skipped: distinct.size - done - refused, refused, refusals, runs };
}

async function whenAccepted<Result>(submit: () => Promise<Result>): Promise<Result> {
  for (let waits = 0; ; waits++)
    try {
      return await submit();
    } catch (error) {
      if (!isSkeinError(error, 'LIMIT_EXCEEDED') || waits === FULL_CLUSTER_WAITS_MAX) throw error;
      await sleep(FULL_CLUSTER_WAIT_MS, undefined, { ref: false });
    }
}
