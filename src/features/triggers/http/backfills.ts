/** Routes to run the scheduled times of a trigger for a period of the past. */
import * as z from 'zod';
import { timeStatusNames } from '../core/backfill/action.ts';
import { BACKFILL_PARALLEL_MAX } from '../../../records/automation/trigger-limits.ts';
import type { Period } from '../runtime/backfill-api.ts';
import type { BackfillView } from '../runtime/backfill-views.ts';
import { callerOf } from '../../../http/auth/guard.ts';
import { checkNoSlotLimit } from '../../../http/auth/token-scope.ts';
import { operation } from '../../../http/server/operation.ts';
import { count, timeText, warningShape } from '../../../http/views/common.ts';
import { readOptions, readQuerySchema } from './triggers.ts';

const instant = z.iso.datetime();
const givenInstant = z.iso.datetime({ offset: true });

const periodShape = {
  from: givenInstant.meta({ description: 'The start of the period, which includes it' }),
  to: givenInstant.exactOptional().meta({
    description: 'Its end, which it includes. The default and the latest value is the present',
  }),
};

const startBodySchema = z
  .strictObject({
    ...periodShape,
    parallel: z.int().min(1).max(BACKFILL_PARALLEL_MAX).exactOptional().meta({
      description: 'The most runs that are unfinished at once. The default is 1',
    }),
    onlyFailed: z.boolean().exactOptional().meta({
      description: 'Runs the times whose status is `failed` again, instead of the `missing` ones',
    }),
    includeUnknown: z.boolean().exactOptional().meta({
      description:
        'Runs the `unknown` times, and with `onlyFailed` the `unrecorded` ones. Without it, they cause a 409',
    }),
  })
  .meta({ examples: [{ from: '2026-03-01T00:00:00Z', to: '2026-03-31T23:59:59Z', parallel: 4 }] });

const backfillShape = {
  id: z.string(),
  state: z.enum(['running', 'succeeded', 'failed', 'cancelled']),
  from: instant,
  to: instant,
  parallel: count,
  onlyFailed: z.boolean(),
  by: z.string(),
  createdAt: instant,
  counts: z
    .strictObject({
      total: count,
      pending: count.meta({ description: 'The times that have not started' }),
      running: count,
      succeeded: count,
      failed: count.meta({ description: 'The times whose runs failed or were cancelled' }),
      skipped: count.meta({
        description: 'The times that had already run, or with `onlyFailed` had not failed',
      }),
    })
    .meta({ description: 'The scheduled times of the period' }),
  failedTimes: z.array(instant).meta({ description: 'The first 20 failed times' }),
  skippedFailed: count.meta({ description: 'How many of the skipped times had failed' }),
  problem: z.string().exactOptional().meta({ description: 'Why no further time starts' }),
};

const backfillSchema = z
  .strictObject({ ...backfillShape, ...warningShape })
  .meta({ id: 'Backfill' });
export type BackfillJson = z.infer<typeof backfillSchema>;

const listSchema = z
  .strictObject({ count, backfills: z.array(z.strictObject(backfillShape)), ...warningShape })
  .meta({ id: 'BackfillList' });

const timesSchema = z
  .strictObject({
    count,
    times: z.array(
      z.strictObject({
        time: instant,
        status: z.enum(timeStatusNames).meta({
          description:
            'A time that `ran` has succeeded or is unfinished, and a `failed` one has failed or was cancelled. An `unrecorded` one has run with an unknown result, and an `unknown` one may have run',
        }),
      }),
    ),
  })
  .meta({ id: 'ScheduledTimes' });
export type ScheduledTimesJson = z.infer<typeof timesSchema>;

export const backfillOperations = [
  operation('GET /api/v1/triggers/{trigger}/times', {
    summary: 'List the scheduled times of a period, and which of them have run',
    role: 'viewer',
    query: z.strictObject(periodShape),
    answer: timesSchema,
    handle: async ({ api }, { params, query }) => {
      const all = await api.backfills.times(params.trigger, periodOf(query));
      const times = all.map(({ time, status }) => ({ time: timeText(time)!, status }));
      return { count: times.length, times };
    },
  }),
  operation('GET /api/v1/triggers/{trigger}/backfills', {
    summary: 'List the backfills of a trigger, newest first',
    role: 'viewer',
    query: readQuerySchema,
    answer: listSchema,
    handle: async ({ api }, { params, query }) =>
      presentList(await api.backfills.list(params.trigger, readOptions(api, query))),
  }),
  operation('POST /api/v1/triggers/{trigger}/backfills', {
    summary: 'Run each scheduled time of a period that has not run',
    description: 'The cluster starts the runs, oldest first. A trigger has one backfill at a time.',
    role: 'runner',
    action: 'triggers.backfill',
    isWrite: true,
    body: startBodySchema,
    answer: backfillSchema,
    status: 202,
    handle: async ({ api }, { params, body, request, write }) => {
      checkNoSlotLimit(callerOf(request), 'start a backfill');
      const { parallel = 1, onlyFailed = false, includeUnknown = false } = body;
      const by = callerOf(request).name;
      const options = { ...write, ...periodOf(body), parallel, onlyFailed, includeUnknown, by };
      return present(await api.backfills.start(params.trigger, options));
    },
  }),
  operation('POST /api/v1/triggers/{trigger}/backfills:cancel', {
    summary: 'Cancel the backfill of a trigger',
    description: 'Its unfinished runs continue.',
    role: 'runner',
    action: 'triggers.cancelBackfill',
    isWrite: true,
    answer: listSchema,
    handle: async ({ api }, { params, write }) =>
      presentList(await api.backfills.cancel(params.trigger, write)),
  }),
];

function periodOf({ from, to }: { readonly from: string; readonly to?: string }): Period {
  return { from: Date.parse(from), to: to === undefined ? undefined : Date.parse(to) };
}

function present(view: BackfillView): BackfillJson {
  const text = (time: number): string => new Date(time).toISOString();
  return {
    ...view,
    from: text(view.from),
    to: text(view.to),
    createdAt: text(view.createdAt),
    failedTimes: view.failedTimes.map(text),
  };
}

function presentList(views: readonly BackfillView[]): z.infer<typeof listSchema> {
  return { count: views.length, backfills: views.map(present) };
}
