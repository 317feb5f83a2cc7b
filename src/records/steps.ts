/**
 * Declares the steps of a module as they are sent, stored and executed. A template is text with
 * `${{ … }}`, which the node evaluates just before the step starts.
 */
import * as limits from './limits.ts';
import { list, mark, struct, text, textMap, type Infer } from './shape.ts';

const template = text(limits.ENV_VALUE_LENGTH_MAX);
const templates = textMap(template, limits.ENTRIES_PER_RECORD_MAX);

const step = struct({
  /** The name under which later steps read this one, or ''. */
  id: text(limits.NAME_LENGTH_MAX),
  /** A template for the name in logs and errors. */
  name: template,
  /** The shell command. Its expressions were replaced with the variables of `expressions`. */
  command: text(limits.COMMAND_LENGTH_MAX),
  /** The templates of the variables that stand for the command's expressions. */
  expressions: templates,
  /** The templates of the step's own environment variables. */
  env: templates,
  /** The step's `if` as a template with one expression, or '' for `success()`. */
  condition: template,
  /** A template for `true` or `false`, or '' for `false`. */
  continueOnError: template,
  /** A template for the time limit in minutes, or '' for none. */
  timeoutMinutes: template,
});

export const stepsAction = struct({
  steps: list(step, limits.STEPS_PER_MODULE_MAX),
  /**
   * The templates of the module's output values. If there are none, the module has the outputs of
   * all its steps.
   */
  outputValues: templates,
  /** The module's services in their stored form (`stored-services.ts`), or ''. */
  services: text(limits.COMMAND_LENGTH_MAX),
  /** Set if the module has no output values, whatever its steps set. */
  dropsOutputs: mark,
});

export type StepSpec = Infer<typeof step>;
export type StepsSpec = Infer<typeof stepsAction>;

const ESCAPED_OPENING = "${{ '${{' }}";

/** Returns a template that evaluates to `literal`, even if that looks like an expression. */
export function literalTemplate(literal: string): string {
  return literal.replaceAll('${{', () => ESCAPED_OPENING);
}

/** Returns every template of the steps and of the output values. */
export function templatesOfSteps({ steps, outputValues }: StepsSpec): string[] {
  return [
    ...steps.flatMap((each) => [
      each.name,
      each.condition,
      each.continueOnError,
      each.timeoutMinutes,
      ...Object.values(each.env),
      ...Object.values(each.expressions),
    ]),
    ...Object.values(outputValues),
  ];
}

/** Returns a copy in which `change` has been applied to every template. */
export function withStepTemplates<T extends StepsSpec>(
  action: T,
  change: (template: string) => string,
): T {
  const changeAll = (all: Readonly<Record<string, string>>): Record<string, string> =>
    Object.fromEntries(Object.entries(all).map(([name, value]) => [name, change(value)]));
  const steps = action.steps.map((each): StepSpec => ({
    ...each,
    name: change(each.name),
    expressions: changeAll(each.expressions),
    env: changeAll(each.env),
    condition: change(each.condition),
    continueOnError: change(each.continueOnError),
    timeoutMinutes: change(each.timeoutMinutes),
  }));
  return { ...action, steps, outputValues: changeAll(action.outputValues) };
}

/** Returns the text that represents the steps in a cache key. The order of map keys does not count. */
export function stepsIdentity({ steps, outputValues, services, dropsOutputs }: StepsSpec): string {
  const sorted = (all: Readonly<Record<string, string>>): [string, string][] =>
    Object.entries(all).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return JSON.stringify([
    steps.map((each) => [
      each.id,
      each.name,
      each.command,
      sorted(each.expressions),
      sorted(each.env),
      each.condition,
      each.continueOnError,
      each.timeoutMinutes,
    ]),
    dropsOutputs ? false : sorted(outputValues),
    services,
  ]);
}

/** Returns the steps as they are shown to users: each command under a comment with its settings. */
export function describeSteps({ steps }: StepsSpec): string {
  const describe = (each: StepSpec, index: number): string => {
    const settings = Object.entries({
      id: each.id,
      if: each.condition,
      'continue-on-error': each.continueOnError,
      'timeout-minutes': each.timeoutMinutes,
    }).filter(([, value]) => value !== '');
    const variables = Object.entries({ ...each.env, ...each.expressions });
    const comments = [
      `Step ${index + 1}: ${each.name.replaceAll(ESCAPED_OPENING, '${{')}`,
      ...settings.map(([key, value]) => `  ${key}: ${value}`),
      ...variables.map(([name, value]) => `  ${name}=${value}`),
    ];
    const lines = comments.flatMap((comment) => comment.split('\n')).map((line) => `# ${line}`);
    return [...lines, each.command.trimEnd()].join('\n');
  };
  return steps.map(describe).join('\n\n');
}
