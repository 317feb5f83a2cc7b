/** Reads `steps` and `output-values`. */
import { DURATION_MS_MAX, STEPS_PER_MODULE_MAX } from '../../../../records/limits.ts';
import { onlyExpression } from '../../../expressions/syntax.ts';
import { NAME_LENGTH_MAX, OUTPUT_VALUES_MAX } from '../../../limits.ts';
import { COMMAND_BYTES_MAX, VALUE_BYTES_MAX } from '../../../limits.ts';
import type { InputNode } from '../../../text/input.ts';
import { Fields, isReserved, valueFault } from '../../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../../text/problems.ts';
import { valuesOf, type WrittenCondition, type WrittenValues } from '../../references.ts';
import type { Keys } from '../../value-types.ts';
import * as types from '../../value-types.ts';
import { checkIf } from '../condition.ts';
import { envType, readEnv } from '../read-env.ts';
import { readCommand } from './read-command.ts';
import type { PipelineStep } from './run-action.ts';
import { checkRunSettings, runSettingKeys, shellFor, type RunSettings } from './shell.ts';
import { actionHint } from '../../unsupported-keys.ts';

const ID_PATTERN = /^[A-Za-z_][\w-]*$/;
const OUTPUT_NAME_PATTERN = /^[A-Za-z_][\w.-]*$/;
const MINUTES_MAX = DURATION_MS_MAX / 60_000;

const stepType = types.map({
  name: {
    type: types.nonEmptyText(VALUE_BYTES_MAX),
    description: 'The name of the step in logs and errors.',
    default: 'the `id`, or the first line of `run`',
    expressions: true,
  },
  id: {
    type: types.matching(ID_PATTERN),
    description: 'The name under which later steps read this one, as in `steps.ID.outputs.NAME`.',
  },
  run: {
    type: types.nonEmptyText(COMMAND_BYTES_MAX),
    description: 'The command to run. Each expression is passed as an environment variable.',
    required: true,
    expressions: true,
  },
  shell: { ...runSettingKeys.shell, default: 'that of the module' },
  'working-directory': { ...runSettingKeys['working-directory'], default: 'that of the module' },
  env: {
    type: envType,
    description: 'Environment variables for this step. They override all others.',
    expressions: true,
  },
  if: {
    type: types.anyOf(types.nonEmptyText(), types.boolean),
    description:
      'A condition, with or without `${{ }}`. `success()`, `failure()` and `cancelled()` refer to the earlier steps, and `success()` is implied unless one of them or `always()` is called.',
    default: '`success()`',
    expressions: true,
  },
  'continue-on-error': {
    type: types.anyOf(types.boolean, types.expression),
    description: 'Lets the step fail without failing the module.',
    default: '`false`',
    expressions: true,
  },
  'timeout-minutes': {
    type: types.anyOf(types.number({ minimum: 0 }), types.expression),
    description: 'The time limit of the step in minutes. It may be a fraction.',
    default: 'no limit',
    expressions: true,
  },
});
const stepKeys = types.keyNames(stepType);

const inBackground =
  'start the program with `&`, which keeps it running until the module ends, or use `services`';
const foreignStepKeys: Readonly<Record<string, string>> = {
  uses: 'steps cannot use actions: write the commands in `run`, or convert the workflow with `skein pipeline import`',
  with: 'steps cannot use actions: pass values with `env`',
  background: inBackground,
  wait: inBackground,
  'wait-all': inBackground,
  cancel: inBackground,
  parallel: 'steps run one after another: use separate modules for work that runs in parallel',
  timeout: 'use `timeout-minutes`',
  script: 'use `run`',
  outputs: 'write `NAME=value` lines to "$SKEIN_OUTPUT"',
};

export const stepsKeys: Keys<'steps' | 'output-values'> = {
  steps: {
    type: types.list(stepType, { minItems: 1, maxItems: STEPS_PER_MODULE_MAX }),
    description:
      'Commands that run one after another, each as its own process, in the same working directory.',
    reference: 'src/pipeline/fields/module/action/steps.md',
  },
  'output-values': {
    type: types.anyOf(
      types.mapOf(types.matching(OUTPUT_NAME_PATTERN), types.scalar, {
        minProperties: 1,
        maxProperties: OUTPUT_VALUES_MAX,
      }),
      { names: ['false'], schema: { const: false } },
    ),
    description:
      'The output values of a module with `steps`, such as `version: ${{ steps.build.outputs.version }}`. With `false`, it has none.',
    reference: 'src/pipeline/fields/module/action/output-values.md',
    default: 'the outputs of all steps',
    expressions: true,
  },
};

/** A step with the positions that are needed to check its expressions. */
export interface StepDraft {
  readonly step: PipelineStep;
  readonly fields: Fields;
  readonly env: WrittenValues;
  readonly condition: WrittenCondition | undefined;
}

export interface StepsDraft {
  readonly steps: readonly StepDraft[];
  readonly outputValues: WrittenValues;
}

