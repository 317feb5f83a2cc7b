/**
 * A translated expression, with what is known about its value. The known values decide whether it
 * may become shell code, so every operator must keep all values that it can produce.
 *
 * Terms are not simplified like a `Condition`, because GitHub's `&&` and `||` return an operand
 * rather than a boolean: `a || true` is not `true`, and `!!a` is not `a`.
 */
import { formatString, literal, namesIn } from '../../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { chargePipeline } from '../../../pipeline/work-limit.ts';
import {
  operand,
  PRECEDENCE,
  primary,
  printComparison,
  printJunction,
  printNegation,
  type Operator,
  type Printed,
} from '../../conditions/printer.ts';
import { property } from '../../expression-text.ts';
import { attempt, Untranslatable } from '../../untranslatable.ts';
import type { YamlValue } from '../../yaml-access.ts';

/** Where a value comes from, in order of decreasing trust. `system` is a path, ID or number. */
const ORIGINS = ['file', 'system', 'secret', 'outside'] as const;
export type Origin = (typeof ORIGINS)[number];

/**
 * What must happen if an expression ends up in the pipeline, such as declaring a parameter.
 * @param isNeeded Whether the value is tested, or has no fallback with `||`.
 */
export type Effect = (node: InputNode, isNeeded: boolean, isGroup?: boolean) => void;

export interface Known {
  /** Every possible value if the origin is `file`, and otherwise some examples. */
  readonly values: readonly YamlValue[];
  readonly origin: Origin;
}

export interface Term extends Known, Printed {
  readonly isLiteral?: boolean;
  /** The operands, if the expression is `a && b`. */
  readonly conjuncts?: readonly Term[];
  /** Whether the value is always a string. */
  readonly isText?: boolean;
  /** The pipeline contexts that it reads, and `hashFiles` or `status` if it calls such functions. */
  readonly reads: ReadonlySet<string>;
  readonly effects: ReadonlyMap<Effect, boolean>;
}

/** The example of a value that is not known. */
export const EXAMPLE = 'x';
export const UNKNOWN: Known = { values: [EXAMPLE], origin: 'outside' };
export const SYSTEM: Known = { values: [EXAMPLE], origin: 'system' };
export const BOOLEAN: Known = { values: [true, false], origin: 'file' };

/** The most values that are tracked for one expression. With more, it counts as unknown. */
const VALUES_MAX = 1024;

export function oneOf(...values: readonly YamlValue[]): Known {
  return { values, origin: 'file' };
}

export function constant(value: string | number | boolean | null): Term {
  const term = combined(primary(literal(value)), { values: [value], origin: 'file' }, []);
  return { ...term, isLiteral: true, isText: typeof value === 'string' };
}

/** Returns the term for a reference such as `params.name`. */
export function reference(text: string, known: Known = UNKNOWN): Term {
  return { ...combined(primary(text), known, []), reads: new Set([/^\w*/.exec(text)![0]]) };
}

export function textReference(text: string, known: Known = UNKNOWN): Term {
  return { ...reference(text, known), isText: true };
}

export function withEffect(term: Term, effect: Effect): Term {
  return { ...term, effects: new Map([...term.effects, [effect, false]]) };
}

export function either(...all: readonly Known[]): Known {
  const values = [...new Set(all.flatMap((known) => known.values))];
  if (values.length > VALUES_MAX) return { values: values.slice(0, VALUES_MAX), origin: 'outside' };
  return { values, origin: originOf(all) };
}

function originOf(all: readonly Known[]): Origin {
  return ORIGINS.findLast((origin) => all.some((known) => known.origin === origin)) ?? 'file';
}

/** Applies a function to every combination of values. */
function mapped(args: readonly Known[], compute: (...values: YamlValue[]) => YamlValue): Known {
  let rows: YamlValue[][] = [[]];
  let origin = originOf(args);
  for (const { values } of args) {
    const isSmall = rows.length * values.length <= VALUES_MAX;
    if (!isSmall) origin = 'outside';
    rows = rows.flatMap((row) => (isSmall ? values : [EXAMPLE]).map((value) => [...row, value]));
    chargePipeline(rows.length * args.length, ACTIVITY);
  }
  const values = rows.map((row) => {
    const value = compute(...row);
    chargePipeline(typeof value === 'string' ? value.length : 1, ACTIVITY);
    return value;
  });
  return either({ values, origin });
}

