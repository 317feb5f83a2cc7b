/**
 * The simulated cluster: nodes that run the production runtime on simulated ports, observed by the
 * checkers. It can boot, kill and pause nodes; callers decide when.
 */
import { evaluateCondition } from '../src/pipeline/expressions/condition.ts';
import { simTriggerCompiler } from './ports/trigger-compiler.ts';
import { COMPUTING_FUNCTION } from './workload/bundles.ts';
import { nodeId, type CellId, type NodeId } from '../src/core/lib/ids.ts';
import { STEPS_PER_SLICE } from '../src/core/lib/slice.ts';
import type { Capabilities } from '../src/core/cell/spec/types.ts';
import { isSkeinError } from '../src/errors.ts';
import type { Clock } from '../src/ports/clock.ts';
import { isDiskFull } from '../src/ports/disk.ts';
import type { Note } from '../src/ports/observer.ts';
import type { Notifier } from '../src/ports/notifier.ts';
import type { Repositories } from '../src/ports/repositories.ts';
import { decodeBeacon } from '../src/protocol/bulk-codec.ts';
import type { Beacon } from '../src/protocol/messages.ts';
import { OVERLOAD_KEY } from '../src/records/fence-timeout.ts';
import type { StorageTuning, Takeover, Timing } from '../src/runtime/init.ts';
import type { Proposals } from '../src/runtime/member/proposals.ts';
import { IDENTITY_FILE } from '../src/runtime/storage/names.ts';
import { KNOWN_CELL_FILE } from '../src/runtime/cluster/known-cell.ts';
import { FULL_MESH_NODES_MAX } from '../src/runtime/cluster/mesh.ts';
import { NodeRuntime } from '../src/runtime/node-runtime.ts';
import { checkBacklog } from './checkers/scheduling/backlog.ts';
import { ClockRecord } from './checkers/clocks.ts';
import { exemptionId, type ExemptionOf } from './checkers/exemptions.ts';
import { Checkers } from './checkers/index.ts';
import type { Invariant } from './checkers/checker.ts';
import { SimDisk, type DiskFault, type DiskOperation, type SimDiskInit } from './ports/disk.ts';
import { SimBlobStore } from './ports/blob-store.ts';
import { SimCompressor } from './ports/compressor.ts';
import { SimImageEngine } from './ports/image-engine.ts';
import { literalImageNames } from './ports/image-names.ts';
import { SimExecutor } from './ports/executor.ts';
import type { HistoryEvent } from './history/events.ts';
import { withCpuCost } from './faults/cpu-cost.ts';
import { Kernel, Process } from './kernel/kernel.ts';
import { Ledger } from './ledger.ts';
import { EXACT_CLOCK, type ClockShape } from './kernel/machine-clock.ts';
import { cutDamage } from './mutants/damage.ts';
import { EarlyAcks } from './mutants/early-acks.ts';
import { raiseLevelEarly } from './mutants/early-level.ts';
import { ForgetfulDisk } from './mutants/ports.ts';
import { mutatedTiming } from './mutants/timing.ts';
import { SimReceivers } from './ports/notifier.ts';
import { Network } from './ports/network.ts';
import type { NetworkOptions } from './ports/network-options.ts';
import { Prng } from './kernel/prng.ts';
import { ProcessDisk } from './ports/process-disk.ts';
import { SimNode } from './sim-node.ts';
import type { SyncedLog } from './synced-log.ts';
import { Trace } from './kernel/trace.ts';
import { simulatedNextTime } from './ports/schedule.ts';
import { simShares } from './ports/shares.ts';
import { ReachabilityChecker } from './checkers/reachability.ts';
import { SimAddressStore } from './ports/address-store.ts';
import { RestartChecker } from './checkers/effects/restarts.ts';
import { RestoredEffectChecker } from './checkers/effects/restored-effects.ts';

