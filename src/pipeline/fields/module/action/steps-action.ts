/** Renames, compiles and prints the action of a module with `steps`. */
import type { Json } from '../../../../records/json.ts';
import { literalTemplate, type StepSpec, type StepsSpec } from '../../../../records/steps.ts';
import { renamed, renamedTemplate, type Rename } from '../../../expressions/renaming.ts';
import { compileCommand } from './command.ts';
import type { PipelineStep, StepsAction } from './run-action.ts';

/** The number of characters of a command that are used as the name of its step. */
const DEFAULT_NAME_LENGTH_MAX = 60;

export function renamedSteps(action: StepsAction, rename: Rename): StepsAction {
  const inText = (template: string): string => renamedTemplate(template, rename);
  const inMap = (map: Readonly<Record<string, string>>): Record<string, string> =>
    Object.fromEntries(Object.entries(map).map(([name, value]) => [name, inText(value)]));
  const steps = action.steps.map((step): PipelineStep => {
    const { name, folder, condition, continueOnError, timeoutMinutes } = step;
    return {
      ...step,
      command: inText(step.command),
      env: inMap(step.env),
      ...(name === undefined ? {} : { name: inText(name) }),
      ...(folder === undefined ? {} : { folder: inText(folder) }),
      ...(condition === undefined ? {} : { condition: renamed(condition, rename) }),
      ...(typeof continueOnError === 'string' ? { continueOnError: inText(continueOnError) } : {}),
      ...(typeof timeoutMinutes === 'string' ? { timeoutMinutes: inText(timeoutMinutes) } : {}),
    };
  });
  return { ...action, steps, outputValues: inMap(action.outputValues) };
}

/** Returns the compiled steps, and the environment variables that the module's services need. */
export function compileSteps(action: StepsAction): {
  readonly spec: StepsSpec;
  readonly env: Readonly<Record<string, string>>;
} {
  const { steps, outputValues, dropsOutputs } = action;
  const { command: services, env } = compileCommand({ ...action, type: 'run', command: '' });
  const spec = { steps: steps.map(compileStep), outputValues, services };
  return { spec: { ...spec, ...(dropsOutputs && { dropsOutputs }) }, env };
}

function compileStep(step: PipelineStep): StepSpec {
  const { command, env: expressions } = compileCommand({ type: 'run', ...step });
  return {
    id: step.id ?? '',
    name: stepName(step),
    command,
    expressions,
    env: step.env,
    condition: step.condition === undefined ? '' : `\${{ ${step.condition} }}`,
    continueOnError: String(step.continueOnError ?? ''),
    timeoutMinutes: String(step.timeoutMinutes ?? ''),
  };
}

/** Gives each step its default name, so that rewriting its command does not rename it. */
export function withStepNames(action: StepsAction): StepsAction {
  return { ...action, steps: action.steps.map((step) => ({ ...step, name: stepName(step) })) };
}

function stepName({ name, id, command }: PipelineStep): string {
  return name ?? id ?? defaultName(command);
}

/** Returns a template for the first line of a command that is not a comment, as it is written. */
function defaultName(command: string): string {
  const lines = command.trim().split('\n');
  const line = (lines.find((each) => /^\s*[^\s#]/.test(each)) ?? lines[0]!).trim();
  const start = line.slice(0, DEFAULT_NAME_LENGTH_MAX).toWellFormed();
  return literalTemplate(start.length < line.length ? `${start}…` : line);
}

export function stepsToJson({
  steps,
  outputValues,
  dropsOutputs,
}: StepsAction): Readonly<Record<string, Json>> {
  return {
    steps: steps.map((step) => {
      const entries = Object.entries({
        name: step.name,
        id: step.id,
        if: step.condition,
        run: step.command,
        shell: step.shell,
        'working-directory': step.folder,
        env: Object.keys(step.env).length === 0 ? undefined : step.env,
        'continue-on-error': step.continueOnError,
        'timeout-minutes': step.timeoutMinutes,
      });
      return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as Json;
    }),
    ...(Object.keys(outputValues).length === 0 ? {} : { 'output-values': outputValues }),
    ...(dropsOutputs && { 'output-values': false }),
  };
}