const ACTIVITY = 'translating its expressions';

function combined({ text, precedence }: Printed, known: Known, parts: readonly Term[]): Term {
  const effects = new Map<Effect, boolean>();
  for (const [effect, isTested] of parts.flatMap((part) => [...part.effects]))
    effects.set(effect, isTested || effects.get(effect) === true);
  chargePipeline(text.length + effects.size + known.values.length, ACTIVITY);
  const reads = new Set(parts.flatMap((part) => [...part.reads]));
  return { text, precedence, values: known.values, origin: known.origin, reads, effects };
}

/** Marks the values that an expression reads as deciding what runs. */
export function tested(term: Term): Term {
  return { ...term, effects: new Map(Array.from(term.effects.keys(), (each) => [each, true])) };
}

export function not(term: Term): Term {
  return combined(printNegation(term), BOOLEAN, [tested(term)]);
}

export function compared(left: Term, operator: string, right: Term): Term {
  const term = combined(printComparison(left, operator, right), BOOLEAN, [left, right].map(tested));
  // The inputs of an inlined action leave comparisons such as `'' == 'true'`, which ignore case.
  const [, a, sign, b] = /^'([ -&(-~]*)' ([=!])= '([ -&(-~]*)'$/.exec(term.text) ?? [];
  if (sign === undefined || term.effects.size > 0) return term;
  return constant((a!.toLowerCase() === b!.toLowerCase()) === (sign === '='));
}

/** `&&` and `||` return one of their operands: the first that is falsy or truthy, or the last. */
export function logical(operator: Operator, terms: readonly Term[]): Term {
  const results = terms.map(({ values, origin }, index): Known => {
    if (index === terms.length - 1) return { values, origin };
    if (operator === '||') return { values: values.filter(Boolean), origin };
    const falsy = origin === 'file' ? values.filter((value) => !value) : [null, '', false, 0];
    return { values: falsy, origin: 'file' };
  });
  const parts = operator === '&&' ? [...terms.slice(0, -1).map(tested), ...terms.slice(-1)] : terms;
  const term = combined(printJunction(operator, terms), either(...results), parts);
  return operator === '&&' ? { ...term, conjuncts: terms } : term;
}

/** @param index Undefined stands for the filter `*`. */
export function indexed(base: Term, index: Term | undefined): Term {
  const start = base.isLiteral ? `(${base.text})` : operand(base, PRECEDENCE.primary);
  if (index === undefined) return combined(primary(`${start}.*`), UNKNOWN, [base]);
  const [name] = index.values;
  const isName = index.isLiteral && typeof name === 'string';
  const text = isName ? property(start, name) : `${start}[${index.text}]`;
  return combined(primary(text), membersOf(base, index), [base, index]);
}

function membersOf(base: Known, index: Known): Known {
  const members = mapped([base, index], (value, key) => {
    if (typeof value !== 'object' || value === null) return base.origin === 'file' ? null : EXAMPLE;
    const wanted = Array.isArray(value) ? String(Math.floor(Number(key))) : valueText(key);
    chargePipeline(Object.keys(value).length, ACTIVITY);
    const [, found = null] = entryNamed(Object.entries(value), wanted) ?? [];
    return found;
  });
  if (base.origin !== 'file' || index.origin === 'file') return members;
  const all = base.values.flatMap((value) =>
    typeof value === 'object' && value !== null ? Object.values(value) : [],
  );
  return either({ values: [...all, null], origin: 'file' });
}

/** Finds an entry by a name in any case. An exact match takes precedence. */
export function entryNamed<T>(
  entries: Iterable<readonly [string, T]>,
  name: string,
): readonly [string, T] | undefined {
  const all = [...entries];
  chargePipeline(all.length, ACTIVITY);
  const lower = name.toLowerCase();
  return all.find(([key]) => key === name) ?? all.find(([key]) => key.toLowerCase() === lower);
}

const TESTS: readonly string[] = ['contains', 'startsWith', 'endsWith'];
export const STATUS_FUNCTIONS: readonly string[] = ['success', 'failure', 'always', 'cancelled'];

