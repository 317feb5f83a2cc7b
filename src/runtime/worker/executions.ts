/**
 * Tracks this node's running executions and the claims that cannot start yet. `Worker` communicates
 * with the leader; this class decides what to accept, start, stop and requeue.
 */
import { roundSlots } from '../../core/cell/spec/matching.ts';
import { codeEditOf } from '../../core/cell/job-code/versions.ts';
import { secretDenial } from '../../core/cell/secrets/builds.ts';
import { GRACE_MS } from '../../core/cell/spec/limits.ts';
import { isExclusive } from '../../core/cell/spec/policy.ts';
import type { CarriedClaim, PlacedClaim } from '../../core/cell/rules/partitions/carried-claims.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { Outcome, ResultItem, RunningClaim, RunSpec } from '../../core/cell/spec/types.ts';
import type { Fence, MemberId, RunId, RunNumber, SessionId } from '../../core/lib/ids.ts';
import { spaceShortageOf } from '../../ports/disk.ts';
import { INPUT_BYTES_OUTPUT, type Execution } from '../../ports/executor.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import { ENGINE_TOOL } from '../../core/cell/spec/builtin-tools.ts';
import type { SpaceFailure } from '../blobs/space-shortage.ts';
import type { NodeContext } from '../context.ts';
import type { Routine } from '../routine.ts';
import type { Deliveries } from './deliveries.ts';
import { claimOf, executionOf, filesOfClaim, requiresOfClaim, templateOf } from './execution.ts';
import { FenceMemory } from './fence-memory.ts';
import { GpuPool, NO_GPUS, type GpuGrant } from './gpu-pool.ts';
import { GPU_LOST, GpuWatch } from './gpu-watch.ts';
import { executorIdOf } from '../../core/lib/gpus/warm.ts';
import { gpuListText } from '../../core/lib/gpus/text.ts';
import { WITHDRAWN_FENCE, type GpuHolder } from '../../records/gpus.ts';
import type { ExecutionCallbacks, InputGate } from './input-gate.ts';
import type { WorkerLease } from '../fencing/worker-lease.ts';
import { CarriedExecutions } from './carried-executions.ts';
import { Backoff, type BackoffReason } from './backoff.ts';
import { ModuleLog } from './module-log.ts';
import { hasCodeOf, SpecCache, type KnownSpec } from './spec-cache.ts';
import { ClaimSecretOpener, type ClaimSecrets } from '../secrets/claim-secrets.ts';
import { isStreamable } from './call-streams.ts';
import { newRunning, type Assigned, type Running } from './running.ts';
import { StreamedClaims } from './streamed-claims.ts';
import { FailureRule, failsFast } from './failure-rule.ts';
import { ClaimQueue, type QueuedClaim } from './claim-queue.ts';
import type { QueuedStart } from '../../core/cell/spec/commands.ts';
import { sentence } from '../../core/cell/spec/sentences.ts';
import { SHARE_LOST } from './share-guard.ts';
import { SPACE_TAKEN, type SpaceAdmission } from './space-admission.ts';
import { FullDiskWitness, type FullDiskHooks } from './full-disk-witness.ts';
import { PROGRAM_MISSING } from './preparation/programs.ts';
import { resultOf } from './execution-result.ts';

const ROUND_SLOT_REST_MS = 2000;
/** A member waits this long for its replica to get the run of a queued claim, before it asks the leader. */
const REPLICA_WAIT_MS = 100;
/** An execution that uses less disk space than this is never blamed for a full disk. */
const LARGEST_BYTES_MIN = 1024 * 1024;

/**
 * The minimum time for which a node condition, such as exhausted resources, is shown. It applies
 * even if the back-off ends sooner.
 */
const TROUBLE_SHOWN_MS_MIN = 30_000;

/**
 * If an execution is still running this long after a stop request, the node offers that many fewer
 * slots. The leader already counts the execution's slots as free.
 */
const STOPS_LONG_MS = 1_000;
/** Slots that become idle within this time are reported in one keepalive. */
const IDLE_SLOTS_REPORT_MS = 5;
/** Sums of fractional slots are inexact. The leader counts in thousandths, so less is an error. */
const CPU_ROUNDING = 0.0001;

export interface ExecutionsHooks extends FullDiskHooks {
  readonly inputs: Pick<InputGate, 'start' | 'prefetch' | 'cancel' | 'isReady' | 'stream'>;
  /** Returns a run's specification from the local replica, if there is one. */
  specOf(run: RunNumber): { readonly runId: RunId; readonly spec: RunSpec } | undefined;
  /**
   * Returns the member ID for the session: '' if the node stores no log, or undefined if that is
   * not decided yet.
   */
  member(): MemberId | '' | undefined;
  /** Whether the disk has enough free space, and the node's options let it take work now. */
  hasRoom(): boolean;
  /** Whether the node offers a slot to the round of a publisher, even if it lacks disk space. */
  takesRounds?(): boolean;
  readonly space?: Pick<SpaceAdmission, 'itemSlots' | 'exited' | 'ended'>;
  lackedSpace?(failure: SpaceFailure): void;
}

