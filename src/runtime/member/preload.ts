/** Reads the log and restores its snapshot in slices, before a node starts. */
import type { Slice } from '../../core/lib/slice.ts';
import type { NodeContext } from '../context.ts';
import type { Recovered } from '../storage/recover.ts';
import { restoreSnapshot, type Restored } from './snapshot-image.ts';
import { recoverReadableLog } from '../storage/readable-log.ts';

export interface Preloaded {
  readonly recovered: Recovered;
  /** The snapshot in `recovered`. */
  readonly restored: Restored;
}

/** Returns undefined if anything fails. The start then reads the files itself, and reports why. */
export function* preload(
  { ports, init }: NodeContext,
  slice: Slice,
): Generator<undefined, Preloaded | undefined> {
  try {
    const recovered = yield* recoverReadableLog(ports.disk, slice);
    const restored = yield* restoreSnapshot(recovered.snapshot?.sections, init.mutants, slice);
    return { recovered, restored };
  } catch {
    return undefined;
  }
}
