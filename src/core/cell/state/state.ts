/**
 * The state of a cell. Everything here is a function of the log. Fields marked *derived* are
 * rebuilt from the others when a snapshot is restored. Records are read-only; runs, modules and
 * sessions are changed through `mutate.ts`, which marks the runs that the next snapshot must encode
 * again.
 */
import type { ImagePin } from '../../../records/image-pin.ts';
import { assert } from '../../lib/assert.ts';
import { LEVEL_MIN } from '../spec/level.ts';
import type {
  CellId,
  Fence,
  LogIndex,
  MemberId,
  NodeId,
  RunId,
  RunNumber,
  SessionId,
} from '../../lib/ids.ts';
import type { Mutants } from '../../lib/mutants.ts';
import type { EncodedValue } from '../../lib/encoded-value.ts';
import type { Bytes } from '../../lib/patched-bytes.ts';
import type { Slice } from '../../lib/slice.ts';
import { NOW_MAX_MS } from '../spec/limits.ts';
import type { Requirement } from '../spec/matching.ts';
import { emptyLineage, type Origin, type Lineage } from './lineage/lineage-state.ts';
import type { CellMutant } from '../spec/mutants.ts';
import { emptyAuditLog, type AuditLog } from './audit.ts';
import { emptyTables, type Tables } from '../tables/snapshot.ts';
import type {
  Beginning,
  Capabilities,
  EarlierExecution,
  FilesRef,
  ModulePhase,
  Outcome,
  RunningClaim,
  RunPhase,
  RunSpec,
  Limit,
  MemoryTaken,
  Command,
} from '../spec/types.ts';
import type { Table } from '../tables/table.ts';
import type { Reply } from '../spec/reply.ts';
import { holderOf, WORKER_SESSION } from '../../lib/worker-ids.ts';
import { ResultCache } from './cache/result-cache.ts';
import { SharedParts } from './finished/shared-parts.ts';
import { Backlog } from './backlog/backlog.ts';
import { Rates } from './scheduling/rates.ts';

/** The codecs that the reducer depends on. They must be pure and behave the same on every node. */
export interface CellHooks {
  /**
   * Decodes a reassembled submit, in slices. It must not throw, and returns undefined if the bytes
   * are not a `RunSpec`.
   */
  readonly decodeSubmit: (
    bytes: Uint8Array,
    slice: Slice,
  ) => Generator<undefined, RunSpec | undefined>;
  /** Decodes a merge chunk from its parts. It returns undefined if the bytes are invalid. */
  readonly decodeMergeChunk: (parts: readonly Uint8Array[]) => EncodedValue | undefined;
  /** Decodes a command from its parts. It returns undefined if the bytes are invalid. */
  readonly decodeCommand?: (parts: readonly Uint8Array[]) => Command | undefined;
  /** Encodes a spec for `decodeSubmit`. Equal specs must give equal bytes. */
  readonly encodeSubmit: (spec: RunSpec, level: number) => Uint8Array;
  /** The rules that a test has disabled (`mutants.ts`). */
  readonly mutants?: Mutants<CellMutant>;
}

/** Hooks for a cell that never receives multi-part submits. */
export const withoutParts: CellHooks = {
  // oxlint-disable-next-line require-yield
  *decodeSubmit() {
    return undefined;
  },
  decodeMergeChunk: () => undefined,
  encodeSubmit: () => new Uint8Array(0),
};

/** A superseded claim of a module, whose execution may still deliver a result. */
export interface EarlierClaim {
  readonly fence: Fence;
  readonly nodeId: NodeId;
}

/** The saved progress of an execution, from which the next execution can resume. */
export interface Checkpoint {
  readonly files: FilesRef;
  /**
   * The inputs hash of the execution that saved the checkpoint. The checkpoint is invalid for other
   * inputs.
   */
  readonly inputsHash: string;
}

/** What the state keeps about the last claim of an HTTP worker on an unfinished module. */
export interface WorkerClaim {
  /** The key of the poll that got the claim. */
  readonly key: string;
  /** The hash of the module's inputs when the claim was granted. */
  readonly inputsHash: string;
  /** The size of the execution's whole log. */
  readonly logBytes: number;
  /** The end of that log. */
  readonly logTail: string;
  /** Identifies the last report that was appended to the log, so that a resent one is ignored. */
  readonly logReport: string;
}

