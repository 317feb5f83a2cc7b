/**
 * Translates Argo's two expression languages. In `when`, tags are replaced first and the text is
 * then read by govaluate, so a value's type follows from its text. In `{{=…}}` and `expression`,
 * which use Expr, variables are strings.
 */
import { and, join, not, opaque, or, type Condition } from '../conditions/condition.ts';
import { Parser, type Grammar } from '../conditions/parser.ts';
import { attempt, refuse } from '../untranslatable.ts';
import { comparison } from './comparisons.ts';
import {
  choose,
  constantOf,
  expressionOf,
  merged,
  oneOf,
  withFallback,
  type Text,
  type Variable,
} from './text.ts';

/** `unquoted` is a variable in `when`, which may turn out to be a string, number or boolean. */
type Operand =
  | { readonly type: 'string' | 'number' | 'unquoted'; readonly text: Text }
  | { readonly type: 'boolean'; readonly condition: Condition };
type Token = string | Operand;

/** The most tokens in one expression, which also bounds its nesting. */
const TOKENS_MAX = 500;
const NUMBER = /^-?\d+(?:\.\d+)?$/;
const WORD = /^[A-Za-z]\w*$/;
/** Stands for a variable while `when` is split into tokens. */
const MARK = '\0';

/** Returns undefined if the condition cannot be translated exactly. */
export function readWhen(when: Text): Condition | undefined {
  if (constantOf(when) === '') return true;
  return attempt(() => conditionOf(translate(whenTokens(when))));
}

/** Translates an Expr expression to its text. Returns undefined if that cannot be done exactly. */
export function readExpression(
  source: string,
  resolve: (name: string) => Text | undefined,
): Text | undefined {
  return attempt(() => textOf(translate(exprTokens(source, resolve))));
}

function whenTokens(when: Text): Token[] {
  const parts = merged(when);
  if (parts.some((part) => typeof part === 'string' && part.includes(MARK))) refuse();
  const variables = parts.filter((part) => typeof part !== 'string');
  const source = parts.map((part) => (typeof part === 'string' ? part : MARK)).join('');
  let next = 0;
  const filled = (text: string): Text =>
    merged(
      text.split(MARK).flatMap((each, at) => (at === 0 ? [each] : [variables[next++]!, each])),
    );
  // Either kind of quote ends a string in govaluate.
  const pattern = new RegExp(
    String.raw`['"]((?:\\[^]|[^'"\\])*)['"]|(-?[\w.${MARK}]+)|[=!]~|[=!<>]=|&&|\|\||\S`,
    'g',
  );
  return [...source.matchAll(pattern)].flatMap(([token, quoted, bare]): Token[] => {
    if (quoted !== undefined)
      return [{ type: 'string', text: filled(quoted.replaceAll(/\\([^])/g, '$1')) }];
    if (bare === undefined) return [token];
    if (!bare.includes(MARK)) return [constant(bare) ?? wordOf(bare)];
    const text = filled(bare);
    const [only] = text as readonly Variable[];
    const isWord = (sample: string): boolean => WORD.test(sample) || NUMBER.test(sample);
    if (text.length === 1 && (only!.samples ?? []).every(isWord))
      return [{ type: 'unquoted', text }];
    // The value is part of a word, or is itself an expression.
    return whenTokens(
      text.map((part) => (typeof part === 'string' ? part : (part.fix?.() ?? refuse()))),
    );
  });
}

function wordOf(word: string): Operand {
  return WORD.test(word) && !/^(?:in|IN)$/.test(word) ? { type: 'string', text: [word] } : refuse();
}

function constant(word: string): Operand | undefined {
  if (word === 'true' || word === 'false') return { type: 'boolean', condition: word === 'true' };
  return NUMBER.test(word) ? { type: 'number', text: [String(Number(word))] } : undefined;
}

