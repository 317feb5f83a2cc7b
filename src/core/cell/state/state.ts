/**
 * What a cell knows. Everything here is a function of the log; fields marked *derived* are rebuilt from the others when
 * a snapshot is restored. Records are read-only to everybody but `mutate.ts`, which makes every change of a run, a module
 * or a session, so that the next snapshot knows which runs have changed.
 */
import { assert } from '../../lib/assert.ts';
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
import type { Plain } from '../../lib/plain.ts';
import type { Slice } from '../../lib/slice.ts';
import { NOW_MAX_MS } from '../spec/limits.ts';
import type { Requirement } from '../spec/matching.ts';
import { noKin, type Home, type Kin } from './lineage-state.ts';
import type { CellMutant } from '../spec/mutants.ts';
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
} from '../spec/types.ts';
import type { Table } from '../tables/table.ts';
import type { Reply } from '../spec/reply.ts';

/** What the reducer needs from the layer of codecs: pure functions, the same on every node. */
export interface CellHooks {
  /** Decodes a Submit whose parts have all come, in slices. Must not throw; undefined when the bytes are no RunSpec. */
  readonly decodeSubmit: (
    bytes: Uint8Array,
    slice: Slice,
  ) => Generator<undefined, RunSpec | undefined>;
  /** Decodes a parcel of another cell whose parts have all come; undefined when the bytes are none. */
  readonly decodeParcel: (parts: readonly Uint8Array[]) => Plain | undefined;
  /** Makes the bytes that `decodeSubmit` takes, the same ones for equal specifications. */
  readonly encodeSubmit: (spec: RunSpec) => Uint8Array;
  /** Rules that a test has switched off (`mutants.ts`). */
  readonly mutants?: Mutants<CellMutant>;
}

/** Hooks for a cell to which nothing is submitted in parts. */
export const withoutParts: CellHooks = {
  // oxlint-disable-next-line require-yield
  *decodeSubmit() {
    return undefined;
  },
  decodeParcel: () => undefined,
  encodeSubmit: () => new Uint8Array(0),
};

/** A claim of a module from before its last one. Its execution may still deliver a result. */
export interface EarlierClaim {
  readonly fence: Fence;
  readonly nodeId: NodeId;
}

/** What an execution saved on its way, for the next one to go on from. */
export interface Checkpoint {
  readonly files: FilesRef;
  /** Hash of the inputs of that execution: with any others the checkpoint is worth nothing. */
  readonly inputsHash: string;
}

/** The second live claim of a module, held by another node than the first. */
export interface HedgeClaim {
  readonly fence: Fence;
  readonly session: SessionId;
  readonly nodeId: NodeId;
  readonly startedAt: number;
}

/** How an execution ended. `returned`: its node handed it back. `stopped`: it was told to stop, since another one won. */
export type ExecutionEnd = 'succeeded' | 'failed' | 'lost' | 'returned' | 'stopped';

/** When an execution was under way that is over, while its module was not. */
export interface PastExecution extends MemoryTaken {
  readonly fence: Fence;
  readonly attempt: number;
  readonly nodeId: NodeId | '';
  readonly end: ExecutionEnd;
  /** Code of its error, '' for none. */
  readonly code: string;
  /** Wall ms since when it could be claimed. */
  readonly readyAt: number;
  /** Wall ms. */
  readonly claimedAt: number;
  /** Wall ms when the cell learned of its end. */
  readonly endedAt: number;
  /** By the clock of its node; 0 when it did not say. */
  readonly durationMs: number;
  readonly beginning: Beginning | undefined;
}

/** Why and since when nothing new is claimed, of one run or of the whole queue. */
export interface Pause {
  readonly reason: string;
  /** Wall ms. */
  readonly at: number;
}

/** A claim that holds the key of a limit, or of a group when it was told to stop. */
export interface Seat extends RunningClaim {
  readonly session: SessionId;
}

/** A claim that has ended and whose execution was told to stop, but may still go on. Its run may be gone. */
export interface EndingClaim extends Seat {
  /** Keys of the limits that it holds until its execution has stopped. */
  readonly keys: readonly string[];
}

