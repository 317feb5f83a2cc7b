/** Formats a workbook's numbers and dates as a spreadsheet shows them, and saves them in CSV. */
import { format, isDateFormat, isPercentFormat } from 'numfmt';
import { readNumber, type DecimalMark } from '../read/numbers.ts';

/** Spreadsheets show this many digits, which hides the rounding errors of formulas. */
const SIGNIFICANT_DIGITS = 15;
/** Numbers down to this power of ten are written without an exponent. */
const PLAIN_EXPONENT_MIN = -4;
/** So are smaller ones down to this power, if they have few decimals. */
const SHORT_EXPONENT_MIN = -9;
const SHORT_DECIMALS_MAX = 16;
const DAYS_FROM_1900_TO_1904 = 1462;
const ELAPSED_TIME = /\[(?:h+|m+|s+)\]/i;

export interface NumberStyle {
  /** The cell's format, such as `0.0%`. */
  readonly pattern: string | undefined;
  readonly decimal: DecimalMark;
  readonly countsFrom1904: boolean;
}

export function numberText(
  value: number,
  { pattern, decimal, countsFrom1904 }: NumberStyle,
): string {
  if (pattern === undefined || pattern === '@') return generalText(value).replace('.', decimal);
  if (!isDateFormat(pattern))
    return format(pattern, value, { locale: decimal === ',' ? 'de' : 'en', nbsp: false }).trim();
  const offset = countsFrom1904 && !ELAPSED_TIME.test(pattern) ? DAYS_FROM_1900_TO_1904 : 0;
  return format(pattern, value + offset, { nbsp: false });
}

/** Whether the cell's format has rounded or hidden its number. */
export function losesDigits(
  value: number,
  text: string,
  { pattern, decimal }: NumberStyle,
): boolean {
  if (pattern === undefined || isDateFormat(pattern)) return false;
  if (text === '') return value !== 0;
  const shown = readNumber(text.replaceAll(/[%\p{Sc}]/gu, '').trim(), decimal);
  const exact = significant(isPercentFormat(pattern) ? value * 100 : value);
  return typeof shown === 'number' && shown !== exact;
}

/** Removes the digits that a spreadsheet never shows. */
export function significant(value: number): number {
  return Number.isSafeInteger(value) ? value : Number(value.toPrecision(SIGNIFICANT_DIGITS));
}

/**
 * Writes a number without a format as LibreOffice does in CSV. The "General" format of numfmt fits
 * a narrow column, so it would cut long IDs to 1.23457E+11.
 */
function generalText(exact: number): string {
  const value = significant(exact);
  const [digits, power] = value.toExponential().split('e') as [string, string];
  const exponent = Number(power);
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER)
    return `${digits}E+${String(exponent).padStart(3, '0')}`;
  if (exponent >= PLAIN_EXPONENT_MIN) return String(value);
  const decimals = (digits.split('.')[1] ?? '').length - exponent;
  const isShort = exponent >= SHORT_EXPONENT_MIN && decimals <= SHORT_DECIMALS_MAX;
  return isShort ? value.toFixed(decimals) : `${digits}E-${String(-exponent).padStart(2, '0')}`;
}
