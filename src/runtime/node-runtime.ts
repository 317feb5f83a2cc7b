/**
 * A node. It discovers its peers, belongs to one cell at a time, runs that cell's modules, stores
 * its log when made a member and leads it when elected. The same class runs in production and in
 * the simulator.
 */
import type { CellId, Cid, LogIndex, NodeId, RunId, RunNumber } from '../core/lib/ids.ts';
import { nodeOfMember } from '../core/lib/ids.ts';
import type { CellEvent, Json, RunSpec, Reply } from '../core/cell/spec/types.ts';
import { mutant } from '../core/lib/mutants.ts';
import { wholeBytes } from '../core/lib/patched-bytes.ts';
import { SkeinError } from '../errors.ts';
import type {
  ClientRequest,
  LeaderHint,
  HostResources,
  WriteRequest,
} from '../protocol/messages.ts';
import type { Actor } from '../records/access.ts';
import type { EncodedSpec } from '../protocol/spec-codec.ts';
import type { CellPhase } from './api.ts';
import { Blobs } from './blobs/blobs.ts';
import { copyOrder, type CopyOrder } from './blobs/copy-order.ts';
import { copyTargets, peersInCell } from './blobs/copy-targets.ts';
import { Housekeeper } from './blobs/housekeeper.ts';
import { SpaceAdmission } from './worker/space-admission.ts';
import { SpaceShortage } from './blobs/space-shortage.ts';
import type { AnswerOf, Read, RowAnswerOf } from './client/queries.ts';
import { InputGate } from './worker/input-gate.ts';
import { noteRemoved } from './blobs/needs.ts';
import { nameOfflineHolders } from './blobs/offline-holders.ts';
import { RunUploads } from './blobs/run-uploads.ts';
import { gatherSubmitted } from './blobs/submitted.ts';
import { TaskCopies } from './blobs/task-copies.ts';
import { isTaskModule } from '../core/cell/spec/task-modules.ts';
import { BLOB_QUOTA, retentionMsOf } from './blobs/quota.ts';
import { Caches } from './caches/caches.ts';
import { CACHE_QUOTA_BYTES } from './caches/limits.ts';
import { CellFinder } from './cluster/cell-finder.ts';
import { MergeClient } from './cluster/merge-client.ts';
import { MergeSource } from './cluster/merge-source.ts';
import { CellHost } from './cell-host.ts';
import { StateDigests } from './comparison/digest.ts';
import { ForkWatch } from './forks/fork-watch.ts';
import { NodeContext } from './context.ts';
import { DiskReports } from './disk-usage/disk-reports.ts';
import { Beacons } from './cluster/beacons.ts';
import { Mesh } from './cluster/mesh.ts';
import type { Leaders } from './client/views/activity.ts';
import { memberEvents } from './client/events/cluster-events.ts';
import { EventFeed } from './client/events/event-feed.ts';
import type { WriteOptions } from './api/requests.ts';
import { audited } from './client/audited.ts';
import { Gateway, type GatewayDone, type IsAbandoned } from './client/gateway.ts';
import { ClusterImages } from './images/cluster-images.ts';
import { Inbox } from './inbox.ts';
import type { NodeRuntimeInit } from './init.ts';
import { exitWhenIdle, type IdleExitParts } from './cluster/idle-exit.ts';
import { IdleWatch } from './cluster/idle-watch.ts';
import { answerLeave } from './cluster/answer-leave.ts';
import { Leaver, type Departure } from './cluster/leaver.ts';
import { Logs } from './logs/logs.ts';
import type { Replica } from './member/replica.ts';
import { Notifications } from '../features/notifications/runtime/notifications.ts';
import { DiskSpaceWatch } from './worker/disk-space-watch.ts';
import { SuspendWatch } from './cluster/suspend-watch.ts';
import { queryContext } from './client/views/query-context.ts';
import { ClaimImages } from './pins/claim-images.ts';
import { PinClient, type SessionTarget } from './pins/pin-client.ts';
import { ProgressBoard } from './progress/board.ts';
import { ProgressReporter } from './progress/reporter.ts';
import { ReadFloor } from './client/read-floor.ts';
import { Reads } from './client/reads.ts';
import { LeaderReport } from './client/leader-report.ts';
import { stepsPerTurn } from './turns.ts';
import { RunFollowers } from './client/events/run-followers.ts';
import { WatchClient, WatchServer } from './client/events/watch.ts';
import { AddressBook } from './cluster/address-book.ts';
import { UsageHistory } from './cluster/usage-history.ts';
import { reportedConditions } from './cluster/reported-conditions.ts';
import { ToolSearches } from './worker/tool-searches.ts';
import { Worker } from './worker/worker.ts';
import { SecretWatch } from './secrets/secret-watch.ts';
import { Resealer } from './secrets/resealer.ts';
import { HttpWorkers } from '../features/http-workers/runtime/http-workers.ts';
import { Elastic } from '../features/elastic/runtime/elastic.ts';
import { otherMembers } from './member/other-members.ts';
import { listSizeReader } from './blobs/list-sizes.ts';
import { StateBlobs } from './blobs/state-blobs.ts';
import { PackStore } from './packs/pack-store.ts';
import { CutOff } from './takeover/cut-off.ts';
import type { CellState } from '../core/cell/state/state.ts';
import type { ShareMessage } from '../protocol/blobs/blob-codec.ts';
import { soleVoterMs } from './fencing/sole-voter.ts';
import type { Preloaded } from './member/preload.ts';

