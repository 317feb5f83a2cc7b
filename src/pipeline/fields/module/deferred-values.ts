/**
 * Supports module keys whose value may be an expression, as in
 * `continue-on-error: ${{ matrix.experimental }}`. They are evaluated at submission, so nodes
 * receive plain values.
 */
import type { ForeachSource } from '../../../core/cell/spec/lists/foreach-spec.ts';
import { PARALLEL_MAX } from '../../../core/cell/spec/limits.ts';
import type { Json, ModuleSpec } from '../../../core/cell/spec/types.ts';
import { jsonText } from '../../../core/lib/json-text.ts';
import { SkeinError } from '../../../errors.ts';
import { evaluateOverParams } from '../../expressions/expressions.ts';
import { namesIn, renamed } from '../../expressions/renaming.ts';
import { onlyExpression } from '../../expressions/syntax.ts';
import { TIMEOUT_MS_MAX } from '../../limits.ts';
import { readsAny } from '../../params/placeholders.ts';
import type { GivenParams } from '../../params/spec.ts';
import type { InputEntry, InputMap } from '../../text/input.ts';
import { quote, type Problems } from '../../text/problems.ts';
import { checkTemplate, type Scope } from '../references.ts';
import { withField } from './action/with.ts';
import { defineField, type DeferredDraft, type DeferredKey } from './field.ts';
import type { PipelineForeach } from './items/foreach.ts';
import { itemsField } from './items/items.ts';
import { booleanWordOf } from '../../../core/cell/spec/lists/cell-conversions.ts';

/**
 * For each key that accepts an expression, a valid literal that stands in for the expression during
 * validation.
 */
const placeholders: Readonly<Record<DeferredKey, boolean | number>> = {
  'continue-on-error': false,
  'timeout-minutes': 30,
  'fail-fast': true,
  'max-parallel': PARALLEL_MAX,
};
const MINUTE_MS = 60_000;

type OpenWords = Readonly<Partial<Record<DeferredKey, string>>>;

export interface Deferred {
  /**
   * The expression, without `${{ }}`, of each key whose value is computed at submission, such as
   * `timeout-minutes`. Until then the module holds a placeholder value for that key.
   */
  readonly open?: OpenWords;
}

/**
 * Evaluates the expressions in keys such as `continue-on-error`, and overwrites the placeholder
 * values that other fields compiled for them. It declares no keys of its own.
 */
export const deferredField = defineField({
  keys: {},
  dependsOn: [itemsField, withField],
  read: (_fields, _problems, { open }): Deferred =>
    open.length === 0
      ? {}
      : { open: Object.fromEntries(open.map(({ word, text }) => [word, text])) },
  check({ module, open, part }, { scope, text, problems }) {
    checkOpenWords({ module, open, isPart: part !== undefined }, text, scope, problems);
  },
  rewrite({ open }, rename) {
    if (open === undefined) return {};
    const entries = Object.entries(open).map(([word, text]) => [word, renamed(text, rename)]);
    return { open: Object.fromEntries(entries) };
  },
  compile: ({ name, open }, context, { foreach }) =>
    open === undefined ? {} : evaluateOpenWords(new Values(name, open, context), open, foreach),
});

/**
 * Replaces expressions in `continue-on-error`, `timeout-minutes`, `fail-fast` and `max-parallel`
 * with placeholder values, including under `strategy`. Returns the new map and the extracted
 * expressions.
 */
export function extractDeferred(map: InputMap): {
  plain: InputMap;
  open: readonly DeferredDraft[];
} {
  const open: DeferredDraft[] = [];
  const entries = map.entries.map((entry): InputEntry => {
    const { key, value } = entry;
    if (key === 'strategy' && value.kind === 'map') {
      const inner = extractDeferred(value);
      open.push(...inner.open);
      return { ...entry, value: inner.plain };
    }
    if (!Object.hasOwn(placeholders, key) || value.kind !== 'scalar') return entry;
    const text = onlyExpression(value.value);
    if (text === undefined) return entry;
    const word = key as DeferredKey;
    open.push({ word, text, written: String(value.value), span: value.span });
    return { ...entry, value: { ...value, value: placeholders[word] } };
  });
  return open.length === 0 ? { plain: map, open } : { plain: { ...map, entries }, open };
}

/**
 * Reports expressions in deferred keys, such as `timeout-minutes`, that use a value which is not
 * known at submission.
 */
function checkOpenWords(
  {
    module,
    open,
    isPart,
  }: {
    module: { name: string; foreach: PipelineForeach | null };
    open: readonly DeferredDraft[];
    isPart: boolean;
  },
  file: string,
  scope: Scope,
  problems: Problems,
): void {
  for (const { word, text, written, span } of open) {
    const label = `module ${quote(module.name)}: ${quote(word)}`;
    if (isPart) {
      problems.add(
        span,
        `${label} cannot be an expression on a module that includes a reusable pipeline`,
      );
      continue;
    }
    const before = problems.count;
    checkTemplate(written, span, file, { ...scope, label }, problems);
    if (problems.count > before) continue;
    const isByItem =
      word === 'continue-on-error' &&
      scope.item === 'value' &&
      scope.isEveryNode !== true &&
      module.foreach?.source.type !== 'need';
    const known = isByItem ? ['params', 'git', 'item', 'matrix'] : ['params', 'git'];
    const other = namesIn(text).find(({ context }) => !known.includes(context));
    if (other !== undefined)
      problems.add(span, `${label} cannot refer to ${quote(other.context)}`, {
        hint:
          word === 'continue-on-error'
            ? 'it is evaluated at submission, so it can use only params and the items of a list that is known by then'
            : 'it is evaluated once at submission, so it can use only params',
      });
  }
}

