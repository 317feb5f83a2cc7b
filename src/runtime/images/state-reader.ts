/** Reads the images that earlier runs used, and the pinned ones that a cleanup must keep. */
import { pinnedImages } from '../../core/cell/images/pins.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { Read } from '../client/queries.ts';
import { type ReadHistory, imageHistory } from './history.ts';

export interface StateReader {
  readonly replica: { readonly state: CellState } | undefined;
  readonly read: Read;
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

/** A node that does not store the log asks the leader. */
export function historyReader(node: StateReader): ReadHistory {
  return (query, done) => {
    if (node.replica !== undefined) return done(imageHistory(node.replica.state, query));
    node.read('imageHistory', query, false, (_error, history) => {
      const lists = [history?.uses, history?.absent, history?.offline];
      done(lists.every((list) => Array.isArray(list)) ? history : undefined);
    });
  };
}