/** What the cell knows of one module of a run, or of one item of a module with `foreach`. */
export interface ModuleRecord {
  readonly run: RunRecord;
  /** Position in the run. Modules of the specification come first, in its order; items of a `foreach` follow. */
  readonly index: number;
  /**
   * Position of the module whose specification it follows: its own, or for an item that of the module with `foreach`.
   */
  readonly template: number;
  /** Position of an item in its list; -1 for a module that is no item. */
  readonly item: number;
  /** What a node must have to execute it. Derived: of its specification, and `memoryRaised`. */
  readonly requirement: Requirement;
  /** Bytes of memory that it asks for since it had too little; 0 = what the specification says. */
  readonly memoryRaised: number;
  readonly phase: ModulePhase;
  /** Derived: how many of the modules that it needs it still waits for (`isMet`). */
  readonly waitingOn: number;
  /** From 1. An Invalidate raises it, when the files that the module left are lost and it has to run again. */
  readonly generation: number;
  /** Number of the current or last execution, from 1; 0 before the first claim. A lost node is not an attempt. */
  readonly attempt: number;
  /** Executions that failed and count as attempts. */
  readonly failures: number;
  /** Times a node was lost while it executed this module. */
  readonly losses: number;
  /** Fence of the last claim, 0 when it was never claimed. It only rises, so a late result is known by its older fence. */
  readonly fence: Fence;
  /** Fence of the failure that was counted last: a second report of it changes nothing. */
  readonly countedFence: Fence;
  /** Fence of the loss that was counted last: it is taken back when that execution turns out to be alive. */
  readonly lostFence: Fence;
  /** Fence of the execution whose result is recorded, 0 when there is none. */
  readonly acceptedFence: Fence;
  /** Session that holds the live claim, 0 when there is none. */
  readonly session: SessionId;
  /** Node of the last claim, or of the recorded result; '' when it was never claimed. */
  readonly nodeId: NodeId | '';
  /** The claim of a second execution beside the first, null when there is none. */
  readonly hedge: HedgeClaim | null;
  /** Whether it has been hedged since its last claim. Each claim is hedged once at most. */
  readonly hedged: boolean;
  /** Claims from before the last one that may still deliver a result, oldest first. */
  readonly earlier: readonly EarlierClaim[];
  /** Wall ms before which it is not claimed, so that retries wait. */
  readonly notBefore: number;
  /** Wall ms since when it can, or could, be claimed; 0 = since it is there. Cells below level 2 do not keep it. */
  readonly readyAt: number;
  /** Wall ms of the last claim. */
  readonly startedAt: number;
  /** Wall ms when it became final, 0 before that. */
  readonly finishedAt: number;
  /** The recorded result, else the last failure that was counted, else null. */
  readonly outcome: Outcome | null;
  /** Executions that failed or were lost, oldest first, so that their logs can be read. Only the newest are kept. */
  readonly executions: readonly EarlierExecution[];
  /** When those executions were under way that ended before the module, oldest first. Only the newest are kept. */
  readonly past: readonly PastExecution[];
  /** Nodes that have the files of the recorded result, as far as the log knows. */
  readonly holders: readonly NodeId[];
  /** Last fence of the earlier generations: results up to it are refused. */
  readonly staleFence: Fence;
  /**
   * How often in this generation it was handed back because an input could not be found, or lost at once what it
   * left.
   */
  readonly inputsMissed: number;
  /** Says in words why it is in this phase, where the phase alone does not. */
  readonly note: string;
  /**
   * What its next execution goes on from, null for none. For a module that failed, that is the execution in a rerun.
   */
  readonly checkpoint: Checkpoint | null;
  /** Key of the work that its result may stand for (`cache.ts`), '' for none. No two modules have the same. */
  readonly cacheKey: string;
  /** The run whose execution gave its result, 0 when that is its own. */
  readonly reusedFrom: RunNumber;
  /** Derived: hash of everything that it works on. Computed when first asked for, '' before. */
  readonly inputsHash: string;
  /** Derived: digest of its output values. Computed when first asked for, null before. */
  readonly valuesDigest: readonly number[] | null;
}

/** The items that a module with `foreach` got when its list was known. */
export interface Expansion {
  /** Position of the module with `foreach`. */
  readonly template: number;
  /** Position of the first item; the others follow it. */
  readonly first: number;
  readonly count: number;
  /** Derived: items that are not final. */
  open: number;
  /** Derived: items that are claimed. */
  claimed: number;
  /** Derived: items that failed. */
  failed: number;
  /** Derived: the `max-parallel` of the module, as a limit that only its items hold. */
  readonly limits: readonly Limit[];
}

/** How a run ends that goes on to clean up. */
export interface Ending {
  readonly phase: 'failed' | 'cancelled';
  readonly reason: string;
  /** Somebody cancelled it: whoever does so once more ends what is left, too. */
  readonly cancelled: boolean;
}

/** What is known of a live run in which not every module waits for success alone (`conditions.ts`). */
export interface Flow {
  /** How each module of the specification stands, by position; 0 while it is open. */
  readonly standings: Uint8Array;
  /** What open conditions came to: the standings under which the module, or the item, at this position is executed. */
  readonly answers: Map<number, number>;
  /** Set while it cleans up after a cancel, or after what it cannot get over. */
  ending: Ending | null;
}

