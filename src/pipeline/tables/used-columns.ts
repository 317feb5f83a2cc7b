/** Finds the columns that expressions read, so that a table without one of them is refused. */
import { SkeinError } from '../../errors.ts';
import type { Rename } from '../expressions/renaming.ts';
import { renamedNode } from '../fields/module/items/item-requires.ts';
import type { PipelineModule } from '../model.ts';
import type { Params } from '../params/spec.ts';
import { rewrittenModule } from '../reusable/rewrite-module.ts';
import { quote } from '../text/problems.ts';
import type { TableSpec } from '../params/table-spec.ts';

/** @throws SkeinError PIPELINE_INVALID */
export function usedColumns(
  readers: readonly PipelineModule[],
  { columns }: TableSpec,
  params: Params,
): string[] {
  const used = new Set<string>();
  for (const module of readers) {
    const refuse = (message: string): never => {
      throw new SkeinError('PIPELINE_INVALID', `module ${quote(module.name)}: ${message}`);
    };
    const visit: Rename = (context, [name], rest = '') => {
      if (context !== 'item' || (name === undefined && !/^\s*[.[]/.test(rest))) return undefined;
      const column = name ?? params[/^\s*\[\s*params\.([\w-]+)\s*\]/.exec(rest)?.[1] ?? ''];
      if (typeof column !== 'string')
        return refuse("a column must be read as item.NAME, item['NAME'] or item[params.NAME]");
      // Items have built-in properties of these names, which only the same spelling replaces.
      if (/^(?:index|value)$/i.test(column))
        for (const other of [...Object.keys(columns), ...used])
          if (other !== column && other.toLowerCase() === column.toLowerCase())
            refuse(`spell the column ${quote(column)} as ${quote(other)} everywhere`);
      return void used.add(column);
    };
    rewrittenModule(module, visit);
    if (module.foreach?.requires) renamedNode(module.foreach.requires, visit);
    for (const column of module.foreach?.groupBy ?? []) visit('item', [column]);
  }
  return [...used].sort();
}
