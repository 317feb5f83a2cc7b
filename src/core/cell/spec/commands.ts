/**
 * The commands that log entries carry. Each is one row of `commands`, from which its type, its
 * encoding (`protocol/command-codec.ts`) and its request are derived. `now` is the wall-clock time
 * of the proposing leader, in ms.
 *
 * Commands and their fields are encoded by position. Add a new command at the end, and a new field
 * at the end of its command, as `added(…)`. Propose either only when the cell's level allows it.
 */
import { actor, change } from '../../../records/access.ts';
import { backfillFields } from '../../../records/automation/backfill.ts';
import { buildFields, revisionsFields } from '../../../records/automation/build-queue.ts';
import { forgetFilesFields, watcherFields } from '../../../records/automation/files.ts';
import { secretTriggers } from '../../../records/automation/secret.ts';
import { TRIGGER_TIME_MAX } from '../../../records/automation/trigger-limits.ts';
import {
  triggerAlertFields,
  triggerMarkFields,
} from '../../../records/automation/trigger-problems.ts';
import {
  expectedVersion,
  fileTimes,
  fireFields,
  missedTimes,
  pushedRef,
  triggerWriteFields,
  compiledRun,
} from '../../../records/automation/trigger.ts';
import type { Capabilities } from '../../../records/capabilities.ts';
import {
  HISTORY_KEY_LENGTH,
  HISTORY_SEGMENTS_MAX,
  historyPeriod,
  historySegment,
} from '../../../records/history.ts';
import { imagePins } from '../../../records/image-pin.ts';
import {
  added,
  choice,
  flag,
  list,
  number,
  struct,
  text,
  values,
  whole,
  type CustomCodecShape,
  type Infer,
  type Fields,
  type UnionShape,
  type Variant,
  trailing,
  trailingList,
} from '../../../records/shape.ts';
import { uploadFields } from '../../../records/upload.ts';
import type { CellId, Fence, MemberId, NodeId, RunNumber, SessionId, Cid } from '../../lib/ids.ts';
import {
  AUDIT_BATCH_MAX,
  ITEMS_PER_ENTRY_MAX,
  JOBS_PER_BATCH_MAX,
  MODULES_PER_RUN_MAX,
  RETENTION_OVERRIDES_MAX,
  ROW_VALUE_LENGTH_MAX,
} from './limits.ts';
import type { FilesRef, Outcome, RunSpec } from './run-types.ts';
import { answerFields, answeringToken } from '../../../records/automation/wait.ts';
import { stateLimits } from '../../../records/retention.ts';
import { jobSettings } from '../../../records/automation/job-settings.ts';

/** The maximum length of a user-supplied reason in a command. The state stores a shorter prefix. */
const REASON_LENGTH_MAX = 4096;
/** The maximum length of a name when it is decoded. The reducer enforces a lower limit. */
const WIRE_NAME_LENGTH_MAX = 256;

const count = whole(0, Number.MAX_SAFE_INTEGER);
const time = number(-Infinity, Infinity);
const now = time;
const name = text(WIRE_NAME_LENGTH_MAX);
const reason = text(REASON_LENGTH_MAX);
const node = text<NodeId>(WIRE_NAME_LENGTH_MAX);
const cell = text<CellId>(WIRE_NAME_LENGTH_MAX);
const cid = text<Cid>(WIRE_NAME_LENGTH_MAX);
const run = whole<RunNumber>(0, Number.MAX_SAFE_INTEGER);
const session = whole<SessionId>(0, Number.MAX_SAFE_INTEGER);
/** Identifies a write, so that a resent copy is applied only once (`writes.ts`). */
const write = trailing(name);
/** The audit entry of a client's write. It is recorded if, and only if, the write is applied. */
const audit = trailing(change);
/** The ID of the run whose task starts the job. */
const parent = added(11, text(WIRE_NAME_LENGTH_MAX, 1));
/** Set if the occasion is an ID that the sender of a delivery has chosen, and not its body. */
const hasOwnId = added(11, flag);

/** Gives the run idempotency keys that are derived from its ID. Only a stored log has it. */
const legacyKeys = trailing(flag);
/** Who started a run. It is not part of the run's specification or of any key. */
const by = trailing(actor);

/** Set if the run was accepted without some files, which the table `uploads` accounts for. */
const awaitsFiles = trailing(flag);

/** The leader's `AgreedClock`, in ms since 1970. It is set only if a job's `delay` may need it. */
const agreedWall = trailing(whole(1, Number.MAX_SAFE_INTEGER));

/** What a job adds to the stored run of its task. `spec` is then ''. */
const job = trailing(jobSettings);

/**
 * What the leader expects to be added to the entry's index to get the number of a new run, unless
 * that is 0. With it, runs keep their numbers even if a damaged log has lost a batch.
 */