/** The result of a module that succeeded in another cell (`rules/foreign-results.ts`). */
export interface ForeignResult extends Pick<
  ModuleRecord,
  'template' | 'item' | 'holders' | 'nodeId' | 'attempt' | 'startedAt' | 'finishedAt'
> {
  /** The length of the module's `foreach` list in that cell, or -1 if it had no items. */
  readonly items: number;
  readonly outcome: Outcome;
  readonly fence: Fence;
  /** Whether its dependencies had the same results as they have here. */
  readonly sameInputs: boolean;
}

/** What the cell knows of one run, live or finished. */
export interface RunRecord {
  readonly number: RunNumber;
  /** Derived: its public id, made of its number and the id of the cell. */
  readonly runId: RunId;
  /** Derived: the beginning of `runId`, which is unique within the cell. */
  readonly shortId: string;
  /**
   * The specification. When the run has ended, only names, needs and parameters are kept and all else has its
   * default.
   */
  readonly spec: RunSpec;
  /** Whether `spec` was reduced to that summary. */
  readonly summary: boolean;
  /** Chosen by whoever submitted it: a second Submit with the same key makes no second run. */
  readonly requestKey: string;
  /**
   * The whole specification of a finished run, encoded, for a rerun; null when it was too large, or ended too long
   * ago.
   */
  readonly source: Uint8Array | null;
  /** The finished run that this one runs again, 0 for none. */
  readonly rerunOf: RunNumber;
  /** Derived: its id, '' for none. */
  readonly rerunOfId: RunId | '';
  /** Another cell had it as well, and may go on with it (`diverged-cells.ts`). */
  readonly shared: boolean;
  readonly phase: RunPhase;
  /** Wall ms. */
  readonly submittedAt: number;
  /** Wall ms of the first claim, 0 before that. */
  readonly startedAt: number;
  /** Wall ms when it ended, 0 before that. */
  readonly finishedAt: number;
  /** Says why the run did not succeed; '' when it did, or has not ended. */
  readonly reason: string;
  /** Set in the phase `paused`, and only then. */
  readonly paused: Pause | null;
  /** The pauses and resumes of a live run as a replicated table, which `paused` mirrors. Null until the first pause. */
  readonly pauses: Table | null;
  /** The id in the idempotency keys of a live run that an older version could execute; otherwise '' (`idempotency.ts`). */
  readonly legacyKeyPrefix: RunId | '';
  /** The runs of a group take their turns by this number and then by their own. Only a merge makes it differ from 0. */
  readonly turn: number;
  /** Results from other cells that are recorded when the run ends, unless their modules succeed here. */
  readonly deferred: Map<string, ForeignResult> | null;
  /** The modules of the specification, then the items of each expansion. */
  readonly modules: readonly ModuleRecord[];
  /** The lists of items, by position of the module with `foreach`, in the order in which they became known. */
  readonly expansions: ReadonlyMap<number, Expansion>;
  /**
   * Positions of modules whose files were taken over from an earlier result, until somebody confirms that the files
   * are there.
   */
  readonly unconfirmed: Set<number>;
  /** Derived: children of module i are `childList[childStart[i]]` to before `childStart[i + 1]`. */
  readonly childStart: Int32Array;
  readonly childList: Int32Array;
  /** Derived: how many modules are in each phase, by `phaseOrdinal`. */
  readonly counts: Int32Array;
  /** Derived: null for a finished run, and for one without `concurrency`. */
  readonly group: Group | null;
  /** Null for a finished run, and for one whose modules all wait for the success of what they need. */
  readonly flow: Flow | null;
  /** Derived: the waves of a live run with `barrier: wave`, null for all others. */
  readonly waves: Waves | null;
  /**
   * Derived: how often one of its modules ran again after an Invalidate. Only that can change inputs under an
   * execution.
   */
  readonly remade: number;
  /** Derived: modules that have a hedge now. */
  readonly hedges: number;
  /** Derived: its claims in `awaitingCopies` of the cell. */
  readonly awaitingCopies: number;
  /** Derived: cpu that its live claims reserve on all nodes, in thousandths of a slot. */
  readonly milliCpuUsed: number;
  /** Derived: modules that ask for more memory than their specification says. */
  readonly raised: number;
  /** Derived: size of the output values that are kept. */
  readonly valuesBytes: number;
  /** Derived: length of all tails that are kept, in characters. */
  readonly tailsLength: number;
  /** Log index of the last change. As long as it stays the same, so does what a snapshot holds of the run. */
  readonly revision: LogIndex;
}

