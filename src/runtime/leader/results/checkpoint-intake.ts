/**
 * Records the checkpoints of running modules. A checkpoint replaces the previous one only when it
 * would survive the loss of its node, so the leader first has another node copy it. Of the
 * checkpoints that arrive meanwhile, only the newest is copied next.
 *
 * When an execution ends, its last checkpoint is recorded immediately, because its node still has
 * the files and the next attempt is about to start. The exception is a leaving node, which may be
 * gone before a large checkpoint is copied. Its modules are requeued only after a short wait for the
 * copy. For a temporary node, that wait may last as long as its hand-over.
 */
import { isTemporary } from '../../../core/cell/rules/joined-nodes.ts';
import { liveFences, moduleName } from '../../../core/cell/state/accessors.ts';
import { blobsOf } from '../../../core/cell/spec/files/files.ts';
import { moduleAt, type Checkpoint } from '../../../core/cell/state/state.ts';
import type { ResultItem, RunningClaim } from '../../../core/cell/spec/types.ts';
import type { Fence, NodeId, RunNumber } from '../../../core/lib/ids.ts';
import type { WorkMessage } from '../../../protocol/messages.ts';
import type { CopiesInit } from '../copies/copies-init.ts';
import { copyToAny, type CopyToAnyRequest } from '../../blobs/copy-to-any.ts';
import {
  HAND_OVER_NOW_MS,
  TEMPORARY_HAND_OVER_MS,
  CHECKPOINT_COPIES_MAX,
} from '../../blobs/limits.ts';
import { run as runFlow } from '../../flow.ts';

type Checkpointed = Extract<WorkMessage, { type: 'checkpoint' }>;

/**
 * How many nodes are asked, one after another, to copy a checkpoint. If all fail, the checkpoint is
 * recorded with only the original copy.
 */
const ASKED_FOR_ONE_MAX = 3;

export interface CheckpointIntakeInit extends CopiesInit {
  /** Returns the nodes other than `node` that could store a copy, in the order in which to ask. */
  readonly couldKeep: (node: NodeId, checkpoint: CheckpointOf) => readonly NodeId[];
}

/** The module that a checkpoint belongs to, and its size in bytes. */
export interface CheckpointOf {
  readonly run: RunNumber;
  readonly module: number;
  readonly size: number;
}

interface Pending {
  readonly from: NodeId;
  /** The checkpoint that is being copied. */
  readonly copied: Checkpointed;
  /** The newest checkpoint that has arrived since the copy was queued. */
  newer: Checkpointed | undefined;
  /** Cancels the copy request; undefined while the checkpoint is still queued. */
  giveUp: (() => void) | undefined;
  /** The time until which the execution's result waits for the copy, in monotonic ms. */
  heldUntil?: number | undefined;
}

export class CheckpointIntake {
  readonly #init: CheckpointIntakeInit;
  /** Unrecorded checkpoints by execution, in the order in which they are copied. */
  readonly #pending = new Map<Fence, Pending>();
  /** The stopped executions of temporary nodes whose results have been held. */
  readonly #held = new Map<Fence, { readonly from: NodeId; readonly claim: RunningClaim }>();
  #asked = 0;

  constructor(init: CheckpointIntakeInit) {
    this.#init = init;
  }

