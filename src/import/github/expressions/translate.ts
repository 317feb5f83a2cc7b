/** Parses GitHub's expressions with GitHub's parser, and rebuilds them as pipeline expressions. */
import { Parser, type Expr } from '@actions/expressions';
import {
  Binary,
  ContextAccess,
  FunctionCall,
  Grouping,
  IndexAccess,
  Literal,
  Logical,
  Star,
  Unary,
} from '@actions/expressions/ast';
import { BooleanData, NumberData, StringData } from '@actions/expressions/data/index';
import { asTemplate } from '../../../pipeline/expressions/renaming.ts';
import {
  ExpressionProblem,
  HASH_FILES,
  parseTemplate,
  tokensOf,
} from '../../../pipeline/expressions/syntax.ts';
import { Untranslatable } from '../../untranslatable.ts';
import {
  call,
  compared,
  constant,
  indexed,
  logical,
  not,
  STATUS_FUNCTIONS,
  valueText,
  type Term,
} from './term.ts';

/**
 * Translates a reference.
 * @param path The context in lower case, and the fixed names that follow it.
 * @param isContainer Whether a filter or a computed index follows the path.
 * @throws Untranslatable
 */
export type Resolve = (path: readonly string[], isContainer: boolean) => Term;

/** A template as literal texts and translated expressions. */
export type Parts = readonly (string | Term)[];

const CONTEXTS = 'env github inputs job jobs matrix needs runner secrets steps strategy vars'.split(
  ' ',
);
const FUNCTIONS = [
  HASH_FILES,
  ...STATUS_FUNCTIONS.map((name) => ({ name, minArgs: 0, maxArgs: 0 })),
];
const SPELLINGS = ['startsWith', 'endsWith', 'toJSON', 'fromJSON', 'hashFiles'];

/** @throws Untranslatable */
export function translateExpression(text: string, resolve: Resolve): Term {
  return termOf(parse(text), resolve);
}

/**
 * Translates each expression of a template. A literal becomes part of the text around it.
 * @param recover Returns the text that replaces an untranslatable expression.
 * @throws Untranslatable
 */
export function translateTemplate(
  template: string,
  resolve: Resolve,
  recover?: (error: Untranslatable, expression: string) => string,
): Parts {
  const parts: (string | Term)[] = [];
  for (const { kind, text } of readable(() => parseTemplate(template))) {
    let part: string | Term = text;
    try {
      if (kind === 'expression') part = translateExpression(text, resolve);
    } catch (error) {
      if (recover === undefined || !(error instanceof Untranslatable)) throw error;
      part = recover(error, text.trim());
    }
    if (typeof part !== 'string' && part.isLiteral && part.effects.size === 0)
      part = valueText(part.values[0]!);
    const last = parts.at(-1);
    if (typeof part === 'string' && typeof last === 'string') parts[parts.length - 1] = last + part;
    else parts.push(part);
  }
  return parts;
}

export function templateOf(parts: Parts): string {
  return parts
    .map((part) => (typeof part === 'string' ? asTemplate(part) : `\${{ ${part.text} }}`))
    .join('');
}

/** Reports a syntax error in what `read` parses as an untranslatable expression. */
export function readable<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof ExpressionProblem) throw new Untranslatable(error.message);
    throw error;
  }
}

function parse(text: string): Expr {
  const tokens = readable(() => tokensOf(text));
  if (tokens.length <= 1) throw new Untranslatable('the expression is empty');
  try {
    return new Parser(tokens, CONTEXTS, FUNCTIONS).parse();
  } catch (error) {
    // The parser throws plain errors too, for example for a wrong number of arguments.
    throw new Untranslatable(`it is not valid (${(error as Error).message})`);
  }
}

function termOf(expression: Expr, resolve: Resolve, isContainer = false): Term {
  const inner = (each: Expr): Term => termOf(each, resolve);
  const path = pathOf(expression);
  if (path !== undefined) return resolve(path, isContainer);
  if (expression instanceof Literal) return constant(valueOf(expression));
  if (expression instanceof Grouping) return termOf(expression.group, resolve, isContainer);
  if (expression instanceof Unary) return not(inner(expression.expr));
  if (expression instanceof Binary)
    return compared(inner(expression.left), expression.operator.lexeme, inner(expression.right));
  if (expression instanceof Logical)
    return logical(expression.operator.lexeme as '&&' | '||', expression.args.map(inner));
  if (expression instanceof FunctionCall) {
    const name = expression.functionName.lexeme.toLowerCase();
    const spelled = SPELLINGS.find((each) => each.toLowerCase() === name) ?? name;
    const isWhole = name === 'tojson' || name === 'join';
    const args = expression.args.map((arg, at) => termOf(arg, resolve, isWhole && at === 0));
    return call(spelled, ...args);
  }
  const { expr: base, index } = expression as IndexAccess;
  return indexed(termOf(base, resolve, true), index instanceof Star ? undefined : inner(index));
}

function pathOf(expression: Expr): string[] | undefined {
  if (expression instanceof ContextAccess) return [expression.name.lexeme.toLowerCase()];
  if (expression instanceof Grouping) return pathOf(expression.group);
  if (!(expression instanceof IndexAccess && expression.index instanceof Literal)) return undefined;
  const start = pathOf(expression.expr);
  return start && [...start, expression.index.literal.coerceString()];
}

function valueOf({ literal }: Literal): string | number | boolean | null {
  const hasValue =
    literal instanceof StringData ||
    literal instanceof NumberData ||
    literal instanceof BooleanData;
  return hasValue ? literal.value : null;
}
