/**
 * Declares the messages between nodes other than Raft: sessions and work, client requests,
 * snapshots and beacons. A reply echoes the ID of its request. There is no other state between
 * messages, so a lost request is simply retried.
 *
 * Types and encodings are derived from these declarations. Append a new field to its message with
 * `added(…)`, and define what its absence means. Append a new message to its union, and send it
 * only to nodes whose level supports it.
 */
import { replyShape, resultVerdict } from '../core/cell/spec/reply.ts';
import { UNABLE_MAX } from '../core/cell/spec/limits.ts';
import type { FilesRef, Json, ResultItem, RunningClaim } from '../core/cell/spec/types.ts';
import { TERMS_KEPT_MAX } from '../core/cell/state/lineage/term-history.ts';
import type { CellId, MemberId, NodeId, RunId } from '../core/lib/ids.ts';
import { WANTED_TOOLS_MAX } from '../core/lib/wanted-tool.ts';
import type { SnapshotMeta } from '../core/raft/types.ts';
import { gpuHolder, GPUS_MAX } from '../records/gpus.ts';
import { nodeCapabilities, type Capabilities } from '../records/capabilities.ts';
import { imagePins } from '../records/image-pin.ts';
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
  type CustomCodecShape,
  type Infer,
  trailing,
  trailingList,
} from '../records/shape.ts';
import { joinedNodeFields } from '../records/tables.ts';
import { assignFields, readAssign, type AssignItem } from './assign-codec.ts';
import { clientRequest, type ClientRequest } from './client-request.ts';
import { readOne, readResult, readRunning, resultFields, runningFields } from './command-codec.ts';
import {
  BEACON_BYTES_MAX,
  BEACON_FORMER_CELLS_MAX,
  LIST_LENGTH_MAX,
  BEACON_MERGES_MAX,
  MESSAGE_BYTES_MAX,
  OFFLINE_NODES_SENT_MAX,
  NAME_LENGTH_MAX,
  ROSTER_PAGE_MAX,
  SNAPSHOT_CHUNK_BYTES,
  TEXT_LENGTH_MAX,
  BEACON_CONDITIONS_MAX,
} from './limits.ts';
import { customCodec, unchecked } from './record-codec.ts';
import { filesRefFields, readFilesRef } from './spec-codec.ts';
import {
  listedProblem,
  TRIGGER_PROBLEMS_LISTED_MAX,
} from '../records/automation/trigger-problems.ts';
import { deliveryProblem, PROBLEMS_SENT_MAX } from '../records/automation/notifications.ts';
import {
  backlogFacts,
  elasticReport,
  sleepAnswer,
  wakeAddress,
} from '../records/automation/elastic.ts';
import { queuedStarts } from '../core/cell/spec/commands.ts';

const { roaming: isRoaming, ...offlineNodeFields } = joinedNodeFields;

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

const json = customCodec<Json>(
  (value) => value,
  (reader) => reader.json(),
);
const running = customCodec<readonly RunningClaim[]>(runningFields, readRunning);
const claim = customCodec<RunningClaim>((one) => runningFields([one]), readOne);
const files = customCodec<FilesRef>(filesRefFields, (reader) => readFilesRef(reader.sub()));

function bytes(lengthMax: number): CustomCodecShape<Uint8Array> {
  return customCodec(
    (value) => value,
    (reader) => reader.bytes(lengthMax),
  );
}

/** A peer and the addresses at which to dial it. */
const contact = struct({ node, addresses });

/** The wire form of `WantedTool` in `core/lib/wanted-tool.ts`. */
const wantedTool = struct({ name, withVersion: flag });

/** Redirects the sender to the leader. `node` is '' if the leader is unknown. */
const leaderHint = struct({
  cell: text<CellId | ''>(NAME_LENGTH_MAX),
  node: text<NodeId | ''>(NAME_LENGTH_MAX),
  addresses,
});