const shift = added(11, count);

const { occasion } = fireFields;
/** The trigger of a task, at the version that the sender has seen. */
const deployment = { name: fireFields.name, row: fireFields.row, version: fireFields.version };
const submittedJobs = list(struct({ requestKey: name, job: jobSettings }), JOBS_PER_BATCH_MAX);

/** Set if the client has the role `admin`. */
const isAdmin = trailing(flag);

/** Set if an ignored pull request gets the commit status of a success. */
const isPassed = trailing(flag);

/** The time of day that most nodes agree on, in Unix milliseconds. It can differ from `now`. */
const wall = whole(0, TRIGGER_TIME_MAX);

/** A claim on a module. The fence identifies one execution. */
export interface RunningClaim {
  readonly run: RunNumber;
  readonly module: number;
  readonly fence: Fence;
}

/** A request to assign a module to a session. */
export interface ClaimItem {
  readonly run: RunNumber;
  readonly module: number;
  readonly session: SessionId;
}

/** The result of an execution, as proposed to the log. */
export interface ResultItem extends RunningClaim {
  readonly generation: number;
  /**
   * The hash of the inputs that the execution used, so that a result for outdated inputs can be
   * rejected.
   */
  readonly inputsHash: string;
  readonly outcome: Outcome;
  /**
   * The nodes that have synced all files of the outcome to disk.
   * @default none
   */
  readonly holders?: readonly NodeId[];
  /**
   * The nodes that could not store a copy, because they were out of disk space or too slow.
   * @default none
   */
  readonly unable?: readonly NodeId[];
}

/** Identifies a module, and the generation of it, whose output files are lost on all nodes. */
export interface LostItem {
  readonly run: RunNumber;
  readonly module: number;
  readonly generation: number;
}

/**
 * Records that a node has (`on`) or no longer has a module's output files from the given
 * generation.
 */
const holderItem = struct({ run, module: count, generation: count, node, on: flag });
export type HolderItem = Infer<typeof holderItem>;

/** The start of a queued claim, `agoMs` before its node reported it. */
const queuedStart = struct({
  run,
  module: count,
  fence: whole<Fence>(0, Number.MAX_SAFE_INTEGER),
  agoMs: count,
});
export type QueuedStart = Infer<typeof queuedStart>;
export const queuedStarts = list(queuedStart, ITEMS_PER_ENTRY_MAX);

/**
 * Why a claim ended without a result.
 * - `declined`: the node had no capacity for it.
 * - `released`: the node gave it up, for example because it is shutting down.
 * - `lost`: contact with the node was lost, which counts as a loss.
 * - `timeout`: no result arrived in time.
 */
const releaseReason = choice('declined', 'released', 'lost', 'timeout');
export type ReleaseReason = Infer<typeof releaseReason>;

/**
 * The result of a module's `if` condition. It is valid only while the module's inputs match
 * `inputsHash`.
 */
const decision = (bytes: CustomCodecShape<Uint8Array>) =>
  struct({
    run,
    module: count,
    inputsHash: name,
    /** A bit mask of the dependency statuses under which the module runs (`conditions.ts`). */
    under: count,
    /**
     * For each `foreach` item, a bit mask of the dependency statuses under which it runs. Empty if
     * `under` applies to all items.
     */
    items: bytes,
    /** The error if the condition could not be evaluated, or ''. An error fails the module. */
    problem: reason,
  });
export type Decision = Infer<ReturnType<typeof decision>>;

/** The number of cached results that one new result can replace. */
export const REPLACED_KEYS_MAX = 6;

/** What the leader found out about reusing a result, for one claim or result (`lookups/`). */
const lookup = struct({
  /** The position of the claim or result in its command. */
  at: count,
  /** The lookup is valid only while this equals the module's `basisOf`. */
  basis: name,
  /** The cache key under which to find a result, or to store a success. It may be ''. */
  key: name,
  /** Whether the resumed run has a success of the module, and whether that can be reused. */
  earlier: choice('none', 'unusable', 'reusable'),
  /** The position of a reusable success in the resumed run. */
  source: count,
  /** The other keys of the same work, whose results a success replaces. */
  replaces: values(name, REPLACED_KEYS_MAX),
});
export type Lookup = Infer<typeof lookup>;

const lookups = trailing(list(lookup, ITEMS_PER_ENTRY_MAX));

/**
 * The fields of commands that have hand-written codecs. Most are on the hot path of every module.
 */
