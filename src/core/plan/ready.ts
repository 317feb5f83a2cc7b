/**
 * Holds the ready modules of all planned runs. Each module is either in one queue, waiting for a
 * retry, or part of a proposed claim. A run whose modules cannot be claimed is set aside ("parked")
 * until an event unblocks it.
 */
import { runProblem } from '../cell/state/scheduling/admission.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type SessionRecord,
} from '../cell/state/state.ts';
import { hasReceiver } from '../cell/streams/receivers.ts';
import { isWindowFull } from '../cell/streams/window.ts';
import { assert } from '../lib/assert.ts';
import { Heap } from '../lib/collections/heap.ts';
import type { RunNumber, SessionId } from '../lib/ids.ts';
import { waitsForInputs } from './absent-inputs.ts';
import { AwaitedUploads } from './awaited-uploads.ts';
import { HeldModules } from './held-modules.ts';
import { specOf } from '../cell/state/accessors.ts';
import { assumedDurationMs, knownDurationMs } from './durations.ts';
import type { PendingResults } from './pending-results.ts';
import { INPUTS_RECHECK_MS } from './limits.ts';
import { bestOf, plannedRun, shareOf, type Bucket, type PlannedRun, type Queue } from './queues.ts';
import type { Unapplied } from './unapplied.ts';
import { Buckets } from './users/buckets.ts';
import { isLineStale } from './users/lines.ts';
import { PlannedPipelines } from './users/planned-pipelines.ts';
import { PlannedUsers } from './users/planned-users.ts';
import { isStale } from './users/ranks.ts';
import { isSuspect } from '../cell/state/scheduling/suspects.ts';
import type { Limit } from '../cell/spec/types.ts';

/**
 * The queueing states of a module. IDLE: not queued. QUEUED: in a queue or waiting for a retry.
 * PROPOSED: its claim has been planned or proposed.
 */
const IDLE = 0;
const QUEUED = 1;
const PROPOSED = 2;

/** Interval at which the priorities of waiting queues are recomputed (see aging.ts). */
const AGE_EVERY_MS = 1_000;

type LimitCheck = (state: CellState, limit: Limit, now: number) => boolean;

interface Retry {
  readonly at: number;
  readonly module: ModuleRecord;
}

/** A module that is temporarily skipped, and the queue that it came from. */
export interface DeferredModule {
  readonly module: ModuleRecord;
  readonly queue: Queue;
}

function newRetries(): Heap<Retry> {
  return new Heap<Retry>((a, b) => {
    if (a.at !== b.at) return a.at < b.at;
    return a.module.run.number === b.module.run.number
      ? a.module.index < b.module.index
      : a.module.run.number < b.module.run.number;
  });
}

/** Grows the array of per-module queueing states after a `foreach` has added items. */
function growMarks(run: PlannedRun): void {
  const marks = new Uint8Array(Math.max(run.record.modules.length, 2 * run.marks.length));
  marks.set(run.marks);
  run.marks = marks;
}

export class ReadyModules {
  private readonly runs = new Map<RunNumber, PlannedRun>();
  private readonly queues = new Buckets();
  private readonly users: PlannedUsers;
  private readonly pipelines = new PlannedPipelines();
  private retries = newRetries();
  private readonly uploads = new AwaitedUploads();
  readonly held = new HeldModules();
  /** Runs whose CPU share or ability to claim may have changed since the last planner call. */
  private readonly touched = new Set<PlannedRun>();
  /** Runs whose items wait for their receiver. Nodes that come or go can end that without an event. */
  private readonly awaitingDelivery = new Set<PlannedRun>();
  private readonly unapplied: Unapplied;
  private readonly pendingResults: PendingResults;
  private readonly isFull: LimitCheck;
  private agedAt = -Infinity;
  private observedAt = -Infinity;

  constructor(unapplied: Unapplied, pendingResults: PendingResults, isFull: LimitCheck) {
    this.isFull = isFull;
    this.unapplied = unapplied;
    this.pendingResults = pendingResults;
    this.users = new PlannedUsers(unapplied);
  }