const progressItem = struct({
  fence: count,
  /** The completed fraction from 0 to 1, or null if unknown. */
  fraction: customCodec<number | null>(
    (fraction) => fraction ?? -1,
    (reader) => {
      const fraction = reader.number();
      return fraction < 0 ? null : Math.min(1, fraction);
    },
  ),
  message: name,
  /** The service that the execution is waiting for, if any. */
  awaitedService: trailing(name),
  /** Set while the node resolves or installs the execution's packages. */
  isPreparing: trailing(flag),
});

/** The length of the lease that a reply grants. It is absent if the profile's applies. */
const fenceMs = trailing(count);

/** What a node has measured of its link, besides its download rate. 0 means not measured yet. */
const linkReport = struct({ sendBytesPerSecond: count, roundTripMs: number(0, Infinity) });

/** What a node reports while it lacks the disk space for its work. */
const shortage = struct({
  /** The IDs of the unfinished runs whose files fill its disk. */
  crowdedBy: values(name, LIST_LENGTH_MAX),
  /** Those of them whose own files leave no space for another item. */
  filledBy: trailing(values(name, LIST_LENGTH_MAX)),
});

/** What the leader tells a node about the runs that stream. */
const streamNews = struct({
  /** Changes whenever files have become spent. */
  revision: count,
  /** Whether a round that the node could run is ready. Even a full node offers a slot for it. */
  hasWaitingRound: flag,
});

