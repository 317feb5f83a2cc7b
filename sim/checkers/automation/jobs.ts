/**
 * Checks the jobs of deployed tasks, whether they wait as runs or as records. What is owed comes from
 * what clients sent and were told. The input of each job names its request, so executions and runs
 * are recognised without any index of the reducer.
 *
 * @invariant S260 An accepted job ends as a run with its own input, under every ID that a caller
 *   got. An executor has run it, unless it failed, was cancelled or was replaced by a newer job.
 * @invariant S261 A cell that knows of a job does not accept its key again, and starts no job whose
 *   success or cancel has reached it.
 */
import { findRun, findStoredJob } from '../../../src/core/cell/state/accessors.ts';
import { findTombstone } from '../../../src/core/cell/state/lineage/tombstones.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../src/core/cell/state/state.ts';
import type { CellId, RunId } from '../../../src/core/lib/ids.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import type { JobSettings } from '../../../src/records/automation/job-settings.ts';
import type { ExecutionRecord, LedgerWatcher } from '../../ledger.ts';
import type { Applied, Checker, Report } from '../checker.ts';
import { firstThatApplies } from '../exemptions.ts';
import { positionOf, type Knowledge, type Position } from '../merge/knowledge.ts';
import type { RemovalChecker } from '../merge/removals.ts';
import type { StoredLog } from '../merge/restores.ts';
import { idsOf, newClaims, requestsOf } from '../observed.ts';

export interface SentJob {
  readonly task: string;
  readonly requestKey: string;
  /** No other request has the same `input`. */
  readonly settings: JobSettings & { readonly input: string };
}

/** A cell below this level forgets the keys of the stored jobs that it cancels. */
const KEY_KEEPING_LEVEL = 11;

interface Job extends SentJob {
  /** The IDs that callers got. The value is true if no disk had been restored yet. */
  readonly ids: Map<RunId, boolean>;
  /** The IDs of the jobs with the same `unique` value that its request has joined. */
  readonly joinedIds: Set<RunId>;
  /** Its IDs that a restored node had forgotten, and has given to another request. */
  readonly reissuedIds: Set<RunId>;
  readonly acceptances: (Position & { readonly runId: RunId })[];
  readonly successes: (Position & { readonly runId: RunId })[];
  /** The entries that cancelled it as a record, with all waiting jobs of its task. */
  readonly drops: (Position & { readonly runId: RunId })[];
  hasRun: boolean;
  hasFailed: boolean;
  /** Whether a client has tried to cancel it. */
  isUnwanted: boolean;
  /** Whether a client has tried to cancel the waiting jobs of its task since it was sent. */
  mayBeDropped: boolean;
  /**
   * The reasons of the cancels of its task that had no answer yet when it was sent. They select jobs
   * by log time, which a restored disk sets back, so they may then take this job too.
   */
  readonly overlappingCancels: readonly string[];
  /** Whether a restored disk had it, and no other disk knew it to be committed. */
  isLostWithDisk: boolean;
  /** Whether that was ever so. A client may have sent it again since, and got another ID. */
  wasLostWithDisk: boolean;
}

/** A request to cancel the waiting jobs of a task. It selects them by the log time of `cell`. */
interface TaskCancel {
  readonly task: string;
  readonly reason: string;
  readonly cell: CellId | '';
}

export function inputOf({ input }: Execution['params']): string {
  return typeof input === 'string' ? input : '';
}

function inputOfCommand(command: Applied['command']): string {
  if (command?.type === 'fire') return command.job?.input ?? '';
  return command?.type === 'submit' ? inputOf(command.spec.params) : '';
}

/** Whether a state knows that a job has been removed, and has no copy of it. */
function isGone(state: CellState, { requestKey }: Job): boolean {
  return (
    findTombstone(state, requestKey) !== undefined &&
    state.backlog.withKey(requestKey).length === 0 &&
    [...state.runs.values()].every((run) => run.requestKey !== requestKey)
  );
}

