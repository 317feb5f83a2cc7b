/** The events that a client can watch. */
import type { Fence, NodeId, RunId } from '../../core/lib/ids.ts';
import type { RunPhase } from '../../core/cell/spec/types.ts';
import type { ModulePhaseShown } from './runs.ts';

/** A change to a run or to one of its modules. */
export interface RunEvent {
  /**
   * Increases with each event within a cell. Event streams use this number as the event ID, so a
   * client can resume after it.
   */
  readonly sequence: number;
  /** When the event occurred, in Unix milliseconds. */
  readonly at: number;
  /**
   * `copy` means that a hedged execution started, or that one of two executions ended while the
   * other continues; `note` has the details.
   */
  readonly type: 'run' | 'module' | 'copy';
  readonly runId: RunId;
  readonly runName: string;
  readonly phase: RunPhase | ModulePhaseShown;
  /** The module name; '' for run events. */
  readonly module: string;
  /**
   * The display name of a `foreach` item, such as `test (linux, 3.10)`.
   * @default the module name
   */
  readonly title?: string;
  readonly node: string;
  readonly attempt: number;
  readonly fence: Fence;
  readonly durationMs: number;
  readonly note: string;
  /** Whether the event ends an execution that produced log output. */
  readonly printed: boolean;
  /** Set if the module's result has a summary. */
  readonly hasSummary?: true;
  /** Set while the module waits for an approval, an event or a duration. */
  readonly waitsFor?: 'approval' | 'event' | 'duration';
  /**
   * Set when a `foreach` module has just been expanded: the number of items created. The items
   * (`NAME[0]`, `NAME[1]`, …) are now ready modules of the run. Null for all other events.
   */
  readonly items: number | null;
}

/** A change to the cluster's nodes, leader, voters or queue. */
export interface ClusterEvent {
  /**
   * The event's sequence number. Cluster events and run events are numbered by the same counter.
   */
  readonly sequence: number;
  /** When the event occurred, in Unix milliseconds. */
  readonly at: number;
  readonly type: 'node' | 'cell' | 'queue';
  /**
   * What changed. Node events: `came` (joined or rejoined), `left`, `lost`, `drained` and
   * `undrained`. Cell events: `leads` (new leader) and `voters` (new set of voters). Queue events:
   * `paused` and `resumed`.
   */
  readonly change: (typeof clusterChanges)[number];
  /** The names of the affected nodes; empty for queue events. */
  readonly nodes: readonly string[];
  readonly nodeIds: readonly NodeId[];
  /** The reason for pausing the queue; otherwise ''. */
  readonly note: string;
}

export const clusterChanges = [
  'came',
  'left',
  'lost',
  'drained',
  'undrained',
  'leads',
  'voters',
  'paused',
  'resumed',
] as const;
