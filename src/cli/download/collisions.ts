/** Warns about final artifacts that `--out` renames because their paths collide. */
import { formatCount } from '../../core/text/count.ts';
import { commaList, firstLines } from '../../core/text/list.ts';
import type { ModuleJson } from '../../http/views/runs.ts';
import { keyOf } from '../../io/results/result-names.ts';
import type { Renamed } from '../../io/results/result-tree.ts';
import { oneLine, titleOf } from '../output/format.ts';

const PATHS_SHOWN_MAX = 5;
const FILES_SHOWN_MAX = 3;
const ITEM_FIX =
  'Give each item its own path in `outputs`, for example with ${{ item.relpath }} for a file item.';
const MODULE_FIX = 'Give the files different names in `outputs`.';

/** Returns the lines of the warning, or none if no file was renamed. */
export function collisionWarning(
  trees: readonly { readonly maker: ModuleJson; readonly renamed: readonly Renamed[] }[],
): string[] {
  const files = trees.flatMap(({ maker, renamed }) => renamed.map((file) => ({ maker, ...file })));
  if (files.length === 0) return [];
  const groups = [...Map.groupBy(files, ({ from }) => keyOf(from)).values()];
  const lines = groups.slice(0, PATHS_SHOWN_MAX).map((group) => {
    const targets = group.map(({ maker, to }) => `${to} from ${titleOf(maker)}`);
    return oneLine(`${group[0]!.from} became ${commaList(targets, FILES_SHOWN_MAX)}`);
  });
  return [
    `warning: ${formatCount(files.length, 'file was', 'files were')} renamed because output paths collide:`,
    ...firstLines(lines, PATHS_SHOWN_MAX, { total: groups.length, indent: '  ' }),
    `  ${files.some(({ maker }) => maker.item !== null) ? ITEM_FIX : MODULE_FIX}`,
  ];
}