/** The second live claim of a module, on a different node than the first. */
export interface HedgeClaim {
  readonly fence: Fence;
  readonly session: SessionId;
  readonly nodeId: NodeId;
  readonly startedAt: number;
}

/**
 * How an execution ended. `returned` means that its node requeued it. `stopped` means that it was
 * cancelled or superseded.
 */
export type ExecutionEnd = (typeof executionEnds)[number];
export const executionEnds = ['succeeded', 'failed', 'lost', 'returned', 'stopped'] as const;

/** The times of an earlier execution of a module, such as a failed attempt before a retry. */
export interface PastExecution extends MemoryTaken {
  readonly fence: Fence;
  readonly attempt: number;
  readonly nodeId: NodeId | '';
  readonly end: ExecutionEnd;
  /** The error code, or ''. */
  readonly code: string;
  /** When the module became claimable, in wall-clock ms. */
  readonly readyAt: number;
  /** When the claim was granted, in wall-clock ms. */
  readonly claimedAt: number;
  /** When the end was recorded, in wall-clock ms. */
  readonly endedAt: number;
  /** The duration measured by the node, or 0 if it reported none. */
  readonly durationMs: number;
  readonly beginning: Beginning | undefined;
}

/** A pause of one run or of the whole queue, during which no module is claimed. */
export interface Pause {
  readonly reason: string;
  /** When the pause began, in wall-clock ms. */
  readonly at: number;
}

/**
 * A permit records that a claim counts against a limit. A claim whose execution is being stopped
 * also holds a permit for its run's concurrency group.
 */
export interface Permit extends RunningClaim {
  readonly session: SessionId;
}

/**
 * An ended claim whose execution is being stopped but may still be running. Its run may already
 * have been removed.
 */
export interface EndingClaim extends Permit {
  /** The keys of the permits that the claim holds until its execution has stopped. */
  readonly keys: readonly string[];
}

