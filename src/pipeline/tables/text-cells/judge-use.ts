/** Decides whether the use of a text column needs a conversion to booleans, or a warning. */
import { booleanWordOf, type BooleanWord } from '../../../core/cell/spec/lists/cell-conversions.ts';
import { unreachable } from '../../../core/lib/assert.ts';
import { quote } from '../../text/problems.ts';
import { readNumber } from '../read/numbers.ts';
import type { CellUse, Role } from './cell-uses.ts';

/** The ways in which people and programs write "no" or "missing". */
const NEGATIVE =
  /^(?:0+(?:[.,]0+)?|f|false|falsch|falso|faux|onwaar|n|no|non|nein|off|n\/?a|nan|none|null|-)$/i;

/** In `item.x && format('--x={0}', item.x)`, the test may mean "is filled" as well as "is true". */
const TESTED_AND_PASSED_ON =
  "is both tested and passed on in one expression, where `FALSE` counts as false, like an empty cell; test for a filled cell with `!= ''`, or declare the column as `boolean` if that is intended";

export interface TextColumn {
  /** Whether the column is declared as `string`. */
  readonly isDeclared: boolean;
  /** Whether the same expression also passes on the column's text. */
  readonly isPassedOn: boolean;
  /** The distinct texts that are not empty, or undefined if the table does not exist yet. */
  readonly texts: readonly string[] | undefined;
}

export interface Verdict {
  /** The words to convert. */
  readonly words: readonly BooleanWord[];
  /** A warning that continues a sentence about the column. */
  readonly warning?: string | undefined;
}

export function judgeUse(
  { role, isListed }: CellUse,
  { isDeclared, isPassedOn, texts }: TextColumn,
): Verdict {
  const words = isDeclared || isListed ? [] : misreadWords(role);
  if (texts === undefined) return { words, warning: isDeclared ? undefined : unseenWarning(role) };
  const present = new Set(texts.map(booleanWordOf));
  const hasOnlyWords = !present.has(undefined);
  if (!hasOnlyWords || words.length === 0)
    return { words: [], warning: textWarning(role, texts, isDeclared) };
  const converted = words.filter((word) => present.has(word));
  const isAmbiguous = role.type === 'truth' && isPassedOn && converted.length > 0;
  return { words: converted, warning: isAmbiguous ? TESTED_AND_PASSED_ON : undefined };
}

function misreadWords(role: Role): readonly BooleanWord[] {
  if (role.type === 'truth') return ['FALSE'];
  return role.type === 'boolean' ? role.words : [];
}

function textWarning(
  role: Role,
  texts: readonly string[],
  isDeclared: boolean,
): string | undefined {
  const about = (isMisread: (text: string) => boolean, effect: string): string | undefined => {
    const text = texts.find(isMisread);
    return text === undefined ? undefined : `is text, so ${quote(text)} ${effect}`;
  };
  // In a comparison with a boolean or a number, text is converted to a number.
  const isNoNumber = (text: string): boolean => Number.isNaN(Number(text));
  switch (role.type) {
    case 'value':
    case 'text':
      return undefined;
    case 'truth':
      return about(
        (text) => NEGATIVE.test(text),
        "counts as true; declare the column as `boolean`, or test for an empty cell with `!= ''`",
      );
    case 'boolean':
      return about(isNoNumber, 'is neither true nor false; declare the column as `boolean`');
    case 'alternative':
      if (isDeclared) return undefined;
      return about(
        (text) => NEGATIVE.test(text),
        'counts as true before `||`; declare the column as `boolean`, or as `string` if that is intended',
      );
    case 'order':
      if (role.isNumeric)
        return about(
          isNoNumber,
          'is neither less nor greater than a number; declare the column as `number`',
        );
      if (isDeclared) return undefined;
      return about(
        (text) => (readNumber(text, '.') ?? readNumber(text, ',')) !== undefined,
        'is compared with other text alphabetically, where 9 comes after 10; declare the column as `number`, or as `string` if that is intended',
      );
    default:
      return unreachable(role);
  }
}

/** For a table that a module will write or a trigger will supply, the use alone decides. */
function unseenWarning(role: Role): string | undefined {
  if (role.type === 'truth')
    return 'has no type, so `false` counts as false only if the column has just TRUE and FALSE, while `no` and `0` count as true; declare the column as `boolean` or `string`';
  if (role.type === 'boolean' || role.type === 'alternative')
    return 'has no type, so text such as `no` would not count as false; declare the column as `boolean` or `string`';
  if (role.type === 'order' && !role.isNumeric)
    return 'has no type, so it is compared with other text alphabetically, where 9 comes after 10; declare the column as `number` or `string`';
  return undefined;
}
