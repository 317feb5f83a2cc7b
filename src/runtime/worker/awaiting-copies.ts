/**
 * Holds back module results until their files are synced on this node and copied to others. The
 * target is the node that reads the run's artifacts, or else one that the files reach soon.
 * If it is full or unresponsive, the next node is tried. If no candidate is left, the result lists
 * the nodes that failed, and the leader accepts it with the copies that exist. See
 * src/core/cell/README.md.
 */
import { blobsOfOutcome } from '../../core/cell/spec/files/files.ts';
import { HOLDERS_MAX, UNABLE_MAX } from '../../core/cell/spec/limits.ts';
import type { Outcome, ResultItem, RunningClaim } from '../../core/cell/spec/types.ts';
import type { Fence, NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { totalSize } from '../../core/lib/total-size.ts';
import { formatList } from '../../core/text/list.ts';
import type { NodeContext } from '../context.ts';
import type { CopyRequests } from '../blobs/copy-requests.ts';
import {
  COMMIT_AGAIN_MS,
  COPY_REPORT_MS,
  COPY_WAIT_MS,
  EMPTY_COPY_TRUSTED_MS,
} from '../blobs/limits.ts';
import { withoutSlow, type RateTo } from '../blobs/links/slow-nodes.ts';
import { rankedNodes } from '../blobs/ranked-nodes.ts';

const LOST = {
  code: 'OUTPUT_LOST',
  message: 'its artifacts were lost on this node before they could be copied to another',
};
const NOT_SYNCED = {
  code: 'NODE_EXHAUSTED',
  message: "its artifacts could not be synced to this node's disk",
};
/** The most copies to readers that no result waits for. A reader fetches further files itself. */
const EARLY_COPIES_MAX = 64;

interface Waiting {
  readonly item: ResultItem;
  readonly origin: string;
  readonly readerNode: string | undefined;
  /**
   * The number of nodes that must have the files before the result is sent. The leader may then
   * request one more.
   */
  wanted: number;
  readonly holders: Set<NodeId>;
  readonly unable: Set<NodeId>;
  /** Nodes that did not respond. They are retried before the result is sent without them. */
  readonly silent: Set<NodeId>;
  /** Additional candidates named by the leader. */
  nodes: readonly NodeId[];
  readonly since: number;
  sent: boolean;
  giveUp: (() => void) | undefined;
  /** Cancels the sync of the local files. It is undefined once they are synced. */
  stopSync: (() => void) | undefined;
  /** Whether the result waits for nothing but that sync. */
  isCopied: boolean;
}

export interface AwaitingCopiesHooks {
  readonly requests: Pick<CopyRequests, 'ask' | 'readers'>;
  /** Returns the other nodes that appear to be in the same cell. */
  others(): readonly NodeId[];
  readonly rateTo?: RateTo | undefined;
  /** Called with a result that has enough copies, as far as this node can determine. */
  send(item: ResultItem): void;
  /** Called when a result has been waiting for copies for COPY_REPORT_MS. */
  waits(): void;
}

export class AwaitingCopies {
  readonly #context: NodeContext;
  readonly #hooks: AwaitingCopiesHooks;
  readonly #waiting = new Map<Fence, Waiting>();
  #telling = false;
  #earlyCopies = 0;
  /** The latest confirmation of a copy of the empty file list. */
  #emptyCopy: { readonly node: NodeId; readonly until: number } | undefined;
  /** The time until which this node's own confirmation of that list holds. */
  #emptySyncedUntil = -Infinity;

  constructor(context: NodeContext, hooks: AwaitingCopiesHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  get empty(): boolean {
    return this.#waiting.size === 0;
  }

  has(fence: Fence): boolean {
    return this.#waiting.get(fence)?.sent === false;
  }

  items(): ResultItem[] {
    return Array.from(this.#waiting.values(), ({ item }) => item);
  }

  /** Returns the claims whose results have not been sent yet. */
  claims(): RunningClaim[] {
    return [...this.#waiting.values()].flatMap(({ item: { run, module, fence }, sent }) =>
      sent ? [] : [{ run, module, fence }],
    );
  }

  /**
   * Returns the fences of all held results, including those already sent, since the leader may ask
   * for more copies.
   */
  fences(): Fence[] {
    return [...this.#waiting.keys()];
  }

  /**
   * Holds a result back and starts copying its files.
   * @param copies The number of nodes that must have the files, including this one.
   * @param origin Names the module and its run in a warning.
   * @param readerNode The node that the run names as the reader of its artifacts.
   */
  add(item: ResultItem, copies: number, origin: string, readerNode?: string): void {
    const waiting: Waiting = {
      item,
      origin,
      readerNode,
      wanted: copies,
      holders: new Set([this.#context.self]),
      unable: new Set(),
      silent: new Set(),
      nodes: [],
      since: this.#context.now(),
      sent: false,
      giveUp: undefined,
      stopSync: undefined,
      isCopied: false,
    };
    const known = this.#emptyCopy;
    if (known !== undefined && waiting.since < known.until && copies > 1 && hasNoFiles(item))
      waiting.holders.add(known.node);
    this.#waiting.set(item.fence, waiting);
    const isSynced = waiting.since < this.#emptySyncedUntil && hasNoFiles(item);
    if (!isSynced && !mutant(this.#context.init, 'result-before-sync')) this.#syncOwn(waiting);
    if (copies === 1) this.#copyToReader(waiting);
    this.#step(waiting);
    if (!waiting.sent) this.#tellSoon();
  }

  /** Starts the transfer that the reader's download needs anyway. The result does not wait for it. */
  #copyToReader({ item, readerNode }: Waiting): void {
    if (readerNode === undefined || hasNoFiles(item) || this.#earlyCopies >= EARLY_COPIES_MAX)
      return;
    const node = this.#hooks.others().find((other) => other === readerNode);
    if (node === undefined) return;
    this.#earlyCopies++;
    this.#hooks.requests.ask({
      node,
      refs: blobsOfOutcome(item.outcome),
      holders: [this.#context.self],
      check: false,
      urgent: true,
      push: true,
      done: () => void this.#earlyCopies--,
    });
  }

  /** Syncs the local files, which the executor leaves to this step so that it overlaps the copy. */
  #syncOwn(waiting: Waiting): void {
    waiting.stopSync = this.#hooks.requests.ask({
      node: this.#context.self,
      refs: blobsOfOutcome(waiting.item.outcome),
      holders: [],
      check: false,
      urgent: true,
      push: true,
      done: (end) => {
        if (!this.#lives(waiting)) return;
        if (end === 'silent') return this.#syncOwn(waiting);
        if (end !== 'whole') return this.#fail(waiting, end === 'full' ? NOT_SYNCED : LOST);
        if (hasNoFiles(waiting.item))
          this.#emptySyncedUntil = this.#context.now() + EMPTY_COPY_TRUSTED_MS;
        waiting.stopSync = undefined;
        if (waiting.isCopied) this.#send(waiting);
      },
    });
  }

  #fail(waiting: Waiting, error: NonNullable<Outcome['error']>): void {
    const { item } = waiting;
    waiting.sent = true;
    waiting.giveUp?.();
    waiting.stopSync?.();
    const { startedAt, durationMs, tail, values } = item.outcome;
    this.#hooks.send({
      ...item,
      outcome: { ok: false, values, error, exitCode: null, tail, startedAt, durationMs },
    });
  }

  #tellSoon(): void {
    if (this.#telling) return;
    this.#telling = true;
    this.#context.after(COPY_REPORT_MS, () => {
      this.#telling = false;
      if (this.claims().length > 0) this.#hooks.waits();
    });
  }

  /**
   * Handles the leader's request for one more copy.
   * @param nodes The nodes that could store it.
   */
  again(fence: Fence, nodes: readonly NodeId[]): void {
    const waiting = this.#waiting.get(fence);
    if (waiting === undefined) return;
    Object.assign(waiting, { sent: false, nodes, wanted: waiting.holders.size + 1 });
    // If no node can take the copy yet, wait before resending the result. A candidate may first
    // need to open its session with the leader.
    if (this.#next(waiting) !== undefined) return this.#step(waiting);
    this.#context.after(COMMIT_AGAIN_MS, () => this.#lives(waiting) && this.#step(waiting));
  }

  /** Drops a result that was recorded, rejected or cancelled. Returns whether it was being held. */
  drop(fence: Fence): boolean {
    const waiting = this.#waiting.get(fence);
    waiting?.giveUp?.();
    waiting?.stopSync?.();
    return this.#waiting.delete(fence);
  }

  clear(): void {
    for (const fence of this.#waiting.keys()) this.drop(fence);
  }

  #lives(waiting: Waiting): boolean {
    return this.#waiting.get(waiting.item.fence) === waiting && !waiting.sent;
  }

  #next({ item, holders, unable, silent, nodes, readerNode }: Waiting): NodeId | undefined {
    const others = new Set([...this.#hooks.others(), ...nodes]);
    const able = [...others].filter(
      (node) => !holders.has(node) && !unable.has(node) && !silent.has(node),
    );
    const observedReader = this.#hooks.requests.readers.of(item.run);
    const bytes = totalSize(Object.values(item.outcome.files ?? {}));
    return (
      able.find((node) => node === readerNode) ??
      able.find((node) => node === observedReader) ??
      rankedNodes(withoutSlow(able, bytes, this.#hooks.rateTo), item.run, item.module)[0]
    );
  }

  #step(waiting: Waiting): void {
    // Send the result once it has enough copies, or once UNABLE_MAX nodes have failed to store one.
    // After that many failures, the leader accepts it with fewer copies.
    if (waiting.holders.size >= waiting.wanted || waiting.unable.size >= UNABLE_MAX)
      return this.#send(waiting);
    const node = this.#next(waiting);
    if (node === undefined) return this.#nobody(waiting);
    const refs = blobsOfOutcome(waiting.item.outcome);
    this.#hooks.requests.readers.copying(waiting.item.run, refs, node);
    waiting.giveUp = this.#hooks.requests.ask({
      node,
      refs,
      holders: namedOf(waiting),
      check: false,
      urgent: true,
      push: true,
      done: (end) => {
        if (!this.#lives(waiting)) return;
        if (end === 'whole' && hasNoFiles(waiting.item))
          this.#emptyCopy = { node, until: this.#context.now() + EMPTY_COPY_TRUSTED_MS };
        if (end === 'whole') waiting.holders.add(node);
        else if (end === 'full') waiting.unable.add(node);
        else waiting.silent.add(node);
        if (end === 'missing') this.#checkOwn(waiting);
        else this.#step(waiting);
      },
    });
  }

  /** Verifies the local files, because another node failed to fetch them from here. */
  #checkOwn(waiting: Waiting): void {
    const { item } = waiting;
    waiting.giveUp = this.#hooks.requests.ask({
      node: this.#context.self,
      refs: blobsOfOutcome(item.outcome),
      holders: [],
      check: true,
      urgent: true,
      done: (end) => {
        if (!this.#lives(waiting)) return;
        if (end === 'whole' || end === 'silent') return this.#step(waiting);
        this.#fail(waiting, LOST);
      },
    });
  }

  /**
   * Handles a result for which no node is left to try. Unresponsive nodes are retried until
   * COPY_WAIT_MS has passed, and are then reported as unable to store a copy. Meanwhile the result
   * is also sent to the leader, whose reply lists the candidates that still have a session.
   */
  #nobody(waiting: Waiting): void {
    const { silent } = waiting;
    if (silent.size === 0) return this.#send(waiting);
    if (this.#context.now() - waiting.since >= COPY_WAIT_MS) {
      for (const node of silent) waiting.unable.add(node);
      silent.clear();
      const nodes = formatList(Array.from(waiting.unable, this.#context.nameOf));
      this.#context.note(
        'warn',
        'copy-not-made',
        `${nodes} could not store a copy of the artifacts of ${waiting.origin}; reporting the result with the copies that exist`,
        { run: waiting.item.run, module: waiting.item.module },
      );
      return this.#send(waiting);
    }
    this.#context.after(COMMIT_AGAIN_MS, () => {
      if (!this.#lives(waiting)) return;
      if (this.#next(waiting) !== undefined) return this.#step(waiting);
      silent.clear();
      this.#send(waiting);
    });
  }

  #send(waiting: Waiting): void {
    waiting.isCopied = true;
    if (waiting.stopSync !== undefined) return;
    waiting.sent = true;
    const { item, unable } = waiting;
    this.#hooks.send({
      ...item,
      holders: namedOf(waiting),
      ...(unable.size > 0 ? { unable: [...unable].slice(0, UNABLE_MAX) } : {}),
    });
  }
}

/** Whether all outputs are the empty file list, as optional outputs that were not written are. */
function hasNoFiles({ outcome }: ResultItem): boolean {
  const refs = Object.values(outcome.files ?? {});
  return (
    refs.length > 0 &&
    refs.every(
      ({ kind, count, details }) => kind === 'tree' && count === 0 && details === undefined,
    )
  );
}

/**
 * Returns the holders to list in the result, at most HOLDERS_MAX: this node and the latest nodes to
 * receive a copy. Nodes that received one earlier may be gone.
 */
function namedOf({ holders }: Waiting): NodeId[] {
  const [own, ...others] = holders;
  return [own!, ...others.slice(-(HOLDERS_MAX - 1))];
}
