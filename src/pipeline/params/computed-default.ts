/** Evaluates a parameter's default that is an expression over `git` and other parameters. */
import type { Expr } from '@actions/expressions';
import { Literal } from '@actions/expressions/ast';
import { SkeinError } from '../../errors.ts';
import type { Json } from '../../records/json.ts';
import type { GitFacts } from '../../records/run.ts';
import { Scope } from '../expressions/expressions.ts';
import {
  eventNames,
  eventValues,
  gitNames,
  gitValues,
  LAST_PASSED,
  lastPassedOf,
  whyUnknown,
} from '../expressions/git-values.ts';
import { Meter } from '../expressions/meter.ts';
import { renamedTemplate } from '../expressions/renaming.ts';
import { parseExpression, parseTemplate, childrenOf } from '../expressions/syntax.ts';
import { dataOf, LazyMap, textOf, type Value } from '../expressions/values.ts';
import { quote } from '../text/problems.ts';
import { paramValue } from './resolve.ts';
import {
  GIVEN,
  isGiven,
  type Params,
  type ParamSpecs,
  type UnknownDefault,
  type ParamType,
} from './spec.ts';
import { typeOfNumber } from '../../core/lib/value-types.ts';
import { isLargeInteger } from '../../core/lib/spelled-numbers.ts';

export interface DefaultSources {
  readonly specs: ParamSpecs;
  /** The values that were given explicitly. */
  readonly given: Params;
  /** The given values, and the defaults that have been computed so far. */
  readonly values: Params;
  /** The facts of the checkout, or why git could not read them. */
  readonly git: GitFacts | string;
}

/**
 * Returns the value of a parameter's default, or why it has none. An unknown value matters only if
 * the evaluation reaches it.
 * @throws SkeinError PARAM_INVALID
 */
export function computedDefault(
  name: string,
  { specs, given, values, git }: DefaultSources,
): { readonly value: string } | UnknownDefault {
  const meter = new Meter();
  const scope = new Scope(meter, {});
  let unknown: UnknownDefault | undefined;
  const stop = (why: UnknownDefault): never => {
    unknown = why;
    throw new Error(why.unknown);
  };
  const provide = (context: string, names: readonly string[], read: (key: string) => Json): void =>
    scope.set(
      context,
      new LazyMap(
        meter,
        () => names,
        (key) => (names.includes(key) ? dataOf(meter, read(key)) : undefined),
      ),
    );
  provide('git', gitNames, (key) => {
    if (typeof git === 'string')
      return eventNames.includes(key) ? eventValues({})[key]! : stop({ unknown: git });
    const why = whyUnknown(key, git);
    if (why !== undefined) stop({ unknown: `its default reads \`git.${key}\`, but ${why}` });
    return key === LAST_PASSED ? lastPassedOf(git) : gitValues(git)[key]!;
  });
  provide('params', Object.keys(specs), (key) => {
    const value = paramValue(specs[key]!, isGiven(values, key) ? values[key]! : null);
    if (value !== undefined) return value;
    const why = `its default reads \`params.${key}\`, which has no value`;
    return stop({ unknown: why, isIndirect: true });
  });
  const template = renamedTemplate(specs[name]!.computed!, (context, [key = '', property]) =>
    context === 'params' && property === GIVEN
      ? { text: String(isGiven(given, key)), parts: 2 }
      : undefined,
  );
  try {
    const texts = parseTemplate(template).map(({ kind, text }, _at, { length }) => {
      if (kind === 'literal') return text;
      const expression = parseExpression(text);
      const result = scope.evaluate(expression);
      const written = literalText(expression, result);
      const plain = textOf(meter, result);
      return length === 1 ? typedText(plain, written ?? '', specs[name]!.type) : plain;
    });
    const value = meter.join(texts);
    if (value !== '' || specs[name]!.type === 'string') return { value };
    return { unknown: 'its default has no value for this run' };
  } catch (error) {
    if (unknown !== undefined) return unknown;
    const message = `parameter ${quote(name)}: \`default\` cannot be evaluated: ${(error as Error).message}`;
    throw new SkeinError('PARAM_INVALID', message, {}, { cause: error });
  }
}

/** Returns the text of the literal in an expression from which `value` comes, if it comes from one. */
function literalText(expression: Expr, value: Value): string | undefined {
  if (expression instanceof Literal)
    return expression.literal === value ? expression.token.lexeme : undefined;
  return childrenOf(expression)
    .map((part) => literalText(part, value))
    .find(Boolean);
}

/** Restores the type of a numeric default. Commands get `1` for `1e0`, and Python gets a float. */
function typedText(plain: string, written: string, type: ParamType): string {
  if ((type === 'number' || type === 'integer') && isLargeInteger(written)) return written;
  const isFloat = type === 'number' && written !== '' && typeOfNumber(written) !== 0;
  return isFloat && /^-?\d+$/.test(plain) ? `${plain}e0` : plain;
}

/**
 * Drops those values of an earlier run that their defaults reproduce, so that the defaults are
 * evaluated again. It is only for runs that have not recorded which values were given.
 * @param git The facts of the earlier run.
 * @throws SkeinError PARAM_INVALID
 */
export function withoutDefaults(
  specs: ParamSpecs,
  values: Params,
  git: DefaultSources['git'] = 'the earlier run has no checkout',
): Params {
  if (Object.values(specs).every(({ computed }) => computed === undefined)) return values;
  const given: Record<string, Json> = {};
  const computed = new Map<string, Json>();
  for (const [name, value] of Object.entries(values)) {
    const spec = Object.hasOwn(specs, name) ? specs[name] : undefined;
    if (spec?.computed !== undefined) computed.set(name, value);
    else if (spec?.written !== undefined || value !== spec?.default) given[name] = value;
  }
  const differs = ([name, value]: readonly [string, Json]): boolean => {
    const found = computedDefault(name, { specs, given, values, git });
    return (
      !('value' in found) ||
      typeof value === 'object' ||
      ![String(value), `${value}e0`].includes(found.value)
    );
  };
  // A value that is kept counts as given, which can change the other defaults.
  for (;;) {
    const kept = [...computed].find(differs);
    if (kept === undefined) return given;
    given[kept[0]] = kept[1];
    computed.delete(kept[0]);
  }
}
