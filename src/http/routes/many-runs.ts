/** Routes that cancel or rerun many runs. The node finishes the work even if the client goes away. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { declaredFields } from '../../api/view.ts';
import { concernsOneRun } from '../../api/run-refusals.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { WriteOptions } from '../../runtime/api.ts';
import { requestKeyOfRun, type RunSelection } from '../../runtime/client/views/run-selection.ts';
import { NAME_LENGTH_MAX } from '../../records/limits.ts';
import { HTTP_BODY_BYTES_MAX, RUNS_NAMED_MAX, SELECTION_LENGTH_MAX } from '../limits.ts';
import { operation } from '../server/operation.ts';
import { reasonBodySchema, rerunBodySchema } from '../server/schemas.ts';
import { rerunRun } from '../submissions/rerun.ts';
import { count, warningShape } from '../views/common.ts';
import { acceptedSchema, runSummarySchema } from '../views/runs.ts';

/** A large repair fills the cluster, which accepts more reruns as the earlier ones finish. */
const FULL_CLUSTER_WAIT_MS = 1000;
/** The request fails if the cluster has accepted no rerun for an hour. */
const FULL_CLUSTER_WAITS_MAX = 3600;
/** The response for a selection from a list has at most this many refusals. */
const REFUSALS_LISTED_MAX = 10;

const BODY_BYTES_MAX = HTTP_BODY_BYTES_MAX + SELECTION_LENGTH_MAX;

const targetShape = {
  runs: z
    .array(z.string().min(1).max(NAME_LENGTH_MAX))
    .min(1)
    .max(RUNS_NAMED_MAX)
    .exactOptional()
    .meta({
      description:
        'The IDs of the runs. Without `selection`, each is treated as by its own request',
    }),
  selection: z.string().max(SELECTION_LENGTH_MAX).exactOptional().meta({
    description:
      'The `selection` of a list, which `runs` can narrow. A run whose state has changed is skipped',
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
    .meta({ description: `With \`selection\`, only the first ${REFUSALS_LISTED_MAX}` }),
  ...warningShape,
};

const cancelledSchema = z
  .strictObject({
    ...outcomeShape,
    runs: z
      .array(runSummarySchema)
      .meta({ description: 'The cancelled runs. Empty with `selection`' }),
  })
  .meta({ id: 'RunsCancelled' });

const rerunSchema = z
  .strictObject({
    ...outcomeShape,
    runs: z.array(acceptedSchema).meta({ description: 'The new runs. Empty with `selection`' }),
  })
  .meta({ id: 'RunsRerun' });

export const manyRunsOperations = [
  operation('POST /api/v1/runs:cancel', {
    summary: 'Cancel many runs',
    role: 'runner',
    description:
      'With `selection`, a waiting run that has started meanwhile continues, and so does the clean-up of a cancelled one. If more than 1,000 waiting runs are selected, most cancelled jobs are not listed afterwards.',
    isWrite: true,
    bodyBytesMax: BODY_BYTES_MAX,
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
      'With `selection`, only `failed` and `cancelled` runs are rerun, each at most once, and a job keeps a due time that is still ahead. While the cluster is full, the request waits.',
    // The log commands that create the runs also add their audit entries.
    isAudited: false,
    isWrite: true,
    bodyBytesMax: BODY_BYTES_MAX,
    body: z
      .strictObject({
        ...targetShape,
        ...rerunBodySchema.unwrap().unwrap().omit({ params: true }).shape,
      })
      .meta({ examples: [{ runs: ['7f01', '8a2c'], failedOnly: true }] }),
    answer: rerunSchema,
    handle: async (services, { body, request, write }) => {
      const { runs: named = [], selection: _selection, ...given } = body;
      const selection = selectionOf(body);
      const { requestKey = randomUUID() } = write;
      const selected =
        selection && (await services.api.selectRuns({ ...selection, action: 'rerun', requestKey }));
      const settings = { ...given, ...(selected && { skipRepaired: true, keepsDueTime: true }) };
      const runs = selected?.idle.toReversed() ?? named;
      const outcome = await applyToEach(runs, { ...write, requestKey }, async (run, options) => {
        const answer = await whenAccepted(() =>
          rerunRun(services, request, run, settings, options),
        );
        return answer.repaired === undefined
          ? ({ ...answer, status: 'pending' } as const)
          : undefined;
      });
      if (selected === undefined) return outcome;
      const done = selected.done + outcome.done;
      return {
        ...outcome,
        done,
        skipped: selected.confirmed - done - outcome.refused,
        refusals: outcome.refusals.slice(0, REFUSALS_LISTED_MAX),
        runs: [],
      };
    },
  }),
];

/** Returns undefined if the request names its runs without a list. */
function selectionOf({ runs, selection }: Target): RunSelection | undefined {
  if (selection !== undefined) return { selection, ...(runs && { runs }) };
  if (runs !== undefined) return undefined;
  throw new SkeinError(
    'REQUEST_INVALID',
    'The body must have `runs`, or the `selection` that `GET /api/v1/runs` returns',
  );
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
      const result = await act(run, { ...write, requestKey: requestKeyOfRun(requestKey, run) });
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