export interface ExecutionsInit {
  readonly context: NodeContext;
  readonly hooks: ExecutionsHooks;
  readonly results: Deliveries;
  readonly lease: WorkerLease;
  readonly startedExclusive: () => void;
  readonly sessionId: () => SessionId;
  /**
   * Asks the leader to requeue these claims or, with `needSpec`, to send their runs'
   * specifications.
   */
  readonly decline: (claims: RunningClaim[], needSpec: boolean) => void;
  readonly reportStarts: (starts: QueuedStart[]) => void;
  /** Abandons the current session, so that the next keepalive opens a new one. */
  readonly voidSession: () => void;
  /** Called when the offered slots or the free GPUs have changed and should be reported soon. */
  readonly changed: () => void;
  /** Called when a module may have failed because the container engine is down. */
  readonly doubtEngine: () => void;
}

export class Executions {
  readonly gpus: GpuPool;
  readonly queue: ClaimQueue;
  readonly #init: ExecutionsInit;
  readonly #gpuWatch: GpuWatch;
  readonly #specs: SpecCache;
  readonly #log: ModuleLog;
  readonly #secrets: ClaimSecretOpener;
  readonly #running = new Map<Fence, Running>();
  /**
   * Executions that were started in this node's previous cell. They are kept separately, because
   * the current cell may issue the same fence numbers.
   */
  readonly #foreign = new Map<Fence, Running>();
  /** The executions that were asked to stop and have not ended. */
  readonly #beingStopped = new Set<Running>();
  /** Any streamed claim may be running, so each is in `#running` or `#foreign` too. */
  readonly #streamed: StreamedClaims;
  readonly #failures = new FailureRule();
  readonly #carried = new CarriedExecutions<Running>();
  readonly #done = new FenceMemory();
  /** Claims that this node has declined. The leader may miss the message and send them again. */
  readonly #declined = new FenceMemory();
  /** Claims whose run specification has not arrived yet. */
  readonly #waitingForSpec = new Map<Fence, Assigned>();
  readonly #replicaWait: Routine;
  #isReplicaCheckDue = false;
  #cpuUsed = 0;
  /** The monotonic time before which the node offers no extra slot for a round. */
  #roundSlotFrom = -Infinity;
  #isIdleReportDue = false;
  readonly #rest = new Backoff();
  /**
   * How many times the supervisor process has died. Each time changes the `bootId` reported to the
   * leader, as if the node had restarted.
   */
  supervisorsLost = 0;
  #supervisorLostNow = false;
  /** Whether the node is shutting down and accepts no more work. */
  stopping = false;
  /** Counts the claims that were assigned to this node, including those that it declined. */
  claimsReceived = 0;

