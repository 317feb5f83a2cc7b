/** Decides whether the use of a text column needs a conversion to booleans. */
import { booleanWordOf, type BooleanWord } from '../../../core/cell/spec/lists/cell-conversions.ts';
import type { CellUse, Role } from './cell-uses.ts';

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
  if (texts === undefined) return { words };
  const present = new Set(texts.map(booleanWordOf));
  const hasOnlyWords = !present.has(undefined);
  if (!hasOnlyWords || words.length === 0) return { words: [] };
  const converted = words.filter((word) => present.has(word));
  const isAmbiguous = role.type === 'truth' && isPassedOn && converted.length > 0;
  return { words: converted, warning: isAmbiguous ? TESTED_AND_PASSED_ON : undefined };
}

function misreadWords(role: Role): readonly BooleanWord[] {
  if (role.type === 'truth') return ['FALSE'];
  return role.type === 'boolean' ? role.words : [];
}
