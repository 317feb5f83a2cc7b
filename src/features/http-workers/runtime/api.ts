/**
 * The operations of HTTP workers, which any node offers as `NodeRuntime.httpWorkers`. Every call is
 * safe to repeat, through the same node or another one. None calls back synchronously. Each can fail
 * with NO_LEADER, NO_QUORUM, NODE_STOPPING or REQUEST_INVALID.
 */
import type { FilesRef, Json, OutputSpec } from '../../../core/cell/spec/types.ts';
import type { Cid, RunId } from '../../../core/lib/ids.ts';
import type { ErrorCode, SkeinError } from '../../../errors.ts';
import type { Execution } from '../../../ports/executor.ts';
import type { WriteOptions } from '../../../runtime/api/requests.ts';

export type Done<T = void> = (error: SkeinError | undefined, value?: T) => void;

export interface WorkerRegistration {
  /** The worker's ID (`WORKER_NAME`). Registering it again replaces the settings and keeps the claims. */
  readonly id: string;
  /** @default all types */
  readonly types?: readonly string[];
  readonly labels?: Readonly<Record<string, string>>;
  /** @default 1 */
  readonly slots?: number;
  /** @default one CPU for each slot */
  readonly cpu?: number;
  /**
   * Memory in bytes.
   * @default none, so the worker gets no module that requires memory
   */
  readonly memory?: number;
  /** @default WORKER_SILENCE_MS */
  readonly silenceMs?: number;
  /** Set for a client whose results are matched with `findClaim`. */
  readonly sendsNoFence?: boolean;
  /** Anything that the client wants to read back. */
  readonly metadata?: Json;
}

/** A live claim. */
export interface ClaimSummary {
  /** An opaque, URL-safe handle that stays valid through leader changes and merges. */
  readonly id: string;
  readonly runId: RunId;
  /** The module's name, such as `encode` or `encode[3]`. */
  readonly module: string;
  /** The display name of a `foreach` item, if it has one. */
  readonly title?: string;
  readonly type: string;
  /** When the claim was granted, in Unix milliseconds. */
  readonly claimedAt: number;
}

export interface WorkerView extends Required<WorkerRegistration> {
  /** The name that was given to `as` when the worker registered, or ''. */
  readonly owner: string;
  /** In Unix milliseconds. */
  readonly registeredAt: number;
  /** A new leader counts every worker as alive for one silence limit. */
  readonly isAlive: boolean;
  /** In Unix milliseconds, or null if the worker has not contacted the current leader. */
  readonly lastSeenAt: number | null;
  readonly isPolling: boolean;
  readonly claims: readonly ClaimSummary[];
}

export interface PollRequest {
  readonly worker: string;
  /** A poll with the key of an earlier one gets the same claim, for as long as that is live. */
  readonly key?: string;
  /** The IDs of all claims that the worker is working on. Its older claims are requeued. */
  readonly holding?: readonly string[];
  /** How long to wait for work, from 0 to `POLL_MS_MAX`. */
  readonly waitMs: number;
}

export interface Poll {
  /**
   * Call this if the client has gone, or the reply could not be written. Before `done` it withdraws
   * the poll, and `done` is never called. After `done` it requeues the claim without counting a loss.
   */
  abandon(): void;
}

/** Everything that a worker needs to run a module once. */
export interface Claim extends ClaimSummary {
  readonly worker: string;
  readonly silenceMs: number;
  /**
   * The execution as a node's executor would get it. Its `inputs` and the file of its `item` are
   * listed, but their content is on this node only after `NodeRuntime.blobs.fetch`.
   */
  readonly execution: Execution;
}

export interface ProgressReport {
  /** From 0 to 1. */
  readonly fraction?: number;
  readonly message?: string;
  /** Lines to append to the module's log, of which the last `LOG_LENGTH_PER_CALL_MAX` characters count. */
  readonly log?: readonly string[];
}