  constructor(init: ExecutionsInit) {
    this.#init = init;
    this.gpus = new GpuPool(init.context.init);
    this.#gpuWatch = new GpuWatch(init.context, this.gpus, init.changed);
    this.#log = new ModuleLog(init.context);
    this.#secrets = new ClaimSecretOpener(init.context);
    this.#specs = new SpecCache(init.context, (run) => this.#startWaiting(run));
    const { context } = init;
    this.#replicaWait = context.routine(
      () => REPLICA_WAIT_MS,
      () => {
        this.askForSpecs();
        return false;
      },
    );
    this.#streamed = new StreamedClaims(context, {
      answer: (returned) => {
        if (returned.length > 0) this.#decline(returned, false);
        this.#reportAndAdvance();
      },
      advance: () => this.queue.advance(),
      allSettled: init.changed,
    });
    this.queue = new ClaimQueue(context, {
      isOpen: () => this.#isOpen(),
      fits: (claim) => this.#fits(claim),
      start: (claim) => {
        this.#start(claim, claim.withdraw, claim.execution);
        return this.#running.has(claim.item.fence);
      },
      stream: (claim) => this.#stream(claim),
      recallStreamed: () => this.#streamed.recallAll(),
      decline: (claims) => this.#decline(claims, false),
      report: init.reportStarts,
    });
  }

  get slotsUsed(): number {
    return roundSlots(this.#cpuUsed);
  }

  get idle(): boolean {
    const hasClaims = this.#running.size + this.#waitingForSpec.size > 0;
    return !hasClaims && this.queue.isEmpty && this.#init.results.empty;
  }

  get runsExclusive(): boolean {
    return [...this.#running.values(), ...this.#foreign.values()].some((one) => one.exclusive);
  }

  /** Returns the GPUs in use, including those of executions that are being stopped, and lost ones. */
  gpuHolders(): GpuHolder[] {
    const held = [...this.#running, ...this.#foreign].flatMap(([fence, running]) =>
      running.gpus.positions.map((device) => ({
        device,
        fence: this.#running.get(fence) === running ? fence : 0,
      })),
    );
    const lost = this.gpus.withdrawn.filter((at) => !held.some(({ device }) => device === at));
    return [...held, ...lost.map((device) => ({ device, fence: WITHDRAWN_FENCE }))];
  }

  /** Returns the number of slots that this node currently offers. */
  slotsOffered(now: number): number {
    const slots = this.#ordinarySlots(now);
    if (this.stopping || now < this.#roundSlotFrom || this.#init.hooks.takesRounds?.() !== true)
      return slots;
    return Math.max(
      slots,
      Math.min(Math.floor(this.#cpuUsed) + 1, this.#init.context.capabilities.slots),
    );
  }

  /** Lets the node take work again, because it has freed disk space. */
  spaceFreed(): void {
    this.#rest.endForSpace();
  }

  /** The leader has used the slot for other work, so the round cannot start yet. */
  #withdrawRoundSlot(): void {
    this.#roundSlotFrom = this.#init.context.now() + ROUND_SLOT_REST_MS;
    this.#init.changed();
  }

  #ordinarySlots(now: number): number {
    const closed = this.stopping || !this.#init.hooks.hasRoom();
    if (closed) return 0;
    const { slots } = this.#init.context.capabilities;
    // A keepalive has whole slots, whereas a module may hold part of one.
    const free = Math.floor(slots - this.#slotsOfStopping(now) + CPU_ROUNDING);
    const fitting = Math.ceil(this.#cpuUsed + (this.#init.hooks.space?.itemSlots ?? Infinity));
    return this.#rest.slotsOf(Math.max(0, Math.min(free, fitting)), now);
  }

  /**
   * Ends a back-off that a dead container engine has caused. A node that no longer advertises the
   * engine gets no more modules with containers, and can run all others.
   */
  toolsChanged(): void {
    if (!Object.hasOwn(this.#init.context.capabilities.tools, ENGINE_TOOL))
      this.#rest.endForContainers();
  }

  #slotsOfStopping(now: number): number {
    let cpu = 0;
    for (const running of this.#beingStopped) {
      const isHere = this.#running.get(running.item.fence) === running;
      if (isHere && stopsLong(running, now)) cpu += running.cpu;
    }
    return cpu;
  }

  /** The longest grace period of any running execution, and at least the default. */
  get graceMs(): number {
    return Math.max(GRACE_MS, ...Array.from(this.#running.values(), ({ graceMs }) => graceMs));
  }

  /** Returns all of this node's claims: running, waiting to start, or with an unrecorded result. */
  claims(): RunningClaim[] {
    return [
      ...[...this.#running.values()].map(({ item }) => claimOf(item)),
      ...[...this.#waitingForSpec.values()].map(claimOf),
      ...this.queue.items().map(claimOf),
      ...this.#init.results.claims(),
    ];
  }

  /** Returns the fences of the claims that were granted ahead and have not started. */
  queued(): Fence[] {
    const waiting = [...this.#waitingForSpec.values()].filter(({ isAhead }) => isAhead);
    return [...waiting, ...this.#streamed.items(), ...this.queue.items()].map(({ fence }) => fence);
  }

  /**
   * Returns whether it is unknown of some streamed claims whether they have begun. If so, it drops the
   * claims that have not, and `changed` is called once that is known.
   */
  awaitsStreams(): boolean {
    const mustWait = this.#streamed.awaitAll();
    if (mustWait) this.forgetWaiting();
    return mustWait;
  }

  /** Returns the fences of the executions whose slots are idle while their results wait. */
  exited(): Fence[] {
    return [...this.#running].flatMap(([fence, one]) => (one.hasLeftSlotIdle ? fence : []));
  }

  /** Requests the specifications that are missing and not already being decoded. */
  askForSpecs(): void {
    const unknown = [...this.#waitingForSpec.values()].filter(
      (item) => !this.#specs.expects(item.run),
    );
    if (unknown.length > 0) this.#decline(unknown.map(claimOf), true);
  }

  /** Accepts the waiting claims whose runs the local replica has now. */
  replicaAdvanced(): void {
    if (this.#waitingForSpec.size === 0 || this.#isReplicaCheckDue) return;
    this.#isReplicaCheckDue = true;
    this.#init.context.defer(() => {
      this.#isReplicaCheckDue = false;
      this.#acceptReplicated();
    });
  }

  #acceptReplicated(): void {
    for (const [fence, item] of this.#waitingForSpec) {
      const known = this.#init.hooks.specOf(item.run);
      if (known === undefined || !hasCodeOf(item, known)) continue;
      this.#waitingForSpec.delete(fence);
      this.#startOrQueue(item, known.runId, known.spec);
    }
    this.queue.advance();
  }

  specCame({
    run,
    runId,
    offset,
    total,
    bytes,
  }: Extract<WorkMessage, { readonly type: 'runSpec' }>): void {
    if (this.#specs.add(run, runId, offset, total, bytes)) this.#startWaiting(run);
  }

  /** Notes that the result for this fence was recorded or permanently rejected. */
  recorded(fence: Fence): void {
    this.#done.add(fence);
  }

  /** Drops the claims that have not started. */
  forgetWaiting(): void {
    this.#waitingForSpec.clear();
    this.#streamed.recallAll();
    this.queue.clear();
    this.queue.forgetStarts();
  }

  /**
   * Drops the cached specifications and the claims that wait for one. After a takeover, the numbers
   * of runs that never reached the new cell's log are given to other runs.
   */
  forgetSpecs(): void {
    this.#specs.clear();
    this.forgetWaiting();
  }

  /**
   * Declines from now on the claims whose results have been delivered. After a takeover, the new
   * cell's log may lack such a result, and its claim would stay open if it were ignored.
   */
  declineDelivered(): void {
    this.#done.moveTo(this.#declined);
  }

  /** Returns the results that no cell has recorded yet. */
  unrecorded(): ResultItem[] {
    return [...this.#init.results.items(), ...this.#carried.results()];
  }

  /**
   * Returns the claims carried over from another cell that have not been mapped to this one yet.
   */
  carried(): CarriedClaim[] {
    return this.#carried.claims();
  }

  /** Resumes the carried executions that the current cell has mapped, and cancels the rest. */
  unpack(placed: readonly PlacedClaim[]): void {
    const places = new Map(placed.map((place) => [place.fence, place]));
    for (const [fence, { runId, running, result }] of this.#carried.unpack()) {
      const place = mutant(this.#init.context.init, 'work-left-behind')
        ? undefined
        : places.get(fence);
      if (place === undefined) {
        if (running !== undefined) this.#init.hooks.inputs.cancel(fence, 'now', 'MODULE_CANCELLED');
        continue;
      }
      this.#carried.note(place.run, runId, () => this.claims());
      // Require only this node's copy of the files at first. The leader requests more copies if it
      // needs them.
      const isCopied = result?.outcome.ok === true || result?.holders !== undefined;
      const copies = isCopied && result.outcome.files !== undefined ? 1 : 0;
      if (result !== undefined)
        this.#init.results.add({ ...result, ...place }, copies, `a module in run ${runId}`);
      if (running === undefined) continue;
      running.item = { ...running.item, ...place };
      this.#foreign.delete(fence);
      this.#running.set(fence, running);
      this.#cpuUsed += running.cpu;
    }
  }

  /**
   * Leaves the current cell. Running executions and unrecorded results are carried over to the next
   * one.
   */
  leaveCell(): void {
    for (const result of this.#init.results.items()) this.#carried.pack(result, { result });
    for (const [fence, running] of this.#running) {
      if (mutant(this.#init.context.init, 'gpus-freed-by-merge')) this.#freeGpus(running);
      this.#foreign.set(fence, running);
      this.#carried.pack(running.item, { running });
    }
    if (this.stopping) this.unpack([]);
    this.#running.clear();
    this.forgetWaiting();
    this.#done.clear();
    this.#declined.clear();
    this.#streamed.forgetReturned();
    this.#cpuUsed = 0;
    this.#init.results.clear();
    this.#specs.clear();
  }

  /** Requeues the execution that uses the most disk space, to make space for the Raft log. */
  endLargest(): void {
    this.#init.context.ports.executor.diskUse((used) => {
      const [fence, bytes = 0] = [...used].toSorted(([, a], [, b]) => b - a)[0] ?? [];
      if (fence !== undefined && bytes >= LARGEST_BYTES_MIN && this.#running.has(fence))
        this.#init.hooks.inputs.cancel(fence, 'now', 'NODE_EXHAUSTED');
    });
  }

  /**
   * Stops accepting work.
   * @param now Whether to requeue the running executions too.
   */
  drain(now: boolean): void {
    this.stopping = true;
    this.#streamed.recallAll();
    this.unpack([]);
    const claims = [...this.#waitingForSpec.values(), ...this.queue.clear()].map(claimOf);
    this.#waitingForSpec.clear();
    if (claims.length > 0) this.#decline(claims, false);
    if (now)
      for (const fence of this.#running.keys())
        this.#init.hooks.inputs.cancel(fence, 'grace', 'NODE_STOPPING');
  }

  /** Kills the executions that are being requeued, without waiting for their grace period. */
  kill(): void {
    for (const fence of this.#running.keys())
      this.#init.hooks.inputs.cancel(fence, 'now', 'NODE_STOPPING');
  }

  /**
   * Kills this node's exclusive modules. It is called when the lease is lost and other nodes may be
   * running them.
   */
  fence(): void {
    for (const [fence, { exclusive }] of [...this.#running, ...this.#foreign]) {
      if (exclusive) this.#init.hooks.inputs.cancel(fence, 'now', 'MODULE_FENCED');
    }
  }

  /** @param ahead The fences of the claims that may wait for a slot. */
  assigned(
    items: readonly Assigned[],
    ahead: readonly Fence[] = [],
    largestGpus: readonly Fence[] = [],
  ): void {
    const queued = new Set(ahead);
    for (const sent of items) {
      const item = largestGpus.includes(sent.fence) ? { ...sent, takesLargestGpus: true } : sent;
      this.#accept(queued.has(item.fence) ? { ...item, isAhead: true } : item);
    }
    this.queue.advance();
  }

  /** Declines those of these claims that have not started, even if they have not arrived yet. */
  recall(claims: readonly RunningClaim[]): void {
    for (const { fence } of claims) {
      const running = this.#running.get(fence);
      if (running !== undefined) this.#streamed.recall(running);
    }
    const unstarted = claims.filter(({ fence }) => !this.#hasStarted(fence));
    for (const { fence } of unstarted) {
      this.#waitingForSpec.delete(fence);
      if (!mutant(this.#init.context.init, 'returned-claim-started')) this.queue.drop(fence);
    }
    if (unstarted.length > 0) this.#decline(unstarted, false);
    this.#reportAndAdvance();
  }

  /** Sends the results and starts that the leader awaits after a recall, and continues the queue. */
  #reportAndAdvance(): void {
    this.#init.results.flush();
    this.queue.report();
    this.queue.advance();
  }

  #hasStarted(fence: Fence): boolean {
    return this.#running.has(fence) || this.#done.has(fence) || this.#init.results.has(fence);
  }

  /**
   * Accepts a claim unless it is a duplicate, and starts or queues it once its run's specification
   * is available.
   */
  #accept(item: Assigned): void {
    const { fence } = item;
    if (this.#hasStarted(fence) || this.#waitingForSpec.has(fence) || this.queue.has(fence)) return;
    this.claimsReceived += 1;
    if (this.stopping || this.#declined.has(fence)) return this.#decline([claimOf(item)], false);
    const replicated = this.#init.hooks.specOf(item.run);
    // The job was updated after this claim was sent, so its secrets are those of the older code.
    if (replicated !== undefined && codeEditOf(replicated.spec) > (item.codeEdit ?? 0))
      return this.#decline([claimOf(item)], false);
    const known = hasCodeOf(item, replicated) ? replicated : this.#cachedSpecOf(item);
    if (known === undefined) {
      this.#waitingForSpec.set(fence, item);
      const awaitsReplica = item.isAhead === true && this.#init.hooks.member() !== '';
      if (awaitsReplica) this.#replicaWait.wake();
      else if (!this.#specs.expects(item.run)) this.#decline([claimOf(item)], true);
      return;
    }
    this.#startOrQueue(item, known.runId, known.spec);
  }

  #cachedSpecOf(item: Assigned): KnownSpec | undefined {
    const cached = this.#specs.get(item.run);
    if (cached === undefined || hasCodeOf(item, cached)) return cached;
    this.#specs.drop(item.run);
    return undefined;
  }

  #startWaiting(run: RunNumber): void {
    const known = this.#specs.get(run);
    if (known === undefined) return;
    for (const [fence, item] of this.#waitingForSpec) {
      if (item.run !== run) continue;
      this.#waitingForSpec.delete(fence);
      if (hasCodeOf(item, known)) this.#startOrQueue(item, known.runId, known.spec);
      else this.#decline([claimOf(item)], false);
    }
    this.queue.advance();
  }

  #startOrQueue(item: Assigned, runId: RunId, spec: RunSpec): void {
    if (item.isAhead !== true || spec.modules[templateOf(item)] === undefined)
      return this.#start({ item, runId, spec });
    const files = filesOfClaim(item, spec);
    const execution = executionOf(item, runId, spec);
    const withdraw = this.#init.hooks.inputs.prefetch(execution, files);
    this.queue.add({ item, runId, spec, execution, files, at: this.#init.context.now(), withdraw });
  }

  /** Whether a claim could start beside the running executions. */
  #fits({ item, spec }: Pick<QueuedClaim, 'item' | 'spec'>): boolean {
    const { slots, memory } = this.#init.context.capabilities;
    const wanted = requiresOfClaim(spec.modules[templateOf(item)]!, item);
    return (
      this.#cpuUsed + wanted.cpu <= slots + CPU_ROUNDING &&
      (wanted.memory === 0 || this.#memoryUsed() + wanted.memory <= memory)
    );
  }

  #memoryUsed(): number {
    let bytes = 0;
    for (const { memory } of this.#running.values()) bytes += memory;
    return bytes;
  }

  /** Whether the node may work through its queue. See `ClaimQueueHooks.isOpen`. */
  #isOpen(): boolean {
    const { context, lease } = this.#init;
    return lease.isValid && this.slotsOffered(context.now()) >= context.capabilities.slots;
  }

  /**
   * @param ended Called when the execution has ended.
   * @param described The claim's `executionOf`, if it is known.
   */
  #start(
    { item, runId, spec }: KnownSpec & { readonly item: Assigned },
    ended?: () => void,
    described?: Execution,
  ): void {
    const module = spec.modules[templateOf(item)];
    const cpu = module === undefined ? 1 : requiresOfClaim(module, item).cpu;
    const hasRoom =
      this.#cpuUsed + cpu <= this.#init.context.capabilities.slots + CPU_ROUNDING &&
      !this.#foreign.has(item.fence);
    if (module === undefined || !hasRoom) return this.#decline([claimOf(item)], false);
    // The leader reserves memory for an ordinary claim, but a queued one may have overtaken it.
    if (!this.#fits({ item, spec }) && [...this.#running.values()].some((one) => one.item.isAhead))
      return this.#decline([claimOf(item)], false);
    const exclusive = isExclusive(module);
    // A slot that the node offers only for a round is not for other work.
    const isClosed =
      this.#init.hooks.takesRounds?.() === true &&
      this.#cpuUsed >= this.#ordinarySlots(this.#init.context.now()) &&
      cpu > 0;
    if (item.round === undefined && (isClosed || !this.#init.hooks.hasRoom())) {
      if (isClosed) this.#withdrawRoundSlot();
      return this.#decline([claimOf(item)], false);
    }
    const mayBegin = (): boolean => !exclusive || this.#init.lease.mayBegin();
    if (exclusive && !this.#init.lease.mayAccept()) return this.#decline([claimOf(item)], false);
    const opened = this.#openSecrets(item, spec);
    if (opened?.type === 'requeue') return this.#decline([claimOf(item)], false);
    const requires = requiresOfClaim(module, item);
    const gpus = this.gpus.take(
      { action: module.action, requires },
      executorIdOf(module),
      item.takesLargestGpus,
    );
    if (gpus === undefined) return this.#decline([claimOf(item)], false);
    this.#reportGpus(gpus);
    const running = this.#register({ item, runId, spec }, gpus);
    running.cpu = cpu;
    running.memory = item.memory ?? requires.memory;
    this.#cpuUsed += cpu;
    this.#streamed.letFollow(running);
    if (exclusive) this.#init.startedExclusive();
    const { isStillFirst } = item;
    const execution = {
      ...(described ?? executionOf(item, runId, spec)),
      ...(isStillFirst && { isStillFirst }),
    };
    this.#began(running, execution);
    if (opened?.type === 'failed') {
      running.logEnd?.(opened.outcome);
      return this.#finished(running, opened.outcome);
    }
    const { given, done, exited } = this.#watch(running, execution, opened?.secrets, ended);
    this.#init.hooks.inputs.start(given, filesOfClaim(item, spec), {
      mayBegin,
      done,
      exited,
      kept: (files) =>
        void (
          this.#running.get(item.fence) === running &&
          this.#init.results.checkpointed({
            type: 'checkpoint',
            claim: claimOf(running.item),
            inputsHash: item.inputsHash,
            files,
          })
        ),
    });
  }

  /** Adds a queued claim to a stream. Returns false if it has to wait for a slot of its own. */
  #stream(claim: QueuedClaim): boolean {
    const { item, spec, execution, files, withdraw } = claim;
    const module = spec.modules[templateOf(item)]!;
    if (!isStreamable(module) || this.#foreign.has(item.fence)) return false;
    const { inputs } = this.#init.hooks;
    const stream = this.#streamed.find(requiresOfClaim(module, item));
    if (stream === undefined || !this.#isOpen() || !inputs.isReady(execution, files)) return false;
    const opened = this.#openSecrets(item, spec);
    if (opened !== undefined && opened.type !== 'opened') return false;
    const gpus = this.gpus.take({ action: module.action, requires: requiresOfClaim(module, item) });
    if (gpus === undefined) return false;
    const running = this.#register(claim, gpus);
    this.#streamed.add(stream, running);
    const { given, done, exited } = this.#watch(running, execution, opened?.secrets, withdraw);
    inputs.stream(stream.port!, given, {
      begun: () => {
        if (this.#running.get(item.fence) === running)
          this.queue.started({ item: running.item, spec });
        this.#began(running, execution);
        this.#streamed.settled(running);
      },
      returned: () => this.#returned(running, claim),
      done,
      exited,
    });
    return true;
  }

  #openSecrets(item: Assigned, spec: RunSpec): ClaimSecrets | undefined {
    const module = spec.modules[templateOf(item)]!;
    const allowed = module.secrets?.filter((name) => secretDenial(spec, name) === undefined);
    return allowed && this.#secrets.open(allowed, item.secrets?.list, module.variableSecrets);
  }

  /** Records an execution that holds no slot yet. */
  #register(claim: KnownSpec & { readonly item: Assigned }, gpus: GpuGrant): Running {
    const running = newRunning(claim, gpus, this.#init.context.self);
    this.#running.set(claim.item.fence, running);
    this.#carried.note(claim.item.run, claim.runId, () => this.claims());
    return running;
  }

  #began(running: Running, execution: Execution): void {
    const { context, sessionId } = this.#init;
    context.init.probe?.started?.(context.self, sessionId(), running.item.fence);
    running.logEnd = this.#log.started(execution);
  }

  /**
   * Returns what the executor is given, and the callbacks for the execution's end.
   * @param ended Called when the execution has ended.
   */
  #watch(
    running: Running,
    execution: Execution,
    secrets: Execution['secrets'],
    ended: (() => void) | undefined,
  ): { readonly given: Execution } & Pick<ExecutionCallbacks, 'done' | 'exited'> {
    const { hooks, context } = this.#init;
    const { item, module, gpus } = running;
    const witness = new FullDiskWitness(context, hooks);
    const given = {
      ...execution,
      ...(gpus.devices && { gpus: gpus.devices }),
      ...(secrets && { secrets }),
      onFullDisk: witness.onFullDisk,
      whyDiskFull: witness.whyDiskFull,
    };
    return {
      given,
      done: (reported) => {
        const outcome = witness.judge(reported, module.effectful);
        ended?.();
        running.logEnd?.(outcome);
        if (item.item !== null) hooks.space?.ended(given, outcome, witness.usedBytes);
        this.#gpuWatch.judge(outcome, gpus, module.effectful, (judged) => {
          this.#finished(running, namingGpus(judged, gpus));
          this.#streamed.settled(running);
          this.queue.advance();
        });
      },
      exited: (waiting) => {
        witness.exited();
        hooks.space?.exited(item.fence);
        if (waiting === 'failure') this.#streamed.closeStream(running);
        // The slot could otherwise start a module that this failure is about to cancel.
        if (waiting === 'failure' && failsFast(module)) return;
        this.#exited(running, waiting !== undefined);
      },
    };
  }

  /** Handles a claim that its stream has returned: it is queued again, or declined. */
  #returned(running: Running, claim: QueuedClaim): void {
    const { fence } = running.item;
    const isKept = !this.#streamed.isRecalled(running);
    const isForeign = this.#foreign.get(fence) === running;
    this.#streamed.closeStream(running);
    this.#beingStopped.delete(running);
    this.#releaseSlot(running);
    (isForeign ? this.#foreign : this.#running).delete(fence);
    if (isKept) this.queue.add(claim);
    else claim.withdraw();
    if (isForeign) this.#carried.delete(fence);
    const isDeclined = !isKept && !isForeign;
    if (isDeclined) this.#declined.add(fence);
    this.#streamed.returned(running, isDeclined);
  }

  /** Frees an execution's slot, or passes it on within its stream. Returns whether it is free. */
  #releaseSlot(running: Running): boolean {
    const isFree = !this.#streamed.passSlot(running);
    if (isFree && this.#running.get(running.item.fence) === running) this.#cpuUsed -= running.cpu;
    running.cpu = 0;
    running.memory = 0;
    return isFree;
  }

  /** Lets another claim have the slot of an execution whose result is not ready yet. */
  #exited(running: Running, isWaiting: boolean): void {
    if (this.#running.get(running.item.fence) !== running) return;
    const isFree = this.#releaseSlot(running);
    if (isFree && isWaiting && this.queue.isEmpty) this.#reportIdleSlot(running);
    this.queue.advance();
  }

  #reportIdleSlot(running: Running): void {
    running.hasLeftSlotIdle = true;
    if (this.#isIdleReportDue) return;
    this.#isIdleReportDue = true;
    this.#init.context.after(IDLE_SLOTS_REPORT_MS, () => {
      this.#isIdleReportDue = false;
      this.#init.changed();
    });
  }

  /** Reports a change of the GPUs in use, once the current turn has updated the claims too. */
  #reportGpus({ positions }: GpuGrant): void {
    if (positions.length > 0) this.#init.context.defer(this.#init.changed);
  }

  #freeGpus(running: Running): void {
    this.#reportGpus(running.gpus);
    this.gpus.release(running.gpus);
    running.gpus = NO_GPUS;
  }

  #finished(running: Running, outcome: Outcome): void {
    this.#beingStopped.delete(running);
    this.#freeGpus(running);
    this.#streamed.ended(running, outcome);
    this.#releaseSlot(running);
    const {
      item,
      item: { fence },
    } = running;
    const isShareLost = outcome.error?.code === SHARE_LOST;
    if (isShareLost) {
      const message = sentence('shareLost', { why: outcome.error!.message });
      outcome = { ...outcome, error: { code: 'NODE_EXHAUSTED', message } };
    }
    const lacksProgram = outcome.error?.code === PROGRAM_MISSING;
    if (lacksProgram)
      outcome = { ...outcome, error: { ...outcome.error!, code: 'NODE_EXHAUSTED' } };
    const isSpaceTaken = outcome.error?.code === SPACE_TAKEN;
    if (isSpaceTaken) {
      const message = sentence('noSpace', { why: outcome.error!.message });
      outcome = { ...outcome, error: { code: 'NODE_EXHAUSTED', message } };
    }
    const isGpuLost = outcome.error?.code === GPU_LOST;
    if (isGpuLost) outcome = { ...outcome, error: { ...outcome.error!, code: 'NODE_EXHAUSTED' } };
    // These are results only so that the module's record gives the reason.
    const isExplained = isShareLost || isSpaceTaken || isGpuLost;
    if (this.#foreign.get(fence) === running) return this.#finishedOnTheWay(running, outcome);
    if (this.#running.get(fence) !== running || this.#init.context.stopped) return;
    this.#running.delete(fence);
    this.#init.results.ended(fence);
    if (this.#failures.returnsQueue(outcome, running.module, item.attempt)) this.queue.returnAll();
    if (stopsLong(running, this.#init.context.now())) this.#init.changed();
    if (outcome.error?.code === 'SUPERVISOR_LOST') {
      if (!this.stopping) return this.#lost(fence, outcome.error.message);
      // A lost supervisor is normally reported by opening a new session, but a stopping node opens
      // none. Requeue the module instead.
      outcome = { ...outcome, error: { ...outcome.error, code: 'NODE_STOPPING' } };
    }
    const code = outcome.error?.code;
    if (code === 'NODE_EXHAUSTED' && !isExplained && !lacksProgram) {
      const restMs = this.#takeRest('exhausted', outcome.error!.message, running.needsEngine);
      outcome = this.#withSpaceNoted(running, outcome, restMs);
    }
    if (
      (code === 'NODE_STOPPING' || code === 'MODULE_FENCED' || code === 'NODE_EXHAUSTED') &&
      !isExplained &&
      outcome.tail === '' &&
      outcome.log === undefined &&
      !(INPUT_BYTES_OUTPUT in outcome.values)
    ) {
      // The leader must know that a queued item has started, because it may have edited its file.
      if (item.isFirstExecution) this.queue.report();
      // The module itself did not fail, so decline the claim to have it requeued. If the module had
      // printed output, this branch is skipped and a result is sent, to preserve the log.
      this.#decline([claimOf(item)], false);
      // The reply to a keepalive makes the node search for the program, and advertise its absence.
      if (lacksProgram) this.#init.changed();
      return;
    }
    // A result may wait for others only while the queue has more work than has been done meanwhile.
    const groupMax = item.isAhead === true ? this.queue.size + this.#streamed.size : 1;
    const { origin, readerNode } = running;
    const isCopied = outcome.ok || (running.copiesFailure && outcome.files !== undefined);
    const copies = isCopied ? running.copies : 0;
    if (copies === 0) this.queue.resultGrouped(fence);
    this.#init.results.add(resultOf(item, outcome), copies, origin, groupMax, readerNode);
    // The node may lack the disk space to offer the free slot.
    if ((this.#init.hooks.space?.itemSlots ?? Infinity) < Infinity) this.#init.changed();
  }

  #finishedOnTheWay(running: Running, outcome: Outcome): void {
    const { item } = running;
    this.#foreign.delete(item.fence);
    const piece = this.#carried.get(item.fence);
    if (piece?.running !== running) return;
    piece.running = undefined;
    // A lost supervisor is a node failure and must not count against the module.
    if (outcome.error?.code !== 'SUPERVISOR_LOST') piece.result = resultOf(item, outcome);
  }

  /** If an exhausted node lacked disk space, has it free some, and words the module's note. */
  #withSpaceNoted({ publisherOf }: Running, outcome: Outcome, restMs: number): Outcome {
    const { code, message } = outcome.error!;
    const shortage = spaceShortageOf(message);
    if (shortage === undefined) return outcome;
    this.#rest.blameSpace();
    const forMs = restMs + TROUBLE_SHOWN_MS_MIN;
    const bytes = outcome.values[INPUT_BYTES_OUTPUT];
    const unfetched =
      publisherOf !== undefined && typeof bytes === 'number'
        ? { runId: publisherOf, bytes }
        : undefined;
    this.#init.hooks.lackedSpace?.({ hasFilledDisk: shortage === 'work', unfetched, forMs });
    this.#init.changed();
    return { ...outcome, error: { code, message: sentence('noSpace', { why: message }) } };
  }

  /**
   * Offers fewer slots for a while, and reports the reason as a node condition.
   * @returns How long that lasts, in milliseconds.
   */
  #takeRest(reason: BackoffReason, why: string, needsEngine = false): number {
    const restMs = this.#rest.begin(reason, this.#init.context.now(), this.#cpuUsed, needsEngine);
    if (needsEngine) this.#init.doubtEngine();
    this.toolsChanged();
    this.#init.context.troubles.report(reason, why, Math.max(restMs, TROUBLE_SHOWN_MS_MIN));
    this.#init.changed();
    return restMs;
  }

  /**
   * Treats the death of the supervisor process like a node restart. The next session has a
   * different `bootId`, so the cell counts a lost node instead of a failed attempt. Executions that
   * are still running are listed in the new session and continue.
   */
  #lost(fence: Fence, why: string): void {
    // The leader may resend the claim before it learns of the loss.
    this.#declined.add(fence);
    this.#init.voidSession();
    if (this.#supervisorLostNow) return;
    this.#supervisorLostNow = true;
    // All executions of the lost supervisor end in this event loop turn. Count the loss once,
    // afterwards.
    this.#init.context.defer(() => {
      this.#supervisorLostNow = false;
      this.supervisorsLost += 1;
      this.#takeRest('supervisor-lost', why);
    });
  }

  /**
   * Stops executions and acknowledges each stop to the leader, with a result or by declining the
   * claim. Without an acknowledgement, the claim's `limit` or `mutex` would never be released.
   */
  stopAll(fences: readonly Fence[], timeout: boolean): void {
    const idle: RunningClaim[] = [];
    for (const fence of fences) {
      const running = this.#running.get(fence);
      if (running !== undefined) {
        if (mutant(this.#init.context.init, 'gpus-freed-at-stop')) this.#freeGpus(running);
        running.stoppedAt = Math.min(running.stoppedAt, this.#init.context.now());
        this.#beingStopped.add(running);
        this.#streamed.recall(running);
        this.#init.hooks.inputs.cancel(
          fence,
          'grace',
          timeout ? 'MODULE_TIMEOUT' : 'MODULE_CANCELLED',
        );
      } else if (!this.#init.results.stop(fence)) {
        const item = this.#waitingForSpec.get(fence) ?? this.queue.drop(fence);
        this.#waitingForSpec.delete(fence);
        // If the claim never arrived, its run and module are unknown. The fence is enough for the
        // leader to identify it.
        idle.push(item === undefined ? { run: 0, module: 0, fence } : claimOf(item));
      }
    }
    if (idle.length > 0) this.#decline(idle, false);
    this.queue.advance();
  }

  #decline(claims: RunningClaim[], needSpec: boolean): void {
    // Remember the declined claims even if there is no leader to notify. The next leader will
    // resend them, and a claim must never be started twice.
    if (!needSpec) for (const claim of claims) this.#declined.add(claim.fence);
    this.#init.decline(claims, needSpec);
  }
}

function namingGpus(outcome: Outcome, { devices = [] }: GpuGrant): Outcome {
  if (devices.length === 0) return outcome;
  const remark = [outcome.remark ?? [], `ran on ${gpuListText(devices)}`].flat().join('; ');
  return { ...outcome, remark };
}

function stopsLong({ stoppedAt }: Running, now: number): boolean {
  return now - stoppedAt >= STOPS_LONG_MS;
}