export interface CommandParts {
  readonly bytes: CustomCodecShape<Uint8Array>;
  readonly capabilities: CustomCodecShape<Capabilities>;
  readonly claim: CustomCodecShape<RunningClaim>;
  readonly claims: CustomCodecShape<readonly ClaimItem[]>;
  readonly files: CustomCodecShape<FilesRef>;
  readonly lost: CustomCodecShape<readonly LostItem[]>;
  readonly packText: CustomCodecShape<string>;
  readonly results: CustomCodecShape<readonly ResultItem[]>;
  readonly running: CustomCodecShape<readonly RunningClaim[]>;
  readonly spec: CustomCodecShape<RunSpec>;
}

/** How the reducer recognises a second copy of a command, so that it repeats no effect. */
type Recognition =
  /** The field `write` is known, so the copy gets the stored reply. */
  | 'writeId'
  /** The field `requestKey` is known, so the copy gets the first run. */
  | 'requestKey'
  /** The fence identifies one execution, for which the change is already recorded. */
  | 'fence'
  /** The state has the ID of what the command reports, such as an occasion or an audit entry. */
  | 'ownId'
  /** The session, run, module or notification that it names is no longer in the required state. */
  | 'target'
  /** The command does only what is due according to the state, so a copy can only do the next step. */
  | 'dueWork'
  /** The command sets a value or takes a union, which gives the same result again. */
  | 'content'
  /** The command is a part of another one, which is recognised once it is complete. */
  | 'wholeCommand';

export interface CommandRow {
  /** The level that introduced the command, if the previous release lacks it. */
  readonly since?: number;
  /** What the reducer does with the command while the cell merges into another one. */
  readonly whenMoving: 'apply' | 'refuse';
  /** What it does once the cell has closed. `refuseRow` refuses if the cell has tables. */
  readonly whenClosed: 'apply' | 'refuse' | 'refuseRow';
  /** Every command may be sent twice. */
  readonly recognisedBy: Recognition;
  readonly fields: Fields | ((parts: CommandParts) => Fields);
  /** Lets any node request the command from the leader (`protocol/client-request.ts`). */
  readonly request?: {
    /** Identifies the request on the wire. A new request takes the next free number. */
    readonly position: number;
    /** @default the name of the command */
    readonly name?: string;
    /** @default the fields of the command, except those that the leader sets */
    readonly fields?: Fields;
    /** Set if nodes send the request on their own behalf, and never for a client. */
    readonly isInternal?: true;
  };
}

// A merging cell must not start new work. A closed cell is about to be wiped, so it must accept
// neither new work nor writes to replicated tables.
const anyTime = { whenMoving: 'apply', whenClosed: 'apply' } as const;
const unlessMoving = { whenMoving: 'refuse', whenClosed: 'apply' } as const;
const unlessClosed = { whenMoving: 'apply', whenClosed: 'refuse' } as const;
const newWork = { whenMoving: 'refuse', whenClosed: 'refuse' } as const;
const rowWrite = { whenMoving: 'apply', whenClosed: 'refuseRow' } as const;

