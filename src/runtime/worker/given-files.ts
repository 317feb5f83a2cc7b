/** Which files a claim names, and how they become the inputs of its execution. */
import { blobsOf, filesOf, withoutLinked } from '../../core/cell/spec/files.ts';
import type {
  BlobFile,
  BlobFolder,
  FilesRef,
  FileTree,
  ModuleSpec,
} from '../../core/cell/spec/types.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import type { Execution, ExecutionInput } from '../../ports/executor.ts';
import type { AssignItem } from '../../protocol/messages.ts';
import { bundleHashOf } from '../../records/actions.ts';

export const NOTHING: FileTree = { files: [], folders: [] };

/** Files of a claim. */
export interface Given {
  /** Files of each input of the module, in the order of its inputs. */
  readonly inputs: ReadonlyArray<readonly FilesRef[]>;
  /** Nodes that should have the files of each input. They are only asked first. */
  readonly inputHolders: ReadonlyArray<readonly NodeId[]>;
  readonly item: AssignItem['item'];
  /**
   * Positions of needed modules that have a `foreach`. An input from one of them holds what all its
   * items left.
   */
  readonly gathered: ReadonlySet<number>;
  /** Outputs for which a digest of each file is to be reported. */
  readonly listed: readonly string[];
  /** The checkpoint of an earlier execution, null when there is none. */
  readonly checkpoint: FilesRef | null;
}

/**
 * @returns all files that the claim names: its inputs in their order, then the list that its item
 * is in.
 */
export function refsOf({ inputs, item }: Given): readonly FilesRef[] {
  return [...inputs.flat(), ...(item?.source.type === 'file' ? [item.source.files] : [])];
}

/**
 * @returns the blob with the code of its function; undefined when the code is in the specification,
 * or there is none.
 */
export function codeBlobOf({ spec: { action }, bundle }: Execution): FilesRef | undefined {
  const hash = bundleHashOf(action);
  const code = hash === undefined ? undefined : bundle(hash);
  return typeof code === 'string' ? undefined : code;
}

/** @returns the blobs that have to be read to know which files there are. */
export function namesOf(files: FilesRef): Cid[] {
  return Array.from(blobsOf(files), ({ cid }) => cid);
}

/** @param lists the files of each input, in the order of the inputs. */
export function inputsFrom(
  spec: ModuleSpec,
  given: Given,
  lists: readonly FileTree[],
): readonly ExecutionInput[] {
  let at = 0;
  const { inputs } = filesOf(spec);
  const byVariable = Map.groupBy(
    inputs.map((input, position) => {
      const refs = given.inputs[position]!;
      const own = lists.slice(at, (at += refs.length)).map(withoutLinked);
      const isGathered = 'module' in input && given.gathered.has(input.module);
      return { variable: input.variable, isGathered, refs, own };
    }),
    ({ variable }) => variable,
  );
  return Array.from(byVariable, ([variable, all]) => {
    const [{ isGathered, refs, own }] = all as [(typeof all)[number]];
    return isGathered || all.length > 1
      ? { variable, single: false, ...numbered(all.flatMap((each) => each.own)) }
      : { variable, single: refs[0]?.kind !== 'tree', ...(own[0] ?? NOTHING) };
  });
}

/** What the items of a `foreach` left, or several modules, in folders whose names keep their order: `07/out.mkv`. */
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
