/**
 * What nodes say to each other besides Raft: sessions and work, clients' requests, snapshots, beacons. Requests carry an
 * id that the answer repeats; there is no other state between messages, so a lost one is simply asked again.
 *
 * Types and bytes follow from what is declared here. A new field goes to the end of its message, as `added(…)` with what
 * it means when it is missing; a new message goes to the end of its union, and only to nodes whose level knows it.
 */
import { replyShape, resultVerdict } from '../core/cell/spec/reply.ts';
import { ROW_VALUE_LENGTH_MAX, UNABLE_MAX } from '../core/cell/spec/limits.ts';
import type { FilesRef, Json, ResultItem, RunningClaim } from '../core/cell/spec/types.ts';
import type { CellId, MemberId, NodeId, RunId } from '../core/lib/ids.ts';
import type { SnapshotMeta } from '../core/raft/types.ts';
import { nodeCapabilities, type Capabilities } from '../records/capabilities.ts';
import {
  added,
  choice,
  flag,
  jsonList,
  list,
  number,
  orNull,
  prose,
  struct,
  text,
  union,
  values,
  whole,
  type ByHandShape,
  type Infer,
} from '../records/shape.ts';
import { assignFields, readAssign, type AssignItem } from './assign-codec.ts';
import { readOne, readResult, readRunning, resultFields, runningFields } from './command-codec.ts';
import {
  BEACON_BYTES_MAX,
  FORMER_TOLD_MAX,
  LIST_LENGTH_MAX,
  MERGES_TOLD_MAX,
  MESSAGE_BYTES_MAX,
  NAME_LENGTH_MAX,
  SNAPSHOT_CHUNK_BYTES,
  TEXT_LENGTH_MAX,
  TROUBLES_TOLD_MAX,
  WANTED_TOOLS_MAX,
} from './limits.ts';
import { byHand, unchecked } from './record-codec.ts';
import { filesRefFields, readFilesRef } from './spec-codec.ts';

export type { AssignItem } from './assign-codec.ts';

const ADDRESSES_MAX = 64;

const count = whole(0, Number.MAX_SAFE_INTEGER);
const real = number(-Infinity, Infinity);
const name = text(NAME_LENGTH_MAX);
const longText = text(TEXT_LENGTH_MAX);
const node = text<NodeId>(NAME_LENGTH_MAX);
const cell = text<CellId>(NAME_LENGTH_MAX);
const member = text<MemberId>(NAME_LENGTH_MAX);
const addresses = values(name, ADDRESSES_MAX);
const fences = values(count, LIST_LENGTH_MAX);

const json = byHand<Json>(
  (value) => value,
  (reader) => reader.json(),
);
const running = byHand<readonly RunningClaim[]>(runningFields, readRunning);
const claim = byHand<RunningClaim>((one) => runningFields([one]), readOne);
const files = byHand<FilesRef>(filesRefFields, (reader) => readFilesRef(reader.sub()));

function bytes(lengthMax: number): ByHandShape<Uint8Array> {
  return byHand(
    (value) => value,
    (reader) => reader.bytes(lengthMax),
  );
}

/** Somebody to dial. */
const contact = struct({ node, addresses });

/** `core/lib/wanted-tool.ts` */
const wantedTool = struct({ name, withVersion: flag });

/** Where to turn instead; node '' when unknown. */
const leaderHint = struct({
  cell: text<CellId | ''>(NAME_LENGTH_MAX),
  node: text<NodeId | ''>(NAME_LENGTH_MAX),
  addresses,
});

const progressItem = struct({
  fence: count,
  /** 0 to 1; null = not known. */
  fraction: byHand<number | null>(
    (fraction) => fraction ?? -1,
    (reader) => {
      const fraction = reader.number();
      return fraction < 0 ? null : Math.min(1, fraction);
    },
  ),
  message: name,
});

/** Identifies a write, so that a resent copy is applied only once (`core/cell/state/writes.ts`). */
const write = added(5, name);