/** @throws SkeinError PARAM_INVALID */
function evaluateOpenWords(
  values: Values,
  open: OpenWords,
  foreach: ModuleSpec['foreach'],
): Partial<ModuleSpec> {
  const minutes = values.number('timeout-minutes', 0, TIMEOUT_MS_MAX / MINUTE_MS);
  const parallel = values.number('max-parallel', 1, PARALLEL_MAX);
  if (parallel !== undefined && !Number.isInteger(parallel))
    throw values.wrong('max-parallel', parallel, 'a whole number');
  return {
    ...(minutes === undefined ? {} : { timeoutMs: Math.round(minutes * MINUTE_MS) }),
    ...(foreach === undefined
      ? {}
      : {
          foreach: {
            ...foreach,
            failFast: values.flag('fail-fast') ?? foreach.failFast,
            parallelMax: 'max-parallel' in open ? (parallel ?? 0) : foreach.parallelMax,
          },
        }),
    ...excuses(values, foreach?.source),
  };
}

/** Replaces the placeholders in a module's JSON form with their expressions. */
export function withDeferredExpressions(
  json: Readonly<Record<string, Json>>,
  { open }: Deferred,
): Json {
  if (open === undefined) return json;
  const { strategy, timeout, ...rest } = json;
  const words = Object.entries(open).map(([word, text]) => [word, `\${{ ${text} }}`] as const);
  const isInner = ([word]: (typeof words)[number]): boolean =>
    strategy !== undefined && (word === 'fail-fast' || word === 'max-parallel');
  return {
    ...rest,
    ...('timeout-minutes' in open ? {} : { timeout: timeout! }),
    ...Object.fromEntries(words.filter((word) => !isInner(word))),
    ...(strategy === undefined
      ? {}
      : { strategy: { ...(strategy as object), ...Object.fromEntries(words.filter(isInner)) } }),
  };
}

/**
 * Evaluates `continue-on-error` for each item and returns the indexes of the items that may fail.
 * If all may fail, it returns the module-wide flag instead.
 */
function excuses(
  values: Values,
  source: ForeachSource | undefined,
): Pick<ModuleSpec, 'continueOnError' | 'excusedItems'> {
  const items = source?.type === 'list' ? source.values : [null];
  const excusedItems = items.flatMap((value, index) =>
    values.flag('continue-on-error', { value, index }) === true ? [index] : [],
  );
  if (excusedItems.length === 0) return {};
  return excusedItems.length === items.length ? { continueOnError: true } : { excusedItems };
}

type Item = Parameters<typeof evaluateOverParams>[2];

/**
 * Evaluates the expressions in one module's deferred keys, such as `timeout-minutes`. A method
 * returns undefined if the key's default applies, for example because a parameter is missing.
 */
class Values {
  readonly #module: string;
  readonly #open: OpenWords;
  readonly #given: GivenParams;

  constructor(module: string, open: OpenWords, given: GivenParams) {
    this.#module = module;
    this.#open = open;
    this.#given = given;
  }

  flag(word: DeferredKey, item?: Item): boolean | undefined {
    const value = this.#of(word, item);
    if (value === undefined || typeof value === 'boolean') return value;
    const spelled = booleanWordOf(value);
    if (spelled !== undefined) return spelled === 'TRUE';
    throw this.wrong(word, value, 'true or false');
  }

  number(word: DeferredKey, min: number, max: number): number | undefined {
    const value = this.#of(word);
    if (value === undefined) return undefined;
    const number = typeof value === 'string' || typeof value === 'number' ? Number(value) : NaN;
    if (number >= min && number <= max) return number;
    throw this.wrong(word, value, `a number from ${min} to ${max}`);
  }

  wrong(word: DeferredKey, value: Json, wanted: string): SkeinError {
    return this.#refusal(word, `is ${quote(jsonText(value))}, but must be ${wanted}`);
  }

  #refusal(word: DeferredKey, says: string): SkeinError {
    const what = `module ${quote(this.#module)}: ${quote(word)}`;
    return new SkeinError('PARAM_INVALID', `${what}: ${quote(this.#open[word]!)} ${says}`);
  }

  #of(word: DeferredKey, item?: Item): Json | undefined {
    const text = this.#open[word];
    if (text === undefined || readsAny(text, this.#given.standIns)) return undefined;
    // In a reusable pipeline, a parameter may have been replaced with another module's output.
    if (
      namesIn(text).some(
        ({ context }) => context !== 'params' && (context !== 'item' || item === undefined),
      )
    )
      throw this.#refusal(word, 'is not known when the run is submitted');
    try {
      const { value } = evaluateOverParams(text, this.#given.params, item);
      return value === null || value === '' ? undefined : value;
    } catch (error) {
      throw this.#refusal(word, `cannot be evaluated: ${(error as Error).message}`);
    }
  }
}
