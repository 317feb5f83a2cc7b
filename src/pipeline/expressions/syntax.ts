/**
 * Parses `${{ … }}` with GitHub's lexer and parser, with three corrections: names are
 * case-sensitive, every doubled quote in a string is unescaped, and only the listed functions
 * exist.
 */
import {
  ExpressionError,
  Lexer,
  Parser,
  wellKnownFunctions,
  type Expr,
} from '@actions/expressions';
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
import type { FunctionInfo } from '@actions/expressions/funcs/info';
import { TokenType, type Token } from '@actions/expressions/lexer';
import { errorMessage } from '../../errors.ts';
import { executionContexts, ownFunctions } from '../../records/expression-names.ts';
import { FILES_PER_MODULE_MAX } from '../../core/cell/spec/limits.ts';
import { didYouMean, quote } from '../text/problems.ts';
import { suggest } from '../text/suggest.ts';
import { githubContextHint } from './github-contexts.ts';

export const contextNames = [
  'params',
  'needs',
  'env',
  'run',
  'item',
  'matrix',
  'git',
  'trigger',
  'secrets',
  ...executionContexts,
] as const;
/** The status functions, which test how the dependencies finished. Only `if` can use them. */
export const statusFunctions: readonly string[] = ['success', 'failure', 'always', 'cancelled'];
const statusCalls = statusFunctions.map((name) => ({ name, minArgs: 0, maxArgs: 0 }));
const ownCalls = ownFunctions.map((name) => {
  const count = name === 'slug' ? 1 : 2;
  return { name, minArgs: count, maxArgs: count };
});
/** The names that are available in steps. */
const stepNames: readonly string[] = [...contextNames, 'steps'];
/** Hints for common mistakes, such as `and` instead of `&&`. */
const slips: ReadonlyMap<string, string> = new Map([
  ...statusFunctions.map((name): [string, string] => [name, `write \`${name}()\``]),
  ['and', 'write `&&`'],
  ['or', 'write `||`'],
  ['not', 'write `!`'],
]);
/** `hashFiles` returns a digest of files in the working directory. Only cache keys and steps can use it. */
export const HASH_FILES = { name: 'hashfiles', minArgs: 1, maxArgs: FILES_PER_MODULE_MAX };
/** The usual spelling of each function. Calls are case-insensitive, as in GitHub Actions. */
const functionNames: readonly string[] = [
  'case',
  'contains',
  'endsWith',
  'equals',
  'extract',
  'format',
  'fromJSON',
  'join',
  'matches',
  'slug',
  'startsWith',
  'toJSON',
];

/** One `${{ … }}` in a template. `text` is the part between the braces. */
export interface TemplateExpression {
  readonly kind: 'expression';
  readonly text: string;
  /** The offset of `text` in the template. */
  readonly start: number;
}

export type TemplatePart = { readonly kind: 'literal'; readonly text: string } | TemplateExpression;

/** An error in an expression, at `offset` in its text. */
export class ExpressionProblem extends Error {
  readonly offset: number;
  readonly hint: string | undefined;

  constructor(message: string, offset: number, hint?: string) {
    super(message);
    this.offset = offset;
    this.hint = hint;
  }
}

/** Returns the result of `read`, or undefined if it meets an invalid expression. */
export function unlessInvalid<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof ExpressionProblem) return undefined;
    throw error;
  }
}

export function hasExpression(template: string): boolean {
  return template.includes('${{');
}

/**
 * Splits a template into literal text and expressions. A `}}` inside quotes does not end an
 * expression.
 * @throws ExpressionProblem with an offset in the template.
 */
export function parseTemplate(template: string): TemplatePart[] {
  const parts: TemplatePart[] = [];
  let at = 0;
  while (at < template.length) {
    const open = template.indexOf('${{', at);
    if (open === -1) break;
    const close = closingBraces(template, open + 3);
    if (close === -1) {
      const quoted = template.includes('}}', open)
        ? "the expression has an unclosed quote (')"
        : undefined;
      throw new ExpressionProblem('`${{` has no closing `}}`', open, quoted);
    }
    if (open > at) parts.push({ kind: 'literal', text: template.slice(at, open) });
    parts.push({ kind: 'expression', text: template.slice(open + 3, close), start: open + 3 });
    at = close + 2;
  }
  if (at < template.length) parts.push({ kind: 'literal', text: template.slice(at) });
  return parts;
}

function closingBraces(template: string, from: number): number {
  let quoted = false;
  for (let at = from; at < template.length; at++) {
    if (template[at] === "'") quoted = !quoted;
    else if (!quoted && template[at] === '}' && template[at + 1] === '}') return at;
  }
  return -1;
}

/** @throws ExpressionProblem with an offset in `text`. */
export function parseExpression(text: string): Expr {
  return parseWith(text, []);
}