/** @param name The function's name in its usual spelling. */
export function call(name: string, ...args: readonly Term[]): Term {
  const written = name === 'hashFiles' ? args.map(withLiteralBraces) : args;
  const text = `${name}(${written.map((arg) => arg.text).join(', ')})`;
  if (TESTS.includes(name)) return combined(primary(text), BOOLEAN, args.map(tested));
  const term = combined(primary(text), resultOf(name, args), args);
  if (STATUS_FUNCTIONS.includes(name)) return { ...term, reads: new Set(['status']) };
  if (name === 'hashFiles') return { ...term, reads: new Set([...term.reads, name]), isText: true };
  if (name === 'format' && args.every((arg) => arg.isLiteral))
    return constant(term.values[0] as string);
  return { ...term, isText: name !== 'case' && name !== 'fromJSON' };
}

/** GitHub's `hashFiles` does not expand braces, but Skein's does. */
function withLiteralBraces(pattern: Term): Term {
  const [text] = pattern.values;
  return pattern.isLiteral && typeof text === 'string' && /\{.*(?:,|\.\.)/.test(text)
    ? constant(text.replaceAll(/(?<!\\)\{/g, '\\{'))
    : pattern;
}

function resultOf(name: string, args: readonly Term[]): Known {
  switch (name) {
    case 'case':
      return either(...args.filter((_, index) => index % 2 === 1 || index === args.length - 1));
    case 'format':
      return mapped(args, formatted);
    case 'join':
      return mapped(args, (list, separator = ',') =>
        (Array.isArray(list) ? list : [list]).map(valueText).join(valueText(separator)),
      );
    case 'toJSON':
      // Whatever the value is, its JSON is likely to have quotes.
      return mapped(args, (value) => JSON.stringify(value, null, 2));
    case 'fromJSON':
      return args[0]!.origin === 'file'
        ? mapped(args, parsed)
        : { ...UNKNOWN, origin: args[0]!.origin };
    case 'hashFiles':
      return SYSTEM;
    default:
      return STATUS_FUNCTIONS.includes(name) ? BOOLEAN : UNKNOWN;
  }
}

function formatted(form: YamlValue, ...values: YamlValue[]): string {
  return valueText(form).replaceAll(/\{\{|\}\}|\{(\d+)\}|[{}]/g, (token, index?: string) => {
    if (token.length === 1 || Number(index) >= values.length)
      throw new Untranslatable('its format string is invalid');
    const text = index === undefined ? token[0]! : valueText(values[Number(index)]!);
    chargePipeline(text.length, ACTIVITY);
    return text;
  });
}

function parsed(value: YamlValue): YamlValue {
  // With invalid JSON, the expression fails when it is evaluated, as it does in GitHub Actions.
  return attempt(() => JSON.parse(valueText(value)) as YamlValue, SyntaxError) ?? null;
}

export function valueText(value: YamlValue): string {
  if (value === null) return '';
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

/** Returns a term for the text of the parts, one after another. */
export function concatenated(parts: readonly (string | Term)[]): Term {
  const terms = parts.filter((part) => typeof part !== 'string');
  if (parts.length === 1 && terms[0]?.isText) return terms[0];
  return call('format', constant(formatString(parts)), ...terms);
}

/** Returns the term for an expression that is already written for a pipeline. */
export function pipelineTerm(text: string, known: Known = UNKNOWN): Term {
  const string = /^'((?:[^']|'')*)'$/.exec(text)?.[1];
  if (string !== undefined) return constant(string.replaceAll("''", "'"));
  const names = namesIn(text);
  const isReference = names[0]?.start === 0 && names[0].ends.at(-1) === text.length;
  const reads = new Set(names.map(({ context }) => context));
  const precedence = isReference ? PRECEDENCE.primary : PRECEDENCE.unknown;
  return { ...combined({ text, precedence }, known, []), reads };
}

/** Returns the text of a literal, so that a template does not need an expression for it. */
export function inlined(term: Term): string | Term {
  const [value] = term.values;
  return term.isLiteral && typeof value !== 'object' ? String(value) : term;
}
