/**
 * Converts a cell's state to and from snapshot sections: the header, then one section per run. A
 * run that has not changed since the last snapshot is not encoded again. Its section is kept as a
 * patch to that of a similar run.
 */
import type { CellMutant } from '../../core/cell/spec/mutants.ts';
import { pipelineKeyOf } from '../../core/cell/state/finished/shared-parts.ts';
import { BytePatcher, wholeBytes, type Bytes } from '../../core/lib/patched-bytes.ts';
import { concatBytes } from '../../core/lib/bytes.ts';
import type { CellId, LogIndex, RunNumber } from '../../core/lib/ids.ts';
import { runToCompletion, type Slice } from '../../core/lib/slice.ts';
import { EncodedReader, type EncodedValue } from '../../core/lib/encoded-value.ts';
import {
  readRun,
  fromSectionsInSlices,
  headerInSlices,
  headerOf,
} from '../../core/cell/snapshot/restore.ts';
import { sectionOf, toSections, type RunSection } from '../../core/cell/snapshot/snapshot.ts';
import {
  createCell,
  isRunFinal,
  type CellHooks,
  type CellState,
  type RunRecord,
} from '../../core/cell/state/state.ts';
import type { Mutants } from '../../core/lib/mutants.ts';
import { errorMessage, isSkeinError, SkeinError } from '../../errors.ts';
import {
  decodeSnapshotValue,
  decodeSnapshotValueInSlices,
  encodeSnapshotValueInSlices,
} from '../../protocol/snapshot-value-codec.ts';
import { decodeSpecInSlices, encodeSpec } from '../../protocol/spec-codec.ts';
import { decodeCommand } from '../../protocol/command-codec.ts';
import { checkBacklogSection, isBacklogSection } from '../../core/cell/backlog/sections.ts';
import {
  frozenReducer,
  raiseSnapshot,
  salvageSnapshot,
} from '../../upgrade/replay/frozen-reducer.ts';
import { isOldHeader, levelOfHeader } from '../../upgrade/replay/old-data.ts';
import { BacklogImage } from './backlog-image.ts';

export const cellHooks: CellHooks = {
  *decodeSubmit(bytes, slice) {
    try {
      return yield* decodeSpecInSlices(bytes, slice);
    } catch (error) {
      if (isSkeinError(error, 'FRAME_INVALID')) return undefined;
      throw error;
    }
  },
  decodeMergeChunk: (parts) => decodeParts(parts, decodeSnapshotValue),
  decodeCommand: (parts) => decodeParts(parts, decodeCommand),
  encodeSubmit: encodeSpec,
};

function decodeParts<T>(
  parts: readonly Uint8Array[],
  decode: (bytes: Uint8Array) => T,
): T | undefined {
  try {
    return decode(concatBytes(parts));
  } catch (error) {
    if (isSkeinError(error, 'FRAME_INVALID')) return undefined;
    throw error;
  }
}

interface Encoded {
  readonly revision: LogIndex;
  readonly bytes: Bytes;
}

/**
 * Each run costs this many steps of the `Slice` work budget, in addition to the cost of encoding
 * it.
 */
const SECTION_STEPS = 5;
/** `prepare` charges this for each run that it encodes, so that requests get their turns between. */
const PREPARED_STEPS = 250;
/** A live run above either size is left to the capture, because it may change again many times. */
const SMALL_RUN_MODULES_MAX = 50;
const SMALL_RUN_BYTES_MAX = 64 * 1024;

export class SnapshotImage {
  #runs = new Map<RunNumber, Encoded>();
  /** `prepare` has dealt with every run that has not changed since this index. */
  #preparedAt: LogIndex = 0;
  readonly backlog = new BacklogImage();
  readonly #patcher = new BytePatcher();
  /** The sections of runs that `readBack` has accepted. */
  readonly #readable = new WeakSet<Bytes>();

  /** Encodes the state. No entry may be applied to `state` until the generator finishes. */
  *encode(state: CellState, slice: Slice): Generator<undefined, Uint8Array[]> {
    return (yield* this.encodeCompact(state, slice)).map(wholeBytes);
  }