  clear(): void {
    this.runs.clear();
    this.queues.clear();
    this.users.clear();
    this.pipelines.clear();
    this.touched.clear();
    this.awaitingDelivery.clear();
    this.uploads.clear();
    this.held.clear();
    this.retries = newRetries();
    this.agedAt = -Infinity;
    this.observedAt = -Infinity;
  }

  /** Number of ready modules in the queues. Stale entries may be included. */
  get count(): number {
    let count = 0;
    for (const run of this.runs.values()) count += run.queued;
    return count;
  }

  /**
   * Starts queueing the modules of a run. No module is claimed until `complete` is called.
   * Otherwise the modules enqueued first would start first, regardless of their rank.
   */
  add(state: CellState, record: RunRecord, remainingMs: Float64Array, averageMs: number): void {
    assert(!this.runs.has(record.number), 'the run was already added to the planner');
    const user = this.users.join(state, record);
    const change = this.unapplied.changeOf(record.number);
    const pipeline = this.pipelines.join(user, record);
    const tookTurns = pipeline.rounds.areInUse;
    this.runs.set(
      record.number,
      plannedRun(record, user, pipeline, change, remainingMs, averageMs),
    );
    if (pipeline.rounds.areInUse !== tookTurns) this.queues.reorder(pipeline, state.now);
  }

  /**
   * Makes the run's queues available for planning.
   * @param since Wall-clock ms since which the run has been waiting.
   */
  complete(state: CellState, number: RunNumber, since: number): void {
    const run = this.runs.get(number)!;
    run.complete = true;
    for (const queue of run.queues.values()) queue.since = since;
    this.review(state, run, state.now);
  }

  drop(state: CellState, number: RunNumber): void {
    const { now } = state;
    this.touch(state, number);
    const run = this.runs.get(number);
    if (run === undefined) return;
    this.pipelines.leave(run, now);
    this.users.leave(run.user);
    this.runs.delete(number);
    this.touched.delete(run);
    this.awaitingDelivery.delete(run);
    this.uploads.drop(number);
    this.unapplied.leave(run.change);
    for (const queue of run.queues.values()) this.queues.takeOut(queue, now);
    if (run.queued > 0) this.retries.filter((retry) => retry.module.run.number !== number);
  }

  /**
   * Marks a run so that the next planner call rechecks its queue positions and whether it can claim
   * modules. Called after a claim, a result or a pause.
   */
  touch(state: CellState, number: RunNumber): void {
    const run = this.runs.get(number);
    if (run !== undefined) this.touched.add(run);
    // The claims of a run that is still being prepared count for its user too.
    const record = run?.record ?? state.runs.get(number);
    if (record !== undefined) this.users.touch(record.user);
  }

  /**
   * Marks all runs to be rechecked by the next planner call, after a change that may affect any of
   * them.
   */
  touchAll(): void {
    for (const run of this.runs.values()) this.touched.add(run);
  }

  /** Forgets what the users held on a session that has closed. */
  dropSession(session: SessionId): void {
    this.users.dropSession(session);
  }

  /**
   * Reassigns modules to queues after nodes joined, left or were drained. Such a change can lower a
   * memory request that `retry.memoryFactor` had raised, and the module then belongs in another
   * bucket.
   */
  sortAgain(now: number): void {
    for (const run of this.runs.values()) {
      if (!run.raises) continue;
      const before = [...run.queues.values()];
      const since = Math.min(now, ...before.map((queue) => queue.since));
      for (const queue of before) this.queues.drop(queue, now);
      for (const { modules } of before)
        for (let module = modules.pop(); module !== undefined; module = modules.pop())
          this.file(run, module, now);
      for (const queue of run.queues.values()) queue.since = since;
    }
  }

  /**
   * Resets the waiting time of all queues when scheduling resumes, because paused time must not
   * raise their priority.
   */
  restart(now: number): void {
    for (const run of this.runs.values()) {
      for (const queue of run.queues.values()) queue.since = Math.max(queue.since, now);
      this.touched.add(run);
    }
  }