/** The state of one module of a run, or of one item of a `foreach` module. */
export interface ModuleRecord {
  readonly run: RunRecord;
  /**
   * The position in the run. The modules of the spec come first, in order, followed by `foreach`
   * items.
   */
  readonly index: number;
  /**
   * The position of this module's spec. For an item it is the position of its `foreach` module;
   * otherwise it equals `index`.
   */
  readonly template: number;
  /** The position of an item in its list, or -1 if the module is not an item. */
  readonly item: number;
  /** Derived from the spec and `memoryRaised`: what a node must have to run the module. */
  readonly requirement: Requirement;
  /**
   * The memory request in bytes after an out-of-memory retry, or 0 to use the amount in the spec.
   */
  readonly memoryRaised: number;
  readonly phase: ModulePhase;
  /** Derived: the number of dependencies or rows that the module is waiting for (`countUnmet`). */
  readonly waitingOn: number;
  /**
   * Starts at 1, and increases when the module has to run again because its output files were lost.
   */
  readonly generation: number;
  /**
   * The number of the current or last attempt, or 0 before the first claim. A node loss does not
   * count as an attempt.
   */
  readonly attempt: number;
  /** The number of failed executions that count as attempts. */
  readonly failures: number;
  /** The number of times that a node was lost while running this module. */
  readonly losses: number;
  /**
   * The fence of the last claim, or 0 if there was none. It only increases, so an older fence
   * identifies a late result.
   */
  readonly fence: Fence;
  /** The fence of the last counted failure, so that a repeated report of it is ignored. */
  readonly countedFence: Fence;
  /**
   * The fence of the last execution that was counted as a node loss. The loss is taken back if that
   * execution turns out to be alive.
   */
  readonly lostFence: Fence;
  /** The fence of the execution whose result is recorded, or 0. */
  readonly acceptedFence: Fence;
  /** The session that holds the live claim, or 0. */
  readonly session: SessionId;
  /**
   * The node of the last claim or of the recorded result, or '' if the module was never claimed.
   */
  readonly nodeId: NodeId | '';
  /** The claim of a second, concurrent execution, or null. */
  readonly hedge: HedgeClaim | null;
  /** Set if the last claim is that of an HTTP worker, until the module ends. */
  readonly workerClaim: WorkerClaim | null;
  /** Whether the last claim has been hedged. Each claim is hedged at most once. */
  readonly hedged: boolean;
  /** The superseded claims that may still deliver a result, oldest first. */
  readonly earlier: readonly EarlierClaim[];
  /**
   * The module is not claimed before this wall-clock time in ms, for example during a retry delay.
   */
  readonly notBefore: number;
  /**
   * When the module last became claimable, in wall-clock ms. 0 means that it has been claimable
   * since it was created. A stored run may lack this time.
   */
  readonly readyAt: number;
  /** When the last claim was granted, in wall-clock ms. */
  readonly startedAt: number;
  /** When the module reached a final phase, in wall-clock ms, or 0. */
  readonly finishedAt: number;
  /**
   * The recorded result. Until there is one, this is the outcome of the last failed attempt, or
   * null.
   */
  readonly outcome: Outcome | null;
  /** The failed and lost executions with their logs, oldest first. Only the newest are kept. */
  readonly executions: readonly EarlierExecution[];
  /** The times of the module's earlier executions, oldest first. Only the newest are kept. */
  readonly past: readonly PastExecution[];
  /** The nodes that store the files of the recorded result, according to the log. */
  readonly holders: readonly NodeId[];
  /** The last fence of earlier generations. Results with this or a lower fence are rejected. */
  readonly staleFence: Fence;
  /**
   * How often the module was requeued in this generation because an input was missing, or an output
   * was lost before it was recorded.
   */
  readonly inputsMissed: number;
  /** Why the module is in this phase, or ''. Pass it through `shownNote` for display. */
  readonly note: string;
  /** The facts in `note` that rules depend on. See `notes/note-codes.ts`. */
  readonly noteCodes: number;
  /**
   * The checkpoint that the next execution resumes from, or null. A failed or cancelled module keeps
   * it for a rerun.
   */
  readonly checkpoint: Checkpoint | null;
  /**
   * The key under which the result is cached (`cache.ts`), or ''. No two modules have the same key.
   */
  readonly cacheKey: string;
  /** The run that originally produced the result if the module reused one, and otherwise 0. */
  readonly reusedFrom: RunNumber;
  /** Derived: the hash of the module's inputs. It is computed on first use, and '' until then. */
  readonly inputsHash: string;
  /**
   * Derived: the digest of the module's outputs. It is computed on first use, and null until then.
   */
  readonly valuesDigest: readonly number[] | null;
}

/** A node that has an item of a module with `foreach: nodes`. */
export interface ListedNode {
  readonly nodeId: NodeId;
  /** The name of the item: that of the node, followed by the end of its ID if the name repeats. */
  readonly name: string;
  /** Whether the node was known to meet the module's requirements when it was listed. */
  readonly hasMatched: boolean;
  readonly wasOnline: boolean;
}

/** The items that a `foreach` module expanded into. */
export interface Expansion {
  /** The position of the `foreach` module. */
  readonly template: number;
  /** The position of the first item. The other items follow it. */
  readonly first: number;
  readonly count: number;
  /** For `foreach: nodes`, the node of each item. */
  readonly nodes?: readonly ListedNode[];
  /** The nodes without an item that the other side of a partition had listed. It is never empty. */
  leftOut?: readonly ListedNode[];
  /** Derived: the number of items that are not final. */
  open: number;
  /** Derived: the number of claimed items. */
  claimed: number;
  /** Derived: the number of failed items. */
  failed: number;
  /** Derived: the module's `max-parallel`, as a limit that only its items hold. */
  readonly limits: readonly Limit[];
}

/** The phase and reason with which a run will end after its clean-up. */
export interface Ending {
  readonly phase: 'failed' | 'cancelled';
  readonly reason: string;
  /** Whether the run was cancelled. If so, another cancel stops the clean-up too. */
  readonly cancelled: boolean;
}

/** The extra state of a live run that uses conditions or `continue-on-error` (`conditions.ts`). */
export interface RunConditions {
  /**
   * The status of each module of the spec, by position. It is 0 until the module has ended, except
   * after a rebuild or merge (`statusWhileOpen`).
   */
  readonly statuses: Uint8Array;
  /**
   * The results of the conditions that the leader has evaluated, by module or item position. Each
   * is a bit mask of the dependency statuses under which the module runs.
   */
  readonly answers: Map<number, number>;
  /** Set while the run cleans up after a cancel or an unrecoverable failure. */
  ending: Ending | null;
}

