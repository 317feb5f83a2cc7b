/** One simulated machine, with the state that persists across restarts of its node. */
import { LEVEL } from '../src/core/cell/spec/level.ts';
import type { Capabilities } from '../src/core/cell/spec/types.ts';
import type { DiskSpace } from '../src/ports/disk.ts';
import type { CellId, MemberId, NodeId } from '../src/core/lib/ids.ts';
import type { Timing } from '../src/runtime/init.ts';
import type { NodeRuntime } from '../src/runtime/node-runtime.ts';
import type { Replica } from '../src/runtime/member/replica.ts';
import { SimAddressStore } from './ports/address-store.ts';
import { BlobDisk } from './ports/blob-store.ts';
import type { NodeView } from './checkers/checker.ts';
import type { DiskFault, DiskOperation, SimDisk } from './ports/disk.ts';
import type { SimExecutor } from './ports/executor.ts';
import { ImageDisk } from './ports/image-engine.ts';
import { SimSealer } from './ports/sealer.ts';
import type { Process } from './kernel/kernel.ts';
import { MachineClock } from './kernel/machine-clock.ts';
import { SyncedLog } from './synced-log.ts';
import type { SimTransport } from './ports/transport.ts';
import type { NewKey } from '../src/ports/new-key.ts';
import type { ElasticInit } from '../src/ports/elastic.ts';
import type { SimShare } from './ports/shares.ts';
import { PackageHost } from './ports/packages.ts';

export type NodeState = 'up' | 'paused' | 'down';

/** The state that exists only while the node's process runs. */
export interface Incarnation {
  readonly process: Process;
  /** The simulated process in which the supervisor and the modules run. */
  readonly modules: Process;
  readonly runtime: NodeRuntime;
  readonly transport: SimTransport;
  readonly executor: SimExecutor;
}

export class SimNode implements NodeView {
  readonly id: NodeId;
  readonly name: string;
  readonly index: number;
  readonly #onSynced: (log: SyncedLog) => void;
  readonly #synced: SyncedLog;
  readonly clock = new MachineClock();
  disk: SimDisk;
  addressStore = new SimAddressStore();
  /** The nodes in `--bootstrap`. Read at boot. */
  bootstrap: readonly SimNode[] = [];
  readonly blobs = new BlobDisk();
  readonly images = new ImageDisk();
  readonly packages = new PackageHost();
  readonly shares = new Map<string, SimShare>();
  readonly sealer = new SimSealer();
  boot = 0;
  /** Whether the node was asked to leave gracefully and has not exited yet. */
  leaving = false;
  /** Capabilities that override the cluster's defaults. Read at boot. */
  capabilities: Partial<Capabilities> = {};
  /** Makes the node temporary, like `--exit-when-idle`. Read at boot. */
  exitWhenIdleMs: number | undefined;
  /** How a temporary node last exited by itself: `ok` or an error code. */
  exit: string | undefined;
  /** The options for elastic capacity. Read at boot. */
  elastic: ElasticInit | undefined;
  /** Whether the node's Node.js supports zstd. Read at boot. */
  compresses = true;
  /** Factor by which modules take longer on this machine. Read when a module starts. */
  slowness = 1;
  /** Factor by which other CPU load slows down compression. */
  compressSlowness = 1;
  /** Timeouts for this node only, read at boot. Undefined selects the cluster's. */
  timing: Timing | undefined;
  /** Mutants for this node only, read at boot. Undefined selects the cluster's mutants. */
  mutants: ReadonlySet<string> | undefined;
  /** The `--heartbeat-url` of this node, read at boot. */
  heartbeatUrl: string | undefined;
  /**
   * Whether a prerequisite is missing on this machine, so that every module fails immediately.
   * Persists across restarts.
   */
  lacksPrerequisite = false;
  /** Selects, by name, the modules that fail on this machine only. Persists across restarts. */
  failsModule: ((name: string) => boolean) | undefined;
  /** Whether the node has left permanently. */
  isGone = false;
  /** Feature level of the installed version. Read at boot. */
  level = LEVEL;
  /** Wire protocol version, read at boot. Only nodes with the same version can connect. */
  wireVersion = 1;
  /** Read at boot. Only nodes with the same cluster key can connect. */
  clusterKey = '';
  /** Whether the key has been replaced, and what has happened since. Persists across restarts. */
  keyState: 'confirmed' | 'new' | 'accepted' = 'confirmed';
  readonly newKey: NewKey = {
    isAccepted: () => this.keyState === 'accepted',
    confirm: () => void (this.keyState = 'confirmed'),
  };
  /** False for `--no-vote`. Read at boot. */
  votes = true;
  /** Duration of each event-loop turn; above 0 only on a slow machine. */
  turnCostMs = 0;
  /** Time to apply a log entry, and again for each run or job that it affects; above 0 only on a slow CPU. */
  entryCostMs = 0;
  /** Called before each of this node's disk operations. */
  onDiskWrite: (() => void) | undefined;
  /** Injects a fault into a disk operation. Persists across restarts. */
  diskFault: ((operation: DiskOperation) => DiskFault | undefined) | undefined;
  /** Number of writes and syncs that the disk has started. */
  readonly diskOperations = { write: 0, sync: 0 };
  /** Virtual time at which the current disk stall ends. */
  diskStalledUntil = 0;
  /** The disk space to report; undefined means plenty. */
  diskRoom: DiskSpace | undefined;
  /** Whether an injected fault has failed a disk operation, which allows the node to exit. */
  diskFailed = false;
  /** This node's former member IDs, which were lost permanently with a damaged or wiped disk. */
  readonly lostMembers = new Set<MemberId>();
  incarnation: Incarnation | undefined;
  /** The reading of the machine's monotonic clock at the last boot. */
  bootedAt = 0;
  /** The previous process's executor, whose modules may briefly outlive that process. */
  earlierExecutor: SimExecutor | undefined;

  constructor(
    id: NodeId,
    name: string,
    index: number,
    disk: SimDisk,
    onSynced: (log: SyncedLog) => void,
  ) {
    this.id = id;
    this.name = name;
    this.index = index;
    this.disk = disk;
    this.#onSynced = onSynced;
    this.#synced = new SyncedLog(id, disk.platter);
  }

  get state(): NodeState {
    if (this.incarnation === undefined) return 'down';
    return this.incarnation.process.paused ? 'paused' : 'up';
  }

  get runtime(): NodeRuntime | undefined {
    return this.incarnation?.runtime;
  }

  get replica(): Replica | undefined {
    return this.incarnation?.runtime.replica;
  }

  synced(_cell: CellId): SyncedLog {
    if (this.#synced.update()) this.#onSynced(this.#synced);
    return this.#synced;
  }
}
