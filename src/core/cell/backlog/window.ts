/** Decides which stored jobs the leader promotes, and which new jobs it stores. See DESIGN.md. */
import { JOB_BACKLOG_MAX } from '../../../records/automation/trigger-limits.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import type { RunNumber } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { LIVE_MODULES_MAX } from '../spec/limits.ts';
import type { Limit, RunSpec } from '../spec/types.ts';
import { Hasher } from '../../lib/hash.ts';
import { modulePolicy, runPolicy } from '../spec/policy.ts';
import { yieldProblem } from '../state/lineage/remote-executions.ts';
import { JOB_UPDATES_TOOL } from '../spec/builtin-tools.ts';
import { requirementOf } from '../spec/matching.ts';
import { withTools } from '../spec/python-number-types.ts';
import { countOf, liveRunCount, type CellState, type RunRecord } from '../state/state.ts';
import { elapsesAt, clockOf, isDelay, waitsOf, type WaitTimes } from '../waits/status.ts';
import { taskRunOf } from './job-run.ts';
import { byDueTime, type Lane, type StoredJob } from '../state/backlog/lane.ts';
import { isFrom } from '../state/backlog/lane.ts';
import { failureLoadOf } from '../retention/failed-jobs.ts';
import type { Rates } from '../state/scheduling/rates.ts';
import { isPostponed } from '../state/history/postponed.ts';
import { mayDemote, postponedUntil } from './postponed-job.ts';
import { ChainRound, CHAINS_SCANNED_MAX } from './chain-round.ts';

/** A delayed job becomes a run this long before it is due, so that it starts on time. */
export const PROMOTION_LEAD_MS = 2000;
/** A postponed job stays a run if it is due within this time. */
const DEMOTION_WAIT_MS_MIN = 2 * PROMOTION_LEAD_MS;
/** A chain may have this many runs more than its limit admits, so that the next one is at hand. */
const CHAIN_SPARE_RUNS = 2;
/** A window holds this many times the jobs that the cluster can run at once. */
const WINDOW_ROUNDS = 4;
/** From this many unfinished runs on, only a task that has less than a window of them gets more. */
export const PARKED_RUNS_MAX = JOB_BACKLOG_MAX - 1000;

export interface WindowSizes {
  /** No job is stored while the cluster has fewer unfinished runs than this. */
  readonly freeRuns: number;
  /** The smallest window, unless many tasks must share `total`. */
  readonly min: number;
  /** The runs in all windows together. Every window has at least one. */
  readonly total: number;
  /** From this many unfinished runs on, every new job is stored, and postponed jobs are demoted. */
  readonly crowdedRuns: number;
}

/** The smallest window fills the queues of a small cluster, which take 128 quick calls per slot. */
export const WINDOW_SIZES: WindowSizes = {
  freeRuns: 500,
  min: 1000,
  total: 2000,
  crowdedRuns: 3000,
};

/** The unfinished runs of one task and user, and the lanes that they come from. */
export class Window {
  readonly lanes: Lane[] = [];
  /** The number of places. */
  size: number;
  /** The places that are taken. */
  taken = 0;
  /** All runs, including those that take no place. */
  runs = 0;
  /** The runs that wait for a retry. */
  retrying = 0;
  /** Whether the lanes have due jobs. */
  hasDueJobs = false;
  /** Whether one of them waits only for a place, so that a new job must queue behind it. */
  hasQueue = false;
  /** The runs of each chain. Under a rate limit, only those that have not started count. */
  readonly #chainRuns = new Map<string, number>();
  readonly #rates: Rates;
  /** The log time of the count. */
  readonly #now: number;

  constructor(size: number, { rates }: CellState, now: number) {
    this.size = size;
    this.#rates = rates;
    this.#now = now;
  }

  get isFull(): boolean {
    return this.taken >= this.size;
  }