/** The bounds on the time between two ticks of a busy node. */
const TICK_MS_MIN = 10;
const TICK_MS_MAX = 250;

/** How long a client's write is retried before its outcome is reported as unknown. */
const WRITE_TIMEOUT_MS = 30_000;

/** The number of past leaders to remember. */
const LEADERS_KEPT = 100;

/**
 * Events that can give the cell its first state worth keeping (`established`). The beacon must
 * announce that change.
 */
const establishes: ReadonlySet<CellEvent['type']> = new Set([
  'runSubmitted',
  'jobStored',
  'nodeDrain',
  'queuePaused',
]);

export class NodeRuntime {
  readonly context: NodeContext;
  readonly host: CellHost;
  readonly worker: Worker;
  readonly beacons: Beacons;
  readonly #mesh: Mesh;
  readonly #addressBook: AddressBook | undefined;
  readonly feed: EventFeed;
  readonly watches: WatchClient;
  readonly followers: RunFollowers;
  readonly blobs: Blobs;
  readonly uploads: RunUploads;
  readonly #taskCopies: TaskCopies;
  readonly #stateBlobs: StateBlobs;
  readonly #packs: PackStore;
  readonly caches: Caches;
  readonly images: ClusterImages;
  readonly housekeeper: Housekeeper;
  readonly diskReports: DiskReports;
  readonly logs: Logs;
  readonly toolSearches: ToolSearches;
  readonly notifications: Notifications;
  readonly httpWorkers: HttpWorkers;
  readonly #elastic: Elastic;
  readonly #idle: IdleWatch = new IdleWatch(this);
  readonly #pins: PinClient;
  readonly #progress = new ProgressBoard();
  readonly #watchServer: WatchServer;
  #leaders: Leaders = [];
  /** The log time at which the leader was last observed. */
  #leaderObservedAt = 0;
  /** The newest log index that a read through this node has seen. */
  readonly readFloor: ReadFloor;
  readonly #reads: Reads;
  readonly #gateway: Gateway;
  readonly #inbox: Inbox;
  readonly #leaver: Leaver;
  readonly #suspend: SuspendWatch;
  readonly #room: DiskSpaceWatch;
  readonly #shortage: SpaceShortage;
  readonly #admission: SpaceAdmission;
  readonly #finder: CellFinder;
  readonly cutOff: CutOff;
  readonly forks: ForkWatch;
  /** The state that events are presented from while this node is cut off with an unapplied log. */
  #cutOffFeedState: CellState | undefined;
  readonly mergeSource: MergeSource;
  readonly resealer: Resealer = new Resealer(this);
  readonly #secretWatch: SecretWatch;
  readonly #digests: StateDigests;
  readonly history = new UsageHistory();
  readonly leaderReport = new LeaderReport();
  /** Receives the revision of the file triggers from each keepalive reply. */
  onWatchRevision: ((revision: string) => void) | undefined;
  /** Handles requests about shares between nodes. */
  shareRequests:
    | { receive(from: NodeId, message: ShareMessage): void; peerDown(peer: NodeId): void }
    | undefined;
  #load = 0;
  #machineRoom: HostResources | undefined;