/** The wire form of `CellTerms` in `core/cell/state/lineage/term-history.ts`. */
const cellTerms = struct({
  cell,
  starts: list(
    struct({ index: count, term: count, soleVoter: text<NodeId | ''>(NAME_LENGTH_MAX) }),
    TERMS_KEPT_MAX,
  ),
  upTo: count,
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
    /**
     * The new session ID, or 0 if the request was refused. After a refusal, `error` gives the
     * reason and `hint` points to the leader.
     */
    session: count,
    error: longText,
    hint: leaderHint,
    /**
     * The protocol level of the cell, and a Skein version that supports it. They are 0 and '' if
     * unknown.
     */
    level: trailing(count, 0),
    version: trailing(name, ''),
    fenceMs,
  }),
  keepalive: struct({
    cell,
    session: count,
    sequence: count,
    /** The slots that the node currently offers; 0 while it is stopping. */
    slots: count,
    load: real,
    /** The node's measured download rate for blobs, or 0 if not measured yet. */
    receiveBytesPerSecond: count,
    /**
     * The claims that the node is running, plus finished ones whose results are not yet
     * acknowledged.
     */
    running,
    /**
     * The claims in `running`, by fence, that have succeeded and are waiting for their artifacts to
     * be replicated.
     */
    awaitingCopies: trailingList(fences),
    /** The claims in `running`, by fence, that are still fetching their inputs. */
    fetching: trailingList(fences),
    /** The node's wall clock in ms since 1970, or 0 if not reported. */
    wall: trailing(count, 0),
    /** How many blobs the node has evicted, deleted or found damaged since it started. */
    lostBlobs: trailing(count),
    /** The GPUs in use. Absent if the node has no GPUs. */
    gpuHolders: trailing(list(gpuHolder, GPUS_MAX)),
    /** Absent if the node has none of the options for elastic capacity. */
    elastic: trailing(elasticReport),
    /** The claims in `running`, by fence, that were granted ahead and have not started. */
    queued: trailing(fences),
    link: trailing(linkReport),
    /** The claims in `running`, by fence, that have freed their slots while their results wait. */
    exited: trailing(fences),
    shortage: trailing(shortage),
    /** The node's quota for blobs. Absent until it has measured its disk. */
    quotaBytes: trailing(count),
    /** The space that its blobs can have, if the disk leaves them less than the quota. */
    capacityBytes: trailing(count),
  }),
  keepaliveReply: struct({
    cell,
    session: count,
    sequence: count,
    /**
     * False if the leader does not know the session, in which case the node must open a new one.
     */
    known: flag,
    /**
     * The fences of claims that no longer belong to this session. The node must stop their
     * executions.
     */
    stop: fences,
    contacts: list(contact, ADDRESSES_MAX),
    /**
     * The cluster's consensus wall-clock time in ms since 1970, or 0 if unknown. `asked` is the
     * number of nodes whose clocks were compared, and `agreeing` is the number that agree with this
     * time.
     */
    wall: trailing(count, 0),
    agreeing: trailing(count, 0),
    asked: trailing(count, 0),
    /** Programs that active runs require. The node checks whether it has them. */
    tools: trailing(list(wantedTool, WANTED_TOOLS_MAX), []),
    /** How many of the first entries in `contacts` are voters, or 0 if not reported. */
    voters: trailing(count, 0),
    /** The number of active runs in the cell. `finished` counts the finished ones. */
    live: trailing(count, 0),
    finished: trailing(count, 0),
    /**
     * Statistics on files that have only one copy or are only on offline nodes. See `Replication`
     * in `runtime/api.ts`.
     */
    replication: trailing(
      struct({
        singleCopyFiles: count,
        singleCopyBytes: count,
        offlineFiles: count,
        offlineBytes: count,
        checking: flag,
        outOfSpace: flag,
        awayFiles: trailing(count),
      }),
    ),
    /** The nodes that went offline most recently, if any. Only nodes without a log receive it. */
    offline: trailing(
      list(
        struct({
          nodeId: text<NodeId>(TEXT_LENGTH_MAX),
          ...offlineNodeFields,
          asleep: trailing(flag),
          roaming: isRoaming,
        }),
        OFFLINE_NODES_SENT_MAX,
      ),
    ),
    /** Changes with the file triggers (`watchRevision`). It is absent if there are none. */
    watchRevision: trailing(name),
    /** The oldest delivery problems, if any. Only nodes without a log receive it. */
    undelivered: trailing(list(deliveryProblem, PROBLEMS_SENT_MAX)),
    /** Absent unless the leader has decided on the node's request to sleep. */
    sleep: trailing(sleepAnswer),
    /**
     * Set while the cell is idle and all its nodes respond. An empty `contacts` then means that
     * they are unchanged.
     */
    idle: trailing(flag),
    /** The oldest problems of triggers, if any. Only nodes without a log receive it. */
    triggerProblems: trailing(list(listedProblem, TRIGGER_PROBLEMS_LISTED_MAX)),
    fenceMs,
    /** Renews `isFirstExecution` for the claims of runs that were submitted after this index. */
    disturbedAt: trailing(count),
    /** Absent unless a run streams, or has done so a moment ago. */
    streams: trailing(streamNews),
  }),
  /**
   * One chunk of an encoded RunSpec. The chunks are sent before the session's first `assign` for
   * that run.
   */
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
    items: customCodec<readonly AssignItem[]>(
      (items) => items.map(assignFields),
      (reader) => reader.list(readAssign),
    ),
    /** The claims in `items`, by fence, that were granted ahead and may wait for a slot. */
    ahead: trailing(fences),
    /** The claims in `items`, by fence, that take the largest free GPUs. */
    largestGpus: added(11, fences),
  }),
  /**
   * Returns claims to the leader. If `needSpec` is set, the worker is willing to run them but lacks
   * the run's specification.
   */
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
    items: customCodec<readonly ResultItem[]>(
      (items) => items.map(resultFields),
      (reader) => reader.list(readResult),
    ),
  }),
  resultsReply: struct({
    id: count,
    /**
     * One verdict per result. An empty list means that the results were not recorded and must be
     * resent to the leader named in `hint`.
     */
    verdicts: values(resultVerdict, LIST_LENGTH_MAX),
    /** Nodes that can store replicas, for results whose artifacts need more copies. */
    nodes: values(node, UNABLE_MAX),
    hint: leaderHint,
  }),
  /**
   * Asks the leader to remove the node from the Raft configuration and then end its session. If
   * `handOver` is set, artifacts that only this node has are replicated first.
   */
  leave: struct({ id: count, cell, node, session: count, handOver: flag }),
  /** `lastCopies` counts the modules whose artifacts exist only on the leaving node. */
  leaveReply: struct({
    id: count,
    done: flag,
    lastCopies: count,
    hint: leaderHint,
    /** Set if the leader has verified that other nodes have all files of this temporary node. */
    isHandedOver: trailing(flag),
  }),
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
  /** One chunk of the JSON reply to `read`, computed from the state after log entry `index`. */
  readReply: struct({
    id: count,
    index: count,
    /** An error code, described in `message`, or '' on success. */
    code: name,
    message: prose(TEXT_LENGTH_MAX),
    part: count,
    parts: count,
    bytes: bytes(MESSAGE_BYTES_MAX),
    hint: leaderHint,
  }),
  /**
   * Subscribes to events. If `after` is −1, only new events are sent. The subscriber renews the
   * subscription every few seconds, and it expires 30 s after the last renewal.
   */
  watch: struct({
    id: count,
    cell,
    run: count,
    after: whole(-1, Number.MAX_SAFE_INTEGER - 1),
    /** Whether to include cluster events too. */
    everything: trailing(flag, false),
  }),
  watchEvents: struct({ id: count, events: jsonList(LIST_LENGTH_MAX), gone: flag }),
  /**
   * A node's beacon, sent directly when a connection opens because gossip takes about a second to
   * form its mesh. A large cluster also sends most of its periodic beacons in this way.
   */
  beacon: struct({ beacon: bytes(BEACON_BYTES_MAX) }),
  /**
   * Reports a checkpoint of an execution. There is no reply; the worker resends it if the leader
   * may have missed it.
   */
  checkpoint: struct({ cell, claim, inputsHash: name, files }),
  /**
   * Progress reports for this session's executions. They may be lost, and nothing depends on them.
   */
  progress: struct({ cell, session: count, items: list(progressItem, LIST_LENGTH_MAX) }),
  /**
   * Requests the run's pins for the images of a claim. An ID other than '' is pinned unless its name
   * has a pin already.
   */
  pin: struct({ id: count, cell, session: count, fence: count, images: imagePins }),
  pinReply: struct({
    id: count,
    /**
     * `reusable`: a result exists for these images, so the module need not run. `ended`: the session
     * does not have the claim. `full`: the run has reached its limit of images.
     */
    verdict: choice('run', 'reusable', 'ended', 'full'),
    /** The requested images, with '' as the ID of those that are not pinned yet. */
    images: imagePins,
  }),
  /** Makes the recipient run its `--on-backlog` command. There is no reply. */
  backlog: struct({ cell, facts: backlogFacts }),
  /** Makes the recipient send a Wake-on-LAN packet to the named node. There is no reply. */
  wake: struct({ name, address: wakeAddress }),
  /** One part of an encoded message that exceeds `MESSAGE_BYTES_MAX`. */
  messagePart: struct({ id: count, part: count, parts: count, bytes: bytes(MESSAGE_BYTES_MAX) }),
  /** Reports that claims from the node's queue have started. There is no reply. */
  started: struct({ cell, starts: queuedStarts }),
  /** Makes the recipient decline those of these claims that it has not started. */
  recall: struct({ cell, claims: running }),
  /** Requests the last beacons of the nodes whose IDs sort after `after`. */
  roster: struct({ id: count, after: name }),
  /** `next` is the `after` of the following page, or '' on the last page. */
  rosterReply: struct({
    id: count,
    beacons: list(struct({ beacon: bytes(BEACON_BYTES_MAX), ageMs: count }), ROSTER_PAGE_MAX),
    next: name,
  }),
  /** Makes the recipient search for tools that no run requires yet. */
  findTools: struct({ id: count, tools: list(wantedTool, WANTED_TOOLS_MAX) }),
  /** A tool whose probe has failed is in neither list. */
  foundTools: struct({
    id: count,
    found: list(struct({ name, version: name }), WANTED_TOOLS_MAX),
    missing: values(name, WANTED_TOOLS_MAX),
  }),
  /** Asks a member for its terms, to extend a lease during an election. */
  pollVoter: struct({ id: count, cell }),
  /** See `VoterReport` in `core/raft/leader-poll.ts`. */
  voterReport: struct({
    id: count,
    cell,
    member,
    term: count,
    lastIndex: count,
    lastTerm: count,
    ledTerm: count,
    voters: values(member, ADDRESSES_MAX),
    outgoing: values(member, ADDRESSES_MAX),
  }),
  /** Tells a node without a log that its cell has merged into `target`. */
  cellClosed: struct({ cell, target: cell }),
  /** Requests the digest of a member's state once it has applied entry `index`. */
  askDigest: struct({ cell, index: count }),
  /** See `MemberDigest` in `runtime/comparison/verdict.ts`. */
  stateDigest: struct({ cell, member, index: count, build: name, digest: name }),
  /** The terms of the sender's committed entries (`runtime/forks`). */
  termHistory: struct({
    cell,
    /** Whether the sender leads `cell`, and has committed an entry of its own term. */
    isLeader: flag,
    /** Whether the sender wants the recipient's terms in return. */
    isRequest: flag,
    /** Whether the sender has found that it was restored, and is leaving `cell`. */
    isLeaving: flag,
    /** The node that has the only vote according to the sender's log, or ''. */
    soleVoter: text<NodeId | ''>(NAME_LENGTH_MAX),
    history: list(cellTerms, TERMS_KEPT_MAX),
  }),
});

