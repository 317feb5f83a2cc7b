/** Derives tombstones from the request keys, in which levels below 6 recorded removed runs. */
import type { ForeignRequest } from '../../../core/cell/state/requests/requests.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { addTombstones, type Tombstone } from '../../../core/cell/state/lineage/tombstones.ts';

/** Whether a key marks a removed duplicate. Its form is `\0CELL NUMBER KEY`. */
function isMarker(key: string): boolean {
  return key.startsWith('\0');
}

function tombstoneOfKey(key: string, origins: Tombstone['origins'], at: number): Tombstone {
  const requestKey = isMarker(key) ? key.split(' ').slice(2).join(' ') : key;
  return { requestKey, origins, at, cause: 'unknown', isConclusive: true, endsDuplicates: false };
}

/** Converts the keys of a source below level 6, and returns those of real requests. */
export function migrateForeignKeys(
  state: CellState,
  requests: readonly ForeignRequest[],
): ForeignRequest[] {
  const removed = requests.filter(({ isKept }) => !isKept);
  addTombstones(
    state,
    removed.map((request) => tombstoneOfKey(request.key, [request], request.at)),
  );
  return requests.filter(({ key }) => !isMarker(key));
}
