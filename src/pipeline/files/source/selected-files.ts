import type { SourceSelection } from '../../fields/module/source.ts';
import type { FoundSource, LocalFile } from './find-source.ts';
import { selects } from './source-selection.ts';
import { isIn } from './source-tree.ts';

/** Returns the local source files that a module gets. */
export function filesIn(
  { folder, paths }: SourceSelection,
  { source }: { readonly source: FoundSource | undefined },
): LocalFile[] {
  const isSelected = selects(paths);
  const start = folder === '' ? 0 : folder.length + 1;
  return [...(source?.files.values() ?? [])].filter(
    (file) => isIn(file.path, folder) && isSelected(file.path.slice(start)),
  );
}
