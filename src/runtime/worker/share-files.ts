/** Finds the files of a claim that stay on shares, and their paths on this node. */
import { filesOf } from '../../core/cell/spec/files/files.ts';
import type { ShareFiles } from '../../core/cell/spec/run-types.ts';
import type { BlobFile, FileTree, ModuleSpec } from '../../core/cell/spec/types.ts';
import type { Execution, InputFile } from '../../ports/executor.ts';
import { refsOf, type ClaimFiles } from './claim-files.ts';

/** The files of one input, or the file of an item, as the run lists them. */
export interface ShareUse {
  readonly share: ShareFiles;
  /** The paths are below `share.path`, with '' for that path itself. */
  readonly files: readonly Pick<BlobFile, 'path' | 'cid'>[];
  /** Whether the module gets the directory itself, and so also sees files that are added. */
  readonly isWhole: boolean;
  readonly isItem: boolean;
  /** The variable of the input. The file of a `foreach` over files has none. */
  readonly variable?: string | undefined;
}

/** A list of files. `realPath` is set if the module gets the file or directory on a share itself. */
export interface InputTree extends FileTree {
  readonly files: readonly InputFile[];
  readonly realPath?: string;
}

/**
 * Adds the real paths to the lists of files that are on shares.
 * @param lists One for each of `refsOf(given)`. That of an item has only its own file.
 * @param roots The directory of each share that the claim refers to.
 */
export function locateShareFiles(
  spec: ModuleSpec,
  given: ClaimFiles,
  lists: readonly FileTree[],
  roots: ReadonlyMap<string, string>,
): { readonly lists: InputTree[]; readonly uses: ShareUse[] } {
  const variables = filesOf(spec).inputs.flatMap(({ variable }, at) =>
    given.inputs[at]!.map(() => variable),
  );
  const inputsByVariable = Map.groupBy(filesOf(spec).inputs, ({ variable }) => variable);
  const uses: ShareUse[] = [];
  const located = refsOf(given).map(({ kind, cid, share }, at): InputTree => {
    const list = lists[at]!;
    if (share === undefined) return list;
    const realPath = [roots.get(share.name)!, share.path].filter(Boolean).join('/');
    const [isTree, variable] = [kind === 'tree', variables[at]];
    const isItem = variable === undefined;
    const isDirect =
      !isItem && share.patterns === undefined && inputsByVariable.get(variable)!.length === 1;
    uses.push({
      share,
      files: isTree ? list.files : [{ path: '', cid }],
      isWhole: isTree && isDirect,
      isItem,
      variable,
    });
    if (isDirect) return { files: [], folders: [], realPath };
    const files = list.files.map((file) => ({
      ...file,
      realPath: isTree ? `${realPath}/${file.path}` : realPath,
    }));
    return { files, folders: [] };
  });
  return { lists: located, uses };
}

/** Returns the environment variables that hold the path of an original on a share. */
export function sharedPathsOf({ spec, inputs, item }: Execution): Map<string, string> {
  const paths = new Map<string, string>();
  for (const { variable, realPath } of inputs)
    if (realPath !== undefined) paths.set(variable, realPath);
  const byExpression = new Map([
    ['item', item?.file?.realPath],
    ['item.path', item?.file?.realPath],
  ]);
  for (const { column, variable } of item?.rowFiles ?? [])
    byExpression.set(`item.${column}`, paths.get(variable));
  for (const [variable, template] of Object.entries(spec.env)) {
    const expression = /^\$\{\{\s*(\S+?)\s*\}\}$/.exec(template)?.[1];
    const path = byExpression.get(expression ?? '');
    if (path !== undefined) paths.set(variable, path);
  }
  return paths;
}