export interface ProgressReply {
  /** Whether the claim has ended, so that the worker should stop. */
  readonly cancelled: boolean;
  /** Why the claim has ended, or ''. */
  readonly reason: string;
}

export interface Completion extends Pick<ProgressReport, 'log'> {
  readonly values?: Readonly<Record<string, Json>>;
  /** The files of each declared output. This node must have stored and synced all their blobs. */
  readonly files?: Readonly<Record<string, FilesRef>>;
}

export interface Failure extends Completion {
  readonly message: string;
  /**
   * INPUT_MISSING and OUTPUT_LOST requeue the module without counting an attempt.
   * @default MODULE_EXIT with an exit code, and otherwise MODULE_THREW
   */
  readonly code?: ErrorCode;
  /** An exit code from 1 to 255, for `retry.only` and `retry.never`. */
  readonly exitCode?: number;
}

export interface ResultReply {
  /**
   * How the execution was recorded. A completion is recorded as `failed` if it lacks a declared
   * output, or has invalid values.
   */
  readonly recorded: 'succeeded' | 'failed';
}

export interface HttpWorkersApi {
  /**
   * Returns the same operations for the holder of a worker's token. It owns the workers that it
   * registers, and any other worker or claim fails with WORKER_FORBIDDEN.
   * @param owner The name of the token, or '' for a caller who may act for all workers.
   * @param options Has the audit entry of a registration or a removal.
   */
  as(owner: string, options?: WriteOptions): HttpWorkersApi;
  /** Fails with LIMIT_EXCEEDED if there are `WORKERS_MAX` workers. */
  register(registration: WorkerRegistration, done: Done<WorkerView>): void;
  /** Fails with WORKER_NOT_FOUND, like `get`, `remove` and `poll`. */
  heartbeat(worker: string, done: Done<WorkerView>): void;
  get(worker: string, done: Done<WorkerView>): void;
  /** Lists the workers, sorted by ID. */
  list(done: Done<readonly WorkerView[]>): void;
  /** Deletes a registration, and requeues its claims without counting a loss. */
  remove(worker: string, done: Done): void;
  /** Like `remove`, but a repeat with the same key succeeds and changes nothing. */
  removeOnce(worker: string, requestKey: string, done: Done): void;
  /** Waits for a claim. `done` receives null if there is none in time. */
  poll(request: PollRequest, done: Done<Claim | null>): Poll;
  /**
   * Returns a claim whose result would still count. Fails with CLAIM_NOT_FOUND, CLAIM_STALE, or
   * INPUT_MISSING while its inputs are unavailable.
   */
  claim(claim: string, done: Done<Claim>): void;
  /** Fails with CLAIM_NOT_FOUND only if the ID is malformed. An ended claim is `cancelled`. */
  progress(claim: string, report: ProgressReport, done: Done<ProgressReply>): void;
  /** Returns the declared outputs of such a claim, which needs none of its inputs. */
  outputs(claim: string, done: Done<readonly OutputSpec[]>): void;
  /** Returns a text, valid on every node, which proves that a blob was uploaded for a claim. */
  receiptFor(claim: string, cid: string): string;
  isReceipt(claim: string, cid: string, receipt: string): boolean;
  /** Copies an uploaded blob to a second node if one takes it, so that it outlives this node. */
  copyUpload(cid: Cid, size: number, done: Done): void;
  /** Fails with CLAIM_STALE if the result does not count, or differs from the recorded one. */
  complete(claim: string, completion: Completion, done: Done<ResultReply>): void;
  fail(claim: string, failure: Failure, done: Done<ResultReply>): void;
  /**
   * Returns the ID of a worker's latest claim on a module, live or ended. Without `worker`, it is the
   * module's latest claim, or REQUEST_INVALID if several workers have claimed the module. It also
   * fails with RUN_NOT_FOUND, MODULE_NOT_FOUND or CLAIM_NOT_FOUND.
   */
  findClaim(
    of: { readonly worker?: string; readonly run: string; readonly module: string },
    done: Done<string>,
  ): void;
}