/** What a client may ask of the leader. The specification of a `submit` is in `bytes` of the message. */
const clientRequest = union({
  submit: struct({ requestKey: name }),
  cancel: struct({ run: count, reason: longText, write }),
  drain: struct({ node, on: flag, write }),
  pauseRun: struct({ run: count, on: flag, reason: longText, write }),
  pauseQueue: struct({ on: flag, reason: longText, write }),
  rerun: struct({
    requestKey: name,
    run: count,
    failedOnly: flag,
    /** Positions of those that are executed again though they succeeded. Whoever asks for some has seen that the leader knows them. */
    modules: added(0, values(count, LIST_LENGTH_MAX), []),
  }),
  removeRun: struct({ run: count, write }),
  /** A part of what another cell has, which this one takes in; in `bytes`. */
  adopt: struct({ cell, key: name }),
  /** That cell has closed, and this one has all that it had. */
  closed: struct({ cell, write }),
  vouch: struct({ node, by: longText, write }),
  insist: struct({ write }),
  /** Writes to a replicated table, with the fields of the log commands of the same names. */
  put: struct({ table: name, key: name, row: name, value: text(ROW_VALUE_LENGTH_MAX), write }),
  delete: struct({ table: name, key: name, row: name, write }),
});

export const workMessage = union({
  sessionOpen: struct({
    id: count,
    cell,
    member: text<MemberId | ''>(NAME_LENGTH_MAX),
    bootId: name,
    name,
    version: name,
    capabilities: unchecked(nodeCapabilities),
    addresses,
    running,
  }),
  sessionReply: struct({
    id: count,
    /** 0 = refused; `error` says why, `hint` where to turn. */
    session: count,
    error: longText,
    hint: leaderHint,
    /** Level of the cell, and a version of Skein that understands it; 0 and '' = not known here. */
    level: added(1, count, 0),
    version: added(1, name, ''),
  }),
  keepalive: struct({
    cell,
    session: count,
    sequence: count,
    /** Slots offered now: 0 while the node stops. */
    slots: count,
    load: real,
    /** Of blobs, as it measured it; 0 = not yet. */
    receiveBytesPerSecond: count,
    /** What it executes, and what it finished and is not yet told to be recorded. */
    running,
    /** Of those the fences that succeeded and wait for copies of their files. */
    awaitingCopies: added(0, fences, []),
    /** Of those the fences whose inputs are still being fetched. */
    fetching: added(0, fences, []),
    /** What its clock shows, ms since 1970; 0 = it does not say. */
    wall: added(1, count, 0),
    /** How many blobs the node has evicted, deleted or found damaged since it started. */
    lostBlobs: added(5, count),
  }),
  keepaliveReply: struct({
    cell,
    session: count,
    sequence: count,
    /** False: open a new session. */
    known: flag,
    /** Fences that are not this session's any more. */
    stop: fences,
    contacts: list(contact, ADDRESSES_MAX),
    /** What `agreeing` of the `asked` clocks of the cluster show, ms since 1970; 0 = not known. */
    wall: added(1, count, 0),
    agreeing: added(1, count, 0),
    asked: added(1, count, 0),
    /** Programs that live runs require: the node looks whether it has them. */
    tools: added(1, list(wantedTool, WANTED_TOOLS_MAX), []),
    /** So many of `contacts` vote, the first ones; 0 = not told. */
    voters: added(3, count, 0),
    /** Runs of the cell. */
    live: added(3, count, 0),
    finished: added(3, count, 0),
    /** See `Replication` in `runtime/api.ts`. */
    replication: added(
      5,
      struct({
        singleCopyFiles: count,
        singleCopyBytes: count,
        offlineFiles: count,
        offlineBytes: count,
        checking: flag,
        outOfSpace: flag,
      }),
    ),
  }),
  /** Sent before the first `assign` of a run to this session: the encoded RunSpec, in slices. */
  runSpec: struct({
    cell,
    run: count,
    runId: text<RunId>(NAME_LENGTH_MAX),
    offset: count,
    total: count,
    bytes: bytes(MESSAGE_BYTES_MAX),
  }),
  assign: struct({
    cell,
    session: count,
    items: byHand<readonly AssignItem[]>(
      (items) => items.map(assignFields),
      (reader) => reader.list(readAssign),
    ),
  }),
  /** `needSpec`: not a refusal, the worker lacks the run's specification. */
  decline: struct({ cell, session: count, claims: running, needSpec: flag }),
  stop: struct({
    cell,
    session: count,
    fences,
    reason: choice('cancelled', 'superseded', 'timeout', 'released'),
  }),
  results: struct({
    cell,
    id: count,
    items: byHand<readonly ResultItem[]>(
      (items) => items.map(resultFields),
      (reader) => reader.list(readResult),
    ),
  }),
  resultsReply: struct({
    id: count,
    /** Empty = not recorded here, send again (to `hint`). */
    verdicts: values(resultVerdict, LIST_LENGTH_MAX),
    /** Where copies can be had, when some of them need more. */
    nodes: values(node, UNABLE_MAX),
    hint: leaderHint,
  }),
  /** A node wants to go: out of the config first, then its session ends. `handOver`: not before others have what only it has. */
  leave: struct({ id: count, cell, node, session: count, handOver: flag }),
  /** `lastCopies`: modules whose files only the node that leaves has. */
  leaveReply: struct({ id: count, done: flag, lastCopies: count, hint: leaderHint }),
  forward: struct({
    id: count,
    cell,
    request: clientRequest,
    part: count,
    parts: count,
    bytes: bytes(MESSAGE_BYTES_MAX),
  }),
  forwardReply: struct({ id: count, reply: orNull(replyShape), hint: leaderHint }),
  read: struct({ id: count, cell, strong: flag, query: name, argument: json }),
  /** JSON answer, in slices, from the state after entry `index`. */
  readReply: struct({
    id: count,
    index: count,
    /** '' = fine, else an error code with its text in `message`. */
    code: name,
    message: prose(TEXT_LENGTH_MAX),
    part: count,
    parts: count,
    bytes: bytes(MESSAGE_BYTES_MAX),
    hint: leaderHint,
  }),
  /** Ask for events; `after` −1 = from now on. Renewed every few seconds; a subscription ends 30 s after the last. */
  watch: struct({
    id: count,
    cell,
    run: count,
    after: whole(-1, Number.MAX_SAFE_INTEGER),
    /** What happens to the cluster, too. */
    everything: added(2, flag, false),
  }),
  watchEvents: struct({ id: count, events: jsonList(LIST_LENGTH_MAX), gone: flag }),
  /** A node's beacon by the straight way, when a connection opens: gossip takes a second to form its mesh. */
  beacon: struct({ beacon: bytes(BEACON_BYTES_MAX) }),
  /** What an execution has got so far. Not answered, but told again where the leader may not have heard it. */
  checkpoint: struct({ cell, claim, inputsHash: name, files }),
  /** How far executions of this session say they are. Lossy: nothing depends on it. */
  progress: struct({ cell, session: count, items: list(progressItem, LIST_LENGTH_MAX) }),
});