export interface ClusterInit {
  readonly seed: string;
  readonly nodes: number;
  readonly network: NetworkOptions;
  readonly timing: Timing;
  /** Mean duration of one disk sync in ms. */
  readonly diskMeanMs: number;
  /** Number of CPU slots on each node. */
  readonly slots: number;
  /** The `--takeover` policy of every node. */
  readonly takeover: Takeover;
  /**
   * Node names.
   * @default n1, n2, …
   */
  readonly names?: readonly string[];
  readonly storage?: StorageTuning;
  /** @default the production limit */
  readonly fullMeshNodesMax?: number;
  /** @default the production retention */
  readonly blobRetentionMs?: number;
  readonly mutants?: ReadonlySet<string>;
  /** Creates each member's queue of pending proposals. Ignored if `mutants` is set. */
  readonly proposals?: (cell: CellId) => Proposals;
  /** Called with each trace line as it is written. */
  readonly print?: (line: string) => void;
}

export interface Violation {
  readonly invariant: Invariant;
  readonly message: string;
  /** Virtual time in ms. */
  readonly time: number;
  /**
   * Why the invariant is not guaranteed here. An excused violation ends the simulation and is
   * counted, but is not a failure.
   */
  readonly excuse?: string;
}

const BEACONS_KEPT_MAX = 10_000;
/** A node survives these events, but they show that it read something other than was written. */
const MISREAD_EVENTS: ReadonlySet<string> = new Set(['snapshot-unreadable', 'effects-missed']);

/** How long a node that has joined a cell may wait for the log before it records the cell's ID. */
const LOG_AWAITED_MS = 5000;
/** Five voters and two standbys. */
const MEMBERS_MAX = 7;
const latin1 = new TextDecoder('latin1');

export type CrashKind = 'process' | 'power';

export class Cluster {
  readonly kernel = new Kernel();
  readonly random: Prng;
  readonly network: Network;
  readonly ledger = new Ledger();
  readonly receivers = new SimReceivers(this.kernel);
  readonly clocks = new ClockRecord();
  readonly checkers: Checkers;
  readonly restoredEffects = new RestoredEffectChecker(this);
  readonly trace: Trace;
  readonly nodes: readonly SimNode[];
  readonly init: ClusterInit;
  /** The first violation, which ends the simulation. */
  violation: Violation | undefined;
  /** If set, the reason why invariants are no longer guaranteed. */
  excuse: string | undefined;
  /**
   * Whether the nodes start from disks that another build has written. The checkers that follow a log
   * from its first entry then see nothing, so the script must check the outcome itself.
   */
  hasRecordedDisks = false;
  /** The number of violations that each exemption has excused, by `exemptionId`. */
  readonly exemptions: Record<string, number> = {};
  /** When each node first belonged to a cell, unless its disk has been lost since. */
  readonly #hadCell = new Map<SimNode, number>();
  /**
   * Called when a node exits because of a disk error, so that the caller can restart it like a
   * service manager.
   */
  onFatal: ((node: SimNode) => void) | undefined;
  readonly unsynced = { kept: 0, torn: 0, lost: 0 };
  boots = 0;
  /** The longest fence timeout that the workload or an overloaded leader has asked for. */
  longestFenceMs = 0;
  /**
   * Number of new cells that nodes bootstrapped, either because they had no previous cell or
   * because they had timed out waiting for it.
   */
  newCells = 0;
  /** Number of snapshot chunks and replies sent on the bulk channel. */
  snapshotMessages = 0;
  /** Optional listener for client requests and replies. */
  onClient: ((event: HistoryEvent) => void) | undefined;
  /** Optional listener for node log events, used by faults that wait for a specific moment. */
  onNote: ((node: SimNode, note: Note) => void) | undefined;
  /** Optional listener for Wake-on-LAN packets. */
  onWakePacket: ((from: SimNode, mac: string) => void) | undefined;
  /** Gives a node its access to followed repositories. It is asked at each call. */
  repositories: ((node: SimNode, clock: Clock) => Repositories) | undefined;
  /** Receives the commit statuses. */
  forge:
    | { statusSender(node: SimNode, process: Process): NonNullable<Notifier['sendStatus']> }
    | undefined;
  readonly #byId: ReadonlyMap<NodeId, SimNode>;
  readonly #beacons = new Map<string, Beacon>();
  /** All receivers of a gossiped beacon get the same array, which is faster to look up. */
  readonly #gossiped = new WeakMap<Uint8Array, Beacon>();