/** @param defaults The `shell` and `working-directory` of the module or the pipeline. */
export function readSteps(module: Fields, defaults: RunSettings, problems: Problems): StepsDraft {
  const list = module.list('steps', 'steps');
  const items = list?.items ?? [];
  if (list !== undefined && (items.length === 0 || items.length > STEPS_PER_MODULE_MAX))
    module.wrong(list, 'steps', `must have 1 to ${STEPS_PER_MODULE_MAX} steps`);
  const ids = new Set<string>();
  const steps = items.slice(0, STEPS_PER_MODULE_MAX).flatMap((item, index) => {
    const where = `${module.where}: step ${index + 1}`;
    const draft = readStep(item, where, defaults, problems);
    const id = draft?.step.id;
    if (id !== undefined && ids.has(id.toLowerCase()))
      problems.add(draft!.fields.get('id')!.span, `${where}: another step has the ID ${quote(id)}`);
    if (id !== undefined) ids.add(id.toLowerCase());
    return draft ?? [];
  });
  return { steps, outputValues: readOutputValues(module, problems) };
}

function readStep(
  item: InputNode,
  where: string,
  defaults: RunSettings,
  problems: Problems,
): StepDraft | undefined {
  if (item.kind !== 'map') {
    problems.add(item.span, `${where} must be a map`, { hint: 'write `- run: COMMAND`' });
    return undefined;
  }
  const before = problems.count;
  const uses = item.entries.find(({ key }) => key === 'uses')?.value;
  const hint = uses?.kind === 'scalar' ? actionHint(uses.value) : undefined;
  const foreign = hint === undefined ? foreignStepKeys : { ...foreignStepKeys, uses: hint };
  // The error for an action covers its `with`.
  const entries = item.entries.filter(({ key }) => key !== 'with' || uses === undefined);
  const fields = new Fields({ ...item, entries }, where, { known: stepKeys, foreign }, problems);
  if (fields.get('run') === undefined && problems.count === before)
    problems.add(item.span, `${where} has nothing to run`, { allowed: 'run: COMMAND' });
  const { shell, folder } = { ...defaults, ...checkRunSettings(fields) };
  const env = readEnv(fields, problems);
  const condition = checkIf(fields, problems);
  const optional = {
    name: readName(fields),
    id: readId(fields),
    folder,
    condition: condition?.text,
    continueOnError: valueOrExpression(fields, 'continue-on-error', (key) => fields.flag(key)),
    timeoutMinutes: valueOrExpression(fields, 'timeout-minutes', (key) =>
      fields.number(key, { min: 0, max: MINUTES_MAX }),
    ),
  };
  const command = readCommand(fields) ?? 'true';
  const step: PipelineStep = {
    command,
    env: valuesOf(env),
    ...shellFor(command, shell),
    ...Object.fromEntries(Object.entries(optional).filter(([, value]) => value !== undefined)),
  };
  return { step, fields, env, condition };
}

function readName(fields: Fields): string | undefined {
  const node = fields.get('name');
  if (node === undefined) return undefined;
  const name =
    node.kind === 'scalar' && typeof node.value === 'number' ? node.source : fields.text('name');
  const fault = name?.trim() === '' ? 'is empty' : valueFault(name ?? '');
  return fault === undefined ? name : fields.wrong(node, 'name', fault);
}

function readId(fields: Fields): string | undefined {
  const id = fields.text('id');
  if (id === undefined || isName(id, ID_PATTERN)) return id;
  return fields.wrong(fields.get('id')!, 'id', 'is not a valid step ID', {
    allowed: `letters, digits, _ and -, starting with a letter or _, at most ${NAME_LENGTH_MAX} characters`,
  });
}

function isName(name: string, pattern: RegExp): boolean {
  return pattern.test(name) && name.length <= NAME_LENGTH_MAX && !isReserved(name);
}

/** Returns a key's value, or its text if that is a single expression. */
function valueOrExpression<T>(
  fields: Fields,
  key: string,
  read: (key: string) => T | undefined,
): T | string | undefined {
  const node = fields.get(key);
  const expression = node?.kind === 'scalar' ? onlyExpression(node.value) : undefined;
  return expression === undefined ? read(key) : `\${{ ${expression} }}`;
}

export function dropsOutputs(module: Fields): boolean {
  const node = module.get('output-values');
  return node?.kind === 'scalar' && node.value === false;
}

function readOutputValues(module: Fields, problems: Problems): WrittenValues {
  const key = 'output-values';
  const values = new Map<string, { value: string; span: Span }>();
  const map = dropsOutputs(module) ? undefined : module.map(key);
  if (map === undefined) return values;
  if (map.entries.length === 0 || map.entries.length > OUTPUT_VALUES_MAX)
    module.wrong(map, key, `must have 1 to ${OUTPUT_VALUES_MAX} entries`);
  for (const { key: name, keySpan, value } of map.entries.slice(0, OUTPUT_VALUES_MAX)) {
    const label = `${module.label(key)}: ${quote(name)}`;
    if (!isName(name, OUTPUT_NAME_PATTERN))
      problems.add(keySpan, `${label} is not a valid output name`, {
        allowed: 'letters, digits, _ . and -, starting with a letter or _',
      });
    const text = value.kind === 'scalar' && value.value !== null ? value.source : undefined;
    const fault = text === undefined ? 'must be a string' : valueFault(text);
    if (fault === undefined) values.set(name, { value: text!, span: value.span });
    else problems.add(value.span, `${label} ${fault}`);
  }
  return values;
}