  stop(): void {
    for (const { giveUp } of this.#pending.values()) giveUp?.();
    this.#pending.clear();
  }

  came(from: NodeId, message: Checkpointed): void {
    // Ignore duplicates. Workers resend a checkpoint after a leader change, because it may not have
    // been recorded.
    if (!this.#isLive(message) || this.#earlier(message)?.files.cid === message.files.cid) return;
    const { fence } = message.claim;
    const pending = this.#pending.get(fence);
    if (pending !== undefined) {
      pending.newer = message;
      return;
    }
    this.#pending.set(fence, { from, copied: message, newer: undefined, giveUp: undefined });
    this.#askNext();
  }

  /**
   * Whether to leave results unanswered, so that their node sends them again. That applies if they
   * only requeue the modules of a stopping node, whose checkpoints are still being copied.
   */
  holds(from: NodeId, items: readonly ResultItem[]): boolean {
    if (items.some(({ outcome }) => outcome.error?.code !== 'NODE_STOPPING')) return false;
    const now = this.#init.context.now();
    const copying = items.flatMap(({ fence }) => this.#pending.get(fence) ?? []);
    if (copying.length === 0) return false;
    const leavesForGood = isTemporary(this.#init.state(), from);
    if (leavesForGood)
      for (const { run, module, fence } of items)
        this.#held.set(fence, { from, claim: { run, module, fence } });
    const waitMs = leavesForGood ? TEMPORARY_HAND_OVER_MS : HAND_OVER_NOW_MS;
    for (const pending of copying) pending.heldUntil ??= now + waitMs;
    return copying.some(({ heldUntil = 0 }) => now < heldUntil);
  }

  /** Whether a temporary node has stopped this execution, and its result has been held. */
  isHeld(fence: Fence): boolean {
    return this.#held.has(fence);
  }

  /** Returns the claims that a temporary node still has only because their results were held. */
  heldClaims(node: NodeId): RunningClaim[] {
    return [...this.#held.values()]
      .filter((held) => held.from === node && this.#isLive(held))
      .map(({ claim }) => claim);
  }

  /** Counts the checkpoints for which a leaving node has to stay. */
  handOver(node: NodeId): number {
    return [...this.#pending.values()].filter(
      ({ from, heldUntil }) => from === node && heldUntil !== undefined,
    ).length;
  }

  /**
   * Records the last checkpoints of executions that have ended. Call this before proposing their
   * results, because the reducer rejects later checkpoints.
   * @param leaves Whether their node is leaving and may be gone soon.
   */
  ended(claims: readonly Pick<RunningClaim, 'fence'>[], leaves: boolean): void {
    for (const { fence } of claims) {
      const pending = this.#pending.get(fence);
      if (pending === undefined) continue;
      this.#close(fence, pending);
      const newest = pending.newer ?? pending.copied;
      if (!leaves || this.#earlier(newest) === undefined) this.#record(newest);
      else this.#reportDropped(pending.from, newest);
    }
    this.#askNext();
  }

  #reportDropped(from: NodeId, { claim }: Checkpointed): void {
    const { context, state } = this.#init;
    const module = moduleAt(state(), claim.run, claim.module);
    if (module === undefined) return;
    context.note(
      'warn',
      'checkpoint-not-kept',
      `${moduleName(module)} in run ${module.run.shortId} continues without its last checkpoint, which could not be copied before ${context.nameOf(from)} left`,
    );
  }

  /**
   * Cancels the checkpoint copies of executions whose session has ended. The source node is gone,
   * so the copies would fail and only delay other checkpoints.
   */
  sessionClosed(): void {
    for (const [fence, held] of this.#held) if (!this.#isLive(held)) this.#held.delete(fence);
    for (const [fence, pending] of this.#pending) {
      if (this.#isLive(pending.copied)) continue;
      this.#close(fence, pending);
      if (pending.heldUntil !== undefined) this.#reportDropped(pending.from, pending.copied);
    }
    this.#askNext();
  }

  #isLive({ claim: { run, module, fence } }: Pick<Checkpointed, 'claim'>): boolean {
    const record = moduleAt(this.#init.state(), run, module);
    return record !== undefined && liveFences(record).includes(fence);
  }

  /** Returns the module's recorded checkpoint, if it was made from the same inputs. */
  #earlier({ claim: { run, module }, inputsHash }: Checkpointed): Checkpoint | undefined {
    const kept = moduleAt(this.#init.state(), run, module)?.checkpoint;
    return kept?.inputsHash === inputsHash ? kept : undefined;
  }

  #askNext(): void {
    for (const [fence, pending] of this.#pending) {
      if (this.#asked >= CHECKPOINT_COPIES_MAX) return;
      if (pending.giveUp !== undefined) continue;
      const { run, module } = pending.copied.claim;
      const { size } = pending.copied.files;
      this.#asked++;
      pending.giveUp = () => undefined;
      const candidates = this.#init
        .couldKeep(pending.from, { run, module, size })
        .slice(0, ASKED_FOR_ONE_MAX);
      if (candidates.length === 0) this.#copied(fence, pending, false);
      else this.#copy(fence, pending, candidates);
    }
  }

  #copy(fence: Fence, pending: Pending, candidates: readonly NodeId[]): void {
    const request: CopyToAnyRequest = {
      refs: [...blobsOf(pending.copied.files)],
      holders: [pending.from],
      urgent: false,
      onRequest: (cancel) => (pending.giveUp = cancel),
    };
    runFlow(copyToAny(this.#init.requests, request, candidates), {
      done: (keepers) => {
        this.#copied(fence, pending, keepers.length > 0);
        this.#askNext();
      },
    });
  }

  #copied(fence: Fence, pending: Pending, hasCopy: boolean): void {
    // If no other node can store a copy, the original is enough while its node is connected.
    const isKept = hasCopy || this.#init.context.isConnected(pending.from);
    const { copied, newer } = pending;
    this.#close(fence, pending);
    if (isKept) this.#record(copied);
    else if (pending.heldUntil !== undefined && newer === undefined)
      this.#reportDropped(pending.from, copied);
    if (newer !== undefined)
      this.#pending.set(fence, { ...pending, copied: newer, newer: undefined, giveUp: undefined });
  }

  #close(fence: Fence, pending: Pending): void {
    pending.giveUp?.();
    this.#pending.delete(fence);
    if (pending.giveUp !== undefined) this.#asked--;
  }

  #record({ claim, inputsHash, files }: Checkpointed): void {
    this.#init.propose({ type: 'checkpoint', now: this.#init.stamp(), claim, inputsHash, files });
  }
}