  constructor(init: ClusterInit) {
    this.init = init;
    this.random = new Prng(init.seed);
    this.trace = new Trace(init.print);
    this.network = new Network(this.kernel, init.network, this.random.fork('network'));
    this.network.repairsGossip = init.nodes > (init.fullMeshNodesMax ?? FULL_MESH_NODES_MAX);
    this.nodes = Array.from({ length: init.nodes }, (_, index) => this.#makeNode(index));
    this.#byId = new Map(this.nodes.map((node) => [node.id, node]));
    for (const node of this.nodes) {
      node.blobs.onRemoving = (cid) => this.checkers.removing(node, cid);
      node.blobs.sparedMs = init.storage?.blobRecentMs ?? Infinity;
      node.blobs.verifiedMs = init.storage?.blobVerifiedMs ?? node.blobs.verifiedMs;
      // Without multicast, the first node has invited the others.
      if (!init.network.mdns && node.index > 0) node.bootstrap = [this.nodes[0]!];
    }
    this.checkers = new Checkers(
      (...violation) => this.report(...violation),
      this.ledger,
      (id) => this.#byId.get(id),
      {
        now: () => this.kernel.now,
        electionMs: init.timing.electionMs,
        sessionTtlMs: init.timing.sessionTtlMs,
        marginMs: init.timing.sessionTtlMs - init.timing.selfFenceMs,
        clocks: this.clocks,
        excusesOverlap: (executions) => this.checkers.confirmations.excusesOverlap(executions),
        wereUnaware: (first, second) => this.restoredEffects.wereUnaware(first, second),
      },
    );
    const restarts = new RestartChecker(this);
    this.checkers.watch(restarts);
    this.checkers.watch(this.restoredEffects);
    this.ledger.watchers.push(restarts, this.restoredEffects);
    this.checkers.watch(new ReachabilityChecker(this));
    this.checkers.watch({
      applied: ({ command }) => {
        if (command?.type === 'put' && command.key === OVERLOAD_KEY)
          this.longestFenceMs = Math.max(this.longestFenceMs, 2.5 * init.timing.selfFenceMs);
      },
    });
    this.receivers.onArrival = (arrival) => this.checkers.notifications.arrived(arrival);
    this.network.onSend = (from, to, channel, bytes) => {
      this.checkers.levels.sent(this.#byId.get(from)!, this.#byId.get(to)!, channel, bytes);
      if (channel === 'work') {
        const queued = this.network.host(from).transport?.queued(to, channel) ?? 0;
        checkBacklog((...violation) => this.report(...violation), from, to, queued);
      }
      if (channel === 'bulk') this.snapshotMessages += 1;
    };
    this.kernel.onCrash = (process, error) => this.#threw(process, error);
  }

  /** Ends the simulation with a violation, or only counts it if an exemption excuses it. */
  report<Id extends Invariant>(invariant: Id, message: string, exemption?: ExemptionOf<Id>): void {
    if (this.violation !== undefined) return;
    if (exemption !== undefined) return this.countExemption(invariant, exemption);
    if (this.checkers.restores.excuses(invariant)) {
      this.checkers.forked();
      return this.countExemption('any', 'forked-log');
    }
    // A disk rollback may lose committed entries, which excuses both safety and liveness
    // violations. A crash is never excused.
    const excuse = /^[SL]\d/.test(invariant) ? this.excuse : undefined;
    if (excuse !== undefined) this.countExemption('any', 'disk-rollback');
    this.violation = {
      invariant,
      message,
      time: this.kernel.now,
      ...(excuse === undefined ? {} : { excuse }),
    };
    this.trace.line(this.kernel.now, 'checker', `${invariant}: ${message}`);
    this.kernel.stop();
  }

  /** Counts the use of an exemption. Prefer `report`, unless it replaces checks that cannot run. */
  countExemption<Id extends Invariant>(invariant: Id, name: ExemptionOf<Id>): void {
    const id = exemptionId(invariant, name);
    this.exemptions[id] = (this.exemptions[id] ?? 0) + 1;
  }

  /**
   * Advances virtual time by `ms`.
   * @returns false if a violation stopped the simulation.
   */
  run(ms: number): boolean {
    return this.violation === undefined && this.kernel.run(this.kernel.now + ms);
  }

  /**
   * Runs until `done` returns true, polling every `stepMs`.
   * @returns Whether that happened within `withinMs`.
   */
  runUntil(done: () => boolean, withinMs: number, stepMs = 10): boolean {
    const deadline = this.kernel.now + withinMs;
    while (!done()) {
      if (this.violation !== undefined || this.kernel.now >= deadline) return false;
      this.run(Math.min(stepMs, deadline - this.kernel.now));
    }
    return this.violation === undefined;
  }

  line(who: string, text: string): void {
    this.trace.line(this.kernel.now, who, text);
  }

  // ── Node lifecycle ─────────────────────────────────────────────────────────────────────────────

  /** Starts a node, unless it has left permanently. */
  bootNode(node: SimNode): void {
    if (node.isGone) return;
    if (node.incarnation !== undefined) throw new Error(`${node.name} is already up`);
    node.boot += 1;
    node.bootedAt = node.clock.monotonic(this.kernel.now);
    node.leaving = false;
    if (!this.#orphansLive) node.earlierExecutor?.killOrphans();
    this.boots += 1;
    const random = this.random.fork(`node/${node.index}/${node.boot}`);
    const process = new Process(this.kernel, node.name, this.#clockShape(node), node.clock);
    const modules = new Process(this.kernel, node.name, this.#clockShape(node), node.clock);
    this.#slowDown(process, node.turnCostMs);
    const transport = this.network.boot(
      node.id,
      process,
      `boot-${node.boot}`,
      node.level,
      node.wireVersion,
    );
    transport.clusterKey = node.clusterKey;
    for (const { id } of node.bootstrap) transport.bootstrap(this.network.host(id));
    const blobs = new SimBlobStore(node.blobs, process);
    const executor = new SimExecutor(
      this.kernel,
      process,
      modules,
      node.id,
      this.ledger,
      random.fork('executor'),
      node.blobs,
      (cid, size) => {
        blobs.track(cid);
        node.runtime?.blobs.added(cid, size);
      },
      (name) => node.lacksPrerequisite || node.failsModule?.(name) === true,
    );
    executor.slowness = () => node.slowness;
    const timing = node.timing ?? this.init.timing;
    const mutants = node.mutants ?? this.init.mutants;
    if (mutants?.has('damage-cut') === true) cutDamage(node.disk.platter);
    const probe = this.hasRecordedDisks ? {} : this.checkers.probe;
    const disk = new ProcessDisk(node.disk, process, (step) => {
      if (!this.hasRecordedDisks) this.checkers.logStep(node, step);
    });
    const runtime = new NodeRuntime({
      ports: {
        clock: process,
        random,
        disk: mutants === undefined ? disk : new ForgetfulDisk(disk, process, mutants),
        transport,
        addressStore: node.addressStore,
        executor,
        evaluateCondition,
        imageNames: literalImageNames,
        packages: node.packages.port(process),
        notifier: {
          ...this.receivers.notifier(node.name, process),
          sendStatus: (...request) => this.forge!.statusSender(node, process)(...request),
        },
        compileTrigger: simTriggerCompiler(node, process),
        repositories: {
          list: (repository, done) => this.repositories!(node, process).list(repository, done),
          prepare: (request, done) => this.repositories!(node, process).prepare(request, done),
        },
        nextTime: simulatedNextTime,
        sendWakePacket: ({ mac }, done) => {
          this.onWakePacket?.(node, mac);
          done('');
        },
        blobs,
        imageEngine: new SimImageEngine(node.images, node.blobs, process, (cid, size) =>
          node.runtime?.blobs.added(cid, size),
        ),
        shares: simShares(node.name, node.shares, process),
        sealer: node.sealer,
        ...(node.keyState !== 'confirmed' && { newKey: node.newKey }),
        compressor: node.compresses
          ? new SimCompressor(process, () => node.compressSlowness)
          : undefined,
        observer: { notify: (note) => this.#note(node, note) },
        fatal: (error) => this.#fatal(node, process, error),
      },
      name: node.name,
      clusterName: 'simulated',
      version: '0.1.0',
      capabilities: {
        ...capabilitiesOf(this.init.slots),
        ...node.capabilities,
        ...(node.exitWhenIdleMs !== undefined && { temporary: true }),
      },
      vote: node.votes && node.exitWhenIdleMs === undefined,
      roaming: node.capabilities.roaming === true,
      takeover: this.init.takeover,
      ...(node.heartbeatUrl !== undefined && { heartbeatUrl: node.heartbeatUrl }),
      level: node.level,
      timing: mutants === undefined ? timing : mutatedTiming(timing, mutants),
      probe: withCpuCost(probe, node, process),
      ...(node.elastic && { elastic: node.elastic }),
      // The messages of a comparison would change the course of the scripts that do not expect them.
      storage: { comparisonCheckMs: Infinity, ...this.init.storage },
      ...(this.init.blobRetentionMs === undefined
        ? {}
        : { blobRetentionMs: this.init.blobRetentionMs }),
      fullMeshNodesMax: this.init.fullMeshNodesMax ?? FULL_MESH_NODES_MAX,
      readBeacon: (bytes) => this.#readBeacon(bytes),
      ...(this.init.proposals === undefined ? {} : { proposals: this.init.proposals }),
      ...(mutants === undefined
        ? {}
        : {
            mutants,
            proposals: (cell) =>
              new EarlyAcks(cell, mutants, (index, term) =>
                probe.acknowledged?.(node.id, cell, index, term),
              ),
          }),
    });
    node.incarnation = { process, modules, runtime, transport, executor };
    this.line(node.name, `starts (boot ${node.boot})`);
    process.run(() => runtime.start());
    if (mutants !== undefined) raiseLevelEarly(runtime, process, mutants);
    if (node.exitWhenIdleMs !== undefined) this.#exitWhenIdle(node, node.exitWhenIdleMs);
  }

  #exitWhenIdle(node: SimNode, idleMs: number): void {
    const { process, runtime } = node.incarnation!;
    node.exit = undefined;
    const gone = (exit: string): void => {
      if (node.runtime !== runtime) return;
      node.exit = exit;
      this.line(node.name, `exits by itself: ${exit}`);
      this.crashNode(node, 'process');
    };
    process.run(() =>
      runtime.exitWhenIdle(idleMs, (error) => {
        this.kernel.defer(undefined, () => gone(error?.code ?? 'ok'));
      }),
    );
  }

  /**
   * Crashes a node. The kind `process` is like kill -9: written data survives in the page cache.
   * With the kind `power`, unsynced writes are lost or torn.
   */
  crashNode(node: SimNode, kind: CrashKind): void {
    const { incarnation } = node;
    if (incarnation === undefined) return;
    this.#wake(node);
    this.line(node.name, kind === 'power' ? 'loses power' : 'is killed');
    this.checkers.crashed(node);
    node.incarnation = undefined;
    incarnation.process.kill();
    this.network.down(node.id, kind);
    if (kind === 'power') node.blobs.powerLost();
    if (kind === 'power' || !this.#orphansLive) incarnation.executor.nodeDied(kind);
    node.earlierExecutor = incarnation.executor;
    const { kept, torn, lost } = node.disk.crash({ kind });
    this.unsynced.kept += kept;
    this.unsynced.torn += torn;
    this.unsynced.lost += lost;
    this.#forgetUnrecordedCell(node);
    node.disk = node.disk.reopen(this.#diskInit(node.index, node.boot + 1));
  }

  /**
   * Stops a node like SIGTERM: it finishes its executions, transfers leadership and exits.
   * @param now Whether to leave without finishing the executions.
   */
  leaveNode(node: SimNode, now: boolean, left: () => void = () => undefined): void {
    const { incarnation } = node;
    if (incarnation === undefined) return;
    this.line(node.name, now ? 'is asked to leave immediately' : 'is asked to leave');
    node.leaving = true;
    this.checkers.tables.leaving(node.id);
    const gone = (): void => {
      if (node.incarnation !== incarnation) return;
      this.line(node.name, 'has left');
      this.crashNode(node, 'process');
      left();
    };
    const done = (): void => {
      this.kernel.defer(undefined, gone);
    };
    incarnation.process.run(() => incarnation.runtime.leave(now, done));
  }

  pauseNode(node: SimNode): void {
    if (node.state !== 'up') return;
    this.line(node.name, 'is paused');
    node.incarnation?.process.pause();
  }

  /** Resumes a paused node or wakes a suspended one. */
  resumeNode(node: SimNode): void {
    if (node.state !== 'paused') return;
    this.#wake(node);
    this.line(node.name, 'resumes');
    node.incarnation?.process.resume();
  }

  /**
   * Suspends the machine: nothing runs, its monotonic clock stops, and it acknowledges no packets.
   */
  suspendNode(node: SimNode): void {
    if (node.state !== 'up') return;
    this.line(node.name, 'is suspended');
    node.incarnation?.process.pause();
    node.incarnation?.modules.pause();
    node.clock.sleep(this.kernel.now);
    this.clocks.fellAsleep(node.id, this.kernel.now);
    this.network.sleep(node.id);
  }

  #wake(node: SimNode): void {
    if (!node.clock.asleep) return;
    node.clock.wake(this.kernel.now);
    this.clocks.wokeUp(node.id, this.kernel.now);
    this.network.wake(node.id);
    node.incarnation?.modules.resume();
  }

  /** Moves the node's wall clock by `byMs`. */
  setWallClock(node: SimNode, byMs: number): void {
    this.line(node.name, `its wall clock jumps by ${(byMs / 1000).toFixed(3)} s`);
    node.clock.jump(byMs);
  }

  /** Changes the rate of the node's wall clock and monotonic clock. */
  setClockRate(node: SimNode, rate: number): void {
    if (node.clock.rate === rate) return;
    this.line(node.name, `its clocks run at ${rate.toFixed(3)} of the true rate`);
    node.clock.setRate(this.kernel.now, rate);
    this.clocks.rateChanged(node.id, rate, this.kernel.now);
  }

  /** Makes each event-loop turn of this node take `turnCostMs`. The normal value is 0. */
  slowNode(node: SimNode, turnCostMs: number): void {
    if (node.turnCostMs === turnCostMs) return;
    this.line(
      node.name,
      turnCostMs === 0 ? 'is fast again' : `is slow: ${turnCostMs.toFixed(1)} ms per turn`,
    );
    node.turnCostMs = turnCostMs;
    if (node.incarnation !== undefined) this.#slowDown(node.incarnation.process, turnCostMs);
  }

  /** Makes this node take `entryCostMs` to apply a log entry. The normal value is 0. */
  slowCpu(node: SimNode, entryCostMs: number): void {
    if (node.entryCostMs === entryCostMs) return;
    this.line(
      node.name,
      entryCostMs === 0 ? 'its CPU is fast again' : `its CPU is slow: ${entryCostMs} ms per entry`,
    );
    node.entryCostMs = entryCostMs;
  }

  #slowDown(process: Process, turnCostMs: number): void {
    const share = (this.init.storage?.stepsPerSlice ?? STEPS_PER_SLICE) / STEPS_PER_SLICE;
    process.slowDown(turnCostMs, turnCostMs * Math.min(1, share));
  }

  /**
   * Records that a fault destroyed this node's synced data.
   * @param keepsName Whether the node continues under its old member ID, which is not guaranteed to
   * be safe. Otherwise the member is permanently lost.
   */
  diskLost(node: SimNode, keepsName = false): void {
    const synced = node.synced('' as CellId);
    const { cell, member } = synced;
    if (cell !== '' && member !== '') this.checkers.diskLost(cell, member, synced.frozen());
    if (!keepsName && member !== '') node.lostMembers.add(member);
    this.#hadCell.delete(node);
  }

  /**
   * Replaces the disk of a stopped node with a copy of another node's disk, or with an empty disk.
   */
  replaceDisk(node: SimNode, source?: SimNode): void {
    node.addressStore = new SimAddressStore();
    this.line(
      node.name,
      source === undefined ? 'its disk is wiped' : `gets a copy of the disk of ${source.name}`,
    );
    if (node.boot > 0) this.diskLost(node);
    node.disk.platter.restore(new Map(source?.disk.syncedImage()));
    this.checkers.logRetention.diskReplaced(node, source);
    this.checkers.housekeeping.diskReplaced(node, source);
  }

  /** Removes a node permanently, with its log and its blobs. */
  loseNode(node: SimNode): void {
    this.line(node.name, 'leaves for good');
    this.crashNode(node, 'power');
    this.replaceDisk(node);
    for (const cid of node.blobs.whole.keys()) node.blobs.lose(cid);
    node.isGone = true;
  }

  // ── Queries ────────────────────────────────────────────────────────────────────────────────────

  /** Returns the nodes that have not left permanently. */
  remaining(): SimNode[] {
    return this.nodes.filter(({ isGone }) => !isGone);
  }

  up(): SimNode[] {
    return this.nodes.filter((node) => node.state === 'up');
  }

  /** Returns the running node that considers itself leader in the highest term. */
  leader(among: readonly SimNode[] = this.up()): SimNode | undefined {
    let best: SimNode | undefined;
    for (const node of among) {
      const { replica } = node;
      if (node.state !== 'up' || replica === undefined || replica.raft.role !== 'leader') continue;
      if (best?.replica === undefined || replica.raft.term > best.replica.raft.term) best = node;
    }
    return best;
  }

  get #orphansLive(): boolean {
    return this.init.mutants?.has('orphans-live') === true;
  }

  // ── Internals ──────────────────────────────────────────────────────────────────────────────────

  #makeNode(index: number): SimNode {
    const name = this.init.names?.[index] ?? `n${index + 1}`;
    const id = nodeId(`node-${index + 1}`);
    this.network.addHost(id);
    return new SimNode(id, name, index, new SimDisk(this.#diskInit(index, 1)), (log) =>
      this.#synced(log),
    );
  }

  #diskInit(index: number, boot: number): SimDiskInit {
    const { kernel } = this;
    const clock: Clock = {
      now: () => kernel.now,
      wall: () => kernel.now,
      slept: () => 0,
      setTimer: (delayMs, callback) => kernel.after(delayMs, undefined, callback),
      defer: (callback) => kernel.defer(undefined, callback),
      settle: (callback) => kernel.settle(undefined, callback),
    };
    const fault = (operation: DiskOperation): DiskFault | undefined => {
      const node = this.nodes[index];
      node?.onDiskWrite?.();
      if (node !== undefined && (operation.type === 'write' || operation.type === 'sync'))
        node.diskOperations[operation.type] += 1;
      const verdict = node?.diskFault?.(operation);
      // A full disk must not make a node exit, so it does not count as a disk failure.
      if (verdict?.type === 'error' && !isDiskFull(verdict.error) && node !== undefined)
        node.diskFailed = true;
      return verdict;
    };
    return {
      clock,
      random: this.random.fork(`disk/${index}/${boot}`),
      meanMs: this.init.diskMeanMs,
      fault,
      room: () => this.nodes[index]?.diskRoom,
    };
  }

  #clockShape(node: SimNode): ClockShape {
    return { ...EXACT_CLOCK, monotonicOffsetMs: node.index * 1_000_000 + node.boot * 10_000 };
  }

  #synced(log: SyncedLog): void {
    if (log.cell === '' || log.member === '') return;
    this.checkers.elections.synced(log.cell, log.member, log.hard.term, log.hard.votedFor);
    this.checkers.disks.covered(log.cell, log.member, log);
  }

  /** Decodes a beacon. Results are cached because many nodes receive the same bytes. */
  #readBeacon(bytes: Uint8Array): Beacon {
    let beacon = this.#gossiped.get(bytes);
    if (beacon !== undefined) return beacon;
    const text = latin1.decode(bytes);
    beacon = this.#beacons.get(text) ?? decodeBeacon(bytes);
    if (this.#beacons.size >= BEACONS_KEPT_MAX) this.#beacons.clear();
    this.#beacons.set(text, beacon);
    this.#gossiped.set(bytes, beacon);
    return beacon;
  }

  #note(node: SimNode, note: Note): void {
    if (note.event === 'suspended') this.checkers.ages.suspendReported(node);
    if (MISREAD_EVENTS.has(note.event)) this.report('S15', `${node.name}: ${note.message}`);
    if (note.event === 'cell-founded') this.#founded(node);
    if (
      (note.event === 'cell-founded' || note.event === 'cell-joining') &&
      !this.#hadCell.has(node)
    )
      this.#hadCell.set(node, this.kernel.now);
    this.checkers.states.noted(note);
    this.onNote?.(node, note);
    // The simulated executor already traces every execution.
    if (note.event.startsWith('module-') || note.event === 'modules-summarised') return;
    if (note.level !== 'debug') this.line(node.name, `${note.event}: ${note.message}`);
  }