  constructor(init: NodeRuntimeInit) {
    this.context = new NodeContext(init);
    this.toolSearches = new ToolSearches(this.context);
    this.#secretWatch = new SecretWatch(this.context);
    this.#digests = new StateDigests(this.context, () => this.replica);
    this.feed = new EventFeed({
      later: (callback) => void this.context.after(0, callback),
      stepsPerTurn: stepsPerTurn(this.context),
    });
    this.context.receiveWork = (from, message) => this.#inbox.work(from, message);
    this.context.receiveBlob = (from, message) => this.#inbox.blob(from, message);
    this.context.nameOf = (node) => this.#nameOf(node);
    this.logs = new Logs(this.context, {
      blobs: () => this.blobs,
      readWorkerLog: (fence, offset, done) => this.httpWorkers.readLog(fence, offset, done),
      read: (name, argument, strong, done) => this.read(name, argument, strong, done),
    });
    this.#finder = new CellFinder(this.context, () => this);
    this.cutOff = this.#newCutOff();
    this.forks = this.#newForkWatch();
    this.beacons = this.#newBeacons();
    this.context.mesh = this.#mesh = new Mesh(this);
    this.#addressBook = init.ports.addressStore && new AddressBook(this, init.ports.addressStore);
    this.blobs = new Blobs(this.context, init.ports.blobs, init.blobBytesPerSecond ?? 0);
    this.blobs.onRateChange(() => this.worker.offer());
    this.uploads = new RunUploads(this.context, this.blobs, (request, done) =>
      this.request(request, done),
    );
    this.#taskCopies = new TaskCopies({
      context: this.context,
      requests: this.blobs.requests,
      candidates: (bytes) => [
        ...new Set([
          ...this.#copyOrder()(copyTargets(this), bytes),
          ...peersInCell(this).map(({ node }) => node),
        ]),
      ],
    });
    this.#stateBlobs = new StateBlobs(this.context, this.blobs);
    this.#packs = new PackStore(this.context, this.#stateBlobs);
    this.blobs.explain = (error, done) =>
      nameOfflineHolders(
        this.context,
        (cid, answered) => this.read('blobHolders', cid, false, answered),
        error,
        done,
      );
    this.images = new ClusterImages(this.context, this.blobs, this);
    this.caches = new Caches(this.context, this.blobs, init.cacheQuotaBytes ?? CACHE_QUOTA_BYTES);
    this.host = this.#newHost();
    this.housekeeper = this.#newHousekeeper(init);
    this.#shortage = new SpaceShortage({
      context: this.context,
      housekeeper: this.housekeeper,
      changed: () => this.worker.offer(),
      freed: () => this.worker.spaceFreed(),
      stuckItem: (runId) => this.#admission.stuckItem(runId),
      dropped: () => this.#admission.recheck(),
    });
    this.housekeeper.onExcess = () => this.#shortage.resultsLackSpace();
    this.#admission = new SpaceAdmission({
      context: this.context,
      housekeeper: this.housekeeper,
      hasBlob: (cid) => this.blobs.get(cid) !== undefined,
      changed: () => this.worker.offer(),
      isShort: () => this.#shortage.resultsLackSpace(),
    });
    this.diskReports = new DiskReports(this.context, this.housekeeper);
    this.#pins = new PinClient(this.context, () => this.#sessionTarget());
    this.#elastic = new Elastic(this);
    this.worker = this.#newWorker();
    this.notifications = new Notifications(this);
    this.#room = new DiskSpaceWatch(this.context, {
      logWaits: () => this.host.waitsForSpace,
      changed: () => this.worker.offer(),
      isShort: () => this.#shortage.diskIsLow(),
      free: () => this.housekeeper.tidy(),
      endLargest: () => this.worker.endLargest(),
    });
    const floor = new ReadFloor(mutant(this.context.init, 'reads-go-back'));
    this.readFloor = floor;
    this.#reads = this.#newReads(floor);
    this.#gateway = this.#newGateway(floor);
    this.httpWorkers = this.#newHttpWorkers();
    const leaderOf = (cell: CellId) => this.beacons.leaderOf(cell);
    const mergeClient = new MergeClient(this.context, {
      leaderOf,
      newId: () => this.#gateway.newId(),
    });
    this.mergeSource = new MergeSource(this.context, {
      packs: this.#packs,
      mergeClient,
      leader: () => this.host.leader,
      leaderOf,
      votersOf: (cell) => this.beacons.votersOf(cell),
      agreesWith: (leader, cell) => this.forks.agreesWith(leader, cell),
      replica: () => this.replica,
    });
    const watchServer = new WatchServer(
      this.context,
      this.feed,
      () => this.#cutOffFeedState ?? this.replica?.state,
    );
    this.#watchServer = watchServer;
    this.watches = new WatchClient(this.context, {
      target: () => ({ cell: this.cell, node: this.#finder.standIn || this.#finder.target().node }),
      local: () => {
        const state = this.#cutOffFeedState ?? this.current?.state;
        return state && { feed: this.feed, state };
      },
    });
    this.followers = new RunFollowers(this.context, {
      watches: this.watches,
      cell: () => this.numbering,
      numberOf: (runId, done) =>
        this.read('resolve', runId, true, (_error, found) => done(found?.number)),
      areRemoved: (runs, done) =>
        this.read('removedRuns', runs, false, (_error, flags) =>
          done(Array.isArray(flags) ? flags : []),
        ),
    });
    this.#leaver = new Leaver(this.context, {
      target: () => this.#finder.target(),
      worker: this.worker,
      session: () => this.worker.sessionId,
      stopNode: (done) => this.#stopAfterLeaving(done),
    });
    this.#suspend = this.#newSuspendWatch();
    this.context.idle = this.#idle;
    this.#inbox = new Inbox(this.context, {
      blobs: this.blobs,
      caches: this.caches,
      images: this.images,
      digests: this.#digests,
      diskReports: this.diskReports,
      receiveShare: (from, message) => this.shareRequests?.receive(from, message),
      beacons: this.beacons,
      elastic: this.#elastic,
      mergeClient,
      forks: this.forks,
      gateway: this.#gateway,
      host: this.host,
      leaver: this.#leaver,
      answerLeave: (from, request) =>
        answerLeave(this.context, this.host, () => this.#finder.target().node, from, request),
      logs: this.logs,
      pins: this.#pins,
      progress: this.#progress,
      roster: this.#mesh.roster,
      toolSearches: this.toolSearches,
      watches: this.watches,
      watchServer,
      worker: this.worker,
      closed: (target) => this.#finder.closed(target),
      cell: () => this.cell,
      hint: () => this.leaderHint(),
    });
  }

  // ── Component wiring ──

  #newBeacons(): Beacons {
    const finder = this.#finder;
    return new Beacons(this.context, {
      self: () => ({
        cell: finder.sighting(),
        stopping: finder.stopping,
        seeking: finder.cell === '',
        load: this.#load,
        receiveBytesPerSecond: this.blobs.receiveBytesPerSecond,
        link: this.blobs.link,
        slotsUsed: this.worker.slotsUsed,
        gpusUsed: this.worker.gpusUsed,
        room: this.#machineRoom,
        troubles: reportedConditions(this.context, this.host.leader, this.host.autopilot),
      }),
      beaconReceived: (beacon) => {
        this.#mesh.sighted(beacon);
        this.#addressBook?.beaconReceived(beacon);
        this.history.note(beacon.node, this.context.now(), beacon);
        // A node from outside this cell needs beacons to find it.
        if (beacon.cell?.id !== finder.cell) this.#idle.wake();
        this.context.keyWait.beaconReceived(beacon);
        this.forks.beaconReceived(beacon);
        finder.beaconReceived(beacon);
      },
      confirmed: (beacon) => this.history.note(beacon.node, this.context.now(), beacon),
    });
  }

  #newCutOff(): CutOff {
    return new CutOff(this.context, {
      beacons: () => this.beacons,
      cell: () => this.cell,
      readLastKnown: (done) => this.host.readLastKnown(done),
      changed: () => this.#cutOffChanged(),
    });
  }

  #newForkWatch(): ForkWatch {
    return new ForkWatch(this.context, {
      host: () => this.host,
      agreed: (leader) => {
        const known = this.beacons.node(leader);
        if (known !== undefined) this.#finder.beaconReceived(known.beacon);
      },
      wouldYield: () => this.#finder.wouldYield,
      seesOtherCell: () => this.beacons.bestCell(this.host.cell) !== undefined,
    });
  }

  #newHost(): CellHost {
    const finder = this.#finder;
    return new CellHost(this.context, {
      requests: this.blobs.requests,
      inventory: this.blobs.inventories,
      packs: this.#packs,
      stateBlobs: this.#stateBlobs,
      readSizes: listSizeReader(this.context, this.blobs),
      applied: (index, events) => this.#applied(index, events),
      replaced: (state) => this.feed.reset(state),
      role: () => finder.followLeader(),
      configured: () => this.worker.lease.review(),
      founded: (cell) => finder.setCell(cell),
      tookOver: (cell, before) => {
        this.forks.tookOver();
        finder.tookOver(cell, before);
      },
      knownNode: (node) => this.beacons.node(node),
      checkSuspended: () => this.#suspend.check(),
      hasJustWoken: () => this.#suspend.hasJustWoken,
      worksFor: (cell) => cell === finder.cell,
      contradicted: (leader) => this.forks.contradicted(leader),
      elected: () => this.forks.elected(),
    });
  }

  #newHousekeeper(init: NodeRuntimeInit): Housekeeper {
    return new Housekeeper({
      context: this.context,
      store: init.ports.blobs,
      blobs: this.blobs,
      read: (query, argument, done) => this.read(query, argument, true, done),
      unrecorded: () =>
        [this.worker, this.httpWorkers, this.blobs].flatMap((part) => [...part.unrecorded()]),
      caches: () => new Set([...this.caches.blobs(), ...this.images.blobs()]),
      retentionMs: retentionMsOf(this.context),
      quota: init.blobQuota ?? BLOB_QUOTA,
    });
  }

  #sessionTarget(): SessionTarget {
    const finder = this.#finder;
    return { cell: finder.cell, node: finder.target().node, session: this.worker.sessionId };
  }

  #newWorker(): Worker {
    const finder = this.#finder;
    const progressReporter = new ProgressReporter(this.context, {
      leader: () => this.#sessionTarget(),
    });
    const images = new ClaimImages(
      this.context,
      this.images,
      this.#pins,
      progressReporter.showPreparation,
    );
    const gate = new InputGate(this.context, this.blobs, this.caches, images, this.#admission);
    return new Worker(this.context, {
      inputs: progressReporter.around(gate),
      space: this.#admission,
      requests: this.blobs.requests,
      receiveBytesPerSecond: () => this.blobs.receiveBytesPerSecond,
      link: () => this.blobs.link,
      lostBlobs: () => this.blobs.losses,
      others: () => copyTargets(this),
      rateTo: (node) => this.#rateTo(node),
      specOf: (run) => this.#specOf(run),
      place: (claims, done) => {
        const argument = { node: this.context.self, claims };
        this.read('placeClaims', argument, true, (_error, placed) => done(placed ?? []));
      },
      hinted: (hint) => finder.hinted(hint),
      answered: (answer) => {
        finder.contacts(this.leaderReport.update(answer, this.context.now()).contacts);
        this.#idle.answered(answer.idle === true);
        this.#shortage.answered(answer.streams);
        this.onWatchRevision?.(answer.watchRevision ?? '');
        if (answer.sleep !== undefined && !finder.stopping)
          this.#elastic.idle.answered(answer.sleep);
      },
      member: () => this.host.memberToOffer,
      members: () => this.#members(),
      soleVoterMs: () => soleVoterMs(this.context, this.replica),
      checkSuspended: () => this.#suspend.check(),
      hasRoom: () => !this.#room.short && this.#elastic.isOpen,
      takesRounds: () => this.#shortage.takesRounds && this.#elastic.isOpen,
      lackedSpace: (failure) => this.#shortage.executionFailed(failure),
      quotaBytes: () => this.housekeeper.accounts.quotaBytes,
      capacityBytes: () => this.housekeeper.recentCapacity,
      fullDiskSince: (time) => this.housekeeper.fullDiskSince(time),
      writeFailedAt: () => this.housekeeper.writeFailedAt,
      shortage: () => this.#shortage.report(),
      elastic: () => this.#elastic.report(),
      refused: (code, leader) => finder.refused(code, leader),
    });
  }

  /** Returns the voters and standbys, both from this node's log and from the leader's last reply. */
  #members(): NodeId[] {
    const { voters = [], outgoing = [], standbys = [] } = this.replica?.config ?? {};
    return [
      ...[...voters, ...outgoing, ...standbys].map(nodeOfMember),
      ...this.leaderReport.voters(this.cell),
      ...this.leaderReport.standbys(this.cell),
    ];
  }

  #newReads(floor: ReadFloor): Reads {
    return new Reads({
      context: this.context,
      floor,
      queryContext: () => ({
        ...queryContext(
          this.context,
          this.replica,
          this.host.leader,
          this.#progress,
          this.#leaders,
          (node) =>
            node === this.context.self
              ? this.context.troubles.list()
              : (this.beacons.node(node)?.beacon.troubles ?? []),
        ),
        capabilitiesOf: (node) => this.beacons.node(node)?.beacon.capabilities,
        isCutOff: this.cutOff.known !== undefined,
      }),
      cutOff: this.cutOff,
      packs: () => this.#packs,
      stateBlobs: this.#stateBlobs,
      gateway: () => this.#gateway,
      replica: () => this.replica,
      current: () => this.current,
      hasLeader: () => this.leaderHint().node !== '',
      workers: () => this.host.leader?.duties.named.workers,
    });
  }

  #newGateway(floor: ReadFloor): Gateway {
    const finder = this.#finder;
    return new Gateway(this.context, {
      leader: () => this.host.leader,
      target: () => finder.target(),
      hint: () => finder.leaderHint(),
      hinted: (hint) => finder.hinted(hint),
      stalled: () => this.phase === 'stalled',
      upgradeWait: () => this.host.upgradeGate.cause,
      standIn: () => finder.standIn,
      demandCell: () => this.cutOff.demand(),
      isUndivided: () => {
        // A node without a log knows only whether there has ever been a takeover.
        const others =
          this.current?.state.lineage.divergedCells.size ?? finder.sighting()?.former?.length;
        return this.hasQuorum && (others ?? 0) === 0;
      },
      leavesTo: (cell, key) =>
        finder.yieldsTo(cell) && this.shown?.state.requests.has(key) !== true,
      storedSpec: (run) => {
        const source = this.shown?.state.runs.get(run)?.source;
        return source ? wholeBytes(source) : undefined;
      },
      answer: (...read) => this.#reads.answer(...read),
      floor,
    });
  }

  #newHttpWorkers(): HttpWorkers {
    return new HttpWorkers({
      context: this.context,
      blobs: this.blobs,
      reporting: new Set(),
      read: (query, argument, timeoutMs, done) =>
        this.#gateway.read(query, argument, true, timeoutMs, done),
      others: () => copyTargets(this),
      inCopyOrder: this.#copyOrder(),
    });
  }

  #copyOrder(): CopyOrder {
    return copyOrder({
      rateTo: (node) => this.#rateTo(node),
      isFull: (node) => this.blobs.requests.isFull(node),
    });
  }

  #rateTo(node: NodeId): number {
    return this.blobs.rateTo(node) ?? this.beacons.node(node)?.beacon.receiveBytesPerSecond ?? 0;
  }

  #newSuspendWatch(): SuspendWatch {
    return new SuspendWatch(this.context, {
      suspended: (sleptMs) => this.#suspended(sleptMs),
      clockSet: (byMs) => {
        this.context.majorityAheadMs = undefined;
        this.replica?.wallSet();
        this.blobs.clockSet(byMs);
        this.housekeeper.sweeper.clockSet();
      },
      blocked: () => this.host.blocked(),
      lagging: () => this.host.autopilot?.handOver(),
      patience: (electionMs) => this.replica?.setPatience(electionMs),
    });
  }

  // ── Lifecycle ──

  /** This is not part of `start`, whose callbacks would keep the snapshot file and the log in memory. */
  #recover(preloaded: Preloaded | undefined): void {
    const recovered = this.host.recover(preloaded);
    this.context.keyWait.start(() => otherMembers(this.context, this.host, recovered));
  }

  /**
   * Recovers the on-disk state and starts listening.
   * @param preloaded What `preload` has read from the same files. Without it, that takes one turn.
   * @throws SkeinError LOG_NEWER or DISK_FAILED if the log cannot be read at all.
   */
  start(preloaded?: Preloaded): void {
    const { transport } = this.context.ports;
    this.#recover(preloaded);
    this.blobs.start();
    this.caches.start();
    this.images.start();
    this.housekeeper.start();
    const cell = this.host.restorable?.target ?? this.host.cell;
    if (cell !== '') this.#finder.setCell(cell);
    transport.start({
      message: (from, channel, bytes) => this.#inbox.receive(from, channel, bytes),
      peerUp: (peer, bootId) => this.#peerUp(peer, bootId),
      peerDown: (peer) => this.#peerDown(peer),
      incompatiblePeer: (peer, why) => this.context.incompatiblePeers.met(peer, why),
      gossip: (from, bytes) => this.beacons.receive(from, bytes, 'gossip'),
      found: (peer) => this.#mesh.found(peer),
    });
    this.#addressBook?.start();
    this.#finder.start();
    this.host.start();
    this.#suspend.start();
    this.#room.start();
    this.beacons.start();
    this.context.every(
      () => this.#tickMs(),
      () => this.#tick(),
    );
  }

  #tickMs(): number {
    const { electionMs, seekMs } = this.context.timing;
    const usualMs = this.context.checkIntervalMs(Math.min(TICK_MS_MAX, electionMs / 2));
    // A node that expects no others would spend nearly all of its search waiting for a tick.
    return this.cell === '' ? Math.min(usualMs, Math.max(seekMs, TICK_MS_MIN)) : usualMs;
  }

  /** Stops immediately, without notifying other nodes. */
  stop(): void {
    this.#gateway.stop();
    this.host.stop();
    this.context.stop();
    this.context.ports.transport.stop();
  }

  /**
   * Waits for the running modules, or requeues them if `now` is set, then leaves the cell
   * gracefully and stops.
   */
  leave(now: boolean, done: () => void): void {
    this.#leave(now, false, () => done());
  }

  /** Leaves and stops once the node has had no work for `idleMs`. The node must not vote. */
  exitWhenIdle(idleMs: number, done: (error: SkeinError | undefined) => void): void {
    const isConnected = (): boolean => this.worker.sessionId !== 0 && this.hasQuorum;
    const parts: IdleExitParts = {
      worker: this.worker,
      isConnected,
      isStopping: () => this.#finder.stopping,
      leave: (left) => this.#leave(false, isConnected(), left),
    };
    exitWhenIdle(this.context, parts, idleMs, done);
  }

  /** See `Leaver.isHandedOver`. */
  get isHandedOver(): boolean {
    return this.#leaver.isHandedOver;
  }

  #leave(now: boolean, isPatient: boolean, done: (departure: Departure) => void): void {
    this.#finder.stop();
    this.blobs.stopYielding();
    this.#leaver.leave(now, done, isPatient);
  }

  #stopAfterLeaving(done: () => void): void {
    this.beacons.publish();
    this.context.after(50, () => {
      this.stop();
      done();
    });
  }

  get replica(): Replica | undefined {
    return this.host.replica;
  }

  /**
   * The local replica, if it is recent enough to serve reads. It is undefined if this member was
   * removed from the configuration while offline. In that case the leader answers the node's
   * keepalives but no longer sends it the log.
   */
  get current(): Replica | undefined {
    const { replica } = this;
    if (replica === undefined || replica.state.cellId === '') return undefined;
    // The copy of an old log's state is not kept current.
    if (replica.oldLevel !== undefined && this.host.hasLiveLeader()) return undefined;
    const { node } = this.#finder.target();
    const { transport } = this.context.ports;
    const answeredFor = this.host.leaderSilentMs - this.leaderReport.silentMs(this.context.now());
    const leftOut =
      answeredFor > 3 * this.context.timing.electionMs &&
      node !== '' &&
      node !== this.context.self &&
      transport.isConnected(node);
    return leftOut ? undefined : replica;
  }

  /** The state and the configuration that this node shows to its clients. */
  get shown(): Pick<Replica, 'state' | 'config'> | undefined {
    return this.cutOff.known ?? this.current;
  }

  /** Whether this node has no leader but serves clients, whose first write founds a cell. */
  get isCutOff(): boolean {
    return this.#finder.standIn !== '';
  }

  get hasFollowedMinority(): boolean {
    return this.#finder.hasFollowedMinority;
  }

  /** Identifies the state that run numbers refer to. When it changes, they are looked up again. */
  get numbering(): string {
    return this.isCutOff ? `${this.cell} cut off` : this.cell;
  }

  /**
   * Whether this node is a member only in its outdated log: a leader has responded recently, and
   * lists it neither as a voter nor as a standby.
   */
  get isReplaced(): boolean {
    const { context, leaderReport: report, host } = this;
    if (this.current !== undefined || !host.isMember || host.hasLiveLeader()) return false;
    if (report.silentMs(context.now()) > context.timing.sessionTtlMs) return false;
    const { node: leader } = this.#finder.target();
    if (leader === '' || !context.isConnected(leader)) return false;
    const members = [...report.voters(host.cell), ...report.standbys(host.cell)];
    return members.length > 0 && !members.includes(context.self);
  }

  /**
   * Whether this node is in contact with a leader that has a quorum. A member knows this from Raft,
   * and a node without a log from keepalive replies.
   */
  get hasQuorum(): boolean {
    if (this.current !== undefined) return this.host.hasLiveLeader();
    return (
      this.leaderHint().node !== '' &&
      this.#finder.leaderSilentMs <= this.context.timing.sessionTtlMs
    );
  }

  /**
   * When this node's state was last current, in Unix milliseconds; undefined while it is in contact
   * with a quorum or has no state.
   */
  get asOf(): number | undefined {
    if (this.cell === '' || this.hasQuorum) return undefined;
    const { clock } = this.context.ports;
    const silentMs = Math.min(this.host.leaderSilentMs, this.leaderReport.silentMs(clock.now()));
    if (Number.isFinite(silentMs)) return Math.round((clock.wall() - silentMs) / 1000) * 1000;
    // The node has had no contact since it started, so use the last timestamp in its log. If it
    // has not applied any entry yet, the data is at least as old as this process.
    const loggedAt = (this.cutOff.known ?? this.replica)?.state.now;
    if (loggedAt !== 0) return loggedAt;
    return Math.round((clock.wall() - (clock.now() - this.context.startedAt)) / 1000) * 1000;
  }

  /** The cell that this node works for; '' while it is searching. */
  get cell(): CellId | '' {
    return this.#finder.cell;
  }

  /** The feature level of this node's cell; 0 while it is unknown. */
  get cellLevel(): number {
    const advertised = this.cell === '' ? undefined : this.beacons.leaderOf(this.cell)?.level;
    return this.current?.state.level ?? advertised ?? 0;
  }

  get phase(): CellPhase {
    return this.#finder.reportedPhase;
  }

  leaderHint(): LeaderHint {
    return this.#finder.leaderHint();
  }

  comingTakeover(offline: readonly NodeId[]): ReturnType<CellFinder['comingTakeover']> {
    return this.#finder.comingTakeover(offline);
  }

  get load(): number {
    return this.#load;
  }

  /** The host's memory and disk usage; undefined if it is not measured. */
  get hostResources(): HostResources | undefined {
    return this.#machineRoom;
  }

  setLoad(load: number, room?: HostResources): void {
    this.#load = load;
    this.#machineRoom = room;
    this.worker.setLoad(load);
    const { slotsUsed } = this.worker;
    this.history.note(this.context.self, this.context.now(), { load, slotsUsed, room });
  }

  // ── Clients ────────────────────────────────────────────────────────────────────────────────────────────────────

  submit(
    spec: RunSpec | EncodedSpec,
    requestKey: string,
    done: GatewayDone<Extract<Reply, { type: 'run' }>>,
    by?: Actor,
    isAbandoned?: IsAbandoned,
  ): void {
    const awaited = this.uploads.awaitedLists(requestKey);
    const gathered = (error?: SkeinError, awaitsFiles?: boolean): void => {
      if (error === undefined)
        this.#gateway.submit(
          spec,
          requestKey,
          WRITE_TIMEOUT_MS,
          done,
          by,
          isAbandoned,
          awaitsFiles,
        );
      else done(error);
    };
    this.gather(spec, gathered, awaited);
  }

  /** Submits several jobs of the task whose run is `spec`. Its files must have been gathered. */
  submitJobs(
    request: Extract<ClientRequest, { type: 'submitJobs' }>,
    spec: EncodedSpec,
    done: GatewayDone<Reply>,
    isAbandoned?: IsAbandoned,
  ): void {
    this.#gateway.submitJobs(request, spec, WRITE_TIMEOUT_MS, done, isAbandoned);
  }

  /** Returns the number of jobs that a batch may have now. */
  batchSize(): number {
    return this.#gateway.batchSize();
  }

  /** Stores the files of a run on this node, and those of a task on a second node too. */
  gather(
    spec: RunSpec | EncodedSpec,
    done: (error?: SkeinError, awaitsFiles?: boolean) => void,
    awaited?: ReadonlySet<Cid>,
  ): void {
    const hasTasks = 'bytes' in spec ? spec.hasTasks === true : spec.modules.some(isTaskModule);
    const stored: typeof done = (error, awaitsFiles) => {
      if (error !== undefined || awaitsFiles === true || !hasTasks) done(error, awaitsFiles);
      else this.#taskCopies.ensure(spec, done);
    };
    gatherSubmitted(this.context, this.blobs, spec, stored, awaited);
  }

  /** Sends a request that is safe to repeat, and passes on its reply. */
  request(request: ClientRequest, done: GatewayDone<Reply>, isAbandoned?: IsAbandoned): void {
    this.#gateway.request(request, WRITE_TIMEOUT_MS, done, isAbandoned);
  }

  /** Performs a write that creates no run, such as a cancel, pause or drain. */
  write(request: WriteRequest, done: GatewayDone<void>, isAbandoned?: IsAbandoned): void {
    this.#gateway.write(request, WRITE_TIMEOUT_MS, done, isAbandoned);
  }

  /** Commits a write that changes nothing. Like any write, it makes a cut-off side found a cell. */
  demandCell(done: GatewayDone<void>, write = this.context.newWriteId()): void {
    this.write({ type: 'delete', table: 'pauses', key: '', row: '', write }, done);
  }

  /**
   * Continues all runs, because an operator has declared the unreachable nodes permanently lost.
   */
  recoverCluster(
    done: GatewayDone<void>,
    write = this.context.newWriteId(),
    options: WriteOptions = {},
  ): void {
    if (this.context.keyWait.isWaiting) return done(this.context.keyWait.refusal());
    if (this.host.upgradeGate.forbidsTakeover) return done(this.host.upgradeGate.refusal());
    // Also check for a live leader, because `phase` can still be `stalled` just after an election.
    // A takeover would then cost the working cell a voter.
    const isStalled = this.phase === 'stalled' && !this.host.hasLiveLeader();
    if (!isStalled || this.isCutOff)
      return this.write(audited({ type: 'insist', write }, options), done, options.isAbandoned);
    if (this.host.restorable !== undefined) {
      this.#finder.restore(false);
      return done(undefined);
    }
    if ((this.replica?.raft.lastIndex ?? 0) === 0)
      return done(
        new SkeinError('NO_QUORUM', 'this node has no copy of the log; run the command on a voter'),
      );
    this.host.takeOver(false);
    done(undefined);
  }

  rerun(
    request: Parameters<Gateway['rerun']>[0],
    done: GatewayDone<Extract<Reply, { type: 'run' }>>,
    isAbandoned?: IsAbandoned,
  ): void {
    this.#gateway.rerun(request, WRITE_TIMEOUT_MS, done, isAbandoned);
  }

  read: Read = (name, argument, strong, done) =>
    this.#reads.read(name, argument as Json, strong, done as GatewayDone<unknown>);

  /**
   * Reads a list of a run's modules. The answer is a `LazyAnswer` if the local replica gives it.
   * @param isLarge Whether it is worth waiting for a replica that is slightly behind.
   */
  readLazily<Name extends 'run' | 'results'>(
    name: Name,
    runId: string,
    isLarge: boolean,
    done: GatewayDone<AnswerOf<Name> | RowAnswerOf<Name>>,
  ): void {
    const read = (): void =>
      this.#reads.read(name, runId, false, done as GatewayDone<unknown>, true);
    if (isLarge) this.#reads.awaitReplica(read);
    else read();
  }

  // ── Event handlers ──

  #peerUp(peer: NodeId, bootId: string): void {
    this.forks.peerUp(peer);
    this.beacons.sendTo(peer);
    this.context.incompatiblePeers.peerUp(peer);
    this.host.peerUp(peer, bootId);
    this.worker.peerUp(peer);
    this.blobs.peerUp();
    this.#mesh.peerUp(peer);
  }

  #peerDown(peer: NodeId): void {
    this.#idle.wake();
    this.#mesh.peerDown(peer);
    this.forks.peerDown(peer);
    this.context.paced.peerDown(peer);
    this.#inbox.peerDown(peer);
    this.host.peerDown(peer);
    this.blobs.peerDown(peer);
    this.caches.peerDown(peer);
    this.images.peerDown(peer);
    this.diskReports.peerDown(peer);
    this.shareRequests?.peerDown(peer);
    this.logs.peerDown(peer);
    this.toolSearches.peerDown(peer);
    this.watches.peerDown(peer);
    this.#watchServer.peerDown(peer);
  }

  #cutOffChanged(): void {
    const { known } = this.cutOff;
    const before = this.#cutOffFeedState;
    const isApplied = this.replica?.caughtUp === true && this.host.restorable === undefined;
    // Events are numbered as of the last committed entry, so that a subscriber misses none of the
    // entries that replace the later ones.
    this.#cutOffFeedState =
      known === undefined || isApplied ? undefined : { ...known.state, appliedIndex: known.agreed };
    const state = this.#cutOffFeedState ?? (before && this.replica?.state);
    if (state !== undefined) this.feed.reset(state);
    this.beacons.publishIfChanged();
  }

  #applied(index: LogIndex, events: readonly CellEvent[]): void {
    const { replica } = this;
    if (replica === undefined) return;
    this.#idle.wake();
    this.worker.lease.review();
    this.worker.replicaAdvanced();
    this.#digests.answerIfDue();
    const news = events.length > 0 ? events : memberEvents(replica, index);
    if (news.length > 0) this.feed.push(index, news, replica.state, replica.logNow);
    for (const event of events) {
      if (event.type === 'closed') this.#finder.closed(event.senior);
      if (event.type === 'sessionOpened') this.context.incomingMerges.sessionOpened(event.node);
      if (event.type === 'runAdopted' && event.lostId !== undefined && replica.leads)
        this.forks.displaced(event.lostId, replica.state.runs.get(event.run)!);
      if (event.type === 'runRetired' && event.asked) noteRemoved(replica.state, event);
    }
    if (events.some(({ type }) => establishes.has(type))) this.beacons.publishIfChanged();
  }

  /**
   * Records a change of leader. The log cannot tell this, because a node that catches up from a
   * snapshot never applies the leader's first entry.
   */
  #noteLeader(): void {
    const { replica } = this;
    if (replica === undefined) return;
    const note = (node: NodeId | '', at: number): void => {
      if (node !== (this.#leaders.at(-1)?.node ?? ''))
        this.#leaders = [...this.#leaders.slice(1 - LEADERS_KEPT), { node, at }];
    };
    const { logNow } = replica;
    // A node that was frozen or suspended does not know who led in the meantime.
    if (logNow - this.#leaderObservedAt > this.context.timing.sessionTtlMs)
      note('', this.#leaderObservedAt);
    this.#leaderObservedAt = logNow;
    note(this.host.hasLiveLeader() ? this.#finder.target().node : '', logNow);
  }

  #tick(): void {
    this.#noteLeader();
    this.context.keyWait.tick();
    this.forks.tick();
    this.#finder.tick();
    this.beacons.forgetOld();
    this.#mesh.tick();
    this.#addressBook?.tick();
    this.host.tick();
    // A replaced voter would otherwise request pre-votes forever. The hold expires by itself.
    if (this.isReplaced) this.replica?.stepDown('replaced');
    this.#idle.tick();
    this.notifications.tick();
    this.#elastic.tick();
    this.mergeSource.tick();
    this.resealer.check();
    this.#secretWatch.check(this.host.leader && this.replica?.state);
  }

  #suspended(sleptMs: number): void {
    this.#idle.wake();
    this.replica?.slept(sleptMs);
    this.host.resign();
    if (this.#elastic.idle.isResting) this.#finder.wokeUp();
    this.#elastic.suspended();
    this.worker.suspended(sleptMs);
  }

  #nameOf(node: NodeId | ''): string {
    if (node === this.context.self) return this.context.init.name;
    if (node === '') return 'an unknown node';
    return (
      this.beacons.node(node)?.beacon.name ??
      (this.cutOff.known ?? this.replica)?.state.nodeNames.get(node) ??
      node.slice(-8)
    );
  }

  #specOf(run: RunNumber): { readonly runId: RunId; readonly spec: RunSpec } | undefined {
    const record = this.replica?.state.runs.get(run);
    return record === undefined || record.summary
      ? undefined
      : { runId: record.runId, spec: record.spec };
  }
}
