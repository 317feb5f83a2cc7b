/**
 * Keeps the commit statuses of unfinished runs current, while this node leads. It proposes only the
 * differences, so a lost proposal is made again.
 */
import { clip } from '../../../core/cell/state/mutate.ts';
import { isRunFinal, type RunRecord } from '../../../core/cell/state/state.ts';
import { PlacementCheck } from '../../../core/plan/placement-check.ts';
import { NOTIFICATION_TEXT_LENGTH_MAX } from '../../../records/limits.ts';
import type { Duty, Holds, Pause } from '../../../runtime/leader/duties/duty.ts';
import type { Leadership } from '../../../runtime/leader/duties/leadership.ts';
import { statusOfRun } from '../core/statuses.ts';
import { checkIntervalMs, isGraceOver } from './grace-period.ts';
import { awaitedBy, failureOf } from './unfinished-runs.ts';

/**
 * How long a description must be outdated before it is replaced. The time doubles with each change,
 * because forges limit both requests and the statuses of a commit.
 */
const FIRST_CHANGE_GRACE_MS = 15_000;
/** A check proposes at most this many commands, and leaves the rest to the next one. */
const PROPOSALS_MAX = 100;

interface Pace {
  changes: number;
  /** The number of consecutive checks that found the description outdated. */
  checks: number;
}

export class StatusWatch implements Duty {
  readonly holds: Holds = {
    rehearsal: 'The statuses on the forge belong to the real cluster.',
    restart: 'The runs may have continued in the cell that took over.',
    yielding: 'The runs continue on the other side of the partition.',
    merge: 'The merge target watches the runs.',
  };
  readonly #leadership: Leadership;
  /** By the request key, which duplicate runs share. */
  #paces = new Map<string, Pace>();
  #pending = 0;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
  }

  tick(): Pause {
    const { context, replica } = this.#leadership;
    const { state } = replica;
    const isIdle = state.tables.commitStatuses.rows.size === 0 || state.liveModules === 0;
    if (isIdle || this.#pending > 0) return;
    const builds = [...state.runs.values()].filter(
      ({ phase, spec }) => !isRunFinal(phase) && spec.occasion?.build !== undefined,
    );
    const placement = new PlacementCheck(state);
    const before = this.#paces;
    this.#paces = new Map();
    for (const [key, duplicates] of Map.groupBy(builds, ({ requestKey }) => requestKey)) {
      const pace = before.get(key) ?? { changes: 0, checks: 0 };
      this.#paces.set(key, pace);
      if (this.#pending < PROPOSALS_MAX) this.#check(duplicates, pace, placement);
    }
    return checkIntervalMs(context.timing);
  }

  #check(duplicates: readonly RunRecord[], pace: Pace, placement: PlacementCheck): void {
    const { state, logNow } = this.#leadership.replica;
    const run = duplicates.find(({ number }) => !state.held.has(number)) ?? duplicates[0]!;
    const status = statusOfRun(state, run);
    if (status?.state !== 'running') return;
    // The best result of duplicate runs counts.
    if (duplicates.every((one) => failureOf(state, one) !== undefined))
      return this.#propose(run, { hasFailed: true, reason: failureOf(state, run)! });
    // A schedule runs one commit many times, which would use up its statuses.
    if (run.spec.occasion!.build!.event === 'schedule') return;
    const awaited = awaitedBy(state, run, placement, logNow);
    const reason = awaited === undefined ? '' : storedText(`waiting for ${awaited}`);
    if (reason === status.reason) pace.checks = 0;
    else if (isGraceOver(pace.checks, FIRST_CHANGE_GRACE_MS * 2 ** pace.changes)) {
      pace.changes++;
      pace.checks = 0;
      this.#propose(run, { hasFailed: false, reason });
    } else pace.checks++;
  }

  #propose(run: RunRecord, { hasFailed, reason }: { hasFailed: boolean; reason: string }): void {
    this.#pending++;
    this.#leadership.propose(
      { type: 'runProgress', run: run.number, hasFailed, reason: storedText(reason) },
      () => void this.#pending--,
    );
  }
}

function storedText(text: string): string {
  return clip(text.toWellFormed(), NOTIFICATION_TEXT_LENGTH_MAX);
}
