/** Determines which files a claim refers to, and turns them into the execution's inputs. */
import { blobsOf, filesOf, withoutLinked } from '../../core/cell/spec/files/files.ts';
import type {
  BlobFile,
  BlobFolder,
  FilesRef,
  FileTree,
  ModuleSpec,
  RunSpec,
} from '../../core/cell/spec/types.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import type { Execution, ExecutionInput } from '../../ports/executor.ts';
import type { AssignItem } from '../../protocol/messages.ts';
import { codeNamesOf } from '../../records/actions.ts';
import { withheldFile } from '../../core/cell/cache/scope.ts';
import { SOURCE_VARIABLE } from '../../core/cell/spec/files/source.ts';

export const EMPTY_TREE: FileTree = { files: [], folders: [] };

/** The files that a claim refers to. */
export interface ClaimFiles {
  /** The files of each of the module's inputs, in input order. */
  readonly inputs: ReadonlyArray<readonly FilesRef[]>;
  /**
   * The nodes expected to have each input's files. They are only a hint for which nodes to query
   * first.
   */
  readonly inputHolders: ReadonlyArray<readonly NodeId[]>;
  readonly item: AssignItem['item'];
  /**
   * The indexes of the dependencies that are `foreach` modules, except over the claim's own table.
   * An input from such a module contains the outputs of all its items.
   */
  readonly gathered: ReadonlySet<number>;
  /** The outputs for which a digest of each file must be reported. */
  readonly listed: readonly string[];
  /** The checkpoint of an earlier execution; null if there is none. */
  readonly checkpoint: FilesRef | null;
  /** For a publisher, and for the check of files on shares. */
  readonly run?: RunSpec;
  /** When a publisher's run was accepted. */
  readonly submittedAt?: number | undefined;
  readonly inputItems?: AssignItem['inputItems'];
  readonly round?: AssignItem['round'];
}

/**
 * Returns all files that the claim refers to: the module's inputs in order and then, for a
 * `foreach` item that is a file, the file list that contains it.
 */
export function refsOf({ inputs, item }: ClaimFiles): readonly FilesRef[] {
  return [...inputs.flat(), ...(item?.source.type === 'file' ? [item.source.files] : [])];
}

/** Returns the blobs with the function's code and npm packages. Inline code has none. */
export function codeBlobsOf({ spec, bundle }: Execution): FilesRef[] {
  return codeNamesOf(spec)
    .map(bundle)
    .filter((code) => typeof code === 'object');
}

/** Returns the blobs that must be read to list the files. */
export function namesOf(files: FilesRef): Cid[] {
  return Array.from(blobsOf(files), ({ cid }) => cid);
}

/**
 * Builds an execution's inputs, one for each environment variable.
 * @param lists The files of each input, in input order.
 */
export function inputsFrom(
  spec: ModuleSpec,
  given: ClaimFiles,
  lists: readonly (FileTree & Pick<ExecutionInput, 'realPath'>)[],
): readonly ExecutionInput[] {
  let at = 0;
  const { inputs } = filesOf(spec);
  const byVariable = Map.groupBy(
    inputs.map((input, position) => {
      const refs = given.inputs[position]!;
      const withheld = input.variable === SOURCE_VARIABLE ? withheldFile(spec) : '';
      const own = lists
        .slice(at, (at += refs.length))
        .map((tree) => (tree.realPath === undefined ? placedPartOf(tree, withheld) : tree));
      const isGathered = 'module' in input && given.gathered.has(input.module);
      return { variable: input.variable, isGathered, refs, own };
    }),
    ({ variable }) => variable,
  );
  return Array.from(byVariable, ([variable, all]) => {
    const [{ isGathered, refs, own }] = all as [(typeof all)[number]];
    return isGathered || all.length > 1
      ? { variable, single: false, ...numbered(all.flatMap((each) => each.own)) }
      : { variable, single: refs[0]?.kind !== 'tree', ...(own[0] ?? EMPTY_TREE) };
  });
}

const placedParts = new WeakMap<FileTree, Map<string, FileTree>>();

/**
 * Returns the entries to create. It is memoised, because the executor recognises a shared list by
 * its identity.
 * @param withheld The path of a file to leave out, with the symlinks to it, or ''.
 */
function placedPartOf(tree: FileTree, withheld: string): FileTree {
  const known = placedParts.get(tree) ?? new Map<string, FileTree>();
  let part = known.get(withheld);
  if (part === undefined) {
    part = withoutLinked(tree);
    if (withheld !== '')
      part = {
        ...part,
        files: part.files.filter(({ path, link }) => path !== withheld && link !== withheld),
      };
    placedParts.set(tree, known.set(withheld, part));
  }
  return part;
}

/**
 * Combines the outputs of several items or modules in numbered directories that sort in order, such
 * as `07/out.mkv`.
 */
function numbered(lists: readonly FileTree[]): FileTree {
  const width = String(Math.max(0, lists.length - 1)).length;
  const below = <T extends BlobFile | BlobFolder>(entry: T, item: number): T => {
    const folder = String(item).padStart(width, '0');
    const { path, link } = entry;
    return {
      ...entry,
      path: `${folder}/${path}`,
      ...(link === undefined ? {} : { link: `${folder}/${link}` }),
    };
  };
  return {
    files: lists.flatMap(({ files }, item) => files.map((file) => below(file, item))),
    folders: lists.flatMap(({ folders }, item) => folders.map((each) => below(each, item))),
  };
}