/** Encodes the snapshot's index, term and configuration as one flat list. */
const snapshotMeta = customCodec<SnapshotMeta>(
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
    /**
     * The size in bytes of each section of the snapshot. `offset` is a position in the
     * concatenation of all sections.
     */
    sections: values(count, LIST_LENGTH_MAX),
    offset: count,
    bytes: bytes(SNAPSHOT_CHUNK_BYTES),
  }),
  snapshotReply: struct({
    cell,
    from: member,
    to: member,
    index: count,
    /**
     * The next offset that the receiver needs: the total size once complete, or -1 to decline the
     * snapshot.
     */
    next: whole(-1, Number.MAX_SAFE_INTEGER - 1),
  }),
});

/** A former identity of a cell. See `core/cell/state/lineage/lineage.ts`. */
const formerCell = struct({ id: cell, last: count, agreed: count });

/**
 * A node's view of its cell. Cells are ranked by `established`, `generation`, `createdAt` and `id`.
 * See src/core/cell/merge/DESIGN.md.
 */
const cellSighting = struct({
  id: cell,
  createdAt: real,
  established: flag,
  term: count,
  /** The current leader, or '' if this node is not in contact with one. */
  leader: text<NodeId | ''>(NAME_LENGTH_MAX),
  leaderAddresses: addresses,
  /**
   * The number of takeovers in the cell's history, in which it continued without its former quorum.
   * @default 0
   */
  generation: trailing(count),
  /**
   * The cell's former identities, newest last.
   * @default none
   */
  former: trailing(list(formerCell, BEACON_FORMER_CELLS_MAX)),
  /** The protocol level of the cell. */
  level: trailing(count),
  /** Whether this node is cut off, and serves the clients of nodes without a log. */
  cutOff: trailing(flag),
  /** The number of nodes with a session. Only the members of a large cell report it. */
  nodes: trailing(count),
});

