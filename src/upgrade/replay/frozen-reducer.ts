/**
 * The interface of the frozen copy of 0.7.0's reducer, which `scripts/freeze-reducer.mjs` generates. It shares
 * no code with this version, so a state crosses this interface only as snapshot sections.
 */
import type { CellId, RunNumber } from '../../core/lib/ids.ts';
import type { Slice } from '../../core/lib/slice.ts';
import type { Config, Entry } from '../../core/raft/types.ts';
import { SkeinError } from '../../errors.ts';
import type { DiskReader } from '../../runtime/storage/names.ts';
import { loadFrozenReducer } from '../frozen/load.ts';
import type { Evidence } from './evidence-file.ts';

/** The level of the frozen reducer. It replays every lower level, and raises a state to this one. */
export const FROZEN_LEVEL = 10;

export type Sections = readonly Uint8Array[];

export interface FrozenCell {
  level(): number;
  /** @param config The configuration at the entry. Without it, the entry's term is not recorded. */
  apply(entry: Entry, config: Config | undefined, slice: Slice): Generator<undefined, void>;
  /** Encodes the state in the format of its own level. */
  encode(slice: Slice): Generator<undefined, Sections>;
  /** Returns the runs whose effects an old leader may have run without this state knowing. */
  runsToPause(): RunNumber[];
  /** Returns what `open` needs beside a snapshot of this state to find those runs. */
  evidence(): Evidence;
}

interface FrozenReducer {
  /** @param sections Undefined for a log that has no snapshot. */
  open(
    sections: Sections | undefined,
    disk: DiskReader,
    slice: Slice,
  ): Generator<undefined, FrozenCell>;
  /** Converts a snapshot to `FROZEN_LEVEL`. */
  raise(sections: Sections, slice: Slice): Generator<undefined, Sections>;
  /** Builds a whole snapshot from a header and those of the other sections that fit it. */
  salvage(sections: Sections): Sections;
  headOf(header: Uint8Array): { readonly cellId: CellId | ''; readonly former: readonly CellId[] };
  /** Whether the command can be decoded, if necessary without the limits that old leaders ignored. */
  isReadable(entry: Entry): boolean;
}

export function frozenReducer(): FrozenReducer {
  return loadFrozenReducer() as FrozenReducer;
}

/** Runs work of the frozen reducer, whose errors are instances of its own class. */
export function* withOwnErrors<T>(work: Generator<undefined, T>): Generator<undefined, T> {
  try {
    return yield* work;
  } catch (error) {
    throw ownError(error);
  }
}

/**
 * Converts an old snapshot to one that today's code can read.
 * @throws SkeinError LOG_DAMAGED
 */
export function raiseSnapshot(sections: Sections, slice: Slice): Generator<undefined, Sections> {
  return withOwnErrors(frozenReducer().raise(sections, slice));
}

/**
 * Builds a whole old snapshot from the readable sections of a damaged one.
 * @throws SkeinError LOG_DAMAGED
 */
export function salvageSnapshot(sections: Sections): Sections {
  try {
    return frozenReducer().salvage(sections);
  } catch (error) {
    throw ownError(error);
  }
}

function ownError(error: unknown): unknown {
  if (!(error instanceof Error) || error.name !== 'SkeinError') return error;
  const { code, message, data } = error as SkeinError;
  return new SkeinError(code, message, data, { cause: error });
}
