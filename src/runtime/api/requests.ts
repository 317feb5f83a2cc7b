/** The options and common answers of requests. */
import type { NodeId, RunId } from '../../core/lib/ids.ts';
import type { Change } from '../../records/access.ts';
import type { Json } from '../../core/cell/spec/types.ts';

/** Options for a write that creates a run. */
export interface SubmitOptions extends Pick<WriteOptions, 'isAbandoned'> {
  readonly requestKey?: string;
  readonly signal?: AbortSignal;
  /**
   * Who starts the run, for `startedBy` and the audit log. Each text has at most 200 characters.
   * @default not recorded
   */
  readonly by?: { readonly name: string; readonly address: string; readonly node: string };
}

/** Options for a write that does not create a run. */
export interface WriteOptions {
  /**
   * An idempotency key. Repeating the same operation on the same target with this key, through any
   * node, changes nothing and succeeds as the first request did.
   * @default a generated key; if the write fails with an unknown outcome, the error has the key in
   * `data.requestKey`
   */
  readonly requestKey?: string;
  /**
   * Returns whether the client has hung up. It may then repeat the write elsewhere, so this node
   * no longer applies it on its own side of a partition.
   * @default the client waits for the answer
   */
  readonly isAbandoned?: (() => boolean) | undefined;
  /**
   * Returns the audit entry that commits together with the write. The HTTP server sets it.
   * @param target What the write changes, if the request does not name it in full.
   * @default the write is not audited
   */
  readonly audit?: ((target?: string) => Change) | undefined;
  /**
   * Whether the write is made for an admin. Only an admin may change a trigger that a secret is
   * limited to, and only a trigger that an admin has added gets such a secret.
   * @default true
   */
  readonly isAdmin?: boolean;
}

/**
 * Warns that a write has not reached the nodes on the other side of a partition, so they may keep
 * running the affected work.
 */
export interface PartitionWarning {
  readonly nodes: readonly { readonly nodeId: NodeId; readonly name: string }[];
  readonly message: string;
}

/** The response to a write. `warning` is set only during a partition. */
export type Warned<T> = T & { readonly warning?: PartitionWarning };

/**
 * The response to a pause or resume. `changed` is false if the target was already in the requested
 * state.
 */
export type Paused<T> = T & { readonly changed: boolean; readonly warning?: PartitionWarning };

/** A row of a replicated table. */
export interface RowView {
  readonly table: string;
  readonly key: string;
  /** Distinguishes rows that share a key because each side of a partition created one. */
  readonly id: string;
  /**
   * When the row was created, in Unix milliseconds; 0 if it was migrated from a version that did
   * not record this.
   */
  readonly createdAt: number;
  readonly value: Json;
  /** The values of concurrent edits that lost a merge. The next write clears them. */
  readonly conflicts: readonly Json[];
}

/** Options for a write to a replicated table. */
export interface RowOptions extends WriteOptions {
  /** Selects one row by ID when a merge has left the key with several rows. */
  readonly row?: string;
}

/** The response to submitting a run. */
export interface SubmitAnswer {
  readonly runId: RunId;
  /** The request key that was passed, or the generated one. */
  readonly requestKey: string;
  /** Whether the run already existed because it had been submitted with the same key. */
  readonly duplicate: boolean;
}

/** Options for a read. */
export interface ReadOptions {
  /**
   * `local` reads this node's state, which is fast but may be slightly stale. `strong` returns the
   * current state, at the cost of a round trip to the leader and a quorum.
   * @default 'local'
   */
  readonly consistency?: 'local' | 'strong';
  /**
   * Whether `run`, `moduleOf` and `results` mark the output values that no reachable node has with
   * `valuesUnavailable`, instead of failing with BLOB_NOT_FOUND.
   * @default false
   */
  readonly partial?: boolean;
  readonly signal?: AbortSignal;
}

export interface ModuleReadOptions extends ReadOptions {
  /**
   * Whether `requiresAdvice` may be left out. For an item, it takes a pass over the whole `foreach`.
   * @default false
   */
  readonly skipsAdvice?: boolean;
}
