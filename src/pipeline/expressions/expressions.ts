/**
 * Evaluates `${{ … }}` in a module's environment variables when the module runs. The code is pure:
 * it uses no clock, IO or process state. A result becomes the value of a variable and is never
 * parsed again as an expression or as shell code.
 */
import { data, Evaluator, type Expr } from '@actions/expressions';
import { Binary } from '@actions/expressions/ast';
import { FilteredArray } from '@actions/expressions/filtered_array';
import { truthy } from '@actions/expressions/result';
import type { Json } from '../../core/cell/spec/types.ts';
import type { SpelledValue } from '../../core/lib/spelled-numbers.ts';
import { errorMessage, isSkeinError, SkeinError } from '../../errors.ts';
import { CANCELLED, FAILURE, SUCCESS } from '../../core/cell/state/conditions.ts';
import { meteredFunctions, type Functions } from './functions.ts';
import { CHARACTERS_PER_STEP, Meter } from './meter.ts';
import {
  functionsOf,
  HASH_FILES,
  hasExpression,
  parseCacheKey,
  parseExpression,
  parseTemplate,
  WHOLE_ITEM,
} from './syntax.ts';
import {
  chargeCaseFolding,
  dataOf,
  LazyMap,
  lengthOf,
  spelledValueOf,
  textOf,
  type Value,
} from './values.ts';
import { triggerValues } from './trigger-values.ts';
import type { TriggerFacts } from '../../ports/conditions.ts';
import { executionContexts } from '../../records/expression-names.ts';
import { itemFileOf, type ItemFile } from '../../core/lib/paths/item-file.ts';
import { compareExactly, recordDigits } from './large-integers.ts';
import { opaqueLength, type OutputValues } from '../../core/lib/values/output-values.ts';
import { refuseUnsetOutputs, type KnownOutputs } from './unset-outputs.ts';

/**
 * The evaluation steps charged for each operator, name or call. The size of its value is charged
 * separately.
 */
const STEPS_PER_NODE = 4;
/**
 * The evaluation steps charged for one `hashFiles` call, which matches its patterns against every
 * source file.
 */
const STEPS_PER_HASH = 10_000;
/** The size of the parse cache. Usually the same few templates are evaluated repeatedly. */
const PARSED_MAX = 512;

export interface ExpressionContext {
  readonly params: Readonly<Record<string, Json>>;
  /** The outputs and the result of each dependency, by module name. */
  readonly needs: Readonly<
    Record<string, { readonly outputs: OutputValues; readonly result?: string }>
  >;
  /** The dependencies that have succeeded, so that inserting an output which they lack fails. */
  readonly completeNeeds?: readonly string[] | undefined;
  /** Fallback values for `env.X` if the variables being evaluated do not include X. */
  readonly env?: Readonly<Record<string, string>>;
  /** The values of the module's secrets, by name. Only the node that runs the module has them. */
  readonly secrets?: Readonly<Record<string, string>>;
  /** By name, the error for reading a secret that the run may not use. */
  readonly deniedSecrets?: Readonly<Record<string, string>>;
  readonly run?: { readonly id: string; readonly name: string };
  readonly trigger?: TriggerFacts | undefined;
  /** The absolute paths of the working directory and of the execution's temporary directory. */
  readonly paths?: { readonly work: string; readonly temp: string };
  readonly module?: { readonly name: string };
  readonly node?: { readonly name: string; readonly os: string; readonly arch: string };
  /** The current item of a `foreach`: a value, or a file with its path. */
  readonly item?: {
    readonly index: number;
    readonly path?: string;
    readonly file?: ItemFile;
  } & SpelledValue;
  /**
   * Returns a digest of the files that match the patterns, or '' if none do. Only cache keys and
   * steps can use it.
   */
  readonly hashFiles?: (patterns: readonly string[]) => string;
}

/**
 * Replaces every `${{ … }}` in the values of `env`. Pass the pipeline's and the module's variables
 * as one record, with the module's last. `env.X` reads the evaluated value of another variable in
 * that record.
 *
 * Null becomes '', lists and objects become JSON, and other values become their usual text.
 *
 * @param names The variables to return. Others are evaluated only if one of these reads them.
 * @throws SkeinError SECRET_UNAVAILABLE if an expression reads a secret that is denied.
 * @throws SkeinError MODULE_SPAWN if an expression cannot be evaluated, for example because of
 * invalid JSON in `fromJSON`, a cycle between variables, or an exceeded limit.
 */