/** A node that takes part in the work of the cell, from SessionOpen to SessionExpire. */
export interface SessionRecord {
  readonly id: SessionId;
  readonly nodeId: NodeId;
  /** The disk with its log, '' for a node that never votes. */
  readonly member: MemberId | '';
  /** Names the process of the node: it has another one after each start. */
  readonly bootId: string;
  readonly name: string;
  readonly capabilities: Capabilities;
  /** Wall ms. */
  readonly openedAt: number;
  /** Derived: cpu that its claims reserve, in thousandths of a slot, without those that await copies only. */
  readonly milliCpuUsed: number;
  /** Derived: memory that the same claims reserve, in bytes. */
  readonly memoryUsed: number;
  /** Derived: its live claims, each with its module. */
  readonly claims: Map<Fence, ModuleRecord>;
  /** Derived: whether this node could meet a requirement, by the key of the requirement. */
  readonly fitsMemo: Map<string, boolean>;
}

/** What a request key has led to, so that a repeated Submit gets the same run. */
export interface RequestEntry {
  /** 0 for one that another cell had forgotten before this one took it in. */
  readonly run: RunNumber;
  /** Where that was submitted. */
  readonly home?: Home;
  /** Derived: the id of the run. It stays when the run has been retired. */
  readonly runId: RunId;
  /** Wall ms when the request was accepted. */
  readonly at: number;
  /** Derived: when the key was made, by the clock of its maker (`timeOfKey`). */
  readonly time: number;
}

/** A Submit too large for one entry, of which some parts have come. */
export interface UnfinishedSubmit {
  /** How many parts it has. */
  readonly parts: number;
  readonly received: (Uint8Array | undefined)[];
  /** Size of all that has come. */
  bytes: number;
  /** Wall ms when the last part came. */
  at: number;
}

/** All that a cell knows. Every member has the same state at the same `appliedIndex`. */
export interface CellState {
  readonly hooks: CellHooks;
  /** The name of the cell, '' before Genesis. */
  cellId: CellId | '';
  clusterName: string;
  createdAt: number;
  founder: NodeId | '';
  appliedIndex: LogIndex;
  /** The time of the cell: the newest wall stamp of an entry, in ms. It never goes back. */
  now: number;
  /** The `LEVEL` up to which the log may use commands and fields: every member understands it. Only rises. */
  level: number;
  /** Whether a run or a table row was ever accepted. Only a cell that has neither is wiped when it meets another. */
  established: boolean;
  /** The cell that this one gave way to, '' for none. */
  closedFor: CellId | '';
  /** How it came about from other cells. */
  readonly kin: Kin;
  /** Open sessions, by id, in the order in which they were opened. */
  readonly sessions: Map<SessionId, SessionRecord>;
  /** Derived: the open session of each node. */
  readonly sessionOfNode: Map<NodeId, SessionId>;
  /** The replicated tables. They are empty below `TABLES_LEVEL`. */
  readonly tables: Tables;
  /** The replies to the latest commands that had a write id. */
  readonly writes: Writes;
  /** The log index at which a client last changed `tables` or `writes`. A merge has to send that state. */
  sharedRevision: LogIndex;
  /** Nodes that get no new work. It mirrors the table `drains`. */
  readonly drained: Set<NodeId>;
  /** Set while nothing new is claimed in the whole cell. It mirrors the table `pauses`. */
  queuePaused: Pause | null;
  /** Claims that hold limits and were told to stop, until it is known that they have, by fence. */
  readonly ending: Map<Fence, EndingClaim>;
  /**
   * Live claims whose execution is over and whose files are being copied to a second node. They hold no room and no
   * limits.
   */
  readonly awaitingCopies: Set<Fence>;
  /** Derived: the claims that hold each key of a limit, live and ending ones, by fence. */
  readonly seats: Map<string, Map<Fence, Seat>>;
  /** Derived: by key, the groups of `concurrency` that live runs name. */
  readonly groups: Map<string, Group>;
  /** Last known name of each node, also of those that have left. Whose session was opened longest ago comes first. */
  readonly nodeNames: Map<NodeId, string>;
  /** Live and finished runs, by number, in the order in which they were submitted. */
  readonly runs: Map<RunNumber, RunRecord>;
  /** Derived: the finished runs, in the order in which they ended. */
  readonly finished: Map<RunNumber, RunRecord>;
  /** Derived: the module whose result may stand for the same work, by `cacheKey`. */
  readonly cache: Map<string, ModuleRecord>;
  /** Derived: the finished runs whose whole specification is kept, in the order in which they ended. */
  readonly sources: Map<RunNumber, RunRecord>;
  /** Derived: size of these specifications. */
  sourceBytes: number;
  /** Request keys that are remembered, oldest first. */
  readonly requests: Map<string, RequestEntry>;
  /** Wall ms. A request key that was made before it may have been forgotten, and is refused. */
  requestHorizon: number;
  /** Submits of which some parts have come, by request key. */
  readonly unfinished: Map<string, UnfinishedSubmit>;
  /** Size of all these parts. */
  unfinishedBytes: number;
  /**
   * Average duration in ms, by name of the pipeline and of the module. The pipeline that was submitted longest ago
   * comes first.
   */
  readonly learned: Map<string, Map<string, number>>;
  /** Derived: modules of live runs. */
  liveModules: number;
  /** Derived: modules of finished runs. */
  finishedModules: number;
  /** Derived: size of the values and tails that finished runs keep. */
  finishedBytes: number;
  /** Derived: digest of what a snapshot holds of each run, with the revision that it was made from. */
  readonly runHashes: WeakMap<
    RunRecord,
    { readonly revision: LogIndex; readonly digest: readonly number[] }
  >;
}