/** The result of a module that succeeded in another cell (`rules/partitions/foreign-results.ts`). */
export interface ForeignResult extends Pick<
  ModuleRecord,
  'template' | 'item' | 'holders' | 'nodeId' | 'attempt' | 'startedAt' | 'finishedAt'
> {
  /** The length of the module's `foreach` list in that cell, or -1 if it had no items. */
  readonly items: number;
  readonly outcome: Outcome;
  readonly fence: Fence;
  /** Whether the module's dependencies had the same results in both cells. */
  readonly sameInputs: boolean;
}

/** An image that a run has pinned (`images/pins.ts`). */
export interface PinnedImage extends ImagePin {
  /** The positions in the spec of the modules that have a successful result from this image. */
  readonly users: Set<number>;
}

/**
 * Why a run was cancelled: by a user, for a newer run of its group or trigger, because a duplicate
 * has ended, or by `debounce`. The first two apply to its duplicates too. Any other cause is ''.
 */
export const cancelCodes = ['', 'user', 'replaced', 'duplicate', 'debounced'] as const;
export type CancelCode = (typeof cancelCodes)[number];

/** The state of one run, live or finished. */
export interface RunRecord {
  readonly number: RunNumber;
  /** Derived: the public id, computed from the run's origin. */
  readonly runId: RunId;
  /**
   * Derived: the first part of `runId`, which is unique within the cell that the run was submitted
   * to.
   */
  readonly shortId: string;
  /**
   * The run's spec. A finished run keeps only a summary with names, dependencies and parameters;
   * the other fields have their defaults.
   */
  readonly spec: RunSpec;
  /** Whether `spec` has been reduced to its summary. */
  readonly summary: boolean;
  /** The client's deduplication key. A second submit with the same key returns this run. */
  readonly requestKey: string;
  /**
   * The full encoded spec of a finished run, kept for reruns. It is null if the spec was too large
   * or has been evicted.
   */
  readonly source: Bytes | null;
  /** The run that this one is a rerun of, or 0. */
  readonly rerunOf: RunNumber;
  /** Derived: the id of the run `rerunOf`, or ''. */
  readonly rerunOfId: RunId | '';
  /** Whether another cell also had this run and may still be running it (`diverged-cells.ts`). */
  readonly shared: boolean;
  /** Whether the run is that of a job that was stored as a record (`backlog/DESIGN.md`). */
  readonly wasStored: boolean;
  readonly phase: RunPhase;
  /** When the run was accepted, in wall-clock ms. */
  readonly submittedAt: number;
  /** When the first module was claimed, in wall-clock ms, or 0. */
  readonly startedAt: number;
  /** When the run finished, in wall-clock ms, or 0. */
  readonly finishedAt: number;
  /**
   * Why the run failed or was cancelled, and otherwise ''. Pass it through `shownReason` for
   * display.
   */
  readonly reason: string;
  /** The cause of the run's first cancel. It is '' if there was none, or it is unknown. */
  readonly cancelCode: CancelCode;
  /**
   * The IDs of the runs that had this request key before the accepting cell forgot it. They are not
   * duplicates of this run.
   */
  readonly earlierRuns: readonly string[];
  /** The current pause. It is set if and only if the phase is `paused`. */
  readonly paused: Pause | null;
  /**
   * The pauses and resumes that an imported run brings along. It is null once the import has moved
   * them to the table `runPauses`.
   */
  readonly pauses: Table | null;
  /**
   * The run id if this live run uses the old format of idempotency keys, with which it was stored.
   * Otherwise ''. See `requests/idempotency.ts`.
   */
  readonly legacyKeyPrefix: RunId | '';
  /** The name of the actor who submitted the run, or '' if it is unknown. */
  readonly startedBy: string;
  /**
   * The row ID of the token that submitted the run, because a token's name can be used again. It is
   * '' without a token, and if a merge has left several tokens with that name.
   */
  readonly tokenId: string;
  /**
   * How many slots all runs of that token may hold together, or 0 for no limit. The run keeps this
   * copy, so that revoking the token does not lift the limit.
   */
  readonly slotsMax: number;
  /** Derived: whose slots the run uses (`users/user.ts`). */
  readonly user: string;
  /**
   * The images and packages that the run resolved. A name occurs twice for one architecture only
   * if both sides of a partition have results from different images; the first is in effect.
   */
  readonly images: readonly PinnedImage[];
  /**
   * The runs of a concurrency group are ordered by this value, then by run number. It is 0 unless a
   * merge has reordered the group.
   */
  readonly turn: number;
  /**
   * Results imported from other cells but not recorded yet. Each is recorded when the run ends,
   * unless its module has succeeded in this cell by then.
   */
  readonly deferred: Map<string, ForeignResult> | null;
  /** Whether a merge has seen the run fail, so that notifications have counted its failure. */
  readonly hasFailed: boolean;
  /**
   * The positions of the modules that a record discarded by a merge had skipped by a condition, or
   * had started with another list. This overrules their failure on a third side.
   */
  readonly spared: readonly number[];
  /** Whether the files of each item are dropped once it is delivered (`streams/DESIGN.md`). */
  readonly streams: boolean;
  /** The most items of a streaming run that may run or await delivery at once, or 0 for no limit. */
  readonly itemsMax: number;
  /** The modules of the spec, followed by the items of each expansion. */
  readonly modules: readonly ModuleRecord[];
  /** The expansions by the position of their `foreach` module, in the order of their creation. */
  readonly expansions: ReadonlyMap<number, Expansion>;
  /**
   * The positions of modules that reused a result, until a node confirms that the result's files
   * still exist.
   */
  readonly unconfirmed: Set<number>;
  /**
   * Derived: the dependants of module i are `childList[childStart[i]]` up to but excluding
   * `childList[childStart[i + 1]]`.
   */
  readonly childStart: Int32Array;
  readonly childList: Int32Array;
  /** Derived: the number of modules in each phase, indexed by `phaseOrdinal`. */
  readonly counts: number[];
  /** Derived: the concurrency group of a live run, or null. */
  readonly group: Group | null;
  /**
   * The state of the run's conditions. It is null for a finished run, and for a run without
   * conditions.
   */
  readonly flow: RunConditions | null;
  /** Derived: the waves of a live run with `barrier: wave`, or null. */
  readonly waves: Waves | null;
  /**
   * Derived: how many times modules of the run have entered a new generation. While this is 0, no
   * module's inputs can have changed during an execution.
   */
  readonly remade: number;
  /** Derived: the number of modules that currently have a hedge. */
  readonly hedges: number;
  /** Derived: the number of this run's claims in the cell's `awaitingCopies`. */
  readonly awaitingCopies: number;
  /** Derived: the CPU that the run's live claims reserve on all nodes, in thousandths of a slot. */
  readonly milliCpuUsed: number;
  /** Derived: the number of modules whose memory request was raised by a retry. */
  readonly raised: number;
  /** Derived: the total size of the stored output values, in bytes. */
  readonly valuesBytes: number;
  /** Derived: the total length of the stored log tails, in characters. */
  readonly tailsLength: number;
  /**
   * The log index of the last change. The run's snapshot section stays the same until this changes.
   */
  readonly revision: LogIndex;
}