  enqueue(state: CellState, module: ModuleRecord): void {
    const run = this.runs.get(module.run.number);
    if (run === undefined || !this.isReady(module)) return;
    if (module.index >= run.marks.length) growMarks(run);
    if (run.marks[module.index] === QUEUED) this.hasten(run, module, state.now);
    if (run.marks[module.index] !== IDLE) return;
    run.marks[module.index] = QUEUED;
    run.queued++;
    if (!this.uploads.holds(state, module)) this.file(run, module, state.now);
  }

  /**
   * Reschedules a module's retry if it is now due earlier. This happens when the module's node
   * returned during the backoff and was then lost. That case is rare, so scanning all retries is
   * acceptable.
   */
  private hasten(run: PlannedRun, module: ModuleRecord, now: number): void {
    const before = this.retries.size;
    this.retries.filter((retry) => retry.module !== module || retry.at <= module.notBefore);
    if (this.retries.size < before) this.file(run, module, now);
  }

  /** Sets aside the buckets whose rate limit is used up, until `wake` finds it free. */
  restExhausted(state: CellState, now: number): void {
    this.queues.rest((limit) => state.rates.freeAt(limit), now);
  }

  /** Returns the time at which a rate limit next admits a waiting module, or Infinity. */
  nextRateAt(): number {
    return this.queues.nextWakeAt();
  }

  /** Enqueues the modules whose retry is due, and those whose rate limit admits them again. */
  wake(now: number): void {
    this.queues.wake(now);
    for (
      let top = this.retries.peek();
      top !== undefined && top.at <= now;
      top = this.retries.peek()
    ) {
      this.retries.pop();
      this.refile(top.module, now);
    }
  }

  /** Puts a module that has waited outside the queues back, unless it is no longer ready. */
  private refile(module: ModuleRecord, now: number): void {
    const run = this.runs.get(module.run.number);
    if (run === undefined) return;
    if (this.isWaiting(module)) this.file(run, module, now);
    else this.forget(run, module);
  }

  /** Returns the wall-clock ms at which the next retry is due, or Infinity if there is none. */
  nextRetryAt(): number {
    for (let top = this.retries.peek(); top !== undefined; top = this.retries.peek()) {
      if (this.isWaiting(top.module)) return top.at;
      this.retries.pop();
      const run = this.runs.get(top.module.run.number);
      if (run !== undefined) this.forget(run, top.module);
    }
    return Infinity;
  }

  /**
   * Brings the queue order up to date for a plan at `now`.
   * @returns the buckets that may have claimable modules.
   */
  buckets(state: CellState, now: number): Iterable<Bucket> {
    for (const module of this.uploads.release(state)) this.refile(module, now);
    for (const module of this.held.release())
      if (this.runs.get(module.run.number)?.record === module.run) this.refile(module, now);
    for (const run of this.awaitingDelivery) this.touched.add(run);
    this.awaitingDelivery.clear();
    for (const run of this.touched) this.review(state, run, now);
    this.touched.clear();
    for (const { siblings } of this.pipelines.takeChanged())
      for (const { lines } of siblings.values())
        for (const line of lines) if (isLineStale(line)) this.queues.rankLine(line, now);
    for (const { groups } of this.users.takeTouched())
      for (const group of groups.values()) if (isStale(group)) this.queues.rank(group, now);
    const observes = this.users.areSeveral && now - this.observedAt >= AGE_EVERY_MS;
    if (observes) {
      this.users.observe(state, now);
      this.observedAt = now;
    }
    if (observes || now - this.agedAt >= AGE_EVERY_MS) {
      this.queues.age(now);
      this.agedAt = now;
    }
    return this.queues.all();
  }

