/** Reads the log and restores its snapshot in slices, before a node starts. */
import type { CellState } from '../../core/cell/state/state.ts';
import type { Slice } from '../../core/lib/slice.ts';
import type { NodeContext } from '../context.ts';
import type { Recovered } from '../storage/recover.ts';
import { restoreImageInSlices } from './snapshot-image.ts';
import { recoverReadableLog } from '../storage/readable-log.ts';

export interface Preloaded {
  readonly recovered: Recovered;
  /** The state of the snapshot in `recovered`. */
  readonly state: CellState;
}

/** Returns undefined if anything fails. The start then reads the files itself, and reports why. */
export function* preload(
  { ports, init }: NodeContext,
  slice: Slice,
): Generator<undefined, Preloaded | undefined> {
  try {
    const recovered = yield* recoverReadableLog(ports.disk, slice);
    const state = yield* restoreImageInSlices(recovered.snapshot?.sections, init.mutants, slice);
    return { recovered, state };
  } catch {
    return undefined;
  }
}