/** A node's registration as a worker of the cell, from `sessionOpen` to `sessionExpire`. */
export interface SessionRecord {
  readonly id: SessionId;
  readonly nodeId: NodeId;
  /** The id of the disk that holds the node's log, or '' for a node that never votes. */
  readonly member: MemberId | '';
  /** Identifies the node's process. It changes with every restart. */
  readonly bootId: string;
  readonly name: string;
  readonly capabilities: Capabilities;
  /** When the session was opened, in wall-clock ms. */
  readonly openedAt: number;
  /**
   * Derived: the CPU that the session's claims reserve, in thousandths of a slot. Claims in
   * `awaitingCopies` reserve none.
   */
  readonly milliCpuUsed: number;
  /** Derived: the memory that the session's claims reserve, in bytes. */
  readonly memoryUsed: number;
  /** Derived: the modules of the session's live claims, by fence. */
  readonly claims: Map<Fence, ModuleRecord>;
  /** Derived: a memo of whether the node meets each requirement, by the requirement's key. */
  readonly fitsMemo: Map<string, boolean>;
}

/** The run that a request key created, so that a repeated submit returns the same run. */
export interface RequestEntry {
  /** The run's number, or 0 if another cell removed the run before the key was imported. */
  readonly run: RunNumber;
  /** The origin of a run that has no number in this cell. */
  readonly home?: Origin;
  /** Derived: the id of the run, which is kept after the run is removed. */
  readonly runId: RunId;
  /** When the request was accepted, in wall-clock ms. */
  readonly at: number;
  /** Derived: when the key was created, by the client's clock (`timeOfKey`). */
  readonly time: number;
  /** Set if the key is derived from a generated one. Such an entry has no `home`, unless it is joined. */
  readonly isGenerated?: true;
  /** Set if the request created no run, because `unique` gave it the job at `home`. `run` is then 0. */
  readonly isJoined?: true;
}

