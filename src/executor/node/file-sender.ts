/**
 * Prepares an execution's file lists for the supervisor. Short lists go in the `start` message.
 * Long ones are sent ahead of it, one part per turn of the event loop, because encoding 100,000
 * files at once would stall the node. A long source list is sent only once.
 */
import { SOURCE_VARIABLE } from '../../core/cell/spec/files/source.ts';
import type { BlobFile, BlobFolder } from '../../core/cell/spec/types.ts';
import type { Execution, ExecutionInput } from '../../ports/executor.ts';
import { inputsWithItem, placedFile, type BlobFileStore } from './files.ts';
import { FILES_PER_LINE } from '../shared/limits.ts';
import type { CacheHead, FilesHead, JobHead, PlacedInput } from '../shared/messages.ts';
import { RECENT_SOURCE_FILES_MAX, type RecentSources } from '../shared/recent-sources.ts';

type Entries = readonly (BlobFile | BlobFolder)[];

interface FileLists {
  readonly head: Pick<JobHead, 'inputs' | 'checkpoint' | 'shareRoots'>;
  /**
   * The `files` messages to send before the `start` message. There are none if all files fit into
   * `head`. Send `start` in the turn in which the iterator ends.
   */
  readonly before: Iterator<FilesHead>;
}

/**
 * Builds the lists of an execution's input and checkpoint files for the supervisor.
 * @param shelf Returns the blob store, or throws if the node has none. It is called only if there
 * are files.
 * @param sent The source lists that the supervisor has.
 */
export function fileListsOf(
  execution: Execution,
  shelf: () => BlobFileStore,
  sent?: RecentSources<true>,
): FileLists {
  const { spec, checkpoint } = execution;
  const inputs = inputsWithItem(execution);
  // Files come before directories, because the first entry gives the path of a single-file input.
  const lists: Entries[] = inputs.map(({ files, folders = [] }) => [...files, ...folders]);
  if (spec.checkpoint !== undefined)
    lists.push([...checkpoint, ...(execution.checkpointFolders ?? [])]);
  const few = lists.reduce((sum, { length }) => sum + length, 0) <= FILES_PER_LINE;
  const source = few || sent === undefined ? -1 : inputs.findIndex(isSharedSource);
  const recent = source === -1 ? 0 : idOf(inputs[source]!);
  const filesOf = (list: number): PlacedInput['files'] =>
    few ? lists[list]!.map((file) => placedFile(file, shelf)) : [];
  function* parts(): Generator<FilesHead> {
    for (const [list, files] of lists.entries())
      if (list !== source) yield* partsOf(list, files, shelf);
    if (source === -1) return;
    // The source comes last, so that no other execution can evict it between this check and `start`.
    if (sent?.get(recent) === undefined) yield* partsOf(source, lists[source]!, shelf);
    sent?.add(recent, true);
  }
  return {
    head: {
      ...(execution.shares && { shareRoots: execution.shares.roots }),
      inputs: inputs.map(({ variable, single, realPath }, list) => ({
        variable,
        single,
        ...(realPath !== undefined && { realPath }),
        files: filesOf(list),
        ...(list === source ? { recent } : {}),
      })),
      ...(spec.checkpoint === undefined
        ? {}
        : { checkpoint: { ...spec.checkpoint, files: filesOf(inputs.length) } }),
    },
    before: few ? [].values() : parts(),
  };
}

function isSharedSource({ variable, files }: ExecutionInput): boolean {
  return (
    variable === SOURCE_VARIABLE && files.length > 0 && files.length <= RECENT_SOURCE_FILES_MAX
  );
}

const ids = new WeakMap<Entries, { readonly id: number; readonly folders: Entries | undefined }>();
let lastId = 0;

/** Returns the same number for inputs that share their arrays of files and directories. */
function idOf({ files, folders }: ExecutionInput): number {
  const known = ids.get(files);
  if (known !== undefined && known.folders === folders) return known.id;
  ids.set(files, { id: ++lastId, folders });
  return lastId;
}

/**
 * Returns the `caches` field of the `start` message, with each archive resolved to a local path.
 */
export function cacheHeadsOf(
  { caches }: Execution,
  shelf: () => BlobFileStore,
): { readonly caches?: readonly CacheHead[] } {
  if (caches === undefined || caches.length === 0) return {};
  return {
    caches: caches.map(({ paths, archive, alternatives, hit, keep }) => ({
      paths,
      archive: archive === undefined ? '' : shelf().pathOf(archive),
      cid: archive ?? '',
      ...(alternatives && {
        alternatives: alternatives.map((cid) => ({ archive: shelf().pathOf(cid), cid })),
      }),
      hit,
      ...(keep === undefined ? {} : { keep }),
    })),
  };
}

function* partsOf(list: number, files: Entries, shelf: () => BlobFileStore): Generator<FilesHead> {
  for (let at = 0; at < files.length; at += FILES_PER_LINE)
    yield {
      list,
      files: files.slice(at, at + FILES_PER_LINE).map((file) => placedFile(file, shelf)),
    };
}
