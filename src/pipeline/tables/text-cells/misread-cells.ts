/** Finds the text cells for which an expression does not give what a reader of the table expects. */
import { data, type Expr } from '@actions/expressions';
import { truthy } from '@actions/expressions/result';
import type { Json } from '../../../core/cell/spec/types.ts';
import { unreachable } from '../../../core/lib/assert.ts';
import { tryOr } from '../../../errors.ts';
import { isRecord } from '../../../records/json.ts';
import { Scope } from '../../expressions/expressions.ts';
import { Meter } from '../../expressions/meter.ts';
import { parseStepCondition, referencesOf, WHOLE_ITEM } from '../../expressions/syntax.ts';
import type { Value } from '../../expressions/values.ts';
import { quote } from '../../text/problems.ts';
import { columnKey } from '../read/columns.ts';
import { NO_VALUE, readNumber } from '../read/numbers.ts';
import { cellUses, type Comparison, type KnownTypes, type Role } from './cell-uses.ts';

/** The ways in which people and programs write "no" or "missing". */
const NEGATIVE =
  /^(?:0+(?:[.,]0+)?|f|false|falsch|falso|faux|onwaar|n|no|non|nein|off|n\/?a|nan|none|null|-)$/i;
const AFFIRMATIVE = /^(?:t|true|y|yes)$/i;

const OPERATORS: Readonly<Record<string, <T>(left: T, right: T) => boolean>> = {
  '<': (left, right) => left < right,
  '<=': (left, right) => left <= right,
  '>': (left, right) => left > right,
  '>=': (left, right) => left >= right,
  '==': (left, right) => left === right,
  '!=': (left, right) => left !== right,
};

export interface RowExpression {
  readonly text: string;
  /** Whether only the truth of the whole expression counts. */
  readonly isCondition: boolean;
}

/** Returns why a row is misread, with the declaration to add, or undefined if it is read correctly. */
export type RowCheck = (row: Json) => string | undefined;

/** Returns undefined if the expression needs more than the row and the parameters. */
type Evaluate = (expression: Expr) => Value | undefined;

/** @param selection The module's `if`. Other expressions are not evaluated for the rows that it skips. */
export function rowCheck(
  expressions: readonly RowExpression[],
  known: KnownTypes,
  selection?: string,
): RowCheck {
  const selected =
    selection === undefined ? [] : [{ expression: parseStepCondition(selection), holds: true }];
  const uses = expressions
    .flatMap(({ text, isCondition }) =>
      cellUses(text, isCondition, known, isCondition && text === selection ? [] : selected),
    )
    .filter(({ column, role }) => column !== WHOLE_ITEM && role.type !== 'value');
  return (row) => {
    const evaluate: Evaluate = (expression) => valueInRow(expression, row, known);
    for (const { column, role, guards, isListed } of uses) {
      const cell = cellOfRow(row, column);
      const isDeclared = known.typeOfColumn(column) !== undefined;
      for (const text of isListed && Array.isArray(cell) ? cell : [cell]) {
        if (typeof text !== 'string' || text === '') continue;
        const effect = misreading(text, role, isDeclared, evaluate);
        if (effect === undefined) continue;
        const isReached = guards.every(({ expression, holds }) => {
          const value = evaluate(expression);
          return value === undefined || truthy(value) === holds;
        });
        if (isReached) return `column ${quote(column)} is text, so ${quote(text)} ${effect}`;
      }
    }
    return undefined;
  };
}

export function cellOfRow(row: Json, column: string): Json | undefined {
  if (!isRecord(row)) return undefined;
  if (Object.hasOwn(row, column)) return row[column];
  return Object.entries(row).find(([name]) => columnKey(name) === columnKey(column))?.[1];
}

/** Returns the rest of a sentence about a cell, or undefined if it is read correctly. */
function misreading(
  cell: string,
  role: Role,
  isDeclared: boolean,
  evaluate: Evaluate,
): string | undefined {
  switch (role.type) {
    case 'value':
    case 'text':
      return undefined;
    case 'truth':
      return !isDeclared && NEGATIVE.test(cell)
        ? 'counts as true; declare the column as `boolean`, or as `string` to test for a filled cell'
        : undefined;
    case 'boolean': {
      // Other text than a number equals no boolean, which is right only for the opposite one.
      const opposite = role.words[0] === 'TRUE' ? NEGATIVE : AFFIRMATIVE;
      const isRight = isPlainNumber(cell) || (role.words.length === 1 && opposite.test(cell));
      return isRight ? undefined : 'is neither true nor false; declare the column as `boolean`';
    }
    case 'alternative':
      return !isDeclared && NEGATIVE.test(cell)
        ? 'counts as true before `||`; declare the column as `boolean`, or as `string` if that is intended'
        : undefined;
    case 'comparison':
      return miscomparison(cell, role, isDeclared, evaluate);
    default:
      return unreachable(role);
  }
}

function miscomparison(
  cell: string,
  { operator, other, isLeft, isNumeric }: Comparison,
  isDeclared: boolean,
  evaluate: Evaluate,
): string | undefined {
  if (isNumeric && isPlainNumber(cell)) return undefined;
  const result = <T>(own: T, operand: T): boolean =>
    isLeft ? OPERATORS[operator]!(own, operand) : OPERATORS[operator]!(operand, own);
  const readings = numbersIn(cell);
  const operand = isNumeric || readings.length > 0 ? evaluate(other) : undefined;
  const differs = (actual: boolean, operands: readonly number[]): boolean =>
    readings.some((own) => operands.some((each) => result(own, each) !== actual));
  if (isNumeric || operand instanceof data.NumberData) {
    const isEquality = operator === '==' || operator === '!=';
    const isMisread =
      readings.length === 0
        ? !isEquality && !NO_VALUE.test(cell)
        : operand === undefined ||
          differs(result(Number(cell), operand.number()), [operand.number()]);
    return isMisread ? 'is not compared as a number; declare the column as `number`' : undefined;
  }
  if (isDeclared || readings.length === 0) return undefined;
  const text = operand?.coerceString();
  return text === undefined || differs(result(cell, text), numbersIn(text))
    ? 'is compared with other text alphabetically, where 9 comes after 10; declare the column as `number`, or as `string` if that is intended'
    : undefined;
}

/** Whether an expression can convert a text to a number. */
function isPlainNumber(text: string): boolean {
  return !Number.isNaN(Number(text));
}

/** Returns the numbers that a text may stand for, one for each decimal mark. */
function numbersIn(text: string): number[] {
  // Expressions read `1.500` with a decimal point, as does anyone who compares it with `2.5`.
  if (readNumber(text, '.') !== undefined && isPlainNumber(text)) return [Number(text)];
  return [readNumber(text, '.'), readNumber(text, ',')].flatMap((number) =>
    number === undefined ? [] : Number(number),
  );
}

function valueInRow(expression: Expr, row: Json, { params }: KnownTypes): Value | undefined {
  const isKnown = referencesOf(expression, '').every(({ context, path: [column] }) => {
    if (context !== 'item') return context === 'params';
    // What an expression sees of a file depends on where it stands.
    return column === undefined || !isRecord(cellOfRow(row, column));
  });
  if (!isKnown) return undefined;
  const scope = new Scope(new Meter(), { params, item: { index: 0, value: row } });
  return tryOr(() => scope.evaluate(expression), undefined);
}