/** A multi-part submit that is still missing some parts. */
export interface UnfinishedSubmit {
  /** The total number of parts. */
  readonly parts: number;
  readonly received: (Uint8Array | undefined)[];
  /** The total size of the parts received so far. */
  bytes: number;
  /** When the latest part arrived, in wall-clock ms. */
  at: number;
}

/** The replicated state of a cell. Every member has the same state at the same `appliedIndex`. */
export interface CellState {
  readonly hooks: CellHooks;
  /** The id of the cell, or '' before the `genesis` command. */
  cellId: CellId | '';
  clusterName: string;
  createdAt: number;
  founder: NodeId | '';
  appliedIndex: LogIndex;
  /** The log time: the latest wall-clock timestamp of any entry, in ms. It never decreases. */
  now: number;
  /**
   * The highest `LEVEL` whose commands and fields the log may use. Every member supports it, and it
   * never decreases.
   */
  level: number;
  /**
   * Whether the cell has ever accepted a run or a table row. When two cells meet, a cell that has
   * not may be wiped instead of merged.
   */
  established: boolean;
  /** The cell that this one merged into when it closed, or ''. */
  closedFor: CellId | '';
  /** The cell's lineage: its predecessors, its diverged cells and the origins of imported runs. */
  readonly lineage: Lineage;
  /** Open sessions, by id, in the order in which they were opened. */
  readonly sessions: Map<SessionId, SessionRecord>;
  /** Derived: the open session of each node. */
  readonly sessionOfNode: Map<NodeId, SessionId>;
  /** Derived: the pseudo session that holds the claims of all HTTP workers. */
  readonly workerSession: SessionRecord;
  /** Derived: the modules that HTTP workers have claimed, by their `nodeId`. */
  readonly claimsByWorker: Map<NodeId, Set<ModuleRecord>>;
  /** The replicated tables. */
  readonly tables: Tables;
  /** The replies to the latest commands that had a write id. */
  readonly writes: Writes;
  /** The latest changes that clients made. */
  readonly audit: AuditLog;
  /**
   * The log index at which a client last changed `tables`, `writes` or `audit`, or a claim `rates`. A merge must
   * transfer all changes up to this index.
   */
  sharedRevision: LogIndex;
  /** Nodes that get no new work. It mirrors the table `drains`. */
  readonly drained: Set<NodeId>;
  /**
   * The pause of the whole queue, or null. While it is set, no module is claimed. It mirrors the
   * table `pauses`.
   */
  queuePaused: Pause | null;
  /** The claims that still hold permits while their executions are being stopped, by fence. */
  readonly ending: Map<Fence, EndingClaim>;
  /**
   * The live claims whose execution has finished and whose files are being copied to a second node.
   * They hold no resources or permits.
   */
  readonly awaitingCopies: Set<Fence>;
  /** Derived: the permits of live and stopping claims, by limit key and fence. */
  readonly permits: Map<string, Map<Fence, Permit>>;
  /** The recent starts under each rate limit. */
  readonly rates: Rates;
  /** Derived: the CPU that each user's live claims hold, in thousandths of a slot. */
  readonly milliCpuByUser: Map<string, number>;
  /** Derived: the concurrency groups of live runs, by key. */
  readonly groups: Map<string, Group>;
  /**
   * The last known name of each node, including nodes that have left, ordered by when they last
   * opened a session.
   */
  readonly nodeNames: Map<NodeId, string>;
  /** Live and finished runs, by number, in the order in which they were submitted or promoted. */
  readonly runs: Map<RunNumber, RunRecord>;
  /** The jobs that are not runs yet. */
  readonly backlog: Backlog;
  /** Derived: the numbers of the runs that have each request key, in ascending order. */
  readonly runsByKey: Map<string, readonly RunNumber[]>;
  /** Derived: the unfinished runs, in no fixed order, so the reducer must not depend on it. */
  readonly live: Set<RunRecord>;
  /** Derived: the numbers of the unfinished runs that have each label (`scheduling/live-runs.ts`). */
  readonly liveByLabel: Map<RunLabel, Set<RunNumber>>;
  /** Derived: the runs that may start nothing, each with its duplicate that is further. */
  readonly held: Map<RunNumber, RunNumber>;
  /** Derived: while any run is held, the request keys of the runs that the current entry has edited. */
  readonly editedKeys: Set<string>;
  /** The run whose two records are being merged, so that its ending may still change, or null. */
  merging: RunRecord | null;
  /**
   * Derived: the finished runs, roughly in the order in which they ended. A member that has read a
   * snapshot may have another order, so the reducer must not depend on it.
   */
  readonly finished: Map<RunNumber, RunRecord>;
  /** Derived: the result cache, which maps each `cacheKey` to the module that has the result. */
  readonly cache: ResultCache<ModuleRecord>;
  /** Derived: the finished runs whose full spec is kept, apart from `failedJobs`, in no fixed order. */
  readonly sources: Map<RunNumber, RunRecord>;
  /** Derived: the total size of the specs in `sources`. */
  sourceBytes: number;
  /** Derived: the finished runs that have `isFailedJob` and their full spec, in no fixed order. */
  readonly failedJobs: Map<RunNumber, RunRecord>;
  /** Derived: the finished runs that have `repairs`, by that failure ID. */
  readonly finishedRepairs: Map<string, Set<RunRecord>>;
  /** What recently finished runs can share with the next ones. It only saves memory. */
  readonly sharedParts: SharedParts;
  /** The remembered request keys, oldest first. */
  readonly requests: Map<string, RequestEntry>;
  /**
   * Unknown request keys created before this wall-clock time in ms are refused, because they may
   * have been evicted.
   */
  requestHorizon: number;
  /** The incomplete multi-part submits, by request key. */
  readonly unfinished: Map<string, UnfinishedSubmit>;
  /** The total size of the parts in `unfinished`. */
  unfinishedBytes: number;
  /**
   * The average durations in ms, by pipeline name and module name. The least recently submitted
   * pipeline comes first.
   */
  readonly learned: Map<string, Map<string, number>>;
  /** Derived: the number of modules in live runs. */
  liveModules: number;
  /** Derived: the number of modules in finished runs. */
  finishedModules: number;
  /** Derived: the total size of the output values and log tails of finished runs. */
  finishedBytes: number;
  /**
   * Derived: the digest of each run's snapshot section, with the revision that it was computed for.
   */
  readonly runHashes: WeakMap<
    RunRecord,
    { readonly revision: LogIndex; readonly digest: readonly number[] }
  >;
}

