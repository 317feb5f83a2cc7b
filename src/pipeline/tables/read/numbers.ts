/** Reads numbers with a decimal point or comma, and with or without groups of thousands. */
import { numberOrText } from '../../../core/lib/spelled-numbers.ts';

export type DecimalMark = '.' | ',';

/** Matches what people write in place of a missing number. */
export const NO_VALUE = /^(?:-*|n[./]?[ad]\.?|nan|none|null)$/i;

function form(mark: DecimalMark, group: DecimalMark): RegExp {
  const whole = String.raw`\d+|[1-9]\d{0,2}([${group} \u00a0\u202f'\u2019])\d{3}(?:\1\d{3})*`;
  return new RegExp(
    String.raw`^[-+\u2212]?(?:(?:${whole})(?:[${mark}]\d*)?|[${mark}]\d+)(?:e[-+]?\d+)?$`,
    'i',
  );
}

const FORMS = { '.': form('.', ','), ',': form(',', '.') };

/** Replaces full-width digits and signs, as typed on East Asian keyboards, with their ASCII forms. */
function narrowed(text: string): string {
  return text.replaceAll(/[\uff0b-\uff19]+/g, (wide) => wide.normalize('NFKC'));
}

/** Returns undefined if the text is not a number with this mark, and text if it is out of range. */
export function readNumber(cell: string, mark: DecimalMark): number | string | undefined {
  const text = narrowed(cell);
  const match = FORMS[mark].exec(text);
  if (match === null) return undefined;
  const digits = match[1] === undefined ? text : text.replaceAll(match[1], '');
  const value = numberOrText(digits.replace(',', '.').replace('−', '-'));
  return Object.is(value, -0) ? 0 : value;
}

/** Returns the decimal mark, if the text is a number with only one of the two. */
export function evidentMark(cell: string): DecimalMark | undefined {
  const text = narrowed(cell);
  const [point, comma] = [FORMS['.'].test(text), FORMS[','].test(text)];
  if (point === comma) return undefined;
  return point ? '.' : ',';
}

/** Whether the text is a number with either decimal mark. */
export function isNumber(cell: string): boolean {
  const text = narrowed(cell);
  return FORMS['.'].test(text) || FORMS[','].test(text);
}
