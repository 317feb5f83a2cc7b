/**
 * Checks a concurrent history for linearizability with Wing & Gong's search and Lowe's memoisation,
 * as Knossos and porcupine do. The search picks any operation that started before the earliest
 * unplaced return and that the model allows next. It backtracks when it reaches the return of an
 * unplaced operation.
 *
 * In a model that only moves forward, an operation that leaves the state unchanged can be placed at
 * once, because everything that is possible without it is still possible after it. The search never
 * backtracks over such operations. That matters because most operations are reads, which would
 * otherwise be tried in every order.
 *
 * An operation with unknown outcome may have taken effect at any time after its start, or never. It
 * has no return, so the search may place it anywhere later, and finishes when all other operations
 * are placed.
 */

/** The sequential specification of one object. States are immutable. */
export interface Model<State, Input, Output> {
  readonly init: State;
  /**
   * Applies an operation.
   * @param output The reply, or undefined if it is unknown and any reply is possible.
   * @returns The next state, or undefined if `output` is impossible in this state.
   */
  step(state: State, input: Input, output: Output | undefined): State | undefined;
  /**
   * Whether an operation that has no effect in one state also has none in any later state. This is
   * false for a register: rewriting the current value matters if another write comes in between.
   */
  readonly onlyForward: boolean;
  /** Returns a string that is equal exactly for equal states. It is also shown in explanations. */
  key(state: State): string;
}

/**
 * An operation of the history. Its times are used only for ordering. If one operation ends at the
 * same time as another starts, they count as concurrent.
 */
export interface Operation<Input, Output> {
  readonly input: Input;
  readonly invokedAt: number;
  /** The reply, or undefined if the outcome is unknown. */
  readonly outcome: { readonly output: Output; readonly returnedAt: number } | undefined;
}

export interface WglLimits {
  /**
   * Maximum number of configurations (placed operations plus state) to visit.
   * @default 1,000,000
   */
  readonly visitedMax?: number;
  /**
   * Polled periodically to enforce a time limit. Returning true ends the search with the verdict
   * `unknown`.
   */
  readonly expired?: () => boolean;
}

export interface Explanation {
  /** Indexes of the operations in a valid order, up to just before `blocked` returned. */
  readonly prefix: readonly number[];
  /** Key of the state after `prefix`. */
  readonly state: string;
  /** Index of the operation whose return makes every order invalid. */
  readonly blocked: number;
}

export type WglResult =
  | {
      readonly verdict: 'ok';
      readonly visited: number;
      /** A valid order. It includes operations with unknown outcome only if they took effect. */ readonly order: readonly number[];
    }
  | { readonly verdict: 'violation'; readonly visited: number; readonly explanation: Explanation }
  /** The search reached a limit before it found a verdict. */
  | { readonly verdict: 'unknown'; readonly visited: number };

const VISITED_MAX = 1_000_000;
/** Number of configurations visited between two calls of `expired`. */
const EXPIRY_EVERY = 1024;

export function checkLinearizable<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  limits: WglLimits = {},
): WglResult {
  return new Search(model, operations, limits).run();
}

interface Placed<State> {
  readonly operation: number;
  readonly before: State;
  readonly keyBefore: string;
}

/**
 * The search state. Operation i starts at entry 2i and returns at entry 2i + 1. The entries form a
 * linked list in time order, whose head is the last index.
 */
