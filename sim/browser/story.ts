/**
 * A story is the complete input of a browser simulation: the seed, the nodes and the user's
 * actions. Replaying a story always produces the same events.
 */
import type { ScriptAction } from '../own-pipeline/script.ts';

export interface Machine {
  readonly name: string;
  /** Number of CPU slots. */
  readonly slots: number;
}

/** A user action. Nodes are identified by index, or as `leader`, `follower` or `all`. */
export type Action =
  | ScriptAction
  /** Submits one of the story's pipelines by name. */
  | { readonly type: 'submit'; readonly work: string };

export interface TimedAction {
  /** Whole virtual ms since the cluster formed. */
  readonly atMs: number;
  readonly action: Action;
}

export interface Story {
  readonly seed: string;
  readonly machines: readonly Machine[];
  /**
   * Indexes of the nodes that start before the others, and so are the first to become voters. The
   * first node in the list becomes the leader.
   * @default random
   */
  readonly first?: readonly number[];
  /**
   * Indexes of the nodes that are down at the start and have never joined.
   * @default none
   */
  readonly away?: readonly number[];
  /** The user's actions in chronological order. */
  readonly deeds: readonly TimedAction[];
}
