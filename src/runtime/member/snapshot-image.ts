/**
 * A cell's state as snapshot sections: the header first, then one section per run. A run that did not change since the
 * last snapshot is not encoded again.
 */
import type { CellMutant } from '../../core/cell/spec/mutants.ts';
import type { CellId, LogIndex, RunNumber } from '../../core/lib/ids.ts';
import type { Slice } from '../../core/lib/slice.ts';
import type { Plain } from '../../core/lib/plain.ts';
import { headerOf } from '../../core/cell/snapshot/restore.ts';
import { fromSections, toSections, type RunSection } from '../../core/cell/snapshot/snapshot.ts';
import { createCell, type CellHooks, type CellState } from '../../core/cell/state/state.ts';
import type { Mutants } from '../../core/lib/mutants.ts';
import type { SnapshotMeta } from '../../core/raft/types.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { decodePlain, encodePlainInSlices } from '../../protocol/plain-codec.ts';
import { decodeSpecInSlices, encodeSpec } from '../../protocol/spec-codec.ts';

export const cellHooks: CellHooks = {
  *decodeSubmit(bytes, slice) {
    try {
      return yield* decodeSpecInSlices(bytes, slice);
    } catch (error) {
      if (isSkeinError(error, 'FRAME_INVALID')) return undefined;
      throw error;
    }
  },
  decodeParcel(parts) {
    try {
      return decodePlain(joined(parts));
    } catch (error) {
      if (isSkeinError(error, 'FRAME_INVALID')) return undefined;
      throw error;
    }
  },
  encodeSubmit: encodeSpec,
};

function joined(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

export interface CapturedSnapshot {
  readonly meta: SnapshotMeta;
  /** The header of the state, then one for each run. */
  readonly sections: readonly Uint8Array[];
}

interface Encoded {
  readonly revision: LogIndex;
  readonly bytes: Uint8Array;
}

/** Steps (`Slice`) for a run besides its encoding. */
const SECTION_STEPS = 5;

export class SnapshotImage {
  #runs = new Map<RunNumber, Encoded>();

  /** Nothing may be applied to `state` before the last slice. */
  *encode(state: CellState, slice: Slice): Generator<undefined, Uint8Array[]> {
    const { header, runs } = toSections(state);
    const sections = [yield* encodePlainInSlices(header, slice)];
    const kept = new Map<RunNumber, Encoded>();
    for (const section of runs) {
      const before = this.#runs.get(section.run);
      const encoded =
        before?.revision === section.revision ? before : yield* encodeRun(section, slice);
      kept.set(section.run, encoded);
      sections.push(encoded.bytes);
      if (slice.spent(SECTION_STEPS)) yield undefined;
    }
    this.#runs = kept;
    return sections;
  }
}

function* encodeRun(
  { revision, plainInSlices }: RunSection,
  slice: Slice,
): Generator<undefined, Encoded> {
  return { revision, bytes: yield* encodePlainInSlices(yield* plainInSlices(slice), slice) };
}

/** Which cell a snapshot is of, and what that was before, by its first section. */
export function headOf(section: Uint8Array | undefined): {
  readonly cellId: CellId | '';
  readonly former: readonly CellId[];
} {
  try {
    const state = section === undefined ? undefined : headerOf(decodePlain(section), cellHooks);
    return { cellId: state?.cellId ?? '', former: state?.kin.former.map(({ id }) => id) ?? [] };
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return { cellId: '', former: [] };
  }
}

/** The state that these sections hold; an empty cell for none. @param mutants test-only. @throws SkeinError LOG_DAMAGED */
export function restoreImage(
  sections: readonly Uint8Array[] | undefined,
  mutants?: Mutants<CellMutant>,
): CellState {
  const header = sections?.[0];
  const hooks = mutants === undefined ? cellHooks : { ...cellHooks, mutants };
  if (sections === undefined || header === undefined) return createCell(hooks);
  const runs: Plain[] = [];
  try {
    for (const section of sections.slice(1)) runs.push(decodePlain(section));
    return fromSections(decodePlain(header), runs, hooks);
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
