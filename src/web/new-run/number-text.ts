/** Checks what a user has typed into the field of a numeric parameter. */
import type { PipelineParamJson } from '../../http/views/pipelines.ts';

const NUMBER = /^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i;

/** Returns what is wrong with the text, or ''. An empty field has no value, which is not wrong. */
export function numberProblem(
  { type, min, max }: Pick<PipelineParamJson, 'type' | 'min' | 'max'>,
  typed: string,
): string {
  const text = typed.trim();
  if (text === '') return '';
  const value = Number(text);
  if (text.includes(',')) return 'Write the number without commas, such as 0.01 or 1000.';
  if (!NUMBER.test(text) || !Number.isFinite(value)) return `${text} is not a number.`;
  if (type === 'integer' && !Number.isInteger(value)) return 'Enter a whole number.';
  if (min !== null && value < min) return `Enter at least ${min}.`;
  return max !== null && value > max ? `Enter at most ${max}.` : '';
}