export function evaluateEnv(
  env: Readonly<Record<string, string>>,
  context: ExpressionContext,
  names: readonly string[] = Object.keys(env),
): Record<string, string> {
  const result: Record<string, string> = {};
  let evaluation: EnvEvaluation | undefined;
  for (const name of names) {
    const template = env[name]!;
    result[name] = hasExpression(template)
      ? (evaluation ??= new EnvEvaluation(env, context)).variable(name, template)
      : template;
  }
  return result;
}

/**
 * An evaluator that charges steps for the size of every intermediate value. This covers the work of
 * the operator or function that consumes the value.
 */
class MeteredEvaluator extends Evaluator {
  readonly #meter: Meter;
  #parent: Expr | undefined;
  /** The operands of the comparisons in progress. */
  readonly #operands: Value[] = [];

  constructor(meter: Meter, ...rest: ConstructorParameters<typeof Evaluator>) {
    super(...rest);
    this.#meter = meter;
  }

  override visitBinary(binary: Binary): Value {
    const rounded = super.visitBinary(binary);
    const [left, right] = this.#operands.splice(-2);
    const exact = compareExactly(binary.operator.lexeme, left!, right!);
    return exact === undefined ? rounded : new data.BooleanData(exact);
  }

  protected override eval(expression: Expr): Value {
    const parent = this.#parent;
    this.#parent = expression;
    const value = super.eval(expression);
    this.#parent = parent;
    recordDigits(expression, value);
    if (parent instanceof Binary) {
      chargeCaseFolding(this.#meter, value);
      this.#operands.push(value);
    }
    const size =
      value instanceof FilteredArray
        ? value.values().length
        : lengthOf(value) / CHARACTERS_PER_STEP;
    this.#meter.charge(STEPS_PER_NODE + size);
    return value;
  }
}

/**
 * The names and functions available to expressions, and the meter that counts their evaluation
 * steps.
 */
export class Scope {
  readonly #meter: Meter;
  readonly #names = new NameTable();
  readonly #hasSecrets: boolean;
  readonly #outputs: KnownOutputs;
  readonly #functions: ReturnType<typeof meteredFunctions>;

  constructor(meter: Meter, context: Partial<ExpressionContext>, functions: Functions = {}) {
    const { params, needs = {}, run = { id: '', name: '' }, item, secrets } = context;
    this.#hasSecrets = secrets !== undefined;
    this.#outputs = { needs, completeNeeds: context.completeNeeds };
    if (context.deniedSecrets !== undefined) this.set('secrets', guardedSecrets(meter, context));
    else if (secrets !== undefined) this.set('secrets', dataOf(meter, secrets));
    this.#meter = meter;
    this.#functions = meteredFunctions(meter, functions);
    this.set('params', dataOf(meter, params));
    this.set('needs', needsData(meter, needs));
    this.set('run', dataOf(meter, run));
    this.set('item', itemData(meter, item));
    if (context.trigger) this.set('trigger', dataOf(meter, triggerValues(context.trigger)));
    for (const name of executionContexts)
      if (context[name] !== undefined) this.set(name, dataOf(meter, context[name]));
  }

  set(name: string, value: Value): void {
    this.#names.byName.set(name, value);
  }

