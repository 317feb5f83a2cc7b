/** Writes expressions anew with other text in place of some of their names, as when a part of a pipeline is put into another. */
import { TokenType, type Token } from '@actions/expressions/lexer';
import {
  hasExpression,
  isPlainReference,
  offsetOf,
  parseExpression,
  parseTemplate,
  tokensOf,
} from './syntax.ts';
import { chargePipeline } from '../work-limit.ts';

export interface Renamed {
  readonly text: string;
  /** So many parts of the path are replaced with it; the rest stays behind. */
  readonly parts: number;
}

/** @param path as in `Reference`, up to the first part that is computed. @returns undefined where the name stays. */
export type Rename = (context: string, path: readonly string[]) => Renamed | undefined;

/** An expression, without `${{ }}`. */
export function renamed(text: string, rename: Rename): string {
  let result = '';
  let copied = 0;
  for (const { context, path, start, ends } of namesIn(text)) {
    const found = rename(context, path);
    if (found === undefined) continue;
    // A value that is substituted twice at each level of nesting doubles each time.
    chargePipeline(found.text.length, 'substituting values into its expressions');
    result += text.slice(copied, start) + found.text;
    copied = ends[found.parts]!;
  }
  return result + text.slice(copied);
}

/** Text with expressions in it. */
export function renamedTemplate(template: string, rename: Rename): string {
  if (!hasExpression(template)) return template;
  return parseTemplate(template)
    .map((part) => (part.kind === 'literal' ? part.text : `\${{${renamed(part.text, rename)}}}`))
    .join('');
}

/** @param replace gets names of functions without arguments, in small letters. */
export function withCalls(text: string, replace: (name: string) => string): string {
  const tokens = tokensOf(text);
  let result = '';
  let copied = 0;
  tokens.forEach((token, index) => {
    const [open, close] = tokens.slice(index + 1, index + 3);
    if (
      token.type !== TokenType.IDENTIFIER ||
      open?.type !== TokenType.LEFT_PAREN ||
      close?.type !== TokenType.RIGHT_PAREN
    )
      return;
    result += text.slice(copied, startOf(token, text)) + replace(token.lexeme.toLowerCase());
    copied = endOf(close, text);
  });
  return result + text.slice(copied);
}

export interface Name {
  readonly context: string;
  readonly path: readonly string[];
  readonly start: number;
  /** Behind the context, and behind each part of the path. */
  readonly ends: readonly number[];
}

/** All names in text with expressions. */
export function namesOf(template: string): Name[] {
  if (!hasExpression(template)) return [];
  return parseTemplate(template).flatMap((part) =>
    part.kind === 'expression' ? namesIn(part.text) : [],
  );
}

/** All names with their fields, in order. Of any expression, also that of an `if`. */
export function namesIn(text: string): Name[] {
  const tokens = tokensOf(text);
  const names: Name[] = [];
  tokens.forEach((token, index) => {
    const isContext =
      token.type === TokenType.IDENTIFIER &&
      tokens[index - 1]?.type !== TokenType.DOT &&
      tokens[index + 1]?.type !== TokenType.LEFT_PAREN;
    if (isContext) names.push(nameAt(tokens, index, text));
  });
  return names;
}

function nameAt(tokens: readonly Token[], index: number, text: string): Name {
  const first = tokens[index]!;
  const path: string[] = [];
  const ends = [endOf(first, text)];
  let at = index + 1;
  for (;;) {
    const [opening, part, closing] = tokens.slice(at, at + 3);
    const isField = opening?.type === TokenType.DOT && part?.type === TokenType.IDENTIFIER;
    const isKey =
      opening?.type === TokenType.LEFT_BRACKET &&
      part?.type === TokenType.STRING &&
      closing?.type === TokenType.RIGHT_BRACKET;
    if (!isField && !isKey) break;
    path.push(isField ? part.lexeme : String(part.value));
    ends.push(endOf(isField ? part : closing!, text));
    at += isField ? 2 : 3;
  }
  return { context: first.lexeme, path, start: startOf(first, text), ends };
}

function startOf({ range }: Token, text: string): number {
  return offsetOf(text, range.start.line, range.start.column);
}

function endOf(token: Token, text: string): number {
  return startOf(token, text) + token.lexeme.length;
}

/** A value as an expression. */
export function literal(value: string | number | boolean | null): string {
  return typeof value === 'string' ? `'${value.replaceAll("'", "''")}'` : String(value);
}

/** Text with expressions in it, as one expression. */
export function asExpression(template: string): string {
  const parts = parseTemplate(template);
  const [only] = parts;
  if (parts.length === 1 && only?.kind === 'expression') return enclosed(only.text.trim());
  const given = parts.filter((part) => part.kind === 'expression');
  if (given.length === 0) return literal(template);
  let count = 0;
  const form = parts
    .map((part) =>
      part.kind === 'expression' ? `{${count++}}` : part.text.replaceAll(/[{}]/g, '$&$&'),
    )
    .join('');
  return `format(${[literal(form), ...given.map(({ text }) => text.trim())].join(', ')})`;
}

/** An expression that may stand within another one. */
export function enclosed(text: string): string {
  return isPlainReference(parseExpression(text)) ? text : `(${text})`;
}

/** Text that stays as it is, also where it looks like an expression. */
export function asTemplate(text: string): string {
  return hasExpression(text) ? text.replaceAll('${{', "${{ '${{' }}") : text;
}