  /** A node that has just joined waits for the log, and records nothing of its cell meanwhile. */
  #forgetUnrecordedCell(node: SimNode): void {
    const hasJustJoined = this.kernel.now - (this.#hadCell.get(node) ?? -Infinity) < LOG_AWAITED_MS;
    const isRecorded = node.disk.list().some((file) => file !== IDENTITY_FILE);
    // A node that a full cell gives no log must record that cell at once.
    if (hasJustJoined && !isRecorded && this.nodes.length <= MEMBERS_MAX)
      this.#hadCell.delete(node);
  }

  /**
   * L5: a node that belonged to a cell bootstraps a new one only after waiting `stalledMs` for the
   * old one, by its own clock.
   */
  #founded(node: SimNode): void {
    const waitedMs = Math.ceil(node.clock.monotonic(this.kernel.now) - node.bootedAt);
    if (!this.#hadCell.has(node)) this.newCells += 1;
    else if (!node.disk.list().includes(KNOWN_CELL_FILE)) return;
    else if (waitedMs >= this.init.timing.stalledMs) this.newCells += 1;
    else
      this.report(
        'L5',
        `${node.name} bootstrapped a new cell only ${(waitedMs / 1000).toFixed(1)} s after starting, although it belonged to another cell`,
      );
  }

  /**
   * Handles a node that exits by itself. Only a disk failure justifies that; anything else is a
   * bug.
   */
  #fatal(node: SimNode, process: Process, error: Error): void {
    this.line(node.name, `fatal: ${error.message}`);
    if (!isSkeinError(error, 'DISK_FAILED') || !node.diskFailed)
      this.report('crash', `${node.name} exited unexpectedly: ${error.stack ?? error.message}`);
    if (node.incarnation?.process !== process) return;
    this.crashNode(node, 'process');
    this.onFatal?.(node);
  }

  #threw(process: Process, error: Error): void {
    this.report('crash', `${process.name}: ${error.stack ?? error.message}`);
  }
}

function capabilitiesOf(slots: number): Capabilities {
  return {
    os: 'linux',
    arch: 'x64',
    slots,
    memory: 8 * 1024 ** 3,
    gpus: [],
    tools: {},
    labels: {},
    functions: [COMPUTING_FUNCTION],
  };
}
