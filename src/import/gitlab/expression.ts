/** Translates the variable expressions of `rules:if` and `only:variables`. */
import { Meter } from '../../pipeline/expressions/meter.ts';
import { compilePattern, type Pattern } from '../../pipeline/expressions/patterns.ts';
import { literal } from '../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { chargePipeline } from '../../pipeline/work-limit.ts';
import { and, join, not, or, test, type Condition } from '../conditions/condition.ts';
import { Parser } from '../conditions/parser.ts';
import { Untranslatable } from '../untranslatable.ts';
import type { Operand, Variables } from './variables.ts';

const TOKEN = /&&|\|\||[=!][=~]|[!()]|\$\w+|"[^"]*"|'[^']*'|\/(?:\\.|[^/\\])+\/[ismU]*|null\b|\S/g;
/** GitLab's own limit. */
const TOKENS_MAX = 200;
const STEPS_PER_PATTERN_CHARACTER = 100;

type Tokens = Parser<string, Condition>;
type Cases = readonly (readonly [Condition, Operand])[];

/** Translates an expression. If that is impossible, it needs attention, and the result is void. */
export function conditionOf(text: string, node: InputNode, variables: Variables): Condition {
  const tokens = text.match(TOKEN) ?? [];
  const operand = (parser: Tokens): Condition => readComparison(parser, node, variables);
  try {
    if (tokens.length > TOKENS_MAX) throw new Untranslatable('is too long');
    return new Parser(tokens, { operand, not, join, unexpected }).parse();
  } catch (error) {
    if (!(error instanceof Untranslatable)) throw error;
    variables.read.notes.attention(
      node,
      `the condition ${quote(text)} ${error.message}`,
      "write it in the module's `if`",
    );
    return true;
  }
}

function readComparison(parser: Tokens, node: InputNode, variables: Variables): Condition {
  // `!` would apply to the left operand alone.
  if (parser.peek(-1) === '!' && /^[=!][=~]$/.test(parser.peek(1) ?? ''))
    unexpected(parser.peek(1));
  const left = casesOf(parser.next(), node, variables);
  const operator = parser.take('==', '!=', '=~', '!~');
  if (operator === undefined) return over(left, isPresent);
  const right = operator.endsWith('~')
    ? patternOf(parser.next() ?? '', variables)
    : casesOf(parser.next(), node, variables);
  const result = over(left, (a) =>
    typeof right === 'string' ? matches(a, right) : over(right, (b) => compare(a, b)),
  );
  return operator.startsWith('!') ? not(result) : result;
}

function casesOf(token: string | undefined, node: InputNode, variables: Variables): Cases {
  if (token === 'null') return [[true, { text: null }]];
  if (token === undefined || !/^(?:\$[A-Za-z_]|["'][^])/.test(token)) unexpected(token);
  return token.startsWith('$')
    ? variables.operands(token.slice(1), node)
    : [[true, { text: token.slice(1, -1) }]];
}

function patternOf(token: string, variables: Variables): string {
  const text = token.startsWith('$')
    ? variables.written(token.slice(1))
    : token.replace(/^(["'])(.*)\1$/, '$2');
  const [, source, flags = ''] = /^\/(.+)\/([ismU]*)$/s.exec(text ?? '') ?? [];
  if (source === undefined) throw new Untranslatable('has no fixed /pattern/ to match');
  return `${flags === '' ? '' : `(?${flags})`}${source.replaceAll(/\\(.)/g, (pair, sign) => (sign === '/' ? '/' : pair))}`;
}

function unexpected(token: string | undefined): never {
  throw new Untranslatable(
    token === undefined ? 'is incomplete' : `is not valid at ${quote(token)}`,
  );
}

function over(cases: Cases, check: (operand: Operand) => Condition): Condition {
  return or(...cases.map(([when, operand]) => and(when, check(operand))));
}

function isPresent(operand: Operand): Condition {
  if ('text' in operand) return (operand.text ?? '').trim() !== '';
  const subject = operand.expression;
  return test(subject, { subject, holdsFor: (value) => value !== '' });
}

function compare(a: Operand, b: Operand): Condition {
  return over(emptyOrNot(a, b), (left) => over(emptyOrNot(b, a), (right) => equals(left, right)));
}

/** Makes a variable that is set but empty a case of its own, if comparing it with `other` can tell. */
function emptyOrNot(operand: Operand, other: Operand): Cases {
  if ('text' in operand || operand.emptyFlag === undefined || ('text' in other && other.text))
    return [[true, operand]];
  const isEmpty = and(not(isPresent(operand)), test(operand.emptyFlag()));
  return [
    [isEmpty, { text: '' }],
    [not(isEmpty), operand],
  ];
}

/** Compares exactly. A variable that is not set equals null, but not the empty string. */
function equals(a: Operand, b: Operand): Condition {
  if ('text' in a) return 'text' in b ? a.text === b.text : equals(b, a);
  const subject = a.expression;
  if ('expression' in b) {
    const exact = (one: typeof a, other: typeof a): string =>
      one.unset === '' && other.unset === null ? `${one.expression} || null` : one.expression;
    const same = test(`equals(${exact(a, b)}, ${exact(b, a)})`);
    // A variable that is not set must not equal a value that is merely empty.
    const [ref] = [a, b].filter(({ unset }) => unset === '');
    return ref !== undefined && [a, b].some(({ unset }) => unset === undefined)
      ? and(isPresent(ref), same)
      : same;
  }
  const { text } = b;
  if (text === null && a.unset !== null) return a.unset === '' && not(isPresent(a));
  if (text === '' && a.unset === '') return false;
  const written = `equals(${subject}, ${literal(text)})`;
  return text === null || text === ''
    ? test(written)
    : test(written, { subject, value: text, holdsFor: (value) => value === text });
}

function matches(operand: Operand, source: string): Condition {
  chargePipeline(STEPS_PER_PATTERN_CHARACTER * source.length, 'reading its patterns');
  let compiled: Pattern;
  try {
    compiled = compilePattern(new Meter(), source);
  } catch {
    throw new Untranslatable('has a pattern that is not valid in RE2, or too large');
  }
  const holdsFor = (value: string): boolean => {
    chargePipeline(value.length * source.length, 'matching its patterns');
    return compiled.test(value);
  };
  if ('text' in operand) return holdsFor(operand.text ?? '');
  const subject = operand.expression;
  return test(`matches(${subject}, ${literal(source)})`, { subject, holdsFor });
}