  /**
   * Returns the bucket's best queue, first dropping any leading modules that are no longer ready. A
   * queue's rank only gets worse during a planner call, so only the top queue has to be rechecked.
   * Users at their slot limit rank last, and have no best queue.
   */
  head(state: CellState, bucket: Bucket, now: number): Queue | undefined {
    for (let group = bucket.users.peek(); group !== undefined; group = bucket.users.peek()) {
      if (isStale(group)) {
        this.queues.rank(group, now);
        continue;
      }
      if (group.rank.isCapped) return undefined;
      const queue = bestOf(group);
      if (isLineStale(queue.line!)) {
        this.queues.rankLine(queue.line!, now);
        continue;
      }
      if (shareOf(queue.run) !== queue.share) {
        this.queues.place(queue, now);
        continue;
      }
      const module = queue.modules.peek()!;
      const waits = this.isWaiting(module);
      if (waits && (this.held.holds(state, module) || this.uploads.holds(state, module))) {
        this.shorten(queue, now);
        continue;
      }
      if (waits && isSuspect(module) !== queue.hasSuspects) {
        // Its losses changed while it was queued, so the next plan files it in another bucket.
        this.shorten(queue, now);
        this.retries.push({ at: now, module });
        continue;
      }
      const full = waits ? this.fullUncheckedLimit(state, queue, now) : undefined;
      if (full !== undefined) {
        this.queues.waitFor(queue, full, now);
        continue;
      }
      const isAbsent = waits && module.notBefore <= now && waitsForInputs(state, module, now);
      if (waits && module.notBefore <= now && !isAbsent) return queue;
      this.shorten(queue, now);
      // Recheck unavailable inputs later. By then a node that has them may be online, or they may
      // have been rebuilt.
      if (waits)
        this.retries.push({ at: isAbsent ? now + INPUTS_RECHECK_MS : module.notBefore, module });
      else this.forget(queue.run, module);
    }
    return undefined;
  }

  /** Returns a full limit that holds a queue back although its bucket is open. */
  private fullUncheckedLimit(
    state: CellState,
    { uncheckedLimits, group }: Queue,
    now: number,
  ): Limit | undefined {
    if (uncheckedLimits.length === 0) return undefined;
    const isFull = (limit: Limit): boolean => this.isFull(state, limit, now);
    return group!.bucket.limits.some(isFull) ? undefined : uncheckedLimits.find(isFull);
  }

  /**
   * Removes a module from a queue and marks it as planned.
   * @param module The first module, or an item that was pulled from behind it.
   */
  take(
    state: CellState,
    queue: Queue,
    session: SessionRecord,
    now: number,
    module: ModuleRecord = queue.modules.peek()!,
  ): void {
    this.users.served(queue, session, now);
    const isFull = ({ limits }: Bucket): boolean =>
      limits.some((one) => this.isFull(state, one, now));
    this.pipelines.served(queue, now, isFull);
    const { run } = queue;
    run.marks[module.index] = PROPOSED;
    run.queued--;
    queue.since = now;
    if (module === queue.modules.peek()) this.shorten(queue, now);
    else this.queues.place(queue, now);
    if (queue.modules.size > 0) this.queues.nextRound(queue, now);
    if (this.mayNotClaim(state, run) || this.awaitsReceiver(state, run))
      this.review(state, run, now);
  }

  /**
   * Removes the first module of a queue until `bringBack` is called, so that other modules can be
   * placed.
   */
  setAside(queue: Queue, now: number): DeferredModule {
    const module = queue.modules.peek()!;
    this.shorten(queue, now);
    return { module, queue };
  }

  bringBack({ module, queue }: DeferredModule, now: number): void {
    const { run } = queue;
    // Restore the original queue object, even if it became empty, so that its waiting time is
    // preserved.
    run.queues.set(queue.key, queue);
    queue.modules.push(module);
    if (queue.group === undefined) this.touched.add(run);
    else if (queue.modules.peek() === module) this.queues.place(queue, now);
  }

  /** Moves these items of one batch in front of its other items, in the given order. */
  promote(items: readonly ModuleRecord[]): void {
    const run = items[0] && this.runs.get(items[0].run.number);
    if (run === undefined || run.record !== items[0]?.run) return;
    // The turns lie between the index of the batch's first item and the index before it.
    for (const [at, item] of items.entries())
      run.turns.set(item, item.index - item.item - 1 / (at + 2));
    for (const { modules } of run.queues.values()) modules.reorder();
    this.uploads.promote(items);
    this.touched.add(run);
  }

