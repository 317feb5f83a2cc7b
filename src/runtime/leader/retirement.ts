/**
 * Removes finished runs from the replicated state when they are too old or too numerous, so that
 * the state stays small. It also expires the cached results of runs that stay.
 */
import { withExpiredResults } from '../../core/cell/retention/cached-results.ts';
import { retirable, type DueRun } from '../../core/cell/retention/due.ts';
import { isDeletedElsewhere } from '../../core/cell/retention/kept.ts';
import { finishedLoad, LOAD_MAX, type Load } from '../../core/cell/retention/load.ts';
import type { RetentionOverride } from '../../core/cell/retention/overrides.ts';
import { rankingOf } from '../../core/cell/retention/series.ts';
import type { RunRecord } from '../../core/cell/state/state.ts';
import { RETENTION_OVERRIDES_MAX } from '../../records/limits.ts';
import { stateLimits, type StateLimit } from '../../records/retention.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';
import type { Replica } from '../member/replica.ts';
import type { Duty, Holds } from './duties/duty.ts';

const RETIRE_EVERY_MS = 1000;
/**
 * Each pass ranks all finished runs. With this many, the next pass waits until `REST_MS` have passed
 * or the finished runs have grown by `REST_SHARE` of one of their bounds.
 */
const MANY_RUNS = 5000;
const REST_MS = 30_000;
const REST_SHARE = 0.025;
const RETIRED_PER_ENTRY = 1000;
const WARN_EVERY_MS = 3_600_000;
const CHECK_KEPT_EVERY_MS = 60_000;

export class Retirement implements Duty {
  /** It has no holds, because the state must stay within its limits in every situation. */
  readonly holds: Holds = {};
  readonly #replica: Replica;
  readonly #context: Pick<NodeContext, 'note'>;
  readonly #pendingBytes: () => number;
  readonly #mayRetire: (run: RunRecord) => boolean;
  #warnAt = -Infinity;
  #checkKeptAt = 0;
  #rest: { readonly until: number; readonly load: Load } | undefined;
  /** The kept runs whose deletion has been reported. */
  readonly #reported = new WeakSet<RunRecord>();

  /**
   * @param pendingBytes Returns the bytes of finished runs that are about to move to blobs.
   * @param mayRetire Whether the history can do without a run that is due.
   */
  constructor(
    replica: Replica,
    context: Pick<NodeContext, 'note'>,
    pendingBytes: () => number = () => 0,
    mayRetire: (run: RunRecord) => boolean = () => true,
  ) {
    this.#replica = replica;
    this.#context = context;
    this.#pendingBytes = pendingBytes;
    this.#mayRetire = mayRetire;
  }

  /** Proposes the removal of runs that are due. */
  *tick(now: number): Flow<number> {
    this.#warnOfDeleted(now);
    const { state, ages } = this.#replica;
    if (this.#isResting(now)) return RETIRE_EVERY_MS;
    const ageOf = (finishedAt: number): number => ages.of(finishedAt);
    const due = retirable(state, ageOf, this.#pendingBytes()).filter(({ run }) =>
      this.#mayRetire(run),
    );
    const uncached = withExpiredResults(state, ageOf)
      .slice(0, RETIRED_PER_ENTRY)
      .map(({ number }) => number);
    if (due.length + uncached.length === 0) return this.#beginRest(now);
    const batch = due.slice(0, RETIRED_PER_ENTRY);
    const overrides = overridesIn(batch);
    if (overrides.length > 0) this.#warn(now, overrides);
    const fields = {
      runs: batch.map(({ run }) => run.number),
      ...(overrides.length > 0 && { overrides }),
      ...(uncached.length > 0 && { uncached }),
    };
    const command = { type: 'retire', now: this.#replica.stamp(), ...fields } as const;
    const answer = yield* wait<unknown>((done) => this.#replica.propose(command, done));
    if (answer === undefined) return RETIRE_EVERY_MS;
    // The others follow at the next tick, or runs could finish faster than they are removed.
    return due.length > batch.length ? 0 : this.#beginRest(now);
  }

  /** Returns the time until the next tick. */
  #beginRest(now: number): number {
    const load = finishedLoad(this.#replica.state, this.#pendingBytes());
    this.#rest = load.runs >= MANY_RUNS ? { until: now + REST_MS, load } : undefined;
    return RETIRE_EVERY_MS;
  }

  #isResting(now: number): boolean {
    const rest = this.#rest;
    if (rest === undefined || now >= rest.until) return false;
    const load = finishedLoad(this.#replica.state, this.#pendingBytes());
    return stateLimits.every((one) => {
      // Failed jobs can take the load far beyond a bound, and each pass visits them too.
      const growthMax = REST_SHARE * Math.max(LOAD_MAX[one], rest.load[one]);
      return load[one] - rest.load[one] < growthMax;
    });
  }

  /** Reports the runs that a user believes to be deleted, although a keep has saved them. */
  #warnOfDeleted(now: number): void {
    if (now < this.#checkKeptAt) return;
    this.#checkKeptAt = now + CHECK_KEPT_EVERY_MS;
    const { state } = this.#replica;
    for (const run of rankingOf(state).kept) {
      if (this.#reported.has(run) || !isDeletedElsewhere(state, run)) continue;
      this.#reported.add(run);
      this.#context.note(
        'warn',
        'deleted-run-kept',
        `run ${run.shortId} was deleted during a partition, but still exists because the other side has kept it; delete it with \`skein runs release ${run.shortId}\``,
      );
    }
  }

  #warn(now: number, overrides: readonly Override[]): void {
    if (now < this.#warnAt) return;
    this.#warnAt = now + WARN_EVERY_MS;
    const { name, limit } = overrides[0]!;
    this.#context.note(
      'warn',
      'retention-overridden',
      `runs of ${name} are removed before their retention ends, because finished runs have reached the limit of ${LOAD_MAX[limit]} ${limit}; see \`skein retention view\``,
    );
  }
}

type Override = Omit<RetentionOverride, 'at'>;

function overridesIn(due: readonly DueRun[]): Override[] {
  const limits = new Map<string, StateLimit>();
  for (const { run, overriddenBy } of due)
    if (overriddenBy !== undefined)
      limits.set(run.spec.trigger?.name ?? run.spec.name, overriddenBy);
  return Array.from(limits, ([name, limit]) => ({ name, limit })).slice(0, RETENTION_OVERRIDES_MAX);
}
