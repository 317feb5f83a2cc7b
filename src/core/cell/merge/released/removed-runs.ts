/** Derives tombstones from the request keys, in which released levels recorded removed runs. */
import { originsOf } from '../../state/lineage/lineage.ts';
import type { ForeignRequest } from '../../state/requests/requests.ts';
import type { CellState } from '../../state/state.ts';
import { addTombstones, type Tombstone } from '../../state/lineage/tombstones.ts';

/** Whether a key marks a removed duplicate. Its form is `\0CELL NUMBER KEY`. */
function isMarker(key: string): boolean {
  return key.startsWith('\0');
}

function tombstoneOfKey(key: string, origins: Tombstone['origins'], at: number): Tombstone {
  const requestKey = isMarker(key) ? key.split(' ').slice(2).join(' ') : key;
  return { requestKey, origins, at, cause: 'unknown', isConclusive: true, endsDuplicates: false };
}

/** Converts the keys of a cell that has just reached level 6. */
export function migrateRemovedRuns(state: CellState): void {
  const removed = [...state.requests].filter(([, { run }]) => !state.runs.has(run));
  addTombstones(
    state,
    removed.map(([key, { run, home, at }]) =>
      tombstoneOfKey(key, home === undefined ? originsOf(state, run) : [home], at),
    ),
  );
  for (const [key, { run }] of removed) if (run === 0 && isMarker(key)) state.requests.delete(key);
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