  /** Like `encode`, but without a whole copy of each section. */
  *encodeCompact(state: CellState, slice: Slice): Generator<undefined, Bytes[]> {
    const sections = yield* this.encodeRuns(state, slice);
    return [...sections, ...(yield* this.backlog.freeze(state.backlog)(slice))];
  }

  /** Like `encodeCompact`, but without the sections of the backlog, which come last. */
  *encodeRuns(state: CellState, slice: Slice): Generator<undefined, Bytes[]> {
    const { header, runs } = toSections(state);
    const sections: Bytes[] = [yield* encodeSnapshotValueInSlices(header, slice)];
    const kept = new Map<RunNumber, Encoded>();
    for (const section of runs) {
      const before = this.#runs.get(section.run);
      const encoded =
        before?.revision === section.revision
          ? before
          : yield* this.#encodeRun(state, section, slice);
      kept.set(section.run, encoded);
      sections.push(encoded.bytes);
      if (slice.spent(SECTION_STEPS)) yield undefined;
    }
    this.#runs = kept;
    return sections;
  }

  /**
   * Encodes runs ahead of the next capture. Entries may be applied between its slices. It drops a
   * section whose run changes meanwhile, and ends if the state is replaced.
   * @returns The number of runs that it has encoded.
   */
  *prepare(current: () => CellState | undefined, slice: Slice): Generator<undefined, number> {
    const state = current();
    if (state === undefined) return 0;
    const startedAt = state.appliedIndex;
    let count = 0;
    for (const run of state.runs.values()) {
      const isDue = run.revision > this.#preparedAt && run.revision <= startedAt;
      if (isDue && this.#isWorthPreparing(run)) {
        const { number, revision } = run;
        const work = this.#encodeRun(state, sectionOf(run), slice);
        let next = work.next();
        while (next.done !== true) {
          yield undefined;
          if (current() !== state) return count;
          if (state.runs.get(number) !== run || run.revision !== revision) break;
          next = work.next();
        }
        if (next.done === true) this.#runs.set(number, next.value);
        slice.spent(PREPARED_STEPS);
        count++;
      }
      if (!slice.spent(1)) continue;
      yield undefined;
      if (current() !== state) return count;
    }
    this.#preparedAt = startedAt;
    if (this.#runs.size <= state.runs.size) return count;
    for (const number of this.#runs.keys()) if (!state.runs.has(number)) this.#runs.delete(number);
    return count;
  }

  #isWorthPreparing({ number, revision, phase, modules }: RunRecord): boolean {
    const before = this.#runs.get(number);
    if (before?.revision === revision) return false;
    if (isRunFinal(phase)) return true;
    const length = before?.bytes.length ?? 0;
    return modules.length <= SMALL_RUN_MODULES_MAX && length <= SMALL_RUN_BYTES_MAX;
  }

  /** Drops all sections. Call this when the state is replaced. */
  clear(): void {
    this.#runs = new Map();
    this.#preparedAt = 0;
  }

  /**
   * Reads the header and each changed run of a new snapshot, holding only one run at a time.
   * @returns Why one of them cannot be read, or ''.
   */
  *readBack([header, ...runs]: readonly Bytes[], slice: Slice): Generator<undefined, string> {
    try {
      const plain = yield* decodeSnapshotValueInSlices(wholeBytes(header!), slice);
      const state = yield* headerInSlices(plain, cellHooks, slice);
      for (const section of runs) {
        if (this.#readable.has(section)) continue;
        const run = yield* decodeSnapshotValueInSlices(wholeBytes(section), slice);
        if (isBacklogSection(run)) yield* checkBacklogSection(run, slice);
        else yield* readRun(state, new EncodedReader(run, 'run'), slice);
        this.#readable.add(section);
      }
      return '';
    } catch (error) {
      return errorMessage(error);
    }
  }

  *#encodeRun(
    state: CellState,
    { run, revision, encodeInSlices }: RunSection,
    slice: Slice,
  ): Generator<undefined, Encoded> {
    const bytes = yield* encodeSnapshotValueInSlices(yield* encodeInSlices(slice), slice);
    const { summary, spec } = state.runs.get(run)!;
    // The section of a live run soon changes, and is unlike those of finished runs.
    return { revision, bytes: summary ? this.#patcher.compact(pipelineKeyOf(spec), bytes) : bytes };
  }
}

/** Like `SnapshotImage.readBack`, for an old snapshot, whose sections cannot be read one by one. */
export function* readBackWhole(
  sections: readonly Bytes[],
  slice: Slice,
): Generator<undefined, string> {
  try {
    yield* restoreSnapshot(sections.map(wholeBytes), undefined, slice);
    return '';
  } catch (error) {
    return errorMessage(error);
  }
}

/** Reads the ID of a snapshot's cell, and of its predecessors, from the header section. */
export function headOf(section: Uint8Array | undefined): {
  readonly cellId: CellId | '';
  readonly former: readonly CellId[];
} {
  if (section === undefined) return { cellId: '', former: [] };
  try {
    const header = decodeSnapshotValue(section);
    if (isOldHeader(header)) return frozenReducer().headOf(section);
    const { cellId, lineage } = headerOf(header, cellHooks);
    return { cellId, former: lineage.former.map(({ id }) => id) };
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return { cellId: '', former: [] };
  }
}

/**
 * Decodes the header section of a snapshot of any release, as a state without runs.
 * @throws SkeinError LOG_DAMAGED, LOG_NEWER or FRAME_INVALID
 */
export function restoreHeader(section: Uint8Array): CellState {
  const header = decodeSnapshotValue(section);
  return isOldHeader(header)
    ? restoreImage(salvageSnapshot([section]))
    : headerOf(header, cellHooks);
}

export interface Restored {
  /** For an old snapshot, this is a raised copy, to which its log's entries must not be applied. */
  readonly state: CellState;
  /** The level of the snapshot, or undefined if there is none. */
  readonly storedLevel: number | undefined;
}

/**
 * Decodes the state from the sections of a snapshot of any release, or returns an empty cell if
 * there are none. Use `replayLog` if entries follow the snapshot.
 * @throws SkeinError LOG_DAMAGED
 */
export function restoreImage(sections: readonly Uint8Array[] | undefined): CellState {
  return runToCompletion((slice) => restoreSnapshot(sections, undefined, slice)).state;
}

/**
 * The same in slices. It holds the decoded form of only one run at a time.
 * @param mutants For tests only.
 * @throws SkeinError LOG_DAMAGED, in any slice.
 */
export function* restoreSnapshot(
  sections: readonly Uint8Array[] | undefined,
  mutants: Mutants<CellMutant> | undefined,
  slice: Slice,
): Generator<undefined, Restored> {
  const header = sections?.[0];
  const hooks = mutants === undefined ? cellHooks : { ...cellHooks, mutants };
  if (sections === undefined || header === undefined)
    return { state: createCell(hooks), storedLevel: undefined };
  function* runs(rest: readonly Uint8Array[]): Generator<EncodedValue | undefined, void> {
    for (const section of rest) yield yield* decodeSnapshotValueInSlices(section, slice);
  }
  try {
    const decoded = yield* decodeSnapshotValueInSlices(header, slice);
    const state = isOldHeader(decoded)
      ? (yield* restoreSnapshot(yield* raiseSnapshot(sections, slice), mutants, slice)).state
      : yield* fromSectionsInSlices(decoded, runs(sections.slice(1)), hooks, slice);
    return { state, storedLevel: levelOfHeader(decoded) };
  } catch (error) {
    if (isSkeinError(error, 'FRAME_INVALID'))
      throw new SkeinError(
        'LOG_DAMAGED',
        `a snapshot section cannot be read: ${error.message}`,
        {},
        { cause: error },
      );
    throw error;
  }
}
