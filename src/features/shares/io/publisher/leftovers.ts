/** Finds what remains of a module's earlier results in a destination, from the ledgers. */
import { joinPath, pathBelow } from '../../../../core/cell/spec/shares/publishing.ts';
import type { SavedFile, SavedResult } from '../../../../core/cell/spec/shares/result-identity.ts';
import { sharePathText } from '../../../../core/cell/spec/shares/share-path.ts';
import { commaList } from '../../../../core/text/list.ts';
import { tryOr } from '../../../../errors.ts';
import {
  pathsOf,
  UNKNOWN_VERSION,
  updateRecord,
  withoutPaths,
  type Leftover,
  type RecordUpdate,
} from '../../../../io/results/leftovers/result-record.ts';
import type { Publication } from '../../../../ports/executor.ts';
import type { ShareView } from '../reader/share-view.ts';
import type { Ledgers } from './ledgers.ts';

const NAMES_SHOWN_MAX = 5;

/** @param kept The files that are not written, because a later run has published them. */
export function findLeftovers(
  publication: Publication,
  view: ShareView,
  ledgers: Ledgers,
  kept: readonly string[],
): RecordUpdate {
  const { destination, results = [], intactFiles = [] } = publication;
  const below = (path: string): string => pathBelow(destination.path, path);
  // The ledger knows which files were published together, also where the record does not say so.
  const record = ledgers.resultsIn(destination.path).map((result) => ({
    ...result,
    files: result.files.map(([path, version, generation]): SavedFile => {
      const together =
        generation ?? ledgers.runOf(destination.path, joinPath(destination.path, path));
      // A file whose run is forgotten stands alone, so that no other result supersedes it.
      return [path, version, together ?? path];
    }),
  }));
  const recorded = pathsOf(record);
  const isUnrecorded = (path: string): boolean =>
    !recorded.has(below(path)) && ledgers.has(destination.path, path);
  return updateRecord(
    [...record, ...unrecordedResults(publication, view, ledgers, isUnrecorded)],
    withoutPaths(results, new Set(Array.from(kept, below))),
    new Set(intactFiles.filter((path) => !isUnrecorded(path)).map(below)),
    // A run that yields to a later one supersedes nothing.
    { action: kept.length > 0 ? 'keep' : publication.leftovers },
  );
}

/**
 * Stops a publication that may be either a new version of a result or an addition to it.
 * @param leftovers Those that are still on the share, and belong to no other run.
 */
export function assertDecided(
  { destination, leftovers: action = 'warn' }: Publication,
  leftovers: readonly Leftover[],
): void {
  const unclear = leftovers.filter(
    ({ relation, isReplaced }) => relation === 'unclear' && isReplaced,
  );
  if (action !== 'warn' || unclear.length === 0) return;
  const names = commaList(unclear.map(({ path }) => path).sort(), NAMES_SHOWN_MAX);
  throw new Error(
    `cannot publish to ${sharePathText(destination)}: the new result replaces files of an earlier one and adds others, but lacks ${names}. If it is a new version, set \`leftovers: remove\` in the module. If the files should accumulate, set \`leftovers: keep\``,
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
