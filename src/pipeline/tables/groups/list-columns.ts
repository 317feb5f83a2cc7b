/**
 * Handles the columns that are lists in a group. A list is always true and equals no text, so an
 * expression that was written for one cell would go wrong without an error.
 */
import { SkeinError } from '../../../errors.ts';
import { literal, type Rename } from '../../expressions/renaming.ts';
import type { CompileContext } from '../../fields/module/field.ts';
import { tableParam } from '../../fields/module/items/foreach.ts';
import { renamedNode } from '../../fields/module/items/item-requires.ts';
import type { PipelineModule } from '../../model.ts';
import { fileColumnsOf } from '../../params/table-spec.ts';
import { rewrittenModule } from '../../reusable/rewrite-module.ts';
import { quote } from '../../text/problems.ts';
import { columnKey } from '../read/columns.ts';
import { moduleTable, type ModuleTable } from '../text-cells/module-table.ts';
import { booleanWordOf } from '../../../core/cell/spec/lists/cell-conversions.ts';
import { withStepNames } from '../../fields/module/action/steps-action.ts';

/** These match the text before the first argument of a function that takes a list. */
const LIST_TO_TEXT = /\b(?:join|toJSON)\s*\(\s*$/i;
const CONTAINS = /\bcontains\s*\(\s*$/i;
/** Matches what follows `item` in `item[params.NAME]`. */
const PARAM_INDEX = /^\s*\[\s*params\.([\w-]+)\s*\]/;
/** An expression for a line break, since string literals have no escapes. */
const LINE_BREAK = String.raw`fromJSON('"\n"')`;

/**
 * Makes a file column on its own yield one path per line.
 * @throws SkeinError PIPELINE_INVALID if any other list is used like a single cell.
 */
export function withListColumns(module: PipelineModule, compiling: CompileContext): PipelineModule {
  const { params, paramSpecs } = compiling;
  const { foreach, name, action } = module;
  if (foreach?.groupBy === undefined) return module;
  const param = tableParam(foreach, paramSpecs);
  // A reusable pipeline may have been given a module's output for its table parameter.
  if (param === undefined)
    refuse(name, '`group-by` needs a table that is a parameter of the run; pass one in `with`');
  const keys = foreach.groupBy.map(columnKey);
  const fileColumns = fileColumnsOf(paramSpecs[param]!.table!).map(columnKey);
  const table = moduleTable(module, compiling);

  const rename: Rename = (context, [written], rest = '', site) => {
    if (context !== 'item') return undefined;
    const column = written ?? params[PARAM_INDEX.exec(rest)?.[1] ?? ''];
    // A preview has '' in place of a missing parameter.
    if (typeof column !== 'string' || column === '') return undefined;
    const before = site?.expression.slice(0, site.start) ?? '';
    const after = written === undefined ? rest.replace(PARAM_INDEX, '') : rest;
    const isIndexed = after.trimStart().startsWith('[');
    if (keys.includes(columnKey(column)) || LIST_TO_TEXT.test(before)) return undefined;
    if (isIndexed || CONTAINS.test(before)) {
      if (hasUndeclaredBooleans(table, column))
        refuse(
          name,
          `column ${quote(column)} has TRUE or FALSE as text; to read its cells in a group, declare it as \`boolean\` or \`string\``,
        );
      return undefined;
    }
    const list = /^[a-z_]\w*$/i.test(column) ? `item.${column}` : `item[${literal(column)}]`;
    const isAlone = before.trim() === '' && rest.trim() === '';
    if (isAlone && fileColumns.includes(columnKey(column)))
      return { text: `join(${list}, ${LINE_BREAK})`, parts: 1 };
    return refuse(
      name,
      `${quote(list)} is a list, with one cell for each row of the group; add ${quote(column)} to \`group-by\` if it is the same in all of them, or write join(${list}, ' '), contains(${list}, VALUE) or ${list}[0]`,
    );
  };
  if (foreach.requires !== null) renamedNode(foreach.requires, rename);
  // The names of steps keep quoting what the user wrote.
  const named = action.type === 'steps' ? { ...module, action: withStepNames(action) } : module;
  return rewrittenModule(named, rename);
}

/** Only a single cell is converted to a boolean. In a list, the text FALSE would count as true. */
function hasUndeclaredBooleans(table: ModuleTable | undefined, column: string): boolean {
  if (table === undefined || table.typeOfColumn(column) !== undefined) return false;
  return (table.textsOf(column) ?? []).some((text) => booleanWordOf(text) !== undefined);
}

function refuse(module: string, why: string): never {
  throw new SkeinError('PIPELINE_INVALID', `module ${quote(module)}: ${why}`);
}