/** Parses an `if` condition, which may also call status functions such as `success()`. */
export function parseCondition(text: string): Expr {
  return parseWith(text, statusCalls);
}

/** Parses an expression in a cache key, which may also call `hashFiles`. */
export function parseCacheKey(text: string): Expr {
  return parseWith(text, [HASH_FILES]);
}

/** Parses an expression in a step, which may also read `steps` and call `hashFiles`. */
export function parseStepExpression(text: string): Expr {
  return parseWith(text, [HASH_FILES], stepNames);
}

/** Parses the `if` of a step. It accepts everything that any other expression may contain. */
export function parseStepCondition(text: string): Expr {
  return parseWith(text, [...statusCalls, HASH_FILES], stepNames);
}

function parseWith(
  text: string,
  more: readonly FunctionInfo[],
  contexts: readonly string[] = contextNames,
): Expr {
  const tokens = tokensOf(text);
  if (tokens.length <= 1)
    throw new ExpressionProblem(
      'the expression is empty',
      0,
      'for example, write ${{ params.name }}',
    );
  checkNames(
    tokens,
    text,
    more.map(({ name }) => name),
    contexts,
  );
  try {
    return new Parser(wholeItems(tokens), [...contexts], [...ownCalls, ...more]).parse();
  } catch (error) {
    const offset =
      error instanceof ExpressionError ? offsetOf(text, error.pos.line, error.pos.column) : 0;
    throw new ExpressionProblem(firstLower(errorMessage(error)), offset);
  }
}

export function tokensOf(text: string): Token[] {
  try {
    // The library's lexer unescapes only the first '' in a string.
    return new Lexer(text)
      .lex()
      .tokens.map((token) =>
        token.type === TokenType.STRING
          ? { ...token, value: token.lexeme.slice(1, -1).replaceAll("''", "'") }
          : token,
      );
  } catch (error) {
    const message = errorMessage(error);
    const found = /^Unexpected symbol: '([^]*)'\. Located at position (\d+) within/.exec(message);
    const symbol = found?.[1] ?? text;
    const hint = symbol.startsWith('"') ? "use single quotes for strings: 'text'" : undefined;
    throw new ExpressionProblem(
      found ? `unexpected ${quote(symbol)}` : 'expression too long',
      Number(found?.[2] ?? 1) - 1,
      hint,
    );
  }
}

/**
 * The name of a hidden field of `item` that holds the item's value. A bare `item` is rewritten to
 * read this field, because the `item` context must be a map to offer properties such as
 * `item.index`.
 */
export const WHOLE_ITEM = '(item)';

/** Rewrites a bare `item` into a read of its `WHOLE_ITEM` field. */
function wholeItems(tokens: readonly Token[]): Token[] {
  return tokens.flatMap((token, index) => {
    const isItem =
      token.type === TokenType.IDENTIFIER &&
      token.lexeme === 'item' &&
      tokens[index - 1]?.type !== TokenType.DOT;
    const next = tokens[index + 1]?.type;
    if (!isItem || next === TokenType.DOT || next === TokenType.LEFT_BRACKET) return [token];
    return [
      token,
      { ...token, type: TokenType.DOT, lexeme: '.' },
      { ...token, lexeme: WHOLE_ITEM },
    ];
  });
}

/** Throws for an unknown context or function, with its position and a suggestion. */
function checkNames(
  tokens: readonly Token[],
  text: string,
  more: readonly string[],
  contexts: readonly string[],
): void {
  tokens.forEach((token, index) => {
    if (token.type !== TokenType.IDENTIFIER || tokens[index - 1]?.type === TokenType.DOT) return;
    const called = tokens[index + 1]?.type === TokenType.LEFT_PAREN;
    const known = called
      ? Object.hasOwn(wellKnownFunctions, token.lexeme.toLowerCase()) ||
        ownFunctions.includes(token.lexeme.toLowerCase()) ||
        more.includes(token.lexeme.toLowerCase())
      : contexts.includes(token.lexeme);
    if (known) return;
    const offset = offsetOf(text, token.range.start.line, token.range.start.column);
    const shown = quote(called ? `${token.lexeme}()` : token.lexeme);
    if (!called && token.lexeme === 'steps')
      throw new ExpressionProblem(
        '`steps` is available only in the `steps` and `output-values` of a module',
        offset,
        "to pass a step's output to other modules, write `output-values: { NAME: ${{ steps.ID.outputs.NAME }} }`",
      );
    if (called && statusFunctions.includes(token.lexeme.toLowerCase()))
      throw new ExpressionProblem(
        `${shown} can only be used in \`if\``,
        offset,
        'use needs.NAME.result to read the result of a dependency',
      );
    if (called && token.lexeme.toLowerCase() === HASH_FILES.name)
      throw new ExpressionProblem(
        `${shown} can only be used in steps, and in the \`key\` and \`restore-keys\` of \`cache\``,
        offset,
      );
    const names = called ? [...functionNames, ...more] : contexts;
    const property =
      tokens[index + 1]?.type === TokenType.DOT ? tokens[index + 2]?.lexeme : undefined;
    const meant = called
      ? undefined
      : (slips.get(token.lexeme) ?? githubContextHint(token.lexeme, property));
    const hint =
      meant ??
      didYouMean(suggest(token.lexeme, names)) ??
      `available ${called ? 'functions' : 'names'}: ${names.join(', ')}`;
    throw new ExpressionProblem(`unknown ${called ? 'function' : 'name'} ${shown}`, offset, hint);
  });
}