  /** @param limits The job's own. The first one names its chain. */
  admits(limits: readonly Limit[] | undefined): boolean {
    return (!this.isFull || this.#waitsForPermit(limits?.[0])) && this.needsRunOf(limits);
  }

  needsRunOf(limits: readonly Limit[] | undefined): boolean {
    const chain = limits?.[0];
    if (chain === undefined) return true;
    if (this.#ratesAdmitAt(limits!) > this.#now + PROMOTION_LEAD_MS) return false;
    return chain.perMs !== undefined || this.#runsWith(chain) < chain.max + CHAIN_SPARE_RUNS;
  }

  /** Counts a run that could start, apart from its limits. */
  take(limits: readonly Limit[] | undefined, hasStarted = false): void {
    this.runs++;
    const chain = limits?.[0];
    if (chain === undefined || (hasStarted && chain.perMs !== undefined)) return void this.taken++;
    const isInTime = hasStarted || this.#ratesAdmitAt(limits!) <= this.#now;
    if (isInTime && !this.#waitsForPermit(chain)) this.taken++;
    this.#chainRuns.set(chain.key, this.#runsWith(chain) + 1);
  }

  /** Whether a further run of a chain would be a spare one, which takes no place. */
  #waitsForPermit(chain: Limit | undefined): boolean {
    return chain !== undefined && chain.perMs === undefined && this.#runsWith(chain) >= chain.max;
  }

  /** Returns when the rates among a job's limits let it start, behind the other runs of its chain. */
  #ratesAdmitAt(limits: readonly Limit[]): number {
    let at = this.#now;
    for (const limit of limits) {
      if (limit.perMs === undefined) continue;
      const ahead = limit === limits[0] ? this.#runsWith(limit) : 0;
      const first = Math.max(this.#now, this.#rates.freeAt(limit, ahead % limit.max));
      at = Math.max(at, first + Math.floor(ahead / limit.max) * limit.perMs);
    }
    return at;
  }

  #runsWith({ key }: Limit): number {
    return this.#chainRuns.get(key) ?? 0;
  }
}

export function windowName(
  trigger: string,
  task: RunSpec,
  user: string,
  isShared: boolean,
): string {
  return `${trigger} ${placementOf(task)} ${Number(isShared)} ${user}`;
}

const placements = new WeakMap<RunSpec['modules'], string>();

/**
 * Returns what decides where and how soon the jobs of a task's version start. Versions that differ
 * in this have separate windows, or jobs that no node can run would hold up those of the fix.
 */
function placementOf(spec: RunSpec): string {
  const ofModules = getOrCreate(placements, spec.modules, () => {
    const modules = spec.modules
      .filter(({ wait }) => wait === undefined)
      .map((one) => withTools(one, ({ [JOB_UPDATES_TOOL]: _added, ...tools }) => tools))
      .map((one) => [requirementOf(one).key, modulePolicy(one).priority]);
    return new Hasher().text(JSON.stringify(modules)).hex();
  });
  return `${ofModules} ${runPolicy(spec).priority}`;
}

/** Counts the unfinished jobs by window. It takes time in proportion to the runs and the lanes. */
export function countWindows(
  state: CellState,
  now: WaitTimes,
  sizes: WindowSizes,
): Map<string, Window> {
  const windows = new Map<string, Window>();
  const windowOf = (name: string): Window =>
    getOrCreate(windows, name, () => new Window(sizes.min, state, now.log));
  for (const [label, numbers] of state.liveByLabel) {
    if (!label.startsWith('trigger ')) continue;
    for (const number of numbers) {
      const run = state.runs.get(number)!;
      const { trigger, occasion, jobLimits } = run.spec;
      if (trigger?.kind !== 'manual' || occasion === undefined) continue;
      const window = windowOf(windowName(occasion.trigger, run.spec, run.user, run.shared));
      const isRetrying = waitsForRetry(run, now.log) && !isBackSoon(run, now.log);
      if (isRetrying) window.retrying++;
      const isHeld = run.paused !== null || yieldProblem(state, run) !== '';
      if (isRetrying || isHeld || isDueLater(run, now)) window.runs++;
      else window.take(jobLimits, countOf(run, 'claimed') > 0);
    }
  }
  for (const lane of state.backlog.lanes.values()) {
    if (!isDue(lane.jobs.first!, now) || isLeftToOthers(state, lane)) continue;
    const { trigger, user } = lane.template;
    const window = windowOf(windowName(trigger, taskRunOf(lane.template), user, lane.isShared));
    window.lanes.push(lane);
    window.hasDueJobs = true;
    const first = lane.free.first;
    window.hasQueue ||=
      (first !== undefined && isDue(first, now)) || hasOpenChain(window, lane, now);
  }
  const busy = [...windows.values()].filter(({ hasDueJobs }) => hasDueJobs);
  const share = Math.max(1, Math.floor(sizes.total / busy.length));
  for (const window of busy) {
    const wanted = Math.max(sizes.min, WINDOW_ROUNDS * capacityFor(state, window));
    // The jobs wait, because they could not be retained if they failed too.
    const isHeld = failureLoadOf(state, window.lanes[0]!.template.name, now.log) >= 1;
    window.size = isHeld ? 0 : Math.min(share, wanted);
  }
  return windows;
}

/**
 * Chooses the jobs to promote, and counts them into `windows`.
 * @param rounds Whose turn it is in each window. The caller keeps this between calls.
 */
export function chooseJobs(
  state: CellState,
  windows: ReadonlyMap<string, Window>,
  now: WaitTimes,
  countMax: number,
  rounds = new Map<string, ChainRound>(),
): RunNumber[] {
  for (const name of rounds.keys()) if (!windows.get(name)?.hasDueJobs) rounds.delete(name);
  const chosen: RunNumber[] = [];
  let runs = liveRunCount(state);
  let modules = state.liveModules;
  const busy = [...windows].filter(([, { hasDueJobs }]) => hasDueJobs);
  // The emptiest window comes first, or a busy task could use every command by itself.
  for (const [name, window] of busy.sort(([, a], [, b]) => a.taken - b.taken)) {
    const jobs = new Set<StoredJob>();
    const choose = (job: StoredJob): boolean => {
      const runsMax = window.runs < window.size ? JOB_BACKLOG_MAX : PARKED_RUNS_MAX;
      const added = taskRunOf(job.lane.template).modules.length + 1;
      if (runs >= runsMax || modules + added > LIVE_MODULES_MAX) return false;
      if (chosen.length + jobs.size >= countMax) return false;
      jobs.add(job);
      runs++;
      modules += added;
      return true;
    };
    const round = getOrCreate(rounds, name, () => new ChainRound());
    for (const job of round.jobsFor(window, (one) => isDue(one, now), latestDueAt(window, now))) {
      if (!choose(job)) break;
      window.take(job.extras?.limits);
    }
    for (const job of overdueJobs(window, now)) if (!jobs.has(job) && !choose(job)) break;
    for (const { number } of [...jobs].sort(byDueTime)) chosen.push(number);
  }
  return chosen;
}

/** Chooses the postponed jobs that return to the backlog, while the cluster has too many runs. */
export function chooseDemotions(
  state: CellState,
  now: WaitTimes,
  { crowdedRuns }: WindowSizes,
  countMax: number,
): RunNumber[] {
  const chosen: RunNumber[] = [];
  if (liveRunCount(state) < crowdedRuns) return chosen;
  for (const run of state.live) {
    if (postponedUntil(run) <= now.log + DEMOTION_WAIT_MS_MIN || !mayDemote(state, run)) continue;
    if (chosen.push(run.number) === countMax) break;
  }
  return chosen;
}

/** Returns the wall time at which the next delayed job needs a run, or Infinity. */
export function nextPromotionAt({ backlog }: CellState, now: WaitTimes): number {
  let next = Infinity;
  for (const { jobs, template } of backlog.lanes.values()) {
    const job = jobs.firstFrom((one) => isDue(one, now));
    const offset = template.isPostponed ? now.wall - now.log : 0;
    if (job !== undefined) next = Math.min(next, job.dueAt + offset);
  }
  return next - PROMOTION_LEAD_MS;
}

/** Yields a window's worth of the jobs of each lane that have missed their `deadline`. */
function* overdueJobs({ lanes, size }: Window, now: WaitTimes): Generator<StoredJob, void> {
  for (const lane of lanes) {
    let count = 0;
    for (const job of lane.jobs.from()) {
      if (count++ >= size || !isOverdue(job, now)) break;
      yield job;
    }
  }
}

/** Whether a due chain needs another run, or there are too many blocked ones to know. */
function hasOpenChain(window: Window, lane: Lane, now: WaitTimes): boolean {
  let count = 0;
  for (const head of lane.heads.from()) {
    if (!isDue(head, now)) return false;
    if (window.needsRunOf(head.extras!.limits) || ++count >= CHAINS_SCANNED_MAX) return true;
  }
  return false;
}

/** Returns a `dueAt` that no due job exceeds. */
function latestDueAt({ lanes }: Window, { log, wall }: WaitTimes): number {
  const lead = lanes.some(({ template }) => template.isPostponed) ? PROMOTION_LEAD_MS : 0;
  // A job without a delay is due even if a merge has put its time ahead of a log clock that stands.
  const untimed = lanes.map(({ template, jobs }) => (template.isTimed ? 0 : jobs.last!.dueAt));
  return Math.max(log + lead, wall + PROMOTION_LEAD_MS, ...untimed);
}

function isDue({ lane: { template }, dueAt }: StoredJob, { log, wall }: WaitTimes): boolean {
  return !template.isTimed || dueAt <= (template.isPostponed ? log : wall) + PROMOTION_LEAD_MS;
}

/** A job that has missed its `deadline` fails as soon as it is a run, so it needs no place. */
function isOverdue({ lane, at }: StoredJob, { log }: WaitTimes): boolean {
  return log - at >= (taskRunOf(lane.template).deadlineMs ?? Infinity);
}

function isDueLater(run: RunRecord, now: WaitTimes): boolean {
  const delay = waitsOf(run).find(isDelay);
  return delay?.phase === 'waiting' && elapsesAt(delay) > now[clockOf(delay)] + PROMOTION_LEAD_MS;
}

function waitsForRetry(run: RunRecord, now: number): boolean {
  if (countOf(run, 'claimed') > 0 || countOf(run, 'ready') === 0) return false;
  return run.modules.every(({ phase, notBefore }) => phase !== 'ready' || notBefore > now);
}

/** Whether a postponed job is due soon. It takes a place, or all that are due together would be promoted. */
function isBackSoon({ modules: [task] }: RunRecord, now: number): boolean {
  return isPostponed(task!) && task!.notBefore <= now + PROMOTION_LEAD_MS;
}

/** Whether another cell is responsible for a lane's jobs, as `yieldProblem` says for a run. */
function isLeftToOthers({ lineage, hooks }: CellState, lane: Lane): boolean {
  if (!lane.isShared || mutant(hooks, 'yield-ignored')) return false;
  for (const { yields, after, imports } of lineage.divergedCells.values()) {
    if (!yields) continue;
    if (imports === undefined ? lane.id > after : isFrom(lane, imports.sources)) return true;
  }
  return false;
}

/** Returns how many jobs of a window's task the cluster can run at once. */
function capacityFor({ sessions }: CellState, { lanes }: Window): number {
  let slots = 0;
  for (const { capabilities } of sessions.values()) slots += capabilities.slots;
  const { cpu } = taskRunOf(lanes.at(-1)!.template).modules[0]!.requires;
  return cpu === 0 ? Infinity : Math.ceil(slots / cpu);
}
