/** Keeps the windows of stored jobs full, and tells the reducer which jobs to store or to demote. */
import type { Actor } from '../../../records/access.ts';
import type { JobSettings } from '../../../records/automation/job-settings.ts';
import { JOB_BACKLOG_MAX } from '../../../records/automation/trigger-limits.ts';
import {
  chooseDemotions,
  chooseJobs,
  countWindows,
  nextPromotionAt,
  PARKED_RUNS_MAX,
  PROMOTION_LEAD_MS,
  Window,
  WINDOW_SIZES,
  windowName,
  type WindowSizes,
} from '../../../core/cell/backlog/window.ts';
import type { CellEvent, RunSpec } from '../../../core/cell/spec/types.ts';
import { hasReserve } from '../../../core/cell/rules/backlog/accept.ts';
import { supports } from '../../../core/cell/spec/level.ts';
import type { RunNumber } from '../../../core/lib/ids.ts';
import { liveRunCount } from '../../../core/cell/state/state.ts';
import { userOfCaller } from '../../../core/cell/state/users/user.ts';
import type { WaitTimes } from '../../../core/cell/waits/status.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Duty, Holds } from '../../../runtime/leader/duties/duty.ts';
import type { Leadership } from '../../../runtime/leader/duties/leadership.ts';
import { triggerRow } from '../../../core/cell/occasions/rows.ts';
import { ownRunOf } from '../core/jobs.ts';
import type { ChainRound } from '../../../core/cell/backlog/chain-round.ts';

/**
 * An entry is applied in one turn, which on a slow CPU could cause an election. Promotions therefore
 * begin small, and double while they add less than ADDED_MS to the quickest commit.
 */
const JOBS_PER_ENTRY_MIN = 16;
const JOBS_PER_ENTRY_MAX = 128;
const ADDED_MS = 200;
/** A count of the windows decides about new jobs for this long. */
const RECOUNT_MS = 100;
/** While due jobs wait, they are also counted this often without any event, for their deadlines. */
const DEADLINE_CHECK_MS = 1000;
/** They are counted at once when this fraction of the smallest window has finished. */
const REFILL_FRACTION = 0.25;

