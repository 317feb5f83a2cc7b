/** The phases of runs and modules, and the events that applying a command emits. */
import type { CellId, Cid, Fence, NodeId, RunId, RunNumber, SessionId } from '../../lib/ids.ts';
import type { RunningClaim } from './commands.ts';

export type RunPhase = (typeof runPhases)[number];
export const runPhases = [
  'queued',
  'running',
  'paused',
  'succeeded',
  'failed',
  'cancelled',
] as const;
/**
 * The phase of a module. `expanded` means that it has a `foreach` and its items are in progress.
 */
export type ModulePhase = (typeof modulePhases)[number];
export const modulePhases = [
  'waiting',
  'ready',
  'claimed',
  'expanded',
  'succeeded',
  'failed',
  'skipped',
  'cancelled',
] as const;

/** Says which run has changed, and when. */
interface RunChange {
  readonly run: RunNumber;
  readonly runId: RunId;
  readonly at: number;
}

/**
 * A change caused by a log entry, for the planner, watchers and workers. The log alone determines
 * the events and their order.
 */
export type CellEvent =
  /** With `wasStored`, the run is that of a stored job, which `jobStored` has announced. */
  | (RunChange & { readonly type: 'runSubmitted'; readonly wasStored?: true })
  /** A job was accepted or imported as a record. It is not among the runs. */
  | (RunChange & { readonly type: 'jobStored' })
  /** The run of a postponed job has become a record again. */
  | (RunChange & { readonly type: 'runDemoted' })
  /** A stored job has gone without becoming a run. `removed` means that another cell has ended it. */
  | (RunChange & { readonly type: 'jobDropped'; readonly why: 'cancelled' | 'removed' })
  | (RunChange & { readonly type: 'runFinal'; readonly phase: RunPhase })
  | (RunChange & {
      readonly type: 'module';
      readonly module: number;
      readonly phase: ModulePhase;
      readonly fence: Fence;
      readonly session: SessionId;
      readonly attempt: number;
      /**
       * Why the module is in this phase, such as a retry or a lost node, or ''. Pass it through
       * `shownNote` for display.
       */
      readonly note: string;
    })
  /**
   * A `foreach` module has expanded into `count` items, starting at position `first`. The items are
   * ready, and no separate `module` events announce that.
   */
  | (RunChange & {
      readonly type: 'expanded';
      readonly module: number;
      readonly first: number;
      readonly count: number;
    })
  /** A claim has ended without a result, and its worker must stop the execution. */
  | (RunningClaim & {
      readonly type: 'claimEnded';
      readonly session: SessionId;
      readonly why: 'cancelled' | 'superseded' | 'timeout' | 'released';
    })
  | { readonly type: 'sessionOpened'; readonly session: SessionId; readonly node: NodeId }
  | {
      readonly type: 'sessionClosed';
      readonly session: SessionId;
      readonly node: NodeId;
      readonly reason: string;
    }
  /**
   * A run was removed. `asked` is true if a user removed it early. Only in that case does `blobs`
   * list the files that the run's modules produced.
   */
  | {
      readonly type: 'runRetired';
      readonly run: RunNumber;
      readonly runId: RunId;
      readonly submittedAt: number;
      readonly asked: boolean;
      readonly blobs: readonly { readonly cid: Cid; readonly tree: boolean }[];
    }
  | { readonly type: 'nodeDrain'; readonly node: NodeId; readonly on: boolean }
  | (RunChange & { readonly type: 'runPaused'; readonly on: boolean })
  | { readonly type: 'queuePaused'; readonly on: boolean; readonly at: number }
  /** Some tasks may have been paused or resumed. */
  | { readonly type: 'taskPauses'; readonly at: number }
  /** A run is no longer waiting for other runs of its concurrency group. */
  | (RunChange & { readonly type: 'runTurn' })
  /** A run has begun to stream, some of its files were delivered, or its client has reported. */
  | (RunChange & { readonly type: 'streamed' })
  /** A merge has added or changed a run. The run may be in any phase. */
  | {
      readonly type: 'runAdopted';
      readonly run: RunNumber;
      /** The ID that the run had, if it has lost that to an earlier run. */
      readonly lostId?: RunId;
    }
  /**
   * The diverged cells or the order of a group have changed, so waiting modules may have become
   * claimable.
   */
  | { readonly type: 'rivals'; readonly at: number }
  /**
   * If `on`, a hedge was claimed with this fence. Otherwise the execution with this fence has
   * ended, and the module's other execution continues.
   */
  | (RunChange & {
      readonly type: 'hedge';
      readonly module: number;
      readonly on: boolean;
      readonly fence: Fence;
      readonly session: SessionId;
      readonly note: string;
    })
  /** A checkpoint of a module was recorded. */
  | { readonly type: 'checkpointed'; readonly run: RunNumber; readonly module: number }
  /**
   * A claim has released its resources, because its execution has finished and is only waiting
   * for its files to be replicated.
   */
  | (RunningClaim & { readonly type: 'awaitingCopies' })
  /** This cell has closed, and its nodes join the merge target `senior`. */
  | { readonly type: 'closed'; readonly senior: CellId };