class Search<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #operations: readonly Operation<Input, Output>[];
  readonly #limits: WglLimits;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #head: number;
  /** Bit i is set if operation i is placed. */
  readonly #bits: Uint32Array;
  readonly #tried = new Set<string>();
  readonly #stack: Placed<State>[] = [];
  /** Position of each operation's return in time order. */
  readonly #rank: Int32Array;
  /** Number of unplaced operations with a known outcome. */
  #open = 0;
  #state: State;
  #key: string;
  #best: Explanation | undefined;

  constructor(
    model: Model<State, Input, Output>,
    operations: readonly Operation<Input, Output>[],
    limits: WglLimits,
  ) {
    this.#model = model;
    this.#operations = operations;
    this.#limits = limits;
    this.#state = model.init;
    this.#key = model.key(model.init);
    this.#head = 2 * operations.length;
    this.#next = new Int32Array(this.#head + 1);
    this.#previous = new Int32Array(this.#head + 1);
    this.#rank = new Int32Array(operations.length);
    this.#bits = new Uint32Array(Math.ceil(operations.length / 32));
    this.#link();
  }

  #link(): void {
    const entries: { readonly entry: number; readonly time: number }[] = [];
    for (const [i, { invokedAt, outcome }] of this.#operations.entries()) {
      if (outcome !== undefined && outcome.returnedAt < invokedAt)
        throw new RangeError(
          `operation ${i} returns at ${outcome.returnedAt}, before it starts at ${invokedAt}`,
        );
      entries.push({ entry: 2 * i, time: invokedAt });
      if (outcome === undefined) continue;
      entries.push({ entry: 2 * i + 1, time: outcome.returnedAt });
      this.#open += 1;
    }
    // At equal times, invocations sort before returns.
    entries.sort((a, b) => a.time - b.time || (a.entry & 1) - (b.entry & 1) || a.entry - b.entry);
    let last = this.#head;
    for (const [rank, { entry }] of entries.entries()) {
      this.#next[last] = entry;
      this.#previous[entry] = last;
      if ((entry & 1) === 1) this.#rank[entry >> 1] = rank;
      last = entry;
    }
    this.#next[last] = this.#head;
    this.#previous[this.#head] = last;
  }

  run(): WglResult {
    const { visitedMax = VISITED_MAX, expired } = this.#limits;
    let entry = this.#next[this.#head]!;
    while (this.#open > 0) {
      const isReturn = entry === this.#head || (entry & 1) === 1;
      if (!isReturn) {
        entry = this.#place(entry >> 1) ? this.#next[this.#head]! : this.#next[entry]!;
        const visited = this.#tried.size;
        if (visited > visitedMax || (visited % EXPIRY_EVERY === 0 && expired?.() === true))
          return { verdict: 'unknown', visited };
        continue;
      }
      // The operation that returns here should already have been placed, so backtrack.
      this.#blockedBy(entry >> 1);
      const undone = this.#undoChoice();
      if (undone === undefined)
        return { verdict: 'violation', visited: this.#tried.size, explanation: this.#best! };
      entry = this.#next[2 * undone]!;
    }
    return {
      verdict: 'ok',
      visited: this.#tried.size,
      order: this.#stack.map(({ operation }) => operation),
    };
  }

  #place(i: number): boolean {
    const { input, outcome } = this.#operations[i]!;
    const after = this.#model.step(this.#state, input, outcome?.output);
    if (after === undefined) return false;
    const key = this.#model.key(after);
    const changes = key !== this.#key;
    // An operation with unknown outcome and no effect need not be placed at all.
    if (!changes && outcome === undefined) return false;
    this.#bits[i >> 5]! ^= 1 << (i & 31);
    if ((changes || !this.#model.onlyForward) && !this.#isNew(key)) {
      this.#bits[i >> 5]! ^= 1 << (i & 31);
      return false;
    }
    this.#stack.push({ operation: i, before: this.#state, keyBefore: this.#key });
    this.#state = after;
    this.#key = key;
    if (outcome !== undefined) this.#open -= 1;
    this.#unlink(2 * i);
    if (outcome !== undefined) this.#unlink(2 * i + 1);
    return true;
  }

  /** Records the current state of the search and returns whether it is new. */
  #isNew(key: string): boolean {
    let first = 0;
    while (this.#bits[first] === 0xffff_ffff) first += 1;
    let end = this.#bits.length;
    while (end > first && this.#bits[end - 1] === 0) end -= 1;
    const configuration = `${first} ${this.#bits.subarray(first, end).join()} ${key}`;
    const { size } = this.#tried;
    return this.#tried.add(configuration).size > size;
  }

  /**
   * Undoes placed operations, up to and including the most recent one that had alternatives.
   * @returns The index of that operation, or undefined if there is none.
   */
  #undoChoice(): number | undefined {
    for (;;) {
      const last = this.#stack.pop();
      if (last === undefined) return undefined;
      const isChoice = !this.#model.onlyForward || last.keyBefore !== this.#key;
      this.#undo(last);
      if (isChoice) return last.operation;
    }
  }

  #undo({ operation: i, before, keyBefore }: Placed<State>): void {
    this.#state = before;
    this.#key = keyBefore;
    this.#bits[i >> 5]! ^= 1 << (i & 31);
    if (this.#operations[i]!.outcome !== undefined) {
      this.#open += 1;
      this.#relink(2 * i + 1);
    }
    this.#relink(2 * i);
  }

  /**
   * Records that the search is stuck at this operation's return. Of all such dead ends, the latest
   * in the history is reported as the explanation.
   */
  #blockedBy(operation: number): void {
    if (this.#best !== undefined && this.#rank[operation]! <= this.#rank[this.#best.blocked]!)
      return;
    this.#best = {
      prefix: this.#stack.map((placed) => placed.operation),
      state: this.#key,
      blocked: operation,
    };
  }

  #unlink(entry: number): void {
    this.#next[this.#previous[entry]!] = this.#next[entry]!;
    this.#previous[this.#next[entry]!] = this.#previous[entry]!;
  }

  #relink(entry: number): void {
    this.#next[this.#previous[entry]!] = entry;
    this.#previous[this.#next[entry]!] = entry;
  }
}
