/** The phases of runs and modules, and the events that applying a command emits. */
import type { CellId, Cid, Fence, NodeId, RunId, RunNumber, SessionId } from '../../lib/ids.ts';

export type RunPhase = 'queued' | 'running' | 'paused' | 'succeeded' | 'failed' | 'cancelled';
/** Where a module stands. `expanded`: it has a `foreach`, and its items are being executed. */
export type ModulePhase =
  | 'waiting'
  | 'ready'
  | 'claimed'
  | 'expanded'
  | 'succeeded'
  | 'failed'
  | 'skipped'
  | 'cancelled';

/**
 * What an entry has changed, for the planner, for watchers and for workers. The log alone decides which events there
 * are, and in which order.
 */
export type CellEvent =
  | {
      readonly type: 'runSubmitted';
      readonly run: RunNumber;
      readonly runId: RunId;
      readonly at: number;
    }
  | {
      readonly type: 'runFinal';
      readonly run: RunNumber;
      readonly runId: RunId;
      readonly phase: RunPhase;
      readonly at: number;
    }
  | {
      readonly type: 'module';
      readonly run: RunNumber;
      readonly runId: RunId;
      readonly module: number;
      readonly phase: ModulePhase;
      readonly fence: Fence;
      readonly session: SessionId;
      readonly attempt: number;
      readonly at: number;
      /** Says in words why the module is in this phase, where the phase alone does not: a retry, a lost node. */
      readonly note: string;
    }
  /**
   * A module with `foreach` has its items: the `count` modules from position `first` on. They are ready, without an
   * event of their own.
   */
  | {
      readonly type: 'expanded';
      readonly run: RunNumber;
      readonly runId: RunId;
      readonly module: number;
      readonly first: number;
      readonly count: number;
      readonly at: number;
    }
  /** A claim has ended without a result, and its worker is to stop the execution. */
  | {
      readonly type: 'claimEnded';
      readonly run: RunNumber;
      readonly module: number;
      readonly fence: Fence;
      readonly session: SessionId;
      readonly why: 'cancelled' | 'superseded' | 'timeout' | 'released';
    }
  | { readonly type: 'sessionOpened'; readonly session: SessionId; readonly node: NodeId }
  | {
      readonly type: 'sessionClosed';
      readonly session: SessionId;
      readonly node: NodeId;
      readonly reason: string;
    }
  /**
   * The run is forgotten. `asked`: somebody removed it before its time. `blobs`: files that its modules had left, which are
   * only named in that case.
   */
  | {
      readonly type: 'runRetired';
      readonly run: RunNumber;
      readonly runId: RunId;
      readonly asked: boolean;
      readonly blobs: readonly { readonly cid: Cid; readonly tree: boolean }[];
    }
  | { readonly type: 'nodeDrain'; readonly node: NodeId; readonly on: boolean }
  | {
      readonly type: 'runPaused';
      readonly run: RunNumber;
      readonly runId: RunId;
      readonly on: boolean;
      readonly at: number;
    }
  | { readonly type: 'queuePaused'; readonly on: boolean; readonly at: number }
  /** Nothing is left of the runs of its group that it waited for. */
  | {
      readonly type: 'runTurn';
      readonly run: RunNumber;
      readonly runId: RunId;
      readonly at: number;
    }
  /** Another cell has told what became of this run there: it may be new here, or in any phase. */
  | { readonly type: 'runAdopted'; readonly run: RunNumber }
  /** What other cells may still execute is not what it was, and so what waits for them here. */
  | { readonly type: 'rivals'; readonly at: number }
  /**
   * `on`: a hedge was claimed under this fence. Else the execution under this fence, one of two, has ended, and the
   * other goes on.
   */
  | {
      readonly type: 'hedge';
      readonly run: RunNumber;
      readonly runId: RunId;
      readonly module: number;
      readonly on: boolean;
      readonly fence: Fence;
      readonly session: SessionId;
      readonly at: number;
      readonly note: string;
    }
  /** A checkpoint of a module was recorded. */
  | { readonly type: 'checkpointed'; readonly run: RunNumber; readonly module: number }
  /** A claim has given its room back, since its execution is over and only copies of its files are awaited. */
  | {
      readonly type: 'awaitingCopies';
      readonly run: RunNumber;
      readonly module: number;
      readonly fence: Fence;
    }
  /** This cell has ended, and its nodes join `senior`. */
  | { readonly type: 'closed'; readonly senior: CellId };
