/**
 * Batches module results on the leader. All results that arrive in one event loop turn share a log
 * entry. Each worker learns whether its own results were accepted.
 */
import type { ResultItem, ResultVerdict } from '../../core/cell/spec/types.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import { specOf } from '../../core/cell/state/accessors.ts';
import { moduleAt, type CellState } from '../../core/cell/state/state.ts';

/**
 * The limits on the number and size of the results in one entry. A single worker message always
 * fits.
 */
const ITEMS_PER_ENTRY = 2048;
const TEXT_PER_ENTRY = 160 * 1024;

/**
 * Receives a verdict for each result, or `[]` if the results were not recorded and must be resent.
 */
type VerdictsDone = (verdicts: readonly ResultVerdict[]) => void;

export interface ResultHooks {
  /**
   * Called when results have been proposed. Claims for the dependent modules can then be proposed
   * in the same event loop turn.
   */
  proposed(items: readonly ResultItem[]): void;
  /** Called when the results have been applied, or never will be. */
  settled(items: readonly ResultItem[]): void;
}

interface Queued {
  readonly items: readonly ResultItem[];
  readonly done: VerdictsDone;
}

export class ResultIntake {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #hooks: ResultHooks;
  #queue: Queued[] = [];
  #stopped = false;

  constructor(context: NodeContext, replica: Replica, hooks: ResultHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#replica = replica;
  }

  add(items: readonly ResultItem[], done: VerdictsDone): void {
    this.#queue.push({ items, done });
    if (this.#queue.length === 1) this.#context.defer(() => this.#flush());
  }

  stop(): void {
    this.#stopped = true;
    this.#flush();
  }

  #flush(): void {
    const queue = this.#queue;
    this.#queue = [];
    if (this.#stopped) for (const { done } of queue) done([]);
    else for (const batch of inBatches(queue, this.#replica.state)) this.#propose(batch);
  }

  #propose(batch: readonly Queued[]): void {
    const items = batch.length === 1 ? batch[0]!.items : batch.flatMap((queued) => queued.items);
    const jitter = this.#context.ports.random.float();
    this.#replica.propose(
      { type: 'results', now: this.#replica.stamp(), jitter, items },
      (answer) => {
        this.#hooks.settled(items);
        const verdicts = answer?.reply.type === 'results' ? answer.reply.verdicts : undefined;
        let at = 0;
        for (const queued of batch) {
          queued.done(verdicts === undefined ? [] : verdicts.slice(at, at + queued.items.length));
          at += queued.items.length;
        }
      },
    );
    this.#hooks.proposed(items);
  }
}

/** An upper bound on the encoded size of the cache keys that are added to a result. */
const LOOKUP_BYTES = 400;

function lookupSize(state: CellState, item: ResultItem): number {
  const module = moduleAt(state, item.run, item.module);
  return module !== undefined && specOf(module).cache === true ? LOOKUP_BYTES : 0;
}

function inBatches(queue: readonly Queued[], state: CellState): Queued[][] {
  const batches: Queued[][] = [];
  let batch: Queued[] = [];
  let items = 0;
  let text = 0;
  for (const queued of queue) {
    const length = queued.items.reduce(
      (sum, item) => sum + sizeOf(item) + lookupSize(state, item),
      0,
    );
    if (
      batch.length > 0 &&
      (items + queued.items.length > ITEMS_PER_ENTRY || text + length > TEXT_PER_ENTRY)
    ) {
      batches.push(batch);
      batch = [];
      items = 0;
      text = 0;
    }
    batch.push(queued);
    items += queued.items.length;
    text += length;
  }
  if (batch.length > 0) batches.push(batch);
  return batches;
}

/** The encoded size of a result without its text: numbers, the inputs hash and list headers. */
const ITEM_BYTES = 128;

/**
 * An upper bound on the encoded size of one file reference: a digest, a name of maximum length, and
 * the size fields.
 */
const FILES_BYTES = 800;

/**
 * Returns an upper bound on the encoded size of a result. A UTF-16 unit takes at most three bytes.
 */
export function sizeOf(item: ResultItem): number {
  const { values, tail, error, digests } = item.outcome;
  let length =
    ITEM_BYTES +
    3 * tail.length +
    (error === null ? 0 : 3 * (error.code.length + error.message.length));
  for (const key in values) length += 3 * (key.length + JSON.stringify(values[key]).length);
  for (const name in item.outcome.files) length += 3 * name.length + FILES_BYTES;
  for (const node of item.holders ?? []) length += node.length;
  for (const node of item.unable ?? []) length += node.length;
  for (const key in digests) length += 3 * key.length + digests[key]!.length;
  return length;
}
