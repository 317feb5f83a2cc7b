/** Starts, lists and cancels backfills, on any node. `trigger` is a name or an ID. */
import { noBackfills } from '../core/backfill/write.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import { actionFor, type TimeStatus } from '../core/backfill/action.ts';
import { seriesOf } from '../core/occasions/series.ts';
import { wallText } from '../../../core/lib/wall-text.ts';
import { nextTime } from '../../../core/schedule/cron.ts';
import { timesBetween } from '../core/due.ts';
import { grouped } from '../../../core/text/count.ts';
import { SkeinError } from '../../../errors.ts';
import { AUDIT_TEXT_LENGTH_MAX } from '../../../records/access.ts';
import { BACKFILL_TIMES_MAX } from '../../../records/automation/trigger-limits.ts';
import type { ReadOptions, WriteOptions } from '../../../runtime/api/requests.ts';
import type { TriggerApi, TriggerView } from '../../../runtime/api/triggers.ts';
import { STRONG, type ClusterClient } from '../../../runtime/client/cluster-client.ts';
import { promised } from '../../../runtime/client/promised.ts';
import { writeId } from '../../../runtime/client/write-ids.ts';
import type { NodeRuntime } from '../../../runtime/node-runtime.ts';
import type { BackfillView } from './backfill-views.ts';

/** The number of times that are computed and looked up without a pause. */
const TIMES_PER_READ = 200;
const ID_LENGTH = 12;

/** Both ends are included, in Unix milliseconds. A period never reaches beyond the present. */
export interface Period {
  readonly from: number;
  /** @default now */
  readonly to?: number | undefined;
}

export interface ScheduledTime {
  readonly time: number;
  readonly status: TimeStatus;
}

export interface BackfillOptions extends Period, WriteOptions {
  readonly parallel: number;
  /** Whether to run the times that have failed, instead of those that have not run. */
  readonly onlyFailed: boolean;
  /** Whether to run the times of which the trigger does not know that. */
  readonly includeUnknown: boolean;
  readonly by: string;
}

export class BackfillApi {
  readonly #runtime: NodeRuntime;
  readonly #client: ClusterClient;
  readonly #triggers: TriggerApi;

  constructor(runtime: NodeRuntime, client: ClusterClient, triggers: TriggerApi) {
    this.#runtime = runtime;
    this.#client = client;
    this.#triggers = triggers;
  }

  /** Returns the times of a trigger's current schedule in a period, oldest first. */
  async times(trigger: string, period: Period): Promise<ScheduledTime[]> {
    return this.#times(await this.#triggers.get(trigger), this.#past(period));
  }

  /** Lists the backfills of a trigger, newest first. */
  async list(trigger: string, options: ReadOptions = STRONG): Promise<BackfillView[]> {
    const { id } = await this.#triggers.get(trigger, options);
    return this.#client.read('backfills', id, options);
  }

  async start(trigger: string, options: BackfillOptions): Promise<BackfillView> {
    const { parallel, onlyFailed, includeUnknown } = options;
    if (this.#runtime.context.init.isRehearsal === true)
      throw invalid('this node rehearses a restore, and runs no backfills');
    const found = await this.#triggers.get(trigger);
    const { name, id: row } = found;
    const given = [options.from, options.to, parallel, onlyFailed, includeUnknown].map(String);
    const write = this.#writeId(options, ['start', row, ...given]);
    const id = write.slice(0, ID_LENGTH);
    const stored = async (): Promise<BackfillView | undefined> =>
      (await this.list(row)).find((one) => one.id === id);
    const resent = await stored();
    if (resent !== undefined) return resent;

    const period = this.#past(options);
    const all = await this.#times(found, period);
    if (all.length === 0) throw invalid(`trigger ${name} has no scheduled time in this period`);
    const {
      run = [],
      skip = [],
      ask,
    } = Object.groupBy(all, ({ status }) => actionFor(status, options));
    if (ask !== undefined) throw undecided(name, ask, onlyFailed);
    const request = {
      ...period,
      times: seriesOf(run.map(({ time }) => time)),
      leftOut: skip.length,
      leftOutFailed: skip.filter(({ status }) => status === 'failed').length,
      onlyFailed,
      includeUnknown,
      parallel,
      by: clip(options.by.toWellFormed(), AUDIT_TEXT_LENGTH_MAX),
    };
    const command = { type: 'backfill', name, row, id, request, write } as const;
    await this.#client.write(command, options);
    const started = await stored();
    if (started === undefined) throw invalid('the backfill of this request key has expired');
    return started;
  }

  /** Stops a trigger's backfills from starting runs, and lists them. */
  async cancel(trigger: string, options: WriteOptions = {}): Promise<BackfillView[]> {
    const { id: row } = await this.#triggers.get(trigger);
    const write = this.#writeId(options, ['cancel', row]);
    await this.#client.write({ type: 'backfillCancel', row, write }, options);
    return this.list(row);
  }

  #writeId({ requestKey }: WriteOptions, operation: readonly string[]): string {
    return writeId(requestKey ?? this.#runtime.context.newWriteId(), ['backfill', ...operation]);
  }

  #past({ from, to = Infinity }: Period): { from: number; to: number } {
    const now = Math.floor(this.#runtime.current?.wall ?? this.#runtime.context.ports.clock.wall());
    if (from > to) throw invalid('the period ends before it begins');
    if (from > now)
      throw invalid('the period begins in the future', 'A backfill runs past times only.');
    return { from: Math.max(1, from), to: Math.max(1, Math.min(to, now)) };
  }

  async #times(
    { name, id, on }: TriggerView,
    { from, to }: { from: number; to: number },
  ): Promise<ScheduledTime[]> {
    if (on.repository !== undefined) throw invalid(noBackfills(name));
    if (on.schedule.length === 0) throw invalid(`trigger ${name} has no schedule`);
    const { context } = this.#runtime;
    const next = context.ports.nextTime ?? nextTime;
    const rest = timesBetween((after) => next(on.schedule, after), from, to);
    const all: ScheduledTime[] = [];
    for (;;) {
      const times = Array.from({ length: TIMES_PER_READ }).flatMap(() => rest.next().value ?? []);
      if (times.length === 0) return all;
      if (all.length + times.length > BACKFILL_TIMES_MAX)
        throw invalid(
          `the period has more than ${grouped(BACKFILL_TIMES_MAX)} scheduled times`,
          'Split it into shorter periods.',
        );
      const statuses = await this.#client.read('timeStatuses', { trigger: id, times }, STRONG);
      all.push(...times.map((time, at) => ({ time, status: statuses[at]! })));
      await promised<void>(undefined, (done) => context.after(0, () => done(undefined)));
    }
  }
}

function undecided(
  name: string,
  unknown: readonly ScheduledTime[],
  onlyFailed: boolean,
): SkeinError {
  return new SkeinError(
    'REQUEST_INVALID',
    `trigger ${name} does not know whether ${grouped(unknown.length)} of these times have ${onlyFailed ? 'failed' : 'run'}; the last of them is ${wallText(unknown.at(-1)!.time)}`,
    {
      status: 409,
      hint: 'List them with --dry-run. Then choose another period, or run them anyway with --include-unknown.',
    },
  );
}

function invalid(message: string, hint?: string): SkeinError {
  return new SkeinError('REQUEST_INVALID', message, hint === undefined ? {} : { hint });
}
