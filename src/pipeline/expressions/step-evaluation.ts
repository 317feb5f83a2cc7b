/** Evaluates the expressions of one step, which may read earlier steps and the variables they set. */
import { data } from '@actions/expressions';
import { truthy } from '@actions/expressions/result';
import { hashFilesFunction, Scope, type ExpressionContext } from './expressions.ts';
import { Meter } from './meter.ts';
import {
  functionsOf,
  hasExpression,
  onlyExpression,
  parseStepCondition,
  parseStepExpression,
  parseTemplate,
  statusFunctions,
} from './syntax.ts';
import { dataOf, LazyMap, type Value } from './values.ts';

type Texts = Readonly<Record<string, string>>;

/** The value of `steps.ID`. `conclusion` is the `outcome` after `continue-on-error` is applied. */
export interface FinishedStep {
  readonly outputs: Texts;
  readonly outcome: string;
  readonly conclusion: string;
}

export interface StepContext extends ExpressionContext {
  readonly steps: ReadonlyMap<string, FinishedStep>;
  /** The module's status so far, which `success()`, `failure()` and `cancelled()` test. */
  readonly status: 'success' | 'failure' | 'cancelled';
}

export class StepEvaluation {
  readonly #meter: Meter;
  readonly #status: StepContext['status'];
  readonly #templates: Texts;
  readonly #values = new Map<string, string>();
  /** The scope of the step's `env`. As in GitHub Actions, its variables do not see each other. */
  readonly #outer: Scope;
  /** The scope of all other keys, in which `env` includes the step's own variables. */
  readonly #inner: Scope;

  /** @param env The templates of the step's own environment variables. */
  constructor(context: StepContext, env: Texts = {}) {
    const { params, needs, steps, status, env: inherited = {} } = context;
    const meter = new Meter(
      () => JSON.stringify([params, needs, inherited, [...steps], context.secrets], null, 2).length,
    );
    this.#meter = meter;
    this.#status = status;
    this.#templates = env;
    const is = (name: string) => (): Value => new data.BooleanData(status === name);
    const scopeWith = (own: Texts): Scope => {
      const scope = new Scope(meter, context, {
        ...hashFilesFunction(meter, context),
        success: is('success'),
        failure: is('failure'),
        cancelled: is('cancelled'),
        always: () => new data.BooleanData(true),
      });
      const read = (name: string): Value | undefined => {
        if (Object.hasOwn(own, name)) return new data.StringData(this.#variable(name));
        return Object.hasOwn(inherited, name) ? new data.StringData(inherited[name]!) : undefined;
      };
      scope.set('env', new LazyMap(meter, () => Object.keys({ ...inherited, ...own }), read));
      scope.set('steps', stepsData(meter, steps));
      return scope;
    };
    this.#outer = scopeWith({});
    this.#inner = scopeWith(env);
  }

  /**
   * Whether the step runs. `success()` is implied unless the condition calls a status function.
   * @param condition A template with one expression, or '' for none.
   * @throws Error if it cannot be evaluated.
   */
  holds(condition: string): boolean {
    const text = onlyExpression(condition);
    if (text === undefined) return this.#status === 'success';
    const expression = parseStepCondition(text);
    const testsStatus = functionsOf(expression).some((name) => statusFunctions.includes(name));
    return (testsStatus || this.#status === 'success') && truthy(this.#inner.evaluate(expression));
  }

  /** @throws Error if an expression cannot be evaluated. */
  text(template: string): string {
    return this.#text(template, this.#inner);
  }

  /**
   * Returns the step's own environment variables.
   * @throws Error if an expression cannot be evaluated.
   */
  env(): Texts {
    const names = Object.keys(this.#templates);
    return Object.fromEntries(names.map((name) => [name, this.#variable(name)]));
  }

  #variable(name: string): string {
    const value = this.#values.get(name) ?? this.#text(this.#templates[name]!, this.#outer);
    this.#values.set(name, value);
    return value;
  }

  #text(template: string, scope: Scope): string {
    if (!hasExpression(template)) return template;
    return this.#meter.join(
      parseTemplate(template).map(({ kind, text }) =>
        kind === 'literal' ? text : scope.inserted(parseStepExpression(text)),
      ),
    );
  }
}

function stepsData(meter: Meter, steps: StepContext['steps']): Value {
  return new LazyMap(
    meter,
    () => [...steps.keys()],
    (id) => {
      const step = steps.get(id);
      if (step === undefined) return undefined;
      return new data.Dictionary(
        { key: 'outputs', value: outputsData(meter, step.outputs) },
        { key: 'outcome', value: dataOf(meter, step.outcome) },
        { key: 'conclusion', value: dataOf(meter, step.conclusion) },
      );
    },
  );
}

/**
 * Output names ignore case, as in GitHub Actions. They cannot be validated beforehand, so a name in
 * another case would silently be empty.
 */
function outputsData(meter: Meter, outputs: Texts): Value {
  const names = Object.keys(outputs);
  return new LazyMap(
    meter,
    () => names,
    (wanted) => {
      const name = Object.hasOwn(outputs, wanted)
        ? wanted
        : names.findLast((each) => each.toLowerCase() === wanted.toLowerCase());
      return name === undefined ? undefined : new data.StringData(outputs[name]!);
    },
  );
}