/** A node condition (`core/lib/node-condition.ts`) and the node that it applies to. */
const reportedCondition = struct({ node, code: name, text: longText, forMs: count });

/** The status of a merge as seen by one of its two leaders (`runtime/cluster/merge-reports.ts`). */
const mergeReport = struct({
  from: cell,
  into: cell,
  forMs: count,
  runsLeft: count,
  bytesLeft: count,
  /** A code for what is blocking the merge, or '' while it is making progress. */
  obstacle: name,
  detail: longText,
});

/** Memory usage and disk space of a node's host, in bytes. */
const hostResources = struct({ memoryUsed: count, diskFree: count, diskTotal: count });

/** The commit that a node was built from, or '' if it is unknown, and the level that it supports. */
const build = struct({ commit: name, level: count });

const {
  gpuDevices,
  hidesGpus,
  httpUrls,
  temporary,
  partTime,
  cpuModel,
  machineType,
  probeFailures,
  roaming,
  hasCgroups,
  enforcesLimits,
  moduleUser,
  noLocalTrust,
  shares,
  fatalMemoryLimit,
  ...otherCapabilities
} = nodeCapabilities.fields;

/**
 * The wire form of a beacon. In `capabilities`, its own fields alternate with the trailing fields
 * of `nodeCapabilities`, in the order in which they are encoded.
 */
