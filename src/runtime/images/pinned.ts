/** Finds the images that unfinished runs have pinned, which a cleanup must keep. */
import { pinnedImages } from '../../core/cell/images/pins.ts';
import type { Json } from '../../core/cell/spec/types.ts';
import type { CellState } from '../../core/cell/state/state.ts';

export interface StateReader {
  readonly replica: { readonly state: CellState } | undefined;
  read(
    query: string,
    argument: Json,
    strong: boolean,
    done: (error?: Error, answer?: Json) => void,
  ): void;
}

/** A node that does not store the log asks the leader, and reports undefined without an answer. */
export function readPinnedImages(
  node: StateReader,
  done: (ids: readonly unknown[] | undefined) => void,
): void {
  if (node.replica !== undefined) return done(pinnedImages(node.replica.state));
  node.read('pinnedImages', null, false, (_error, ids) =>
    done(Array.isArray(ids) ? ids : undefined),
  );
}
