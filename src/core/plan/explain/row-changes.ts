/** Compares a row of a table with the same row in an earlier run. */
import { cellsOf, filesOfRow } from '../../cell/spec/lists/rows.ts';
import type { Json } from '../../cell/spec/types.ts';
import { specOf } from '../../cell/state/accessors.ts';
import { itemSource } from '../../cell/state/foreach.ts';
import type { ModuleRecord } from '../../cell/state/state.ts';
import { jsonText } from '../../lib/json-text.ts';

export function isRow(module: ModuleRecord): boolean {
  return module.item !== -1 && specOf(module).rows !== undefined;
}

/** Names the cells and files in which two rows differ. */
export function rowChangeText(module: ModuleRecord, earlier: ModuleRecord): string {
  const [before, after] = [contentsOf(earlier), contentsOf(module)];
  const subjects = new Set([...after.keys(), ...before.keys()]);
  const changed = [...subjects].filter((subject) => before.get(subject) !== after.get(subject));
  return `${changed.length === 0 ? 'the row' : changed.join(' and ')} changed`;
}

/** Maps the description of each cell and file to a text that identifies its content. */
function contentsOf(module: ModuleRecord): Map<string, string> {
  const contents = new Map<string, string>();
  const source = itemSource(module);
  if (source.type !== 'value') return contents;
  for (const [column, cell] of Object.entries(cellsOf(source.value) ?? {}))
    contents.set(`column ${column}`, jsonText(cell as Json));
  for (const [column, files] of Map.groupBy(filesOfRow(source.value), (file) => file.column)) {
    const isList = files[0]!.position !== undefined;
    const refs = files.map(({ ref }) => ref);
    contents.set(`${isList ? 'a' : 'the'} file in column ${column}`, JSON.stringify(refs));
  }
  return contents;
}
