/** Applies the patterns of a module's own `source` to the pipeline's source files. */
import type { FileTree } from '../../../core/cell/spec/types.ts';
import { quote } from '../../text/problems.ts';
import { patternFrom } from './ignore-rules.ts';

/** Returns a test for whether patterns select a path. Without patterns, every path is selected. */
export function selects(paths: readonly string[]): (path: string) => boolean {
  if (paths.length === 0) return () => true;
  const included = paths.filter((each) => !each.startsWith('!')).map(matcherOf);
  const excluded = paths.flatMap((each) => (each.startsWith('!') ? matcherOf(each.slice(1)) : []));
  return (path) => included.some((fits) => fits(path)) && !excluded.some((fits) => fits(path));
}

function matcherOf(pattern: string): (path: string) => boolean {
  const matches = patternFrom(pattern === '.' ? '' : pattern, '');
  // A name such as `[id].js` also stands for itself.
  return (path) => `${path}/`.startsWith(`${pattern}/`) || matches(path);
}

/**
 * Returns the entries of a tree that patterns select.
 * @param refuse Throws an error that begins with `source` and continues with the message.
 */
export function selectedTree(
  tree: FileTree,
  paths: readonly string[],
  refuse: (message: string) => void,
): FileTree {
  if (paths.length === 0) return tree;
  const isSelected = selects(paths);
  const files = tree.files.filter(({ path }) => isSelected(path));
  for (const pattern of paths) {
    const matches = matcherOf(pattern);
    if (!pattern.startsWith('!') && !files.some(({ path }) => matches(path)))
      refuse(`has no files for ${quote(pattern)}, which a module selects with its own \`source\``);
  }
  const kept = new Set<string>();
  for (const { path } of [...files, ...tree.folders.filter((each) => isSelected(each.path))])
    for (let end = path.length; end > 0; end = path.lastIndexOf('/', end - 1))
      kept.add(path.slice(0, end));
  // A symlink is replaced with its target, unless that is a selected file.
  return {
    files: files.map(({ link, ...file }) =>
      link !== undefined && kept.has(link) ? { ...file, link } : file,
    ),
    folders: tree.folders.flatMap(({ path, marks }) => (kept.has(path) ? { path, marks } : [])),
  };
}
