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
  | { readonly type: 'order'; readonly isNumeric: boolean };

export interface CellUse {
  readonly column: string;
  readonly role: Role;
  /** The offset of `item` in the expression. */
  readonly start: number;
  /** Whether the cell is taken from the list of a group, as in `item.lane[0]`. */
  readonly isListed: boolean;
}

export interface KnownTypes {
  readonly params: Params;
  readonly typeOfColumn: (column: string) => TableColumn['type'] | undefined;
}

const VALUE: Role = { type: 'value' };
const TRUTH: Role = { type: 'truth' };
const ANY_BOOLEAN: Role = { type: 'boolean', words: booleanWords };
const PREDICATE =
  /^(?:always|cancelled|contains|endsWith|equals|failure|matches|startsWith|success)$/i;

/** @param isCondition Whether only the truth of the whole expression counts. */
export function cellUses(text: string, isCondition: boolean, known: KnownTypes): CellUse[] {
  const visit = (expression: Expr, role: Role): CellUse[] => {
    if (!(expression instanceof IndexAccess))
      return childrenOf(expression).flatMap((child, at) =>
        visit(child, roleOfChild(expression, at, role, known)),
      );
    const direct = cellOf(expression, known);
    const cell = direct ?? cellOf(expression.expr, known);
    if (cell === undefined)
      return [...visit(expression.expr, VALUE), ...visit(expression.index, VALUE)];
    const { line, column } = cell.item.name.range.start;
    const start = offsetOf(text, line, column);
    const use = { column: cell.column, role, start, isListed: direct === undefined };
    return [use, ...visit(expression.index, VALUE)];
  };
  return visit(parseStepCondition(text), isCondition ? TRUTH : VALUE);
}

/** @param role The role of the parent. */
function roleOfChild(parent: Expr, at: number, role: Role, known: KnownTypes): Role {
  const children = childrenOf(parent);
  const isLast = at === children.length - 1;
  if (parent instanceof Unary) return TRUTH;
  if (parent instanceof Binary)
    return roleInComparison(parent.operator.lexeme, ungrouped(children[1 - at]!), known);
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

function roleInComparison(operator: string, other: Expr, known: KnownTypes): Role {
  const type = typeOf(other, known);
  if (operator !== '==' && operator !== '!=')
    return { type: 'order', isNumeric: type === 'number' };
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