export class JobChecker implements Checker, LedgerWatcher {
  readonly #report: Report;
  readonly #knowledge: Knowledge;
  readonly #removals: RemovalChecker;
  /** The jobs by their input. */
  readonly #jobs = new Map<string, Job>();
  readonly #byId = new Map<RunId, Job>();
  readonly #executing = new WeakMap<ExecutionRecord, Job>();
  readonly #cells = new Set<CellId>();
  /** The IDs that only a restored disk had. Their jobs may survive under other IDs. */
  readonly #lostIds = new Set<RunId>();
  readonly #openCancels = new Set<TaskCancel>();
  #hasDroppedKeys = false;
  #hasRestored = false;
  /** The number of jobs that were accepted as records. */
  stored = 0;

  constructor(report: Report, knowledge: Knowledge, removals: RemovalChecker) {
    this.#report = report;
    this.#knowledge = knowledge;
    this.#removals = removals;
  }

  sent(job: SentJob): void {
    if (this.#jobs.has(job.settings.input)) return;
    this.#jobs.set(job.settings.input, {
      ...job,
      ids: new Map(),
      joinedIds: new Set(),
      reissuedIds: new Set(),
      acceptances: [],
      successes: [],
      drops: [],
      hasRun: false,
      hasFailed: false,
      isUnwanted: false,
      mayBeDropped: false,
      overlappingCancels: [...this.#openCancels].flatMap(({ task, reason }) =>
        this.#hasRestored && task === job.task ? reason : [],
      ),
      isLostWithDisk: false,
      wasLostWithDisk: false,
    });
  }

  answered({ settings }: SentJob, runId: RunId): void {
    const { ids } = this.#jobs.get(settings.input)!;
    if (!ids.has(runId)) ids.set(runId, !this.#hasRestored);
  }

  cancelAsked(input: string): void {
    const job = this.#jobs.get(input);
    if (job !== undefined) job.isUnwanted = true;
  }

  /** @returns A function to call when the cancel has been answered. */
  cancelOfTaskAsked(cancel: TaskCancel): () => void {
    for (const job of this.#jobs.values()) job.mayBeDropped ||= job.task === cancel.task;
    this.#openCancels.add(cancel);
    return () => void this.#openCancels.delete(cancel);
  }

  /** See `RestoreChecker.restored`. A joining node may discard its log, so that does not count. */
  restored(logs: readonly StoredLog[], replaced: readonly StoredLog[]): void {
    this.#hasRestored = true;
    const lasting = logs.filter(({ joiningNode }) => joiningNode === undefined);
    const before = replaced.map(({ whole }) => this.#jobsIn(whole));
    const after = lasting.map(({ marked }) => this.#jobsIn(marked));
    for (const job of this.#jobs.values()) {
      if (after.some((jobs) => jobs.has(job))) job.isLostWithDisk = false;
      else job.isLostWithDisk ||= before.some((jobs) => jobs.has(job));
      job.wasLostWithDisk ||= job.isLostWithDisk;
      for (const id of job.ids.keys()) {
        const hasId = (state: CellState): boolean => this.#jobWithId(state, id) === job;
        if (lasting.some(({ marked }) => hasId(marked))) this.#lostIds.delete(id);
        else if (replaced.some(({ whole }) => hasId(whole))) this.#lostIds.add(id);
      }
    }
  }

  #jobWithId(state: CellState, id: RunId): Job | undefined {
    return this.#jobOf(findRun(state, id)) ?? this.#jobs.get(findStoredJob(state, id)?.input ?? '');
  }

  #jobsIn(state: CellState): Set<Job | undefined> {
    const jobs = new Set(Array.from(state.runs.values(), (run) => this.#jobOf(run)));
    for (const { input = '' } of state.backlog.jobs.from()) jobs.add(this.#jobs.get(input));
    for (const job of this.#jobs.values())
      if (state.requests.has(job.requestKey) || findTombstone(state, job.requestKey)) jobs.add(job);
    return jobs;
  }

  opened(record: ExecutionRecord, { params }: Execution): void {
    const job = this.#jobs.get(inputOf(params));
    if (job !== undefined) this.#executing.set(record, job);
  }

  closed(record: ExecutionRecord): void {
    const job = this.#executing.get(record);
    if (job !== undefined) job.hasRun ||= record.ok;
  }

  applied(applied: Applied): void {
    const { node, cell, command, events, first } = applied;
    const state = node.replica?.state;
    if (state === undefined || this.#jobs.size === 0) return;
    this.#hasDroppedKeys ||= command?.type === 'cancelJobs' && state.level < KEY_KEEPING_LEVEL;
    // After a fork, `first` may be false for all replicas of an entry.
    for (const event of events) {
      const job = event.type === 'runFinal' && this.#jobOf(state.runs.get(event.run));
      if (job) job.hasFailed ||= event.phase === 'failed';
    }
    for (const request of requestsOf(applied)) this.#requested(state, { ...applied, ...request });
    if (!first) return;
    this.#cells.add(cell);
    const position = positionOf(applied);
    for (const event of events) {
      if (event.type === 'jobDropped' && event.why === 'cancelled')
        this.#byId.get(event.runId)?.drops.push({ ...position, runId: event.runId });
      if (event.type === 'runFinal' && event.phase === 'succeeded')
        this.#jobOf(state.runs.get(event.run))?.successes.push({ ...position, runId: event.runId });
    }
    for (const { run } of newClaims(state, applied)) this.#claimed(cell, state, run);
  }

  #requested(state: CellState, applied: Applied): void {
    const { command, reply, first } = applied;
    if (reply?.type !== 'run' || command?.type === 'adopt') return;
    const accepted = this.#jobs.get(inputOfCommand(command));
    const owner = this.#byId.get(reply.runId);
    if (accepted && state.requests.get(accepted.requestKey)?.isJoined)
      accepted.joinedIds.add(reply.runId);
    else if (this.#hasRestored && !reply.duplicate && owner !== accepted)
      owner?.reissuedIds.add(reply.runId);
    if (!first || accepted === undefined || reply.duplicate) return;
    this.stored += Number(!state.runs.has(reply.run));
    this.#accepted(accepted, { ...positionOf(applied), runId: reply.runId });
  }

  #jobOf(run: RunRecord | undefined): Job | undefined {
    // A user's rerun of a job has the same input.
    const job = run && this.#jobs.get(inputOf(run.spec.params));
    return job?.requestKey === run?.requestKey ? job : undefined;
  }

  #accepted(job: Job, acceptance: Job['acceptances'][number]): void {
    const earlier = job.acceptances.find((one) => this.#knowledge.knows(acceptance.cell, one));
    if (earlier !== undefined)
      this.#report(
        'S261',
        `job ${job.settings.input} was accepted as ${acceptance.runId} after ${earlier.runId}`,
        job.mayBeDropped && this.#hasDroppedKeys ? 'dropped-key' : undefined,
      );
    // A merge can bring an unanswered cancel to this cell, whose log time may lie before its own.
    for (const { task, cell } of this.#openCancels)
      job.mayBeDropped ||= task === job.task && cell !== acceptance.cell;
    job.acceptances.push(acceptance);
    this.#byId.set(acceptance.runId, job);
  }

  #claimed(cell: CellId, state: CellState, run: RunRecord): void {
    const job = this.#jobOf(run);
    if (job === undefined) return;
    const what = `job ${job.settings.input} was claimed as ${run.runId}`;
    const ids = idsOf(state, run);
    const known = job.successes.filter((one) => this.#knowledge.knows(cell, one));
    if (known.length > 0) {
      const isHarmless = run.spec.modules.every(({ effectful }) => !effectful);
      const hasExpired = known.every(
        ({ runId }) => ids.includes(runId) && this.#removals.hasExpired(runId),
      );
      this.#report(
        'S261',
        `${what} after it had succeeded as ${known[0]!.runId}`,
        isHarmless && hasExpired ? 'expired' : undefined,
      );
    }
    if (job.drops.some((one) => ids.includes(one.runId) && this.#knowledge.knows(cell, one)))
      this.#report(
        'S261',
        `${what} after it had been cancelled`,
        this.#isRenamed(job, ids) ? 'uncertain-entry' : undefined,
      );
  }

  /** Whether a successor has given a job one of these IDs, which no cell accepted it under. */
  #isRenamed({ acceptances }: Job, ids: readonly RunId[]): boolean {
    return ids.some(
      (id) =>
        acceptances.every(({ runId }) => runId !== id) &&
        [...this.#cells].some((cell) => id.endsWith(cell)),
    );
  }

  /**
   * @param state The state of the only cell that is left, once all work has ended.
   * @param isOwed Selects the IDs that this cell must know.
   */
  finish(state: CellState, isOwed: (runId: RunId) => boolean = () => true): void {
    const runs = Map.groupBy(state.runs.values(), (run) => this.#jobOf(run));
    for (const job of this.#jobs.values()) {
      const ids = [...job.ids].filter(([runId]) => isOwed(runId));
      for (const [runId, isLasting] of ids) if (isLasting) this.#checkId(state, job, runId);
      if (ids.length > 0) this.#checkEnding(job, runs.get(job) ?? []);
    }
  }

  #checkId(state: CellState, job: Job, runId: RunId): void {
    const run = findRun(state, runId);
    const found = this.#jobOf(run);
    const { input, unique } = job.settings;
    if (found === job || (unique !== undefined && found?.settings.unique === unique)) return;
    const owner = this.#byId.get(runId) ?? job;
    const isRemoved = this.#removals.has(runId) || findTombstone(state, owner.requestKey);
    if (run === undefined && isRemoved) return;
    this.#report(
      'S260',
      `${runId} was the ID of job ${input}, but is now ${run ? `run ${run.requestKey}` : 'unknown'}`,
      firstThatApplies({
        'last-copy': job.wasLostWithDisk || owner.wasLostWithDisk || this.#lostIds.has(runId),
        dropped: owner.mayBeDropped && (run === undefined || this.#hasRestored),
        reissued: job.reissuedIds.has(runId) && isGone(state, job),
      }),
    );
  }

  #checkEnding(job: Job, runs: readonly RunRecord[]): void {
    const { input, debounce, unique } = job.settings;
    const live = runs.find(({ phase }) => !isRunFinal(phase));
    if (live !== undefined) this.#report('S260', `job ${input} is still ${live.phase}`);
    // A takeover applies the rest of its log without any events.
    const hasFailed = job.hasFailed || runs.some(({ phase }) => phase === 'failed');
    if (job.hasRun || hasFailed || job.isUnwanted || job.mayBeDropped) return;
    if (runs.some(({ reason }) => job.overlappingCancels.includes(reason))) return;
    const others = [...this.#jobs.values()].filter((other) => other !== job);
    const isReplaced =
      debounce !== undefined &&
      runs.every(({ phase }) => phase === 'cancelled') &&
      others.some(({ settings }) => settings.debounce === debounce);
    const hasOnlyJoined =
      unique !== undefined && [...job.ids.keys()].every((runId) => this.#byId.get(runId) !== job);
    if (isReplaced || (hasOnlyJoined && runs.length === 0)) return;
    // The request of a lost job may have been sent again, and have joined another job.
    const isLostAndJoined =
      runs.length === 0 &&
      job.joinedIds.size > 0 &&
      [...job.ids.keys()].every((runId) => job.joinedIds.has(runId) || this.#lostIds.has(runId));
    const endings = runs.map(({ phase, reason }) => `${phase}: ${reason}`).join('; ');
    this.#report(
      'S260',
      `job ${input} was accepted as ${[...job.ids.keys()].join()}, but never ran (${endings || 'it has no run'})`,
      job.isLostWithDisk || isLostAndJoined ? 'last-copy' : undefined,
    );
  }
}