/** One list with the fields of both. */
const snapshotMeta = byHand<SnapshotMeta>(
  ({ index, term, config }) => [
    index,
    term,
    config.voters,
    config.outgoing,
    config.standbys,
    config.removed,
  ],
  (reader) => {
    const meta = reader.sub();
    const ids = (): MemberId[] => meta.strings() as MemberId[];
    return {
      index: meta.int(),
      term: meta.int(),
      config: { voters: ids(), outgoing: ids(), standbys: ids(), removed: ids() },
    };
  },
);

export const bulkMessage = union({
  snapshot: struct({
    cell,
    from: member,
    to: member,
    term: count,
    meta: snapshotMeta,
    /** Section sizes in bytes; all sections one after the other make the stream that `offset` counts in. */
    sections: values(count, LIST_LENGTH_MAX),
    offset: count,
    bytes: bytes(SNAPSHOT_CHUNK_BYTES),
  }),
  snapshotReply: struct({
    cell,
    from: member,
    to: member,
    index: count,
    /** Offset wanted next; the total when whole; -1 = not wanted. */
    next: whole(-1, Number.MAX_SAFE_INTEGER),
  }),
});

/** `core/cell/state/lineage.ts` */
const formerCell = struct({ id: cell, last: count, agreed: count });

/** What a node knows of the cell it is in. Rank of cells (PROTOCOL §7) compares established, generation, createdAt, id. */
const cellSighting = struct({
  id: cell,
  createdAt: real,
  established: flag,
  term: count,
  /** '' when this node hears no leader. */
  leader: text<NodeId | ''>(NAME_LENGTH_MAX),
  leaderAddresses: addresses,
  /** How often it went on without those who had the vote. @default never */
  generation: added(3, count),
  /** What it was before, newest last. @default nothing */
  former: added(3, list(formerCell, FORMER_TOLD_MAX)),
  /** The level of the cell. It is missing below level 5. */
  level: added(5, count),
});