export function offsetOf(text: string, line: number, column: number): number {
  let start = 0;
  for (let count = 0; count < line; count++) start = text.indexOf('\n', start) + 1;
  return Math.min(text.length, start + column);
}

function firstLower(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}

/**
 * A reference to a context such as `params` or `needs`. For example, `params.crf` has the path
 * `['crf']`. A computed index, as in `params[x]`, appears as undefined.
 */
export interface Reference {
  readonly context: string;
  readonly path: readonly (string | undefined)[];
  readonly offset: number;
}

/** Whether the expression is only a reference such as `params.name`, without operators or calls. */
export function isPlainReference(expression: Expr): boolean {
  if (expression instanceof IndexAccess)
    return expression.index instanceof Literal && isPlainReference(expression.expr);
  return expression instanceof ContextAccess;
}

/** Returns the lower-case names of the functions that an expression calls. */
export function functionsOf(expression: Expr): string[] {
  return callsOf(expression).map(({ functionName }) => functionName.lexeme.toLowerCase());
}

/** Returns the patterns that an expression passes to `matches` or `extract` as literals. */
export function literalPatternsOf(expression: Expr): string[] {
  return callsOf(expression).flatMap(({ functionName, args: [, pattern] }) =>
    /^(?:matches|extract)$/i.test(functionName.lexeme) && pattern instanceof Literal
      ? [pattern.literal.coerceString()]
      : [],
  );
}

function callsOf(expression: Expr): FunctionCall[] {
  const own = expression instanceof FunctionCall ? [expression] : [];
  const within =
    expression instanceof IndexAccess
      ? [expression.expr, expression.index]
      : childrenOf(expression);
  return [...own, ...within.flatMap(callsOf)];
}

/** Returns every reference to a context in an expression. */
export function referencesOf(expression: Expr, text: string): Reference[] {
  const found: Reference[] = [];
  collect(expression, [], text, found);
  return found;
}

function collect(
  expression: Expr,
  path: readonly (string | undefined)[],
  text: string,
  found: Reference[],
): void {
  if (expression instanceof ContextAccess) {
    const { line, column } = expression.name.range.start;
    found.push({ context: expression.name.lexeme, path, offset: offsetOf(text, line, column) });
  } else if (expression instanceof IndexAccess) {
    const { index } = expression;
    const name = index instanceof Literal ? index.literal.coerceString() : undefined;
    collect(expression.expr, [name, ...path], text, found);
    if (name === undefined) collect(index, [], text, found);
  } else {
    for (const child of childrenOf(expression)) collect(child, [], text, found);
  }
}

export function childrenOf(expression: Expr): Expr[] {
  if (expression instanceof Grouping) return [expression.group];
  if (expression instanceof Unary) return [expression.expr];
  if (expression instanceof Binary) return [expression.left, expression.right];
  if (expression instanceof Logical || expression instanceof FunctionCall) return expression.args;
  return [];
}

/** Returns the references in a template, or none if it has a syntax error. */
export function templateReferences(template: string): Reference[] {
  const references = unlessInvalid(() =>
    parseTemplate(template).flatMap((part) =>
      part.kind === 'literal' ? [] : referencesOf(parseExpression(part.text), part.text),
    ),
  );
  return references ?? [];
}

/** Returns the text between the braces if the value consists of exactly one expression. */
export function onlyExpression(value: unknown): string | undefined {
  if (typeof value !== 'string' || !hasExpression(value)) return undefined;
  return soleExpression(value)?.trim();
}

function soleExpression(template: string): string | undefined {
  const [part, ...rest] = unlessInvalid(() => parseTemplate(template.trim())) ?? [];
  return part?.kind === 'expression' && rest.length === 0 ? part.text : undefined;
}

/** Whether the text consists of a single expression that is a plain reference. */
export function isSingleReference(template: string): boolean {
  const text = soleExpression(template);
  if (text === undefined) return false;
  return unlessInvalid(() => isPlainReference(parseExpression(text))) ?? false;
}
