/** Finds what remains of a module's earlier results in a destination, from the ledgers. */
import { joinPath, pathBelow } from '../../../../core/cell/spec/shares/publishing.ts';
import type { SavedResult } from '../../../../core/cell/spec/shares/result-identity.ts';
import { tryOr } from '../../../../errors.ts';
import {
  pathsOf,
  UNKNOWN_VERSION,
  updateRecord,
  withoutPaths,
  type RecordUpdate,
} from '../../../../io/results/leftovers/result-record.ts';
import type { Publication } from '../../../../ports/executor.ts';
import type { ShareView } from '../reader/share-view.ts';
import type { Ledgers } from './ledgers.ts';

/** @param kept The files that are not written, because a later run has published them. */
export function findLeftovers(
  publication: Publication,
  view: ShareView,
  ledgers: Ledgers,
  kept: Iterable<string>,
): RecordUpdate {
  const { destination, results = [], intactFiles = [] } = publication;
  const below = (path: string): string => pathBelow(destination.path, path);
  const record = ledgers.resultsIn(destination.path);
  const recorded = pathsOf(record);
  const isUnrecorded = (path: string): boolean =>
    !recorded.has(below(path)) && ledgers.has(destination.path, path);
  return updateRecord(
    [...record, ...unrecordedResults(publication, view, ledgers, isUnrecorded)],
    withoutPaths(results, new Set(Array.from(kept, below))),
    new Set(intactFiles.filter((path) => !isUnrecorded(path)).map(below)),
  );
}

/**
 * A ledger without `results` records only which paths were published together, as hashes. Those files can be
 * found and named, but never removed.
 */
function unrecordedResults(
  { destination, directories, files, intactFiles = [], results = [] }: Publication,
  view: ShareView,
  ledgers: Ledgers,
  isUnrecorded: (path: string) => boolean,
): SavedResult[] {
  const known = [...files, ...intactFiles].filter(isUnrecorded);
  const owner = results[0]?.owner;
  if (owner === undefined || known.length === 0) return [];
  const isCompanion = ledgers.publishedWith(destination.path, known);
  return directories
    .filter((directory) => directory.length >= destination.path.length)
    .map((directory) => ({
      owner,
      name: null,
      files: tryOr(() => view.children(directory), [])
        .map(({ name }) => joinPath(directory, name))
        .filter((path) => isUnrecorded(path) && isCompanion(path))
        .map((path) => [pathBelow(destination.path, path), UNKNOWN_VERSION] as const),
    }));
}