/** The index of each phase in a run's `counts`. The final phases come last. */
export const phaseOrdinal: Readonly<Record<ModulePhase, number>> = {
  waiting: 0,
  ready: 1,
  claimed: 2,
  expanded: 3,
  succeeded: 4,
  failed: 5,
  skipped: 6,
  cancelled: 7,
};

export function isFinal(phase: ModulePhase): boolean {
  return phaseOrdinal[phase] >= phaseOrdinal.succeeded;
}

/** Whether a run in this phase has finished. The phase of a run's event may be that of a module. */
export function isRunFinal(phase: RunPhase | ModulePhase | 'cached'): boolean {
  return phase === 'succeeded' || phase === 'failed' || phase === 'cancelled';
}

export function countOf(run: RunRecord, phase: ModulePhase): number {
  return run.counts[phaseOrdinal[phase]]!;
}

/** Counts the modules of a run that are not final. */
export function openModules(run: RunRecord): number {
  return (
    countOf(run, 'waiting') +
    countOf(run, 'ready') +
    countOf(run, 'claimed') +
    countOf(run, 'expanded')
  );
}

/** Counts the unfinished runs, without the stored jobs. */
export function liveRunCount({ runs, finished }: CellState): number {
  return runs.size - finished.size;
}

export function moduleAt(
  state: CellState,
  run: RunNumber,
  module: number,
): ModuleRecord | undefined {
  return state.runs.get(run)?.modules[module];
}