export const commands = {
  /** Creates the cell. It is the first entry of every log. */
  genesis: {
    ...anyTime,
    recognisedBy: 'content',
    fields: { cellId: cell, clusterName: name, createdAt: time, founder: node },
  },
  /** Registers a node as a worker, and closes its previous session. */
  sessionOpen: {
    ...unlessClosed,
    recognisedBy: 'writeId',
    fields: ({ capabilities, running }: CommandParts) => ({
      now,
      node,
      /** The id of the disk that holds the node's log, or '' for a node that never votes. */
      member: text<MemberId | ''>(WIRE_NAME_LENGTH_MAX),
      bootId: name,
      name,
      capabilities,
      /**
       * The claims that this node process received in its previous session and is still running.
       */
      running,
      write,
    }),
  },
  /** Closes a node's session, so that its modules can be assigned to other nodes. */
  sessionExpire: {
    ...anyTime,
    recognisedBy: 'target',
    fields: { now, session, reason: choice('silent', 'socket', 'left', 'superseded') },
  },
  /** Creates a run, unless one with this request key exists. */
  submit: {
    ...newWork,
    recognisedBy: 'requestKey',
    fields: ({ spec }: CommandParts) => ({
      now,
      requestKey: name,
      spec,
      legacyKeys,
      by,
      awaitsFiles,
      agreedWall,
      shift,
    }),
    // The specification is in the `bytes` of the enclosing message.
    request: { position: 0, fields: { requestKey: name, by, awaitsFiles } },
  },
  /**
   * Carries one part of an encoded `submit` command that is too large for one log entry. The last
   * part creates the run.
   */
  submitPart: {
    ...newWork,
    recognisedBy: 'requestKey',
    fields: ({ bytes }: CommandParts) => ({
      now,
      requestKey: name,
      part: count,
      parts: count,
      bytes,
      legacyKeys,
      by,
      awaitsFiles,
      agreedWall,
      shift,
    }),
  },
  /** Cancels a run and stops its executions. */
  cancel: {
    ...anyTime,
    recognisedBy: 'writeId',
    fields: { now, run, reason, write, audit },
    request: { position: 1 },
  },
  /** Assigns modules to sessions. Each claim gets a fence, or 0 if it is refused. */
  claimBatch: {
    ...newWork,
    recognisedBy: 'target',
    fields: ({ claims }: CommandParts) => ({
      now,
      claims,
      lookups,
      /** Whether the claims need no free capacity, and wait in the queues of their nodes. */
      ahead: trailing(flag),
    }),
  },
  /** Ends claims without a result. */
  release: {
    ...anyTime,
    recognisedBy: 'fence',
    fields: ({ running }: CommandParts) => ({ now, reason: releaseReason, claims: running }),
  },
  /**
   * Records the results of executions. `jitter`, in [0, 1), randomises the delays before retries.
   */
  results: {
    ...anyTime,
    recognisedBy: 'fence',
    fields: ({ results }: CommandParts) => ({ now, jitter: time, items: results, lookups }),
  },
  /** Drains a node (`on`), so that it gets no new work, or undrains it. */
  nodeDrain: {
    ...rowWrite,
    recognisedBy: 'writeId',
    fields: { now, node, on: flag, write, audit },
    request: { position: 2, name: 'drain' },
  },
  /** Removes finished runs that exceed the retention limits. */
  retire: {
    ...anyTime,
    recognisedBy: 'target',
    fields: {
      now,
      runs: values(run, ITEMS_PER_ENTRY_MAX),
      /** The triggers and pipelines whose settings would have retained some of the runs. */
      overrides: trailing(
        list(struct({ name, limit: choice(...stateLimits) }), RETENTION_OVERRIDES_MAX),
      ),
      /** The runs that stay, but whose cached results have expired. */
      uncached: trailing(values(run, ITEMS_PER_ENTRY_MAX)),
    },
  },
  /**
   * Closes this cell, whose nodes then join the merge target `senior`. It is refused while the
   * target lacks any of this cell's runs.
   */
  close: {
    ...unlessClosed,
    recognisedBy: 'content',
    fields: {
      now,
      senior: cell,
      /**
       * The merge target has imported all runs as of this log index.
       * @default 0, for a cell without runs
       */
      upTo: trailing(count),
      /**
       * The nodes that could lead the merge target. If a node later resumes this cell's log, it
       * waits for these nodes.
       */
      seniorNodes: trailing(values(node, ITEMS_PER_ENTRY_MAX)),
    },
  },
  /** Pauses a run (`on`), so that no more of its modules are claimed, or resumes it. */
  runPause: {
    ...anyTime,
    recognisedBy: 'writeId',
    fields: { now, run, on: flag, reason, write, audit },
    request: { position: 3, name: 'pauseRun' },
  },
  /** Pauses the queue (`on`), so that no module of any run is claimed, or resumes it. */
  queuePause: {
    ...rowWrite,
    recognisedBy: 'writeId',
    fields: { now, on: flag, reason, write, audit },
    request: { position: 4, name: 'pauseQueue' },
  },
  /**
   * Starts a second execution of each claimed module on another node (`hedges.ts`). The reply has
   * one fence per claim, or 0 for a refused claim.
   */
  hedgeBatch: {
    ...newWork,
    recognisedBy: 'target',
    fields: ({ claims }: CommandParts) => ({ now, claims }),
  },
  /** Completes ready modules from the result cache, using the platform of the given session. */
  reuse: {
    ...newWork,
    recognisedBy: 'target',
    fields: ({ claims }: CommandParts) => ({ now, claims, lookups }),
  },
  /**
   * Reruns a finished run as a new run. If `failedOnly` is set or `modules` is not empty, the
   * results of succeeded modules are reused. The modules at the positions in `modules` run again
   * regardless, as do their dependants. The reply is the same as for `submit`.
   */
  rerun: {
    ...newWork,
    recognisedBy: 'requestKey',
    fields: {
      now,
      requestKey: name,
      run,
      failedOnly: flag,
      modules: trailingList(values(count, MODULES_PER_RUN_MAX)),
      legacyKeys,
      by,
      /** Sets `keepFailed` in the spec of the new run. */
      keepFailed: trailing(flag),
      /** Sets `noCache` in the spec of the new run. */
      noCache: trailing(flag),
      /** Refuses the rerun if another one has succeeded or is unfinished. */
      skipRepaired: trailing(flag),
      shift,
      /** Keeps the due time of a job whose delay had not ended. */
      keepsDueTime: added(11, flag),
    },
    request: { position: 5 },
  },
  /** Records copies of files that were created or lost after their result was recorded. */
  holders: {
    ...anyTime,
    recognisedBy: 'content',
    fields: { now, items: list(holderItem, ITEMS_PER_ENTRY_MAX) },
  },
  /** Runs modules again, in a new generation, because their files are lost and still needed. */
  invalidate: {
    ...unlessMoving,
    recognisedBy: 'target',
    fields: ({ lost }: CommandParts) => ({ now, items: lost }),
  },
  /**
   * Records the contents of an execution's checkpoint directory. Only a module's latest
   * checkpoint is kept.
   */
  checkpoint: {
    ...anyTime,
    recognisedBy: 'fence',
    fields: ({ claim, files }: CommandParts) => ({ now, claim, inputsHash: name, files }),
  },
  /**
   * Marks claims whose execution has finished and whose results are waiting for their files to be
   * replicated (`awaitingCopies` in the state). Despite its name, this command is unrelated to
   * Raft commits.
   */
  committing: {
    ...anyTime,
    recognisedBy: 'fence',
    fields: {
      now,
      session,
      fences: values(whole<Fence>(0, Number.MAX_SAFE_INTEGER), ITEMS_PER_ENTRY_MAX),
    },
  },
  /**
   * Raises the cell's level once every member supports it. The log may then use the features of
   * that `LEVEL`.
   */
  level: { ...anyTime, recognisedBy: 'content', fields: { now, level: count } },
  /** Removes a finished run early, at a user's request. */
  remove: {
    ...anyTime,
    recognisedBy: 'writeId',
    fields: { now, run, write, audit },
    request: { position: 6, name: 'removeRun' },
  },
  /** Records the results of `if` conditions that read the results or outputs of dependencies. */
  decide: {
    ...anyTime,
    recognisedBy: 'target',
    fields: ({ bytes }: CommandParts) => ({
      now,
      items: list(decision(bytes), ITEMS_PER_ENTRY_MAX),
    }),
  },
  /**
   * Records that a diverged cell has closed (`over`), or that its executions have ended too
   * (`gone`).
   */
  rival: {
    ...anyTime,
    recognisedBy: 'writeId',
    fields: { now, cell, to: choice('over', 'gone'), write },
    // Reports that `cell` has closed, and that the recipient's cell has imported all of its state.
    request: { position: 8, name: 'closed', fields: { cell, write }, isInternal: true },
  },
  /**
   * Confirms that a node is off (manual fencing), so it cannot be leading a diverged cell. `by`
   * names the user or command that confirmed it.
   */
  vouch: {
    ...anyTime,
    recognisedBy: 'writeId',
    fields: { now, node, by: reason, write, audit },
    request: { position: 9 },
  },
  /**
   * Resumes the runs that were left to a diverged cell, after an operator has declared that cell
   * permanently lost.
   */
  insist: {
    ...anyTime,
    recognisedBy: 'writeId',
    fields: { now, write, audit },
    request: { position: 10 },
  },
  /**
   * Starts a merge into the cell `senior`; no new work starts until this cell closes. An empty
   * `senior` aborts the merge.
   */
  move: {
    ...anyTime,
    recognisedBy: 'writeId',
    fields: { now, senior: text<CellId | ''>(WIRE_NAME_LENGTH_MAX), write },
  },
  /**
   * Carries one part of a merge chunk from another cell (`import.ts`). The last part imports the
   * chunk.
   */
  adopt: {
    ...unlessMoving,
    recognisedBy: 'content',
    fields: ({ bytes }: CommandParts) => ({
      now,
      cell,
      key: name,
      part: count,
      parts: count,
      bytes,
      /** The session that the source's leader still has here from before the split. */
      staleSession: trailing(session),
      shift,
    }),
    // The chunk is in the `bytes` of the enclosing message.
    request: { position: 7, fields: { cell, key: name }, isInternal: true },
  },
  /**
   * Writes a row of a replicated table. `row` is usually ''. If a merge has left several rows
   * under the key, `row` selects one by id.
   */
  put: {
    ...rowWrite,
    recognisedBy: 'writeId',
    fields: {
      now,
      table: name,
      key: name,
      row: name,
      value: text(ROW_VALUE_LENGTH_MAX),
      write,
      /** If set, `value` only reseals the value with this digest (`secrets/reseal.ts`). */
      reseals: trailing(name),
      audit,
    },
    request: { position: 11 },
  },
  /** Deletes the rows of a key in a replicated table, or only `row` if that is not ''. */
  delete: {
    ...anyTime,
    recognisedBy: 'writeId',
    fields: { now, table: name, key: name, row: name, write, audit },
    request: { position: 12 },
  },
  /** Adds entries to the audit log. */
  audit: {
    ...unlessClosed,
    recognisedBy: 'ownId',
    fields: { now, changes: list(change, AUDIT_BATCH_MAX) },
    request: { position: 13, isInternal: true },
  },
  /** Records the result of an attempt to deliver the notification with this key in `outbox`. */
  notified: {
    ...anyTime,
    recognisedBy: 'target',
    fields: { now, key: name, result: choice('delivered', 'retrying', 'failed'), error: reason },
  },
  /**
   * Adds notifications for something that only the leader observes. `run` applies to
   * `unplaceable`, and `occasion` distinguishes the other events.
   */
  alert: {
    ...anyTime,
    recognisedBy: 'ownId',
    fields: {
      now,
      event: choice('offline', 'disk-full', 'unplaceable', 'state-differs'),
      occasion: reason,
      run,
      module: reason,
      node: name,
      reason,
    },
  },
  /** Adds, edits, pauses, resumes or removes a trigger. */
  trigger: {
    ...unlessClosed,
    recognisedBy: 'writeId',
    fields: { now, wall, ...triggerWriteFields, write, expectedVersion, audit, isAdmin },
    request: { position: 14 },
  },
  /** Starts the run for one occasion of a trigger, or records why there is none. */
  fire: {
    ...newWork,
    recognisedBy: 'ownId',
    fields: {
      now,
      wall,
      ...fireFields,
      missed: trailing(missedTimes),
      legacyKeys,
      by,
      /** Withdraws the scheduled time instead, because this version's schedule lacks it. */
      withdraws: trailing(flag),
      fileTimes: trailing(fileTimes),
      push: trailing(pushedRef),
      agreedWall,
      job,
      /** The job is stored as a record if the cluster has at least this many unfinished runs. */
      storeFrom: trailing(count),
      parent,
      shift,
      hasOwnId,
    },
    request: {
      position: 15,
      fields: {
        ...fireFields,
        by,
        fileTimes: trailing(fileTimes),
        push: trailing(pushedRef),
        job,
        parent,
        hasOwnId,
      },
    },
  },
  /** Makes a trigger forget files that a node has found to be deleted. */
  forgetFiles: {
    ...anyTime,
    recognisedBy: 'writeId',
    fields: { now, ...forgetFilesFields, write },
    request: { position: 16, isInternal: true },
  },
  /** Records why a node cannot watch the directory of a trigger. */
  watcher: {
    ...anyTime,
    recognisedBy: 'writeId',
    fields: { now, ...watcherFields, write },
    request: { position: 17, isInternal: true },
  },
  /** Opens the waits of these runs that are due, and ends those whose time has come. */
  waits: {
    ...unlessMoving,
    recognisedBy: 'dueWork',
    fields: { now, runs: values(run, ITEMS_PER_ENTRY_MAX), agreedWall },
  },
  /** Approves or rejects a module, or sends an event to a run. */
  answer: {
    ...unlessMoving,
    recognisedBy: 'writeId',
    fields: { now, run, ...answerFields, write, token: answeringToken, audit },
    request: { position: 18 },
  },
  /** Binds image names to images for the rest of a run. The first pin of a name wins. */
  pin: { ...anyTime, recognisedBy: 'content', fields: { now, run, images: imagePins } },
  /** Assigns a module to an HTTP worker, for its poll with this key. */
  workerClaim: {
    ...newWork,
    recognisedBy: 'target',
    fields: { now, run, module: count, worker: name, key: name, lookups },
  },
  /** Gives an HTTP worker back a claim that it is still running. */
  workerReturn: {
    ...anyTime,
    recognisedBy: 'fence',
    fields: ({ claim }: CommandParts) => ({ now, claim }),
  },
  /** Appends `bytes` bytes, which end with `tail`, to the log of an HTTP worker's execution. */
  workerLog: {
    ...unlessMoving,
    recognisedBy: 'ownId',
    fields: ({ claim }: CommandParts) => ({ now, claim, report: name, bytes: count, tail: reason }),
  },
  /** Replaces the values or short logs of these modules with references to a replicated pack. */
  pack: {
    ...anyTime,
    recognisedBy: 'content',
    fields: {
      now,
      run,
      kind: choice('values', 'logs'),
      cid,
      size: count,
      modules: values(count, ITEMS_PER_ENTRY_MAX),
      /** The keys of the pack's entries. */
      keys: values(name, ITEMS_PER_ENTRY_MAX),
    },
  },
  /** Puts the values in a pack back into a finished run, so that another run can reuse them. */
  unpack: {
    ...anyTime,
    recognisedBy: 'content',
    fields: ({ packText }: CommandParts) => ({ now, run, cid, content: packText }),
  },
  /** Removes the results whose values are in an unreadable pack from the result cache. */
  packLost: { ...anyTime, recognisedBy: 'content', fields: { now, run, cid } },
  /** Carries one part of a large command (`isDivisible`). The last part applies the command. */
  commandPart: {
    ...anyTime,
    recognisedBy: 'wholeCommand',
    fields: ({ bytes }: CommandParts) => ({ now, key: name, part: count, parts: count, bytes }),
  },
  /** Records how many files have arrived for the run that has, or will have, the request key `key`. */
  upload: {
    ...newWork,
    recognisedBy: 'ownId',
    fields: { now, key: name, ...uploadFields },
    request: { position: 19 },
  },
  /** Fails ready modules whose files will not arrive, judging by the report with this `sequence`. */
  uploadFailed: {
    ...unlessMoving,
    recognisedBy: 'target',
    fields: {
      now,
      run,
      sequence: count,
      modules: values(count, ITEMS_PER_ENTRY_MAX),
      message: reason,
    },
  },
  /** Records that a node has started these claims from its queue. */
  start: { ...anyTime, recognisedBy: 'fence', fields: { now, starts: queuedStarts } },
  /** Records that the leader has found a problem with a trigger, or that the problem has ended. */
  triggerAlert: {
    ...newWork,
    recognisedBy: 'content',
    fields: { now, wall, ...triggerAlertFields },
  },
  /** Dismisses the problems of a trigger, or records the verdict on a delivery's signature. */
  triggerMark: {
    ...unlessClosed,
    recognisedBy: 'writeId',
    fields: { now, wall, ...triggerMarkFields, write, audit },
    request: { position: 20 },
  },
  /** Adds replicated segments to the history of runs, and removes others. */
  archive: {
    ...newWork,
    recognisedBy: 'writeId',
    fields: {
      now,
      added: list(struct({ cid, ...historySegment.fields }), HISTORY_SEGMENTS_MAX),
      removed: values(cid, HISTORY_SEGMENTS_MAX),
      /** The runs that had finished by this log index are now in segments, or 0. */
      storedIndex: count,
      /** The segments hold no summary that was obsolete at this log index, or 0. */
      purgedIndex: count,
      dropped: historyPeriod,
      write,
    },
  },
  /** Deletes the summary of an expired run from the history. */
  forgetSummary: {
    ...unlessClosed,
    recognisedBy: 'writeId',
    fields: {
      now,
      keys: values(text(HISTORY_KEY_LENGTH), ITEMS_PER_ENTRY_MAX),
      submittedAt: count,
      write,
      audit,
    },
    request: { position: 21 },
  },
  /** Fails a run whose `deadline` has passed. With `endsCleanUp`, its clean-up is stopped too. */
  expire: {
    ...unlessMoving,
    recognisedBy: 'target',
    fields: { now, run, endsCleanUp: flag },
  },
  /** Adds a backfill of a trigger. */
  backfill: {
    ...unlessClosed,
    recognisedBy: 'writeId',
    fields: { now, ...backfillFields, write, audit },
    request: { position: 22 },
  },
  /** Stops the backfills of the trigger with the ID `row`. */
  backfillCancel: {
    ...unlessClosed,
    recognisedBy: 'writeId',
    fields: { now, row: name, write, audit },
    request: { position: 23 },
  },
  /** Counts the runs of a backfill that have ended, and starts at most one more. */
  backfillStep: {
    ...newWork,
    recognisedBy: 'dueWork',
    fields: { now, id: name, legacyKeys, compiled: trailing(compiledRun), shift },
  },
  /** Keeps a finished run and its files, or releases it. */
  keep: {
    ...newWork,
    recognisedBy: 'writeId',
    fields: { now, run, on: flag, reason, write, audit },
    request: { position: 24 },
  },
  /** Fails or skips those of these items of `foreach: nodes` that their nodes still cannot run. */
  nodesUnavailable: {
    ...unlessMoving,
    recognisedBy: 'target',
    fields: { now, run, modules: values(count, ITEMS_PER_ENTRY_MAX) },
  },
  /** Moves the summaries of the bursts that are over to the outbox. */
  closeBursts: { ...unlessClosed, recognisedBy: 'dueWork', fields: { now } },
  /**
   * Limits a secret to these triggers, or removes its limit if there are none. Unless `value` is '',
   * it also sets the secret, as `put` does.
   */
  limitSecret: {
    ...unlessClosed,
    recognisedBy: 'writeId',
    fields: {
      now,
      key: name,
      row: name,
      value: text(ROW_VALUE_LENGTH_MAX),
      triggers: secretTriggers,
      write,
      audit,
    },
    request: { position: 25 },
  },
  /** Queues the revisions of a followed repository, or records its baseline. */
  revisions: {
    ...unlessClosed,
    recognisedBy: 'ownId',
    fields: { now, wall, ...revisionsFields },
    request: { position: 26 },
  },
  /** Starts the run for a revision, or records why there is none. */
  build: {
    ...newWork,
    recognisedBy: 'ownId',
    fields: {
      now,
      wall,
      ...buildFields,
      legacyKeys,
      by,
      isPassed,
      /** Set if the commit is an ancestor of `previous`, or if that is unknown. */
      isRewind: trailing(flag),
      shift,
    },
    request: { position: 27 },
  },
  /** Makes the commit status of an unfinished run say what it waits for, or why it will fail. */
  runProgress: {
    ...newWork,
    recognisedBy: 'content',
    fields: { now, run, hasFailed: flag, reason },
  },
  /** Makes a run stream, sets its `itemsMax`, and begins those rounds of its publishers that are due. */
  stream: { ...newWork, recognisedBy: 'dueWork', fields: { now, run, itemsMax: count } },
  /** Records that the client has saved the results of these items, so that their files are spent. */
  delivered: {
    ...newWork,
    recognisedBy: 'content',
    fields: {
      now,
      run,
      items: list(struct({ module: count, hasSucceeded: flag }), ITEMS_PER_ENTRY_MAX),
    },
    request: { position: 28 },
  },
  /** Fails a `foreach` module, because the files of its run leave no node the space for an item. */
  outOfSpace: {
    ...newWork,
    recognisedBy: 'target',
    fields: { now, run, module: count, reason },
  },
  /** Pauses a task (`on`), so that no module of its jobs is claimed, or resumes it. */
  taskPause: {
    ...rowWrite,
    recognisedBy: 'writeId',
    fields: { now, task: name, on: flag, reason, write, audit },
    request: { position: 29, name: 'pauseTask' },
  },
  /** Turns the stored jobs with these numbers into runs. */
  promote: {
    ...newWork,
    recognisedBy: 'target',
    fields: { now, jobs: values(run, ITEMS_PER_ENTRY_MAX) },
  },
  /** Cancels some of the waiting jobs of a task that were accepted up to this log time. */
  cancelJobs: {
    ...newWork,
    recognisedBy: 'writeId',
    fields: { now, task: name, acceptedBy: count, reason, write, audit },
    request: { position: 30 },
  },
  /** Stands for one `fire` for each of these jobs of a deployed task (`batches/commands.ts`). */
  fireJobs: {
    since: 11,
    ...newWork,
    recognisedBy: 'ownId',
    fields: {
      now,
      wall,
      ...deployment,
      jobs: list(struct({ occasion, job: jobSettings, storeFrom: count }), JOBS_PER_BATCH_MAX),
      by,
      agreedWall,
      shift,
    },
    request: {
      position: 31,
      fields: {
        ...deployment,
        jobs: list(struct({ occasion, job: jobSettings }), JOBS_PER_BATCH_MAX),
        by,
      },
    },
  },
  /** Stands for one `submit` for each of these jobs of the task whose run is `spec`. */
  submitJobs: {
    since: 11,
    ...newWork,
    recognisedBy: 'ownId',
    fields: ({ spec }: CommandParts) => ({ now, spec, jobs: submittedJobs, by, agreedWall, shift }),
    // The specification is in the `bytes` of the enclosing message.
    request: { position: 32, fields: { jobs: submittedJobs, by } },
  },
  /** Cancels those of the runs and stored jobs with these whole IDs that are not cancelled yet. */
  cancelRuns: {
    ...newWork,
    since: 11,
    recognisedBy: 'writeId',
    fields: {
      now,
      runs: values(name, ITEMS_PER_ENTRY_MAX),
      /** Unless it is 0, a run stays if a node has one of its modules, or started one after this log time. */
      idleSince: count,
      /** Whether stored jobs are dropped, instead of becoming cancelled runs. */
      dropsJobs: flag,
      reason,
      write,
      audit,
    },
    request: { position: 33 },
  },
  /** Turns the runs of postponed jobs with these numbers back into stored jobs. */
  demote: {
    ...newWork,
    since: 11,
    recognisedBy: 'target',
    fields: { now, runs: values(run, ITEMS_PER_ENTRY_MAX) },
  },
} as const satisfies Record<string, CommandRow>;

type Rows = typeof commands;
type Resolved<F> = Extract<F extends (parts: CommandParts) => infer Built ? Built : F, Fields>;

export type Command = {
  [Type in keyof Rows]: Variant<Type, Resolved<Rows[Type]['fields']>>;
}[keyof Rows];

export type CommandOf<Type extends keyof Rows> = Extract<Command, { type: Type }>;

export function commandShape(parts: CommandParts): UnionShape<Command> {
  const variants = Object.entries<CommandRow>(commands).map(
    ([type, { fields }]) =>
      [type, struct(typeof fields === 'function' ? fields(parts) : fields)] as const,
  );
  return { kind: 'union', variants: Object.fromEntries(variants) };
}
