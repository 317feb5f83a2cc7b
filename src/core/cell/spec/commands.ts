/**
 * What an entry of the log asks the cell to do. Each command is declared once: its type follows from that, and so do its
 * bytes (`protocol/command-codec.ts`). `now` is the wall clock of the leader that proposed it, in ms.
 *
 * Commands are numbered in this order, and their fields are written in theirs: a new command goes to the end, and a new
 * field to the end of its command, as `added(…)`. Both are proposed only when the level of the cell allows it.
 */
import type { Capabilities } from '../../../records/capabilities.ts';
import {
  added,
  choice,
  flag,
  list,
  number,
  struct,
  text,
  union,
  values,
  whole,
  type ByHandShape,
  type Infer,
} from '../../../records/shape.ts';
import type { CellId, Fence, MemberId, NodeId, RunNumber, SessionId } from '../../lib/ids.ts';
import {
  ITEMS_PER_ENTRY_MAX,
  MODULES_PER_RUN_MAX,
  NAME_LENGTH_MAX,
  ROW_VALUE_LENGTH_MAX,
} from './limits.ts';
import type { FilesRef, Outcome, RunSpec } from './run-types.ts';

/** Characters of a reason that somebody gave; the cell keeps fewer. */
const REASON_LENGTH_MAX = 4096;

const count = whole(0, Number.MAX_SAFE_INTEGER);
const time = number(-Infinity, Infinity);
const name = text(NAME_LENGTH_MAX);
const reason = text(REASON_LENGTH_MAX);
const node = text<NodeId>(NAME_LENGTH_MAX);
const cell = text<CellId>(NAME_LENGTH_MAX);
const run = whole<RunNumber>(0, Number.MAX_SAFE_INTEGER);
const session = whole<SessionId>(0, Number.MAX_SAFE_INTEGER);
/** Identifies a write, so that a resent copy is applied only once (`writes.ts`). */
const write = added(5, name);
/** An older node works for the cell, so the run gets idempotency keys that such a node can compute. */
const legacyKeys = added(5, flag);

/** A claim of a module under its fence, which names one execution. */
export interface RunningClaim {
  readonly run: RunNumber;
  readonly module: number;
  readonly fence: Fence;
}

/** A module that is to be claimed by a session. */
export interface ClaimItem {
  readonly run: RunNumber;
  readonly module: number;
  readonly session: SessionId;
}

/** The result of an execution, on its way into the log. */
export interface ResultItem {
  readonly run: RunNumber;
  readonly module: number;
  readonly generation: number;
  readonly fence: Fence;
  /** Hash of what it worked on, so that a result of other inputs is refused. */
  readonly inputsHash: string;
  readonly outcome: Outcome;
  /** Nodes that have all files of the outcome on their disks, synced. @default none */
  readonly holders?: readonly NodeId[];
  /** Nodes that were asked for a copy and had no room, or did not make it in time. @default none */
  readonly unable?: readonly NodeId[];
}

/** The files that a module left in this generation are lost: no node has them any more. */
export interface LostItem {
  readonly run: RunNumber;
  readonly module: number;
  readonly generation: number;
}

/** The files that a module left in this generation are on the disk of this node, or not any more. */
const holderItem = struct({ run, module: count, generation: count, node, on: flag });
export type HolderItem = Infer<typeof holderItem>;

/**
 * Why a claim ends without a result. `declined`: the node had no room for it. `released`: the node handed it back, for example
 * since it leaves. `lost`: contact with the node was lost, which counts as a loss. `timeout`: no result came in time.
 */
const releaseReason = choice('declined', 'released', 'lost', 'timeout');
export type ReleaseReason = Infer<typeof releaseReason>;

/** The answer to the condition of one module, which holds while what the module needs is what it was evaluated with. */
const decision = (bytes: ByHandShape<Uint8Array>) =>
  struct({
    run,
    module: count,
    inputsHash: name,
    /** Bits: the standings of its needs under which it is executed (`conditions.ts`). */
    under: count,
    /** The same of each item, where they differ; empty: all as the module. */
    items: bytes,
    /** Why it could not be evaluated, or ''. The module fails then. */
    problem: reason,
  });
export type Decision = Infer<ReturnType<typeof decision>>;

/** What commands hold besides plain fields, and what is written by hand since it passes with every module. */
export interface CommandParts {
  readonly bytes: ByHandShape<Uint8Array>;
  readonly capabilities: ByHandShape<Capabilities>;
  readonly claim: ByHandShape<RunningClaim>;
  readonly claims: ByHandShape<readonly ClaimItem[]>;
  readonly files: ByHandShape<FilesRef>;
  readonly lost: ByHandShape<readonly LostItem[]>;
  readonly results: ByHandShape<readonly ResultItem[]>;
  readonly running: ByHandShape<readonly RunningClaim[]>;
  readonly spec: ByHandShape<RunSpec>;
}

export type Command = Infer<ReturnType<typeof commandShape>>;