/** `core/lib/trouble.ts`, with the node that has it. */
const toldTrouble = struct({ node, code: name, text: longText, forMs: count });

/** A merge as one of its two leaders sees it (`runtime/cluster/merge-reports.ts`). */
const mergeReport = struct({
  from: cell,
  into: cell,
  forMs: count,
  runsLeft: count,
  bytesLeft: count,
  /** '' while the merge advances. */
  obstacle: name,
  detail: longText,
});

/** What is left of a machine, in bytes. */
const machineRoom = struct({ memoryUsed: count, diskFree: count, diskTotal: count });

/** The first release refuses a beacon with more fields than it knows, but never looks at the end of the capabilities: all that is new stands there. */
export const beaconShape = struct({
  clusterName: name,
  node,
  bootId: name,
  name,
  version: name,
  /** Rises with each beacon of one boot. */
  sequence: count,
  votes: flag,
  capabilities: unchecked(
    struct({
      ...nodeCapabilities.fields,
      troubles: added(0, list(toldTrouble, TROUBLES_TOLD_MAX), []),
      /** Missing where it is not known. */
      room: added(0, machineRoom),
      /** Missing when there are none. */
      merges: added(5, list(mergeReport, MERGES_TOLD_MAX)),
    }),
  ),
  load: real,
  /** Of blobs, as it measured it; 0 = not yet. */
  receiveBytesPerSecond: count,
  slotsUsed: real,
  addresses,
  stopping: flag,
  cell: orNull(cellSighting),
});

export type Contact = Infer<typeof contact>;
export type LeaderHint = Infer<typeof leaderHint>;
export type ClientRequest = Infer<typeof clientRequest>;
/** The requests that are identified by a write id. The others have a request key, or are parts of a merge. */
export type WriteRequest = Exclude<ClientRequest, { type: 'submit' | 'rerun' | 'adopt' }>;
export type WorkMessage = Infer<typeof workMessage>;
export type BulkMessage = Infer<typeof bulkMessage>;
export type StopReason = Extract<WorkMessage, { type: 'stop' }>['reason'];
export type CellSighting = Infer<typeof cellSighting>;
export type MachineRoom = Infer<typeof machineRoom>;
export type MergeReport = Infer<typeof mergeReport>;
export type ToldTrouble = Infer<typeof toldTrouble>;

type ToldBeacon = Infer<typeof beaconShape>;

/** Gossiped by every node: what a person calls its heartbeat. A hint, never a promise. */
export interface Beacon extends Omit<ToldBeacon, 'capabilities'> {
  readonly capabilities: Capabilities;
  /** What troubles it, and, said by a leader, what it sees of others. */
  readonly troubles: readonly ToldTrouble[];
  readonly room?: MachineRoom;
  readonly merges?: readonly MergeReport[];
}