  /** Returns the text that an expression inserts into a template. */
  inserted(expression: Expr): string {
    refuseUnsetOutputs(expression, this.#outputs);
    return textOf(this.#meter, this.evaluate(expression));
  }

  evaluate(expression: Expr): Value {
    try {
      return new MeteredEvaluator(this.#meter, expression, this.#names, this.#functions).evaluate();
    } catch (error) {
      if (error instanceof DeniedSecret || isSkeinError(error, 'SECRET_UNAVAILABLE')) throw error;
      if (!this.#hasSecrets || !functionsOf(expression).some(quotesArgument)) throw error;
    }
    throw new Error(
      '`fromJSON`, `format` or `matches` failed; the details are withheld, because they may quote a secret',
    );
  }
}

class DeniedSecret extends Error {}

/** Returns the code for a failed evaluation, whose error may have been wrapped several times. */
export function evaluationCode(error: unknown): 'SECRET_UNAVAILABLE' | 'MODULE_SPAWN' {
  if (error instanceof DeniedSecret) return 'SECRET_UNAVAILABLE';
  return error instanceof Error ? evaluationCode(error.cause) : 'MODULE_SPAWN';
}

/** A secret that is denied is an error when it is read, so that it never passes for an empty one. */
function guardedSecrets(
  meter: Meter,
  { secrets = {}, deniedSecrets = {} }: Partial<ExpressionContext>,
): Value {
  return new LazyMap(
    meter,
    () => Object.keys(secrets),
    (name) => {
      if (Object.hasOwn(deniedSecrets, name)) throw new DeniedSecret(deniedSecrets[name]);
      return Object.hasOwn(secrets, name) ? new data.StringData(secrets[name]!) : undefined;
    },
  );
}

/** Whether the errors of a function quote a part of its argument, which masking would not find. */
function quotesArgument(name: string): boolean {
  return ['fromjson', 'format', 'matches', 'extract'].includes(name);
}

/** The contexts that must not silently read as null. `git` is replaced at submission. */
const neverNull: readonly string[] = ['git', 'trigger', 'secrets', ...executionContexts];

class NameTable extends data.Dictionary {
  readonly byName = new Map<string, Value>();

  override get(name: string): Value | undefined {
    if (!this.byName.has(name) && neverNull.includes(name))
      throw new Error(`\`${name}\` is not available here`);
    return this.byName.get(name);
  }
}

class EnvEvaluation {
  readonly #env: Readonly<Record<string, string>>;
  readonly #outer: Readonly<Record<string, string>>;
  readonly #meter: Meter;
  readonly #scope: Scope;
  readonly #done = new Map<string, string>();
  readonly #open = new Set<string>();

  constructor(env: Readonly<Record<string, string>>, context: ExpressionContext) {
    this.#env = env;
    this.#outer = context.env ?? {};
    // The meter's limits grow with the size of the parameters and dependency outputs, so that a
    // module can always copy all of them into its variables.
    const meter = new Meter(
      () => JSON.stringify([context.params, context.needs, context.secrets], null, 2).length,
      Object.values(context.needs ?? {}).reduce(
        (sum, { outputs }) => sum + opaqueLength(outputs),
        0,
      ),
    );
    this.#meter = meter;
    this.#scope = new Scope(meter, context, hashFilesFunction(meter, context));
    // `env` lists no keys, so variables can be read only by name. Reading all of `env` would
    // include the variable that is being evaluated.
    this.#scope.set(
      'env',
      new LazyMap(
        meter,
        () => [],
        (name) => {
          const value = this.#read(name);
          return value === undefined ? undefined : new data.StringData(value);
        },
      ),
    );
  }

  variable(name: string, template: string): string {
    const known = this.#done.get(name);
    if (known !== undefined) return known;
    if (this.#open.has(name))
      throw new SkeinError(
        'MODULE_SPAWN',
        `env ${name} refers to itself: ${[...this.#open, name].join(' → ')}`,
      );
    this.#open.add(name);
    const value = this.#template(name, template);
    this.#open.delete(name);
    this.#done.set(name, value);
    return value;
  }

  #read(name: string): string | undefined {
    if (Object.hasOwn(this.#env, name)) return this.variable(name, this.#env[name] ?? '');
    return Object.hasOwn(this.#outer, name) ? this.#outer[name] : undefined;
  }

  #template(name: string, template: string): string {
    try {
      return this.#meter.join(
        parsedTemplate(template).map((part) =>
          typeof part === 'string' ? part : this.#scope.inserted(part),
        ),
      );
    } catch (error) {
      if (error instanceof SkeinError) throw error;
      // The library wraps errors that are thrown inside an index expression.
      if (error instanceof Error && error.cause instanceof SkeinError) throw error.cause;
      throw new SkeinError(
        evaluationCode(error),
        `env ${name}: ${errorMessage(error)}`,
        {},
        { cause: error },
      );
    }
  }
}

const parsed = new Map<string, readonly (string | Expr)[]>();

function parsedTemplate(template: string): readonly (string | Expr)[] {
  const known = parsed.get(template);
  if (known !== undefined) return known;
  const parts = parseTemplate(template).map((part) =>
    part.kind === 'literal' ? part.text : parseCacheKey(part.text),
  );
  if (parsed.size >= PARSED_MAX) parsed.clear();
  parsed.set(template, parts);
  return parts;
}

/**
 * Builds the `needs` context, which maps module names to their outputs and result. The special name
 * `NAME/*` stands for all modules of the reusable pipeline NAME and has only a combined `result`.
 */
function needsData(meter: Meter, needs: ExpressionContext['needs']): Value {
  return new LazyMap(
    meter,
    () => Object.keys(needs),
    (name) => {
      if (Object.hasOwn(needs, name)) return dataOf(meter, needs[name]);
      if (!name.endsWith('/*')) return undefined;
      const part = name.slice(0, -2);
      const all = Object.entries(needs);
      meter.charge(all.length * STEPS_PER_NODE);
      const results = all.flatMap(([each, { result = 'success' }]) =>
        each.startsWith(`${part}/`) || each.startsWith(`${part} (`) ? [result] : [],
      );
      const result = ['failure', 'cancelled', 'success'].find((word) => results.includes(word));
      return dataOf(meter, { result: result ?? (results.length === 0 ? 'success' : 'skipped') });
    },
  );
}

/**
 * Builds the `item` context. If the item is a map with fields named `value` or `index`, those
 * override the built-in properties.
 */
function itemData(meter: Meter, item: ExpressionContext['item']): Value {
  if (item === undefined) return new data.Null();
  const { index, value, written = value, path, file } = item;
  const fields = (whole: Json): Json => {
    if (path !== undefined)
      return { path, ...(file ?? itemFileOf(path)), index, [WHOLE_ITEM]: path };
    if (file !== undefined) return { ...file, index };
    const own = typeof whole === 'object' && whole !== null ? Object.entries(whole) : [];
    meter.charge(own.length * STEPS_PER_NODE);
    return { value: whole, index, ...Object.fromEntries(own), [WHOLE_ITEM]: whole };
  };
  const map = dataOf(
    meter,
    fields(value),
    item.written === undefined ? undefined : fields(written),
  );
  // The cache key includes the index only if it finds that spelling (`seesItsPlace`).
  return (map as LazyMap).requireExact('index');
}

export function hashFilesFunction(meter: Meter, { hashFiles }: ExpressionContext): Functions {
  if (hashFiles === undefined) return {};
  return {
    [HASH_FILES.name]: (...patterns) => {
      meter.charge(STEPS_PER_HASH);
      return new data.StringData(hashFiles(patterns.map((pattern) => textOf(meter, pattern))));
    },
  };
}

/**
 * Evaluates an expression over the parameters and, optionally, an item.
 * @throws Error if it cannot be evaluated.
 */
export function evaluateOverParams(
  text: string,
  params: Readonly<Record<string, Json>>,
  item?: ExpressionContext['item'],
): SpelledValue {
  const meter = new Meter();
  meter.charge(parsingSteps(text));
  const scope = new Scope(meter, { params, ...(item === undefined ? {} : { item }) });
  return spelledValueOf(meter, scope.evaluate(parseExpression(text)));
}

/** Returns the evaluation steps charged for parsing an expression: 100, plus 2 per character. */
export function parsingSteps(text: string): number {
  return 100 + 2 * text.length;
}

/**
 * Evaluates one `if` condition repeatedly, once per `foreach` item. Parameters and outputs are
 * converted to expression values only once and reused for all items.
 */
export class ConditionEvaluation {
  readonly #expression: Expr;
  readonly #meter = new Meter();
  readonly #scope: Scope;
  #standing = SUCCESS;
  #readsStanding = false;

  constructor(expression: Expr, context: Partial<ExpressionContext>) {
    this.#expression = expression;
    const is = (standing: number) => (): Value => {
      this.#readsStanding = true;
      return new data.BooleanData(this.#standing === standing);
    };
    this.#scope = new Scope(this.#meter, context, {
      success: is(SUCCESS),
      failure: is(FAILURE),
      cancelled: is(CANCELLED),
      always: () => new data.BooleanData(true),
    });
  }

  /** The total number of steps that all evaluations have used so far. */
  get steps(): number {
    return this.#meter.steps;
  }

  setNeeds(needs: ExpressionContext['needs']): void {
    this.#scope.set('needs', needsData(this.#meter, needs));
  }

  /**
   * Evaluates the condition for each upstream status in `standings` (SUCCESS, FAILURE and so on),
   * and returns a bit mask of the statuses for which it is true. See
   * `core/cell/state/conditions.ts`.
   * @throws Error if the condition cannot be evaluated.
   */
  under(standings: readonly number[], item?: ExpressionContext['item']): number {
    this.#meter.restart();
    this.#scope.set('item', itemData(this.#meter, item));
    let bits = 0;
    let holds: boolean | undefined;
    this.#readsStanding = false;
    for (const standing of standings) {
      this.#standing = standing;
      // If the first evaluation called no status function, its result is reused for the other
      // statuses.
      if (holds === undefined || this.#readsStanding)
        holds = truthy(this.#scope.evaluate(this.#expression));
      if (holds) bits |= standing;
    }
    return bits;
  }
}
