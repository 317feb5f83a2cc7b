/**
 * The answer of a query with one entry for each module of a run. The entries are built while they
 * are read, so that sending 100,000 of them does not keep them all in memory.
 */
import type { ValuesOwner } from '../../../core/cell/state/packs/unavailable.ts';
import { MappedList } from '../../../core/lib/json-pieces.ts';
import type { Slice } from '../../../core/lib/slice.ts';

/** An answer in which the list under `Key` may be built on demand. */
export type Lazy<Whole, Key extends keyof Whole> = Omit<Whole, Key> & {
  readonly [Name in Key]: Whole[Name] extends readonly (infer Entry)[]
    ? readonly Entry[] | MappedList<any, Entry>
    : never;
};

export interface LazyAnswerInit<Value> {
  /** The answer, with a `MappedList` in the place of its long list. */
  readonly value: Value;
  /** The cost of building one entry, in steps of a `Slice`. */
  readonly entrySteps: number;
  /** The entries whose output values cannot be read. */
  readonly lackingValues: readonly ValuesOwner[];
  close(): void;
}

export class LazyAnswer<Whole, Key extends keyof Whole> {
  readonly value: Lazy<Whole, Key>;
  readonly lackingValues: readonly ValuesOwner[];
  readonly #init: LazyAnswerInit<unknown>;

  /** The caller must call `whole` or `close`. */
  constructor(init: LazyAnswerInit<Lazy<Whole, Key>>) {
    this.value = init.value;
    this.lackingValues = init.lackingValues;
    this.#init = init;
  }

  /** Builds all entries, and closes the answer. */
  *whole(slice: Slice): Generator<undefined, Whole> {
    const whole: Record<string, unknown> = { ...this.value };
    for (const [key, list] of Object.entries(whole)) {
      if (!(list instanceof MappedList)) continue;
      const entries: unknown[] = [];
      for (const entry of list) {
        entries.push(entry);
        if (slice.spent(this.#init.entrySteps)) yield undefined;
      }
      whole[key] = entries;
    }
    this.close();
    return whole as Whole;
  }

  /** Ends the reading. Entries that are built later may show a newer state. */
  close(): void {
    this.#init.close();
  }
}
