/** Finds out what an expression does with each cell that it reads. */
import { data, type Expr } from '@actions/expressions';
import {
  Binary,
  ContextAccess,
  FunctionCall,
  Grouping,
  IndexAccess,
  Literal,
  Logical,
  Unary,
} from '@actions/expressions/ast';
import { booleanWords, type BooleanWord } from '../../../core/cell/spec/lists/cell-conversions.ts';
import type { Json } from '../../../core/cell/spec/types.ts';
import { childrenOf, offsetOf, parseStepCondition } from '../../expressions/syntax.ts';
import type { Params } from '../../params/spec.ts';
import type { TableColumn } from '../../params/table-spec.ts';
import { columnKey } from '../read/columns.ts';
import type { ColumnTypes } from '../../../core/cell/spec/lists/written-columns.ts';

export type Role =
  /** The cell is passed on as it is. */
  | { readonly type: 'value' }
  /** Only its truth counts, as in a condition or after `!`. */
  | { readonly type: 'truth' }
  /** It stands where a boolean belongs. As text, the `words` would give a wrong result. */
  | { readonly type: 'boolean'; readonly words: readonly BooleanWord[] }
  /** It precedes a `||` whose result is passed on, which may mean "or" as well as "by default". */
  | { readonly type: 'alternative' }
  /** It is compared with a literal text. */
  | { readonly type: 'text' }
  | Comparison;

/** The cell is ordered, or tested for equality with a number. */
export interface Comparison {
  readonly type: 'comparison';
  readonly operator: string;
  readonly other: Expr;
  /** Whether the cell is the left operand. */
  readonly isLeft: boolean;
  /** Whether the other operand is known to be a number. */
  readonly isNumeric: boolean;
}

/** A use is evaluated only if the truth of this expression is `holds`. */
export interface Guard {
  readonly expression: Expr;
  readonly holds: boolean;
}

export interface CellUse {
  readonly column: string;
  readonly role: Role;
  /** The offset of `item` in the expression. */
  readonly start: number;
  /** Whether the cell is taken from the list of a group, as in `item.lane[0]`. */
  readonly isListed: boolean;
  readonly guards: readonly Guard[];
}

export interface KnownTypes {
  readonly params: Params;
  readonly typeOfColumn: (column: string) => TableColumn['type'] | undefined;
}

export function knownTypes(columns: ColumnTypes, params: Params): KnownTypes {
  const types = new Map(Object.entries(columns).map(([name, type]) => [columnKey(name), type]));
  return {
    params,
    typeOfColumn: (column) => types.get(columnKey(column)) as TableColumn['type'] | undefined,
  };
}

const VALUE: Role = { type: 'value' };
const TRUTH: Role = { type: 'truth' };
const ANY_BOOLEAN: Role = { type: 'boolean', words: booleanWords };
const PREDICATE =
  /^(?:always|cancelled|contains|endsWith|equals|failure|matches|startsWith|success)$/i;

/**
 * @param isCondition Whether only the truth of the whole expression counts.
 * @param outer The guards of the whole expression.
 */
export function cellUses(
  text: string,
  isCondition: boolean,
  known: KnownTypes,
  outer: readonly Guard[] = [],
): CellUse[] {
  const visit = (expression: Expr, role: Role, guards: readonly Guard[]): CellUse[] => {
    if (!(expression instanceof IndexAccess))
      return childrenOf(expression).flatMap((child, at) =>
        visit(child, roleOfChild(expression, at, role, known), [
          ...guards,
          ...guardsOfChild(expression, at),
        ]),
      );
    const direct = cellOf(expression, known);
    const cell = direct ?? cellOf(expression.expr, known);
    if (cell === undefined)
      return [...visit(expression.expr, VALUE, guards), ...visit(expression.index, VALUE, guards)];
    const { line, column } = cell.item.name.range.start;
    const start = offsetOf(text, line, column);
    const use = { column: cell.column, role, start, isListed: direct === undefined, guards };
    return [use, ...visit(expression.index, VALUE, guards)];
  };
  return visit(parseStepCondition(text), isCondition ? TRUTH : VALUE, outer);
}

