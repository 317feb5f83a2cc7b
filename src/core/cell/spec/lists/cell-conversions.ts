/**
 * Where an expression tests a text cell of TRUE or FALSE, the compiler wraps the reference in a
 * conversion that nodes of every version can evaluate:
 *
 *     item.keep  →  Case(item['keep'] == 'FALSE', false, item.keep)
 *
 * A conversion changes nothing for a row with any other text. Modules are therefore compared as
 * they were written, and a conversion counts only for the rows that it applies to. This form is
 * stored in specs, so it must not change. Its capital C sets it apart from a user's `case`.
 *
 * Only a column without other text is converted. If a module writes the table, that is not known in
 * advance, so the conversion is pending: its tests start with `false &&`, and have no effect. That
 * guard is removed before evaluation if the column qualifies (`state/lists/boolean-columns.ts`).
 */
import { mapStrings } from '../../../../records/http-workers.ts';
import { isRecord } from '../../../../records/json.ts';
import type { Json, ModuleSpec } from '../types.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';

export const booleanWords = ['TRUE', 'FALSE'] as const;
export type BooleanWord = (typeof booleanWords)[number];

export interface CellConversion {
  /** The name of the column in lower case. */
  readonly column: string;
  readonly word: BooleanWord;
  readonly isPending: boolean;
}

const GUARD = 'false && ';
const QUOTED = `(?:[^']|'')*`;
const BRANCH = String.raw`(?:${GUARD})?item\['(${QUOTED})'\] == '(TRUE|FALSE)', (?:true|false), `;
const REFERENCE = String.raw`item\s*(?:\.[^()]+|\[\s*(?:'${QUOTED}'|params\.[\w-]+)\s*\])`;
const BRANCHES = new RegExp(BRANCH, 'g');
const CONVERSIONS = new RegExp(String.raw`Case\((?:${BRANCH})+(?<reference>${REFERENCE})\)`, 'g');

/** Returns the word that a cell's text spells, in any case. */
export function booleanWordOf(cell: unknown): BooleanWord | undefined {
  const text = typeof cell === 'string' ? cell.toUpperCase() : '';
  return booleanWords.find((word) => word === text);
}

/** Returns an expression that gives a boolean for the `words`, and any other cell as it is. */
export function conversionText(
  reference: string,
  column: string,
  words: readonly BooleanWord[],
  isPending: boolean,
): string {
  const cell = `item['${column.replaceAll("'", "''")}']`;
  const guard = isPending ? GUARD : '';
  const branches = words.map((word) => `${guard}${cell} == '${word}', ${word.toLowerCase()}, `);
  return `Case(${branches.join('')}${reference})`;
}

export function conversionsIn(text: string): CellConversion[] {
  return [...text.matchAll(CONVERSIONS)]
    .flatMap(([conversion]) => [...conversion.matchAll(BRANCHES)])
    .map(([branch, column, word]) => ({
      column: column!.replaceAll("''", "'").toLowerCase(),
      word: word as BooleanWord,
      isPending: branch.startsWith(GUARD),
    }));
}

/** Describes the conversions that apply to a row. It is '' if none does. */
export function appliedConversions(conversions: readonly CellConversion[], row: Json): string {
  if (conversions.length === 0 || !isRecord(row)) return '';
  const cells = new Map(Object.entries(row).map(([name, cell]) => [name.toLowerCase(), cell]));
  return conversions
    .filter(({ column, word }) => booleanWordOf(cells.get(column)) === word)
    .map(({ column }) => JSON.stringify(column))
    .sort()
    .join();
}

const pendingByModule = new WeakMap<ModuleSpec, readonly string[]>();

/** Returns the columns of a module's pending conversions. */
export function pendingColumns(module: ModuleSpec): readonly string[] {
  if (module.rows === undefined) return [];
  return getOrCreate(pendingByModule, module, () => {
    const pending = conversionsOf(module).filter(({ isPending }) => isPending);
    return [...new Set(pending.map(({ column }) => column))].sort();
  });
}

const conversionsByModule = new WeakMap<ModuleSpec, readonly CellConversion[]>();

/** Returns the conversions outside a module's condition, which only selects the rows that run. */
export function executedConversions(module: ModuleSpec): readonly CellConversion[] {
  if (module.rows === undefined) return [];
  return getOrCreate(conversionsByModule, module, () => {
    const { condition: _condition, ...executed } = module;
    return conversionsOf(executed);
  });
}

function conversionsOf(module: ModuleSpec): CellConversion[] {
  const conversions: CellConversion[] = [];
  withTexts(module, (text) => {
    conversions.push(...conversionsIn(text));
    return text;
  });
  return conversions;
}

/** Returns the module with the pending conversions of some columns in effect. */
export function withBooleanColumns(
  module: ModuleSpec,
  columns: readonly string[] = [],
): ModuleSpec {
  if (columns.length === 0) return module;
  const settled = (conversion: string): string => {
    const { column, isPending } = conversionsIn(conversion)[0]!;
    if (!isPending || !columns.includes(column)) return conversion;
    return conversion.replaceAll(BRANCHES, (branch) => branch.slice(GUARD.length));
  };
  return withTexts(module, (text) => text.replaceAll(CONVERSIONS, settled));
}

function withTexts(module: ModuleSpec, change: (text: string) => string): ModuleSpec {
  // These fields grow with the table, and contain no expressions.
  const { foreach: _foreach, itemNames: _itemNames, ...definition } = module;
  return { ...module, ...(mapStrings(definition, change) as object) };
}

/** Returns the module with its expressions as they were written. */
export function withoutConversions(module: ModuleSpec): ModuleSpec {
  if (module.rows === undefined) return module;
  const result = withTexts(module, (text) => text.replaceAll(CONVERSIONS, '$<reference>'));
  if (result.condition === undefined) return result;
  const { written, ...condition } = result.condition;
  return written === condition.text ? { ...result, condition } : result;
}
