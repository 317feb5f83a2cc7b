/**
 * Batches module results on the leader. All results that arrive in one event loop turn share a log
 * entry. Each worker learns whether its own results were accepted. Large results are proposed one
 * message per turn, and a copy of one that is pending or has ended its module stays out of the log.
 */
import type { ResultItem, ResultVerdict } from '../../../core/cell/spec/types.ts';
import type { NodeContext } from '../../context.ts';
import type { Replica } from '../../member/replica.ts';
import { specOf } from '../../../core/cell/state/accessors.ts';
import { moduleAt, type CellState } from '../../../core/cell/state/state.ts';
import { isOpaque, type OutputValue } from '../../../core/lib/values/opaque-json.ts';
import { mayHoldMap } from '../../../core/lib/values/output-values.ts';

/**
 * The limits on the number and size of the results in one entry. A single worker message always
 * fits.
 */
const ITEMS_PER_ENTRY = 2048;
const TEXT_PER_ENTRY = 160 * 1024;

/** A message whose results exceed this size, according to `sizeOf`, holds one large result. */
export const TEXT_PER_MESSAGE = 100 * 1024;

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
  /** The large results that wait for their turn. */
  readonly #large: Queued[] = [];
  /** The keys of the large results that have no verdict yet. */
  readonly #unanswered = new Set<string>();
  #stopped = false;

  constructor(context: NodeContext, replica: Replica, hooks: ResultHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#replica = replica;
  }

  /**
   * @param key Identifies the message. If a large one is resent before it has a verdict, `done` is
   * called only for the first copy.
   */
  add(items: readonly ResultItem[], done: VerdictsDone, key?: () => string): void {
    const isLarge = items.length === 1 && sizeOf(items[0]!) > TEXT_PER_MESSAGE;
    if (isLarge && !this.#stopped) return this.#addLarge(items, done, key?.());
    this.#queue.push({ items, done });
    if (this.#queue.length === 1) this.#context.defer(() => this.#flush());
  }

  stop(): void {
    this.#stopped = true;
    this.#flush();
    for (const { done } of this.#large.splice(0)) done([]);
  }

  #addLarge(items: readonly ResultItem[], done: VerdictsDone, key: string | undefined): void {
    if (key !== undefined && this.#unanswered.has(key)) return;
    if (key !== undefined) this.#unanswered.add(key);
    const answered: VerdictsDone = (verdicts) => {
      if (key !== undefined) this.#unanswered.delete(key);
      done(verdicts);
    };
    if (this.#large.push({ items, done: answered }) === 1) this.#proposeLargeSoon();
  }

  #proposeLargeSoon(): void {
    this.#context.after(0, () => {
      const next = this.#large.shift();
      if (next === undefined) return;
      if (this.#large.length > 0) this.#proposeLargeSoon();
      if (isRecorded(this.#replica.state, next.items[0]!)) this.#confirm(next);
      else this.#propose([next]);
    });
  }

  /** Answers a copy of a recorded result. An empty entry makes it wait as any other verdict does. */
  #confirm({ done }: Queued): void {
    this.#replica.propose(
      { type: 'results', now: this.#replica.stamp(), jitter: 0, items: [] },
      (answer) => done(answer?.reply.type === 'results' ? ['duplicate'] : []),
    );
  }

  #flush(): void {
    const queue = this.#queue;
    this.#queue = [];
    if (this.#stopped) for (const { done } of queue) done([]);
    else for (const batch of inBatches(queue, this.#replica.state)) this.#propose(batch);
  }

  #propose(batch: readonly Queued[]): void {
    const given = batch.length === 1 ? batch[0]!.items : batch.flatMap((queued) => queued.items);
    const items = given.map(withKeyOrder);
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

/** Marks a result with maps or unsorted outputs, so that every replica keeps their order. */
export function withKeyOrder(item: ResultItem): ResultItem {
  const { values } = item.outcome;
  const isUnsorted = Object.keys(values).some((name, at, names) => name < (names[at - 1] ?? ''));
  return isUnsorted || Object.values(values).some(mayHoldMap)
    ? { ...item, outcome: { ...item.outcome, keepsOrder: true } }
    : item;
}

/** Whether the state holds this very result, so that applying it again would change nothing. */
function isRecorded(state: CellState, { run, module, generation, fence }: ResultItem): boolean {
  const record = moduleAt(state, run, module);
  return (
    (record?.phase === 'succeeded' || record?.phase === 'failed') &&
    record.generation === generation &&
    record.acceptedFence === fence &&
    !state.ending.has(fence)
  );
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
  for (const key in values) length += 3 * (key.length + lengthOf(values[key]!));
  for (const name in item.outcome.files) length += 3 * name.length + FILES_BYTES;
  for (const node of item.holders ?? []) length += node.length;
  for (const node of item.unable ?? []) length += node.length;
  for (const key in digests) length += 3 * key.length + digests[key]!.length;
  return length;
}

function lengthOf(value: OutputValue): number {
  return (isOpaque(value) ? value.text : JSON.stringify(value)).length;
}