export const beaconShape = struct({
  clusterName: name,
  node,
  bootId: name,
  name,
  version: name,
  /** A counter that increases with each beacon that this process sends. */
  sequence: count,
  votes: flag,
  capabilities: unchecked(
    struct({
      ...otherCapabilities,
      troubles: trailingList(list(reportedCondition, BEACON_CONDITIONS_MAX)),
      /** Absent if the host's resource usage is unknown. */
      room: trailing(hostResources),
      gpuDevices,
      hidesGpus,
      httpUrls,
      temporary,
      partTime,
      cpuModel,
      machineType,
      /** Absent if no merge is in progress. */
      merges: trailing(list(mergeReport, BEACON_MERGES_MAX)),
      /** The positions in `gpuDevices` of the devices in use. Absent if there are none. */
      gpusUsed: trailing(values(count, GPUS_MAX)),
      probeFailures,
      roaming,
      hasCgroups,
      enforcesLimits,
      moduleUser,
      noLocalTrust,
      build: trailing(build),
      shares,
      link: trailing(linkReport),
      fatalMemoryLimit,
    }),
  ),
  load: real,
  /** The node's measured download rate for blobs, or 0 if not measured yet. */
  receiveBytesPerSecond: count,
  slotsUsed: real,
  addresses,
  stopping: flag,
  cell: orNull(cellSighting),
});

export type Contact = Infer<typeof contact>;
export type LeaderHint = Infer<typeof leaderHint>;
export type { ClientRequest };
/**
 * The requests that are deduplicated by a write ID. The excluded ones have a request key (`submit`,
 * `rerun`) or a sequence number (`upload`), belong to a merge (`adopt`), or only set marks
 * (`delivered`).
 */
export type WriteRequest = Exclude<
  ClientRequest,
  {
    type:
      | 'submit'
      | 'rerun'
      | 'adopt'
      | 'fire'
      | 'fireJobs'
      | 'submitJobs'
      | 'upload'
      | 'delivered'
      | 'revisions'
      | 'build';
  }
>;
export type WorkMessage = Infer<typeof workMessage>;
export type BulkMessage = Infer<typeof bulkMessage>;
export type StopReason = Extract<WorkMessage, { type: 'stop' }>['reason'];
export type CellSighting = Infer<typeof cellSighting>;
export type HostResources = Infer<typeof hostResources>;
export type LinkReport = Infer<typeof linkReport>;
export type Shortage = Infer<typeof shortage>;
export type StreamNews = Infer<typeof streamNews>;
export type MergeReport = Infer<typeof mergeReport>;
export type ReportedCondition = Infer<typeof reportedCondition>;

type WireBeacon = Infer<typeof beaconShape>;

/** The heartbeat that every node gossips. Its contents are only hints and may be stale. */
export interface Beacon extends Omit<WireBeacon, 'capabilities'> {
  readonly capabilities: Capabilities;
  /**
   * Problems that the node reports about itself, such as a full disk. A leader also reports
   * problems that it observes on other nodes.
   */
  readonly troubles: readonly ReportedCondition[];
  readonly room?: HostResources;
  readonly merges?: readonly MergeReport[];
  readonly gpusUsed?: readonly number[];
  readonly link?: LinkReport;
  readonly build?: Infer<typeof build>;
}