  /** Counts the ready modules of a module's run, and those of other runs with its requirement. */
  countCompeting(module: ModuleRecord): number {
    const run = this.runs.get(module.run.number);
    let count = run?.queued ?? 0;
    for (const { requirement, users } of this.queues.all()) {
      if (requirement.key !== module.requirement.key) continue;
      for (const { queues } of users.all().flatMap(({ lines }) => lines.all()))
        for (const queue of queues.all()) if (queue.run !== run) count += queue.modules.size;
    }
    return count;
  }

  /** Skips this queue for the rest of the current plan. */
  passOver(queue: Queue, now: number): void {
    this.queues.takeOut(queue, now);
    this.touched.add(queue.run);
  }

  /** Returns the best available estimate of a module's duration. */
  expectedMs(state: CellState, module: ModuleRecord): number {
    return (
      knownDurationMs(state, module) ??
      assumedDurationMs(specOf(module), this.runs.get(module.run.number)?.averageMs)
    );
  }

  /** Ends the proposal of a module and requeues the module if it is still ready. */
  putBack(state: CellState, module: ModuleRecord): void {
    const run = this.runs.get(module.run.number);
    if (run === undefined) return;
    run.marks[module.index] = IDLE;
    this.touched.add(run);
    if (module.phase !== 'claimed') this.enqueue(state, module);
  }

  /** Removes the first module of a queue, then reorders or deletes the queue. */
  private shorten(queue: Queue, now: number): void {
    queue.modules.pop();
    if (queue.modules.size === 0) this.queues.drop(queue, now);
    else if (queue.group !== undefined) this.queues.place(queue, now);
  }

  private file(run: PlannedRun, module: ModuleRecord, now: number): void {
    const { notBefore } = module;
    if (notBefore > now) return this.retries.push({ at: notBefore, module });
    const queue = this.queues.queueOf(run, module, now);
    queue.modules.push(module);
    if (queue.group === undefined) this.touched.add(run);
    else if (queue.modules.peek() === module) this.queues.place(queue, now);
  }

  private awaitsReceiver(state: CellState, { record, change }: PlannedRun): boolean {
    return isWindowFull(state, record, change);
  }

  private mayNotClaim(state: CellState, { record, change }: PlannedRun): boolean {
    return runProblem(state, record, change.claims) !== '';
  }

  /**
   * Takes the run's queues out of planning if its modules cannot be claimed now. Otherwise updates
   * the positions of the queues in their buckets.
   */
  private review(state: CellState, run: PlannedRun, now: number): void {
    if (!run.complete) return;
    this.pipelines.count(run, now);
    if (this.mayNotClaim(state, run)) {
      run.parked = true;
      for (const queue of run.queues.values()) this.queues.takeOut(queue, now);
      return;
    }
    const isWindowClosed = this.awaitsReceiver(state, run);
    if (isWindowClosed) this.awaitingDelivery.add(run);
    for (const queue of run.queues.values()) {
      if (isWindowClosed && hasReceiver(queue.modules.peek()!)) {
        this.queues.takeOut(queue, now);
        queue.since = Math.max(queue.since, now);
        continue;
      }
      // Time during which the run could not claim modules does not raise its queues' priority.
      if (run.parked) queue.since = Math.max(queue.since, now);
      this.queues.place(queue, now);
    }
    run.parked = false;
  }

  private isWaiting(module: ModuleRecord): boolean {
    return this.isReady(module) && !isRunFinal(module.run.phase);
  }

  private isReady(module: ModuleRecord): boolean {
    return module.phase === 'ready' || this.pendingResults.isReady(module);
  }

  private forget(run: PlannedRun, module: ModuleRecord): void {
    if (run.marks[module.index] !== QUEUED) return;
    run.marks[module.index] = IDLE;
    run.queued--;
  }
}