export class Promoter implements Duty {
  readonly holds: Holds = {
    rehearsal: 'The real cluster runs the stored jobs.',
    restart: 'The cell that took over may have run the stored jobs.',
    merge: 'The merge target is about to get the stored jobs.',
  };
  readonly #leadership: Leadership;
  readonly #sizes: WindowSizes;
  /** The latest count, with the jobs that have been promoted or accepted since. */
  #windows = new Map<string, Window>();
  readonly #rounds = new Map<string, ChainRound>();
  /** The monotonic time of that count. */
  #countedAt = -Infinity;
  #hasChanged = true;
  /** The runs that have finished since that count. */
  #finished = 0;
  /** The wall time at which the next delayed job needs a run. */
  #wakeAt = Infinity;
  #hasDueJobs = false;
  /** Whether a job is being stored although its window has a place for it. */
  #hasPlaceForNewJob = false;
  #isProposing = false;
  #jobsPerEntry = JOBS_PER_ENTRY_MIN;
  #quickestMs = Infinity;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    this.#sizes = leadership.context.init.storage?.jobWindows ?? WINDOW_SIZES;
  }

  applied(events: readonly CellEvent[]): void {
    this.#hasChanged = true;
    for (const { type } of events) if (type === 'runFinal') this.#finished++;
    const hasNewJob = this.#hasPlaceForNewJob && events.some(({ type }) => type === 'jobStored');
    if (hasNewJob) this.#hasPlaceForNewJob = false;
    if (hasNewJob || (this.#hasDueJobs && this.#hasManyFinished)) this.#tickSoon();
  }

  isDueWithin(ms: number): boolean {
    if (this.#leadership.state().backlog.size === 0 && !this.#isCrowded) return false;
    return this.#hasChanged || this.#hasDueJobs || this.#wakeAt <= this.#times().wall + ms;
  }

  tick(now: number): void {
    const state = this.#leadership.state();
    if (state.backlog.size === 0) this.#hasDueJobs = false;
    if ((state.backlog.size === 0 && !this.#isCrowded) || this.#isProposing) return;
    const times = this.#times();
    const isStale = this.#hasDueJobs && now - this.#countedAt >= DEADLINE_CHECK_MS;
    if (!this.#hasChanged && !isStale && times.wall < this.#wakeAt) return;
    this.#count(now, times);
    this.#hasChanged = false;
    this.#wakeAt = nextPromotionAt(state, times);
    const countMax = this.#jobsPerEntry;
    const jobs = chooseJobs(state, this.#windows, times, countMax, this.#rounds);
    const mayDemote = this.#isCrowded && hasReserve(state.backlog);
    const runs = mayDemote ? chooseDemotions(state, times, this.#sizes, countMax) : [];
    this.#propose(jobs, runs, now);
  }

  #propose(jobs: readonly RunNumber[], runs: readonly RunNumber[], now: number): void {
    const commands = [
      ...(jobs.length > 0 ? [{ type: 'promote', jobs } as const] : []),
      ...(runs.length > 0 ? [{ type: 'demote', runs } as const] : []),
    ];
    let open = commands.length;
    this.#isProposing = open > 0;
    for (const command of commands)
      this.#leadership.propose(command, () => {
        if (--open > 0) return;
        this.#isProposing = false;
        this.#hasChanged = true;
        if (Math.max(jobs.length, runs.length) < this.#jobsPerEntry) return;
        this.#resize(this.#leadership.context.now() - now);
        this.#tickSoon();
      });
  }

  /** Returns `storeFrom` for the command `fire`, and counts the job if it is to become a run. */
  storeFrom(trigger: string, name: string, job: JobSettings, by: Actor | undefined): number {
    const state = this.#leadership.state();
    const { freeRuns, min } = this.#sizes;
    const live = liveRunCount(state);
    if (live < freeRuns && state.backlog.size === 0) return freeRuns;
    if ((job.delayMs ?? 0) > PROMOTION_LEAD_MS) return freeRuns;
    const now = this.#leadership.context.now();
    const isStale = now - this.#countedAt >= RECOUNT_MS || this.#hasManyFinished;
    if (isStale && !this.#isProposing) this.#count(now, this.#times());
    const task = this.taskOf(trigger, name);
    if (task === undefined) return freeRuns;
    const key = windowName(trigger, task, userOfCaller(by, name), false);
    const window = getOrCreate(this.#windows, key, () => new Window(min, state, this.#times().log));
    if (window.hasQueue) return 0;
    if (!window.admits(job.limits)) return window.hasDueJobs ? 0 : freeRuns;
    window.take(job.limits);
    if (!supports(state.level, 'postponedTasks'))
      return window.runs <= window.size ? JOB_BACKLOG_MAX : PARKED_RUNS_MAX;
    // Only a job that was stored can be demoted, so the others must stay few.
    this.#hasPlaceForNewJob ||= this.#isCrowded;
    return this.#sizes.crowdedRuns;
  }

  taskOf(trigger: string, name: string): RunSpec | undefined {
    const state = this.#leadership.state();
    const row = triggerRow(state, name, trigger);
    return row && ownRunOf(row);
  }

  #resize(commitMs: number): void {
    this.#quickestMs = Math.min(this.#quickestMs, commitMs);
    const wanted = this.#jobsPerEntry * (commitMs - this.#quickestMs < ADDED_MS ? 2 : 0.5);
    this.#jobsPerEntry = Math.min(Math.max(wanted, JOBS_PER_ENTRY_MIN), JOBS_PER_ENTRY_MAX);
  }

  get #isCrowded(): boolean {
    const state = this.#leadership.state();
    return (
      supports(state.level, 'postponedTasks') && liveRunCount(state) >= this.#sizes.crowdedRuns
    );
  }

  get #hasManyFinished(): boolean {
    return this.#finished >= REFILL_FRACTION * this.#sizes.min;
  }

  #count(now: number, times: WaitTimes): void {
    this.#windows = countWindows(this.#leadership.state(), times, this.#sizes);
    this.#hasDueJobs = [...this.#windows.values()].some(({ hasDueJobs }) => hasDueJobs);
    this.#countedAt = now;
    this.#finished = 0;
  }

  /** A command must not be proposed while an entry is being applied. */
  #tickSoon(): void {
    this.#finished = 0;
    this.#leadership.context.defer(() => this.#leadership.tickNow(this));
  }

  /** A promotion starts no job, so this node's own clock will do until the others have agreed. */
  #times(): WaitTimes {
    const { replica, agreedWall } = this.#leadership;
    return { log: replica.logNow, wall: agreedWall() ?? replica.wall };
  }
}