/**
 * Returns the log time after applying an entry with this timestamp. It never decreases, even if a
 * new leader's clock is behind.
 */
export function timeAfter({ now }: CellState, stamp: number): number {
  // Both comparisons are false for NaN, so it leaves the time unchanged.
  return stamp > now && stamp <= NOW_MAX_MS ? Math.floor(stamp) : now;
}

/** Returns an empty cell, as it is before the `genesis` command. */
export function createCell(hooks: CellHooks): CellState {
  assert(typeof hooks.decodeSubmit === 'function', 'a cell needs a decodeSubmit hook');
  return {
    hooks,
    cellId: '',
    clusterName: '',
    createdAt: 0,
    founder: '',
    appliedIndex: 0,
    now: 0,
    level: LEVEL_MIN,
    established: false,
    closedFor: '',
    lineage: emptyLineage(),
    sessions: new Map(),
    sessionOfNode: new Map(),
    workerSession: newWorkerSession(),
    claimsByWorker: new Map(),
    tables: emptyTables(),
    writes: new Map(),
    audit: emptyAuditLog(),
    sharedRevision: 0,
    drained: new Set(),
    queuePaused: null,
    ending: new Map(),
    awaitingCopies: new Set(),
    permits: new Map(),
    rates: new Rates(),
    milliCpuByUser: new Map(),
    groups: new Map(),
    nodeNames: new Map(),
    runs: new Map(),
    backlog: new Backlog(),
    runsByKey: new Map(),
    live: new Set(),
    liveByLabel: new Map(),
    held: new Map(),
    editedKeys: new Set(),
    merging: null,
    finished: new Map(),
    cache: new ResultCache(),
    sources: new Map(),
    sourceBytes: 0,
    failedJobs: new Map(),
    finishedRepairs: new Map(),
    sharedParts: new SharedParts(),
    requests: new Map(),
    requestHorizon: 0,
    unfinished: new Map(),
    unfinishedBytes: 0,
    learned: new Map(),
    liveModules: 0,
    finishedModules: 0,
    finishedBytes: 0,
    runHashes: new WeakMap(),
  };
}

function newWorkerSession(): SessionRecord {
  const nothing = { gpus: [], tools: {}, labels: {}, functions: [] };
  return {
    id: WORKER_SESSION,
    nodeId: holderOf(''),
    member: '',
    bootId: '',
    name: '',
    capabilities: { os: '', arch: '', slots: 0, memory: 0, ...nothing },
    openedAt: 0,
    milliCpuUsed: 0,
    memoryUsed: 0,
    claims: new Map(),
    fitsMemo: new Map(),
  };
}

/** The live runs of one concurrency group. */
export interface Group {
  /**
   * The key of the permit that an execution holds while it is being stopped, so that the group's
   * next run waits for it.
   */
  readonly key: string;
  /** The runs in the order in which they will run. */
  readonly runs: Set<RunRecord>;
}

/** The waves of a run, derived from its spec and the phases of its modules. */
export interface Waves {
  /** The wave of each module, starting at 0. */
  readonly of: Int32Array;
  /**
   * The modules of wave w are `list[start[w]]` up to but excluding `list[start[w + 1]]`, in file
   * order.
   */
  readonly start: Int32Array;
  readonly list: Int32Array;
  /** The number of modules in each wave that are not final. */
  readonly open: Int32Array;
  /**
   * The first wave with unfinished modules, or the number of waves if all have finished. Modules of
   * later waves must wait.
   */
  current: number;
}

/** Replies by write id, oldest first. */
export type Writes = Map<string, Reply>;

export type Writable<T> = { -readonly [K in keyof T]: T[K] };

/**
 * Names the runs of a trigger, those of them that wait for earlier ones, those with a `debounce` or
 * `unique` digest, or those that repair a failure.
 */
export type RunLabel = `${'repairs' | 'trigger' | 'queued' | 'debounce' | 'unique'} ${string}`;
