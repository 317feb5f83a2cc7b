/**
 * Rewrites the references in expressions, for example when a reusable pipeline is expanded into
 * another pipeline.
 */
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
  /**
   * The number of path segments after the context name that `text` replaces. With 1, `params.a.b`
   * becomes `TEXT.b`.
   */
  readonly parts: number;
  /** The number of characters after those segments that `text` also replaces. */
  readonly restLength?: number;
}

/** Where a reference stands. */
export interface ReferenceSite {
  readonly expression: string;
  /** The offset of the reference in the expression. */
  readonly start: number;
  /** Whether the expression is part of a template, unlike a condition. */
  readonly isInTemplate: boolean;
}

/**
 * Returns the replacement for a reference, or undefined to keep it.
 * @param path The property names after the context, such as `['crf']` for `params.crf`. The path
 * ends before the first computed index.
 * @param rest The text of the expression after that path.
 */
export type Rename = (
  context: string,
  path: readonly string[],
  rest?: string,
  site?: ReferenceSite,
) => Renamed | undefined;

/** Renames the references in an expression that is given without `${{ }}`. */
export function renamed(text: string, rename: Rename, isInTemplate = false): string {
  let result = '';
  let copied = 0;
  for (const { context, path, start, ends } of namesIn(text)) {
    const site = { expression: text, start, isInTemplate };
    const found = rename(context, path, text.slice(ends.at(-1)), site);
    if (found === undefined) continue;
    // Charge for the inserted text. Nested reusable pipelines that each use a parameter twice would
    // otherwise grow exponentially.
    chargePipeline(found.text.length, 'substituting values into its expressions');
    result += text.slice(copied, start) + found.text;
    copied = ends[found.parts]! + (found.restLength ?? 0);
  }
  return result + text.slice(copied);
}

/** Renames the references in every `${{ … }}` of a template. */
export function renamedTemplate(template: string, rename: Rename): string {
  if (!hasExpression(template)) return template;
  return parseTemplate(template)
    .map((part) =>
      part.kind === 'literal' ? part.text : `\${{${renamed(part.text, rename, true)}}}`,
    )
    .join('');
}

/**
 * Replaces each function call that has no arguments.
 * @param replace Receives the function's name in lower case.
 */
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
  /** The offsets at which the context and each path segment end. */
  readonly ends: readonly number[];
}

/** Returns the references in every `${{ … }}` of a template. */
export function namesOf(template: string): Name[] {
  if (!hasExpression(template)) return [];
  return parseTemplate(template).flatMap((part) =>
    part.kind === 'expression' ? namesIn(part.text) : [],
  );
}

/** Returns the references in an expression or condition, in order and with their paths. */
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

/** Returns the value as an expression literal. */
export function literal(value: string | number | boolean | null): string {
  return typeof value === 'string' ? `'${value.replaceAll("'", "''")}'` : String(value);
}

/** Converts a template into a single expression with the same value. */
export function asExpression(template: string): string {
  const parts = parseTemplate(template);
  const [only] = parts;
  if (parts.length === 1 && only?.kind === 'expression') return parenthesized(only.text.trim());
  const given = parts.filter((part) => part.kind === 'expression');
  if (given.length === 0) return literal(template);
  const form = formatString(parts.map((part) => (part.kind === 'literal' ? part.text : part)));
  return `format(${[literal(form), ...given.map(({ text }) => text.trim())].join(', ')})`;
}

/** Adds parentheses if they are needed to embed the expression in another one. */
export function parenthesized(text: string): string {
  return isPlainReference(parseExpression(text)) ? text : `(${text})`;
}

/** Escapes `${{` so that the text evaluates to itself. */
export function asTemplate(text: string): string {
  return hasExpression(text) ? text.replaceAll('${{', "${{ '${{' }}") : text;
}

/** Returns the first argument of `format()`, with a placeholder for each part that is no string. */
export function formatString(parts: readonly (string | object)[]): string {
  let count = 0;
  return parts
    .map((part) => (typeof part === 'string' ? part.replaceAll(/[{}]/g, '$&$&') : `{${count++}}`))
    .join('');
}