function exprTokens(source: string, resolve: (name: string) => Text | undefined): Token[] {
  const pattern =
    /'([^'\\]*)'|"([^"\\]*)"|(\w+(?:\.\w+|\['[\w.-]+'\]|\["[\w.-]+"\])*)|[=!<>]=|&&|\|\||\?\?|\S/g;
  const words: Readonly<Record<string, string>> = { and: '&&', or: '||', not: '!', matches: '=~' };
  return [...source.matchAll(pattern)].map(([token, single, double, name]): Token => {
    const quoted = single ?? double;
    if (quoted !== undefined) return { type: 'string', text: [quoted] };
    if (name === undefined || name === 'asInt') return token;
    if (Object.hasOwn(words, name)) return words[name]!;
    // An item keeps its JSON type, which matters as soon as it is an operand.
    if (/^item\b/.test(name) && name !== source.trim()) refuse();
    const path = name.replaceAll(/\[['"](.*?)['"]\]/g, '.$1');
    return constant(name) ?? { type: 'string', text: resolve(path) ?? refuse() };
  });
}

/** An error is a failure in Skein, so a test for the status `Error` must treat both alike. */
function translate(tokens: readonly Token[]): Operand {
  const partsOf = (token: Token): Text => (typeof token === 'string' ? [] : textOf(token));
  const isStatus = (part: Text[number]): boolean =>
    typeof part !== 'string' && part.cases?.some(([, value]) => value === 'Failed') === true;
  const withStatus = (status: string): string => {
    const replaced = tokens.map((token): Token =>
      partsOf(token).some(isStatus) ? { type: 'string', text: [status] } : token,
    );
    return expressionOf(textOf(parse(replaced)));
  };
  const namesError = tokens.some((token) => constantOf(partsOf(token))?.includes('Error') === true);
  if (namesError && withStatus('Failed') !== withStatus('Error')) refuse();
  return parse(tokens);
}

function parse(tokens: readonly Token[]): Operand {
  return tokens.length > TOKENS_MAX ? refuse() : new Parser(tokens, grammar).parse();
}

const grammar: Grammar<Token, Operand> = {
  operand(parser) {
    const token = parser.next();
    if (token === 'asInt') return numberOf(parser.unary());
    return typeof token === 'object' ? token : refuse();
  },
  not: (operand) => boolean(not(conditionOf(operand))),
  comparison(left, parser) {
    if (parser.take('??'))
      return { type: 'string', text: withFallback(textOf(left), textOf(parser.comparison())) };
    const operator = parser.take('==', '!=', '<', '<=', '>', '>=', '=~', '!~');
    return operator === undefined ? left : boolean(compare(left, operator, parser.unary()));
  },
  join: (operator, operands) => boolean(join(operator, operands.map(conditionOf))),
  choose(test, first, second) {
    const type = first.type === second.type && first.type !== 'boolean' ? first.type : 'unquoted';
    return { type, text: choose(conditionOf(test), textOf(first), textOf(second)) };
  },
  unexpected: refuse,
};

function boolean(condition: Condition): Operand {
  return { type: 'boolean', condition };
}

function textOf(operand: Operand): Text {
  if (operand.type !== 'boolean') return operand.text;
  return oneOf([
    [operand.condition, 'true'],
    [not(operand.condition), 'false'],
  ]);
}

/** `fromJSON` fails for text that is not a value of the type, as Argo does. */
function conditionOf(operand: Operand): Condition {
  if (operand.type === 'boolean') return operand.condition;
  if (operand.type !== 'unquoted') refuse();
  return byCases(operand.text, 'true') ?? opaque(`fromJSON(${expressionOf(operand.text)})`);
}

function numberOf(operand: Operand): Operand & { readonly text: Text } {
  if (operand.type === 'boolean') refuse();
  if (operand.type === 'number') return operand;
  const known = constantOf(operand.text);
  if (known !== undefined && !NUMBER.test(known)) refuse();
  return {
    type: 'number',
    text: [known ?? { expression: `fromJSON(${expressionOf(operand.text)})` }],
  };
}

function numeric(text: Text): string {
  const known = constantOf(text);
  return known === undefined ? expressionOf(text) : String(Number(known));
}

function compare(left: Operand, operator: string, right: Operand): Condition {
  if (operator === '==') return equal(left, right);
  if (operator === '!=' || operator === '!~') return not(compare(left, `=${operator[1]}`, right));
  if (operator === '=~') {
    if ([left, right].some(({ type }) => type === 'number' || type === 'boolean')) refuse();
    return opaque(`matches(${expressionOf(textOf(left))}, ${expressionOf(textOf(right))})`);
  }
  if (left.type === 'string' || right.type === 'string') refuse();
  const [a, b] = [numeric(numberOf(left).text), numeric(numberOf(right).text)];
  if (!NUMBER.test(a) || !NUMBER.test(b)) return comparison(a, operator, b);
  const difference = Number(a) - Number(b);
  return operator.includes(difference === 0 ? '=' : difference < 0 ? '<' : '>');
}

function equal(left: Operand, right: Operand): Condition {
  if (right.type === 'unquoted' && left.type !== 'unquoted') return equal(right, left);
  if (left.type !== 'unquoted' && left.type !== right.type) return false;
  const [a, b] = [textOf(left), textOf(right)];
  if (right.type === 'number') {
    const [x, y] = [numeric(a), numeric(b)];
    return NUMBER.test(x) && NUMBER.test(y) ? x === y : comparison(x, '==', y);
  }
  const same = sameText(a, b);
  if (left.type !== 'unquoted' || right.type === 'boolean') return same;
  const matches = (pattern: string): Condition =>
    opaque(`matches(${expressionOf(a)}, '${pattern}')`);
  if (right.type === 'unquoted') {
    const asNumbers = comparison(numeric(numberOf(left).text), '==', expressionOf(b));
    return or(same, and(matches('^-?[0-9.]+$'), asNumbers));
  }
  // Without quotes, 1 and true are not strings, so they differ from '1' and 'true'.
  const known = constantOf(b);
  const isString =
    known === undefined ? not(matches('^(-?[0-9.]+|true|false)$')) : constant(known) === undefined;
  return and(same, isString);
}

function sameText(a: Text, b: Text): Condition {
  const [x, y] = [constantOf(a), constantOf(b)];
  if (x !== undefined && y !== undefined) return x === y;
  return byCases(a, y) ?? byCases(b, x) ?? opaque(`equals(${expressionOf(a)}, ${expressionOf(b)})`);
}

/** Returns when a variable with a few possible values, such as a status, has `value`. */
function byCases([only, ...rest]: Text, value: string | undefined): Condition | undefined {
  if (typeof only !== 'object' || rest.length > 0 || value === undefined) return undefined;
  return only.cases && (only.cases.find(([, each]) => each === value)?.[0] ?? false);
}
