/**
 * Prepares an execution's file lists for the supervisor. Short lists go in the `start` message.
 * Long ones are sent ahead of it, one part per turn of the event loop, because encoding 100,000
 * files at once would stall the node.
 */
import type { BlobFile, BlobFolder } from '../../../core/cell/spec/types.ts';
import type { Execution } from '../../../ports/executor.ts';
import { inputsWithItem, placedFile, type BlobFileStore } from './files.ts';
import { FILES_PER_LINE } from '../shared/limits.ts';
import type { CacheHead, FilesHead, JobHead, PlacedInput } from '../shared/messages.ts';

type Entries = readonly (BlobFile | BlobFolder)[];

interface FileLists {
  readonly head: Pick<JobHead, 'inputs' | 'checkpoint'>;
  /**
   * The `files` messages to send before the `start` message. There are none if all files fit into
   * `head`.
   */
  readonly before: Iterator<FilesHead>;
}

/**
 * Builds the lists of an execution's input and checkpoint files for the supervisor.
 * @param shelf Returns the blob store, or throws if the node has none. It is called only if there
 * are files.
 */
export function fileListsOf(execution: Execution, shelf: () => BlobFileStore): FileLists {
  const { spec, checkpoint } = execution;
  const inputs = inputsWithItem(execution);
  // Files come before directories, because the first entry gives the path of a single-file input.
  const lists: Entries[] = inputs.map(({ files, folders = [] }) => [...files, ...folders]);
  if (spec.checkpoint !== undefined)
    lists.push([...checkpoint, ...(execution.checkpointFolders ?? [])]);
  const few = lists.reduce((sum, { length }) => sum + length, 0) <= FILES_PER_LINE;
  const filesOf = (list: number): PlacedInput['files'] =>
    few ? lists[list]!.map((file) => placedFile(file, shelf)) : [];
  return {
    head: {
      inputs: inputs.map(({ variable, single }, list) => ({
        variable,
        single,
        files: filesOf(list),
      })),
      ...(spec.checkpoint === undefined
        ? {}
        : { checkpoint: { ...spec.checkpoint, files: filesOf(inputs.length) } }),
    },
    before: few ? [].values() : partsOf(lists, shelf),
  };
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
    caches: caches.map(({ paths, archive, hit, keep }) => ({
      paths,
      archive: archive === undefined ? '' : shelf().pathOf(archive),
      hit,
      ...(keep === undefined ? {} : { keep }),
    })),
  };
}

function* partsOf(lists: readonly Entries[], shelf: () => BlobFileStore): Generator<FilesHead> {
  for (const [list, files] of lists.entries()) {
    for (let at = 0; at < files.length; at += FILES_PER_LINE)
      yield {
        list,
        files: files.slice(at, at + FILES_PER_LINE).map((file) => placedFile(file, shelf)),
      };
  }
}