export function commandShape(parts: CommandParts) {
  const { bytes, capabilities, claim, claims, files, lost, results, running, spec } = parts;
  return union({
    /** The first entry of each log: it founds the cell. */
    genesis: struct({ cellId: cell, clusterName: name, createdAt: time, founder: node }),
    /** A node begins to take part in the work. Its earlier session ends. */
    sessionOpen: struct({
      now: time,
      node,
      /** The disk that has its log, '' for a node that never votes. */
      member: text<MemberId | ''>(NAME_LENGTH_MAX),
      bootId: name,
      name,
      capabilities,
      /** Claims from an earlier session of the same process that the node still executes. */
      running,
      write,
    }),
    /** A node takes part no more, so that others get what it had claimed. */
    sessionExpire: struct({
      now: time,
      session,
      reason: choice('silent', 'socket', 'left', 'superseded'),
    }),
    /** A new run, unless there is one with this request key. */
    submit: struct({ now: time, requestKey: name, spec, legacyKeys }),
    /**
     * A part of a Submit that is too large for one entry: `bytes` is a piece of its encoding. The last part makes the
     * run.
     */
    submitPart: struct({
      now: time,
      requestKey: name,
      part: count,
      parts: count,
      bytes,
      legacyKeys,
    }),
    /** Ends a run, and with it all that it executes. */
    cancel: struct({ now: time, run, reason, write }),
    /** Gives modules to sessions. Each claim gets a fence, or 0 when it is refused. */
    claimBatch: struct({ now: time, claims }),
    /** Ends claims that have no result. */
    release: struct({ now: time, reason: releaseReason, claims: running }),
    /** Records what executions came to. `jitter`, in [0, 1), spreads the waits before their retries. */
    results: struct({ now: time, jitter: time, items: results }),
    /** `on`: the node gets no new work, until it is off. */
    nodeDrain: struct({ now: time, node, on: flag, write }),
    /** Forgets finished runs, which are too old or too many. */
    retire: struct({ now: time, runs: values(run, ITEMS_PER_ENTRY_MAX) }),
    /** Ends this cell, whose nodes then join `senior`. Refused while it has a run that the senior one has not. */
    close: struct({
      now: time,
      senior: cell,
      /** The senior one has all runs as they were after this entry. @default there are none */
      upTo: added(3, count),
      /** The nodes that could lead the senior cell. A node that continues from this log waits for them. */
      seniorNodes: added(5, values(node, ITEMS_PER_ENTRY_MAX)),
    }),
    /** `on`: no more modules of this run are claimed, until it is off. */
    runPause: struct({ now: time, run, on: flag, reason, write }),
    /** `on`: no more modules of any run are claimed, until it is off. */
    queuePause: struct({ now: time, on: flag, reason, write }),
    /** Gives claimed modules to a second session each, on another node (`hedges.ts`). Answered as a ClaimBatch. */
    hedgeBatch: struct({ now: time, claims }),
    /** Takes over results of earlier runs, for ready modules that would do the same work on the node of that session. */
    reuse: struct({ now: time, claims }),
    /**
     * Runs a finished run again, as a new one. `failedOnly`: results of modules that succeeded are taken over. `modules`:
     * so are they here, but for those of the modules at these positions and of all that need them. Answered as a Submit.
     */
    rerun: struct({
      now: time,
      requestKey: name,
      run,
      failedOnly: flag,
      modules: added(0, values(count, MODULES_PER_RUN_MAX), []),
      legacyKeys,
    }),
    /** Notes copies of files that were made after a result was recorded, or that are gone. */
    holders: struct({ now: time, items: list(holderItem, ITEMS_PER_ENTRY_MAX) }),
    /** Runs modules again, in the next generation, whose files are lost and still needed. */
    invalidate: struct({ now: time, items: lost }),
    /** Records what an execution has in its checkpoint folder. Only the newest checkpoint of a module is kept. */
    checkpoint: struct({ now: time, claim, inputsHash: name, files }),
    /**
     * These claims of the session have been executed, and their results wait for copies of their files: `awaitingCopies`
     * in the state. In the log this command is called `committing`; Raft's commits are something else.
     */
    committing: struct({
      now: time,
      session,
      fences: values(whole<Fence>(0, Number.MAX_SAFE_INTEGER), ITEMS_PER_ENTRY_MAX),
    }),
    /** Every member understands this `LEVEL`: from here on the log may hold what came with it. */
    level: struct({ now: time, level: count }),
    /** Forgets a finished run before its time, since somebody asked for it. */
    remove: struct({ now: time, run, write }),
    /** What conditions came to that also read results and outputs. */
    decide: struct({ now: time, items: list(decision(bytes), ITEMS_PER_ENTRY_MAX) }),
    /** Another cell, which has runs of this one, has ended; or what it had given away has. */
    rival: struct({ now: time, cell, to: choice('over', 'gone'), write }),
    /** Somebody has seen that a node is off, which could lead another cell. `by`: who says so, or what. */
    vouch: struct({ now: time, node, by: reason, write }),
    /** Goes on with the runs that were left to another cell, since somebody says that it is gone for good. */
    insist: struct({ now: time, write }),
    /** A senior cell takes this one in, and nothing new is begun until it closes; '' when that came to nothing. */
    move: struct({ now: time, senior: text<CellId | ''>(NAME_LENGTH_MAX), write }),
    /** A part of what another cell has (`import.ts`). The last one makes it take effect. */
    adopt: struct({ now: time, cell, key: name, part: count, parts: count, bytes }),
    /** Writes a row of a replicated table. `row` names one of several rows of the key, and is usually ''. */
    put: struct({
      now: time,
      table: name,
      key: name,
      row: name,
      value: text(ROW_VALUE_LENGTH_MAX),
      write,
    }),
    /** Deletes the rows of a key in a replicated table, or only `row` if that is not ''. */
    delete: struct({ now: time, table: name, key: name, row: name, write }),
  });
}