export const modulePhases = [
  'waiting',
  'ready',
  'claimed',
  'expanded',
  'succeeded',
  'failed',
  'skipped',
  'cancelled',
] as const satisfies readonly ModulePhase[];
export const executionEnds = [
  'succeeded',
  'failed',
  'lost',
  'returned',
  'stopped',
] as const satisfies readonly ExecutionEnd[];
export const runPhases = [
  'queued',
  'running',
  'paused',
  'succeeded',
  'failed',
  'cancelled',
] as const satisfies readonly RunPhase[];

/** Position of each phase in `counts` of a run. The final ones come last. */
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

export function isRunFinal(phase: RunPhase): boolean {
  return phase === 'succeeded' || phase === 'failed' || phase === 'cancelled';
}

export function countOf(run: RunRecord, phase: ModulePhase): number {
  return run.counts[phaseOrdinal[phase]]!;
}

/** How many modules of the run are not final. */
export function openModules(run: RunRecord): number {
  return (
    countOf(run, 'waiting') +
    countOf(run, 'ready') +
    countOf(run, 'claimed') +
    countOf(run, 'expanded')
  );
}

export function moduleAt(
  state: CellState,
  run: RunNumber,
  module: number,
): ModuleRecord | undefined {
  return state.runs.get(run)?.modules[module];
}

/**
 * The time of the cell once an entry with this stamp is applied. It never goes back, whatever the clock of a new
 * leader says.
 */
export function timeAfter({ now }: CellState, stamp: number): number {
  // Written so that NaN changes nothing.
  return stamp > now && stamp <= NOW_MAX_MS ? Math.floor(stamp) : now;
}

/** An empty cell, before Genesis. */
export function createCell(hooks: CellHooks): CellState {
  assert(typeof hooks.decodeSubmit === 'function', 'a cell needs its decoder');
  return {
    hooks,
    cellId: '',
    clusterName: '',
    createdAt: 0,
    founder: '',
    appliedIndex: 0,
    now: 0,
    level: 0,
    established: false,
    closedFor: '',
    kin: noKin(),
    sessions: new Map(),
    sessionOfNode: new Map(),
    tables: emptyTables(),
    writes: new Map(),
    sharedRevision: 0,
    drained: new Set(),
    queuePaused: null,
    ending: new Map(),
    awaitingCopies: new Set(),
    seats: new Map(),
    groups: new Map(),
    nodeNames: new Map(),
    runs: new Map(),
    finished: new Map(),
    cache: new Map(),
    sources: new Map(),
    sourceBytes: 0,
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

/** The live runs of one group. */
export interface Group {
  /** What executions hold that were told to stop. */
  readonly key: string;
  /** In the order in which they came. */
  readonly runs: Set<RunRecord>;
}

/** Derived from the specification and the phases of the modules. */
export interface Waves {
  /** Wave of each module, from 0. */
  readonly of: Int32Array;
  /** Modules of wave w, in file order: `list[start[w]]` to before `list[start[w + 1]]`. */
  readonly start: Int32Array;
  readonly list: Int32Array;
  /** Modules per wave that are not final. */
  readonly open: Int32Array;
  /** The first wave that has open modules: those of later ones wait. The number of waves when there is none. */
  current: number;
}

/** Replies by write id, oldest first. */
export type Writes = Map<string, Reply>;

export type Writable<T> = { -readonly [K in keyof T]: T[K] };