function guardsOfChild(parent: Expr, at: number): Guard[] {
  const earlier = childrenOf(parent).slice(0, at);
  if (parent instanceof Logical)
    return earlier.map((expression) => ({ expression, holds: parent.operator.lexeme === '&&' }));
  if (!(parent instanceof FunctionCall) || parent.functionName.lexeme.toLowerCase() !== 'case')
    return [];
  return earlier.flatMap((expression, position) =>
    position % 2 === 0 ? { expression, holds: position === at - 1 } : [],
  );
}

/** @param role The role of the parent. */
function roleOfChild(parent: Expr, at: number, role: Role, known: KnownTypes): Role {
  const children = childrenOf(parent);
  const isLast = at === children.length - 1;
  if (parent instanceof Unary) return TRUTH;
  if (parent instanceof Binary)
    return roleInComparison(parent.operator.lexeme, ungrouped(children[1 - at]!), at === 0, known);
  if (parent instanceof FunctionCall) {
    if (parent.functionName.lexeme.toLowerCase() !== 'case') return VALUE;
    return at % 2 === 0 && !isLast ? ANY_BOOLEAN : role;
  }
  if (!(parent instanceof Logical) || isLast) return role;
  if (parent.operator.lexeme === '&&') return TRUTH;
  if (role.type === 'boolean') return ANY_BOOLEAN;
  const next = ungrouped(children[at + 1]!);
  const hasDefault = next instanceof Literal || paramOf(next, known) !== undefined;
  return role.type === 'value' && !hasDefault ? { type: 'alternative' } : role;
}

function roleInComparison(operator: string, other: Expr, isLeft: boolean, known: KnownTypes): Role {
  const type = typeOf(other, known);
  const isNumeric = type === 'number';
  if (isNumeric || (operator !== '==' && operator !== '!='))
    return { type: 'comparison', operator, other, isLeft, isNumeric };
  if (!(other instanceof Literal)) return type === 'boolean' ? ANY_BOOLEAN : VALUE;
  const { literal } = other;
  if (literal instanceof data.BooleanData)
    return { type: 'boolean', words: [literal.value ? 'TRUE' : 'FALSE'] };
  return literal instanceof data.StringData ? { type: 'text' } : VALUE;
}

function typeOf(expression: Expr, known: KnownTypes): 'boolean' | 'number' | 'other' {
  if (expression instanceof Unary || expression instanceof Binary) return 'boolean';
  if (expression instanceof Literal) {
    if (expression.literal instanceof data.BooleanData) return 'boolean';
    return expression.literal instanceof data.NumberData ? 'number' : 'other';
  }
  if (expression instanceof FunctionCall)
    return PREDICATE.test(expression.functionName.lexeme) ? 'boolean' : 'other';
  if (expression instanceof Logical || expression instanceof Grouping) {
    const [first, ...others] = childrenOf(expression).map((child) => typeOf(child, known));
    return others.every((type) => type === first) ? first! : 'other';
  }
  const cell = cellOf(expression, known);
  const type = cell ? known.typeOfColumn(cell.column) : typeof paramOf(expression, known);
  if (type === 'integer' || type === 'number') return 'number';
  return type === 'boolean' ? type : 'other';
}

/** Recognises `item.NAME`, `item['NAME']` and `item[params.NAME]`. */
function cellOf(
  expression: Expr,
  known: KnownTypes,
): { readonly item: ContextAccess; readonly column: string } | undefined {
  if (!(expression instanceof IndexAccess)) return undefined;
  const { expr: item, index } = expression;
  if (!isContext(item, 'item')) return undefined;
  const column = index instanceof Literal ? index.literal.coerceString() : paramOf(index, known);
  return typeof column === 'string' ? { item, column } : undefined;
}

/** Returns the value of `params.NAME`, and undefined for any other expression. */
function paramOf(expression: Expr, { params }: KnownTypes): Json | undefined {
  if (!(expression instanceof IndexAccess)) return undefined;
  const { expr, index } = expression;
  if (!isContext(expr, 'params') || !(index instanceof Literal)) return undefined;
  return params[index.literal.coerceString()];
}

function isContext(expression: Expr, name: string): expression is ContextAccess {
  return expression instanceof ContextAccess && expression.name.lexeme === name;
}

function ungrouped(expression: Expr): Expr {
  return expression instanceof Grouping ? ungrouped(expression.group) : expression;
}
