/** Reads what a module runs: a command, steps, a function, or work for HTTP workers. */
import type { ModuleAction } from '../../../../core/cell/spec/types.ts';
import { unreachable } from '../../../../core/lib/assert.ts';
import { actionKinds, type ActionKind } from '../../../../records/actions.ts';
import { mapStrings } from '../../../../records/http-workers.ts';
import type { Json } from '../../../../records/json.ts';
import { templatesOfSteps, withStepTemplates } from '../../../../records/steps.ts';
import { templatesIn } from '../../../expressions/json-templates.ts';
import { renamedTemplate } from '../../../expressions/renaming.ts';
import { COMMAND_BYTES_MAX, NAME_LENGTH_MAX } from '../../../limits.ts';
import { templateWithWrittenNumbers } from '../../../params/number-params.ts';
import type { InputNode } from '../../../text/input.ts';
import type { Fields } from '../../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../../text/problems.ts';
import { checkTemplate, valuesOf } from '../../references.ts';
import * as types from '../../value-types.ts';
import { defineField, type CompileContext } from '../field.ts';
import { checkCommand, checkExpansion } from './check-command.ts';
import { checkSteps } from './check-steps.ts';
import { compileCommand } from './command.ts';
import { readCommand } from './read-command.ts';
import { checkContainer } from './read-container.ts';
import type { RunAction, StepsAction } from './run-action.ts';
import {
  checkServices,
  compileServiceContainers,
  servicesKey,
  servicesToJson,
  templatesOfService,
  withServiceTemplates,
  type Service,
} from './services.ts';
import { checkRunSettings, runKeys, runSettingKeys, shellFor, type RunSettings } from './shell.ts';
import { compileSteps, renamedSteps, stepsToJson } from './steps-action.ts';
import { dropsOutputs, readSteps, stepsKeys, type StepsDraft } from './steps.ts';
import { checkWorkerInput, readWorker, type WorkerAction } from './worker.ts';
import { actionHint } from '../../unsupported-keys.ts';

interface UsesAction {
  readonly type: 'uses';
  /** The path, relative to the directory of the pipeline file. */
  readonly file: string;
  readonly export: string;
}

export type PipelineAction =
  | RunAction
  | StepsAction
  | UsesAction
  | WorkerAction
  | { readonly type: 'call'; readonly function: string };

export interface Action {
  readonly action: PipelineAction;
}

export interface ActionDraft extends Action {
  /** The position of the value of `run`, `steps`, `uses`, `call` or `worker`. */
  readonly actionSpan: Span;
  readonly stepsDraft?: StepsDraft;
  /** The `with` of a module for HTTP workers. */
  readonly workerInput?: InputNode | undefined;
}

export const actionField = defineField({
  keys: {
    run: {
      type: types.nonEmptyText(COMMAND_BYTES_MAX),
      description:
        'The shell command to run. Each expression is passed as an environment variable, so its value is never run as code. A module has exactly one of `run`, `steps`, `uses`, `call` and `worker`.',
      reference: 'src/pipeline/fields/module/action/run.md',
      expressions: true,
    },
    ...stepsKeys,
    ...runSettingKeys,
    services: { ...servicesKey, reference: 'src/pipeline/fields/module/action/services.md' },
    uses: {
      type: types.matching(/^(\.\.?\/|fn:)/),
      description:
        'A TypeScript or Python function (`./file.ts#function`, `./file.py#function`), a reusable pipeline (`./other.yaml`) or a registered function (`fn:NAME`). Paths are relative to the pipeline file.',
      reference: 'src/pipeline/fields/module/action/uses.md',
    },
  },
  draft: (fields, problems, { keySpan, pipeline }): ActionDraft =>
    checkAction(fields, keySpan, pipeline.run, problems),
  read: (_fields, _problems, { action }): Action => ({ action }),
  check({ action, actionSpan, stepsDraft, workerInput }, context) {
    if (workerInput !== undefined) checkWorkerInput(workerInput, context);
    const { scope, text, problems } = context;
    const command = shellActionOf(action);
    if (command === undefined) return;
    const check = (template: string, key: string, allowsSecrets = true): void =>
      checkTemplate(
        template,
        actionSpan,
        text,
        { ...scope, ...(allowsSecrets && { allowsSecrets }), label: `${scope.label}: ${key}` },
        problems,
      );
    if (command.type === 'run') {
      check(command.command, '`run`');
      checkCommand(command, actionSpan, text, `${scope.label}: \`run\``, problems);
    }
    if (stepsDraft !== undefined) checkSteps(stepsDraft, actionSpan, context);
    for (const { name, run, ready } of command.services ?? [])
      for (const each of [run, ready]) {
        const key = `\`services\`: ${quote(name)}`;
        check(each, key);
        checkExpansion({ command: each }, actionSpan, text, `${scope.label}: ${key}`, problems);
      }
    for (const { name, container } of command.services ?? []) {
      if (container === undefined) continue;
      const key = `\`services\`: ${quote(name)}`;
      checkContainer(container, actionSpan, `${key}: \`container\``, context);
      for (const value of Object.values(container.env)) check(value, `${key}: \`env\``);
    }
    if (command.folder !== undefined) check(command.folder, '`working-directory`', false);
  },
  rewrite({ action }, rename) {
    if (action.type === 'worker')
      return {
        action: {
          ...action,
          with: mapStrings(action.with, (text) => renamedTemplate(text, rename)),
        },
      };
    const command = shellActionOf(action);
    if (command === undefined) return {};
    const { services, folder } = command;
    const renamedService = (service: Service): Service =>
      withServiceTemplates(service, (text) => renamedTemplate(text, rename));
    return {
      action: {
        ...(command.type === 'steps'
          ? renamedSteps(command, rename)
          : { ...command, command: renamedTemplate(command.command, rename) }),
        ...(services === undefined ? {} : { services: services.map(renamedService) }),
        ...(folder === undefined ? {} : { folder: renamedTemplate(folder, rename) }),
      },
    };
  },
  templates({ action }) {
    if (action.type === 'worker') return templatesIn(action.with);
    const { folder = '', services = [] } = shellActionOf(action) ?? {};
    const own =
      action.type === 'steps'
        ? templatesOfSteps(compileSteps(action).spec)
        : [commandOf(action)?.command ?? ''];
    return [...own, folder, ...services.flatMap(templatesOfService)];
  },
  compile({ action }, context) {
    const compiled = compileAction(action, context);
    const services = (shellActionOf(action)?.services ?? []).map((service) =>
      withServiceTemplates(service, (text) => templateWithWrittenNumbers(text, context.numbers)),
    );
    const { containers, env } = compileServiceContainers(services);
    if (containers.length === 0) return compiled;
    return { ...compiled, env: { ...compiled.env, ...env }, serviceContainers: containers };
  },
  toJson: ({ action }) => actionToJson(action),
});

/**
 * Declares the `call` key, whose value `actionField` parses. It is a separate field so that
 * messages and docs list `call` after `with`.
 */
export const callField = defineField({
  keys: {
    call: {
      type: types.nonEmptyText(NAME_LENGTH_MAX),
      description:
        "The name of a function that an embedding program has registered with `createNode({ modules })`. It runs in the node's own process.",
      reference: 'src/pipeline/fields/module/action/call.md',
    },
  },
});

const kinds = {
  run: actionKinds.run,
  steps: actionKinds.steps,
  uses: actionKinds.bundle,
  call: actionKinds.registered,
  worker: actionKinds.worker,
} satisfies Record<PipelineAction['type'], unknown>;

/**
 * Returns the capabilities of the action's type: whether it can be killed, has a working directory
 * and can be cached.
 */
export function kindOfAction(
  action: PipelineAction,
): Pick<ActionKind, 'killable' | 'hasFiles' | 'cacheable'> {
  return kinds[action.type];
}

/** Returns the action if it is a shell command. */
export function commandOf(action: PipelineAction): RunAction | undefined {
  return action.type === 'run' ? action : undefined;
}

function shellActionOf(action: PipelineAction): RunAction | StepsAction | undefined {
  return action.type === 'steps' ? action : commandOf(action);
}

/** Returns the action if it is a `uses` that refers to a file, and undefined otherwise. */
export function fileActionOf(action: PipelineAction): UsesAction | undefined {
  return action.type === 'uses' ? action : undefined;
}

/** Whether a value of `uses` names a reusable pipeline. */
export function isReusablePath(text: string): boolean {
  return /^\.\.?\/.*\.(?:ya?ml|json)$/.test(text);
}

export function isPythonPath(file: string): boolean {
  return file.endsWith('.py');
}

const functionPattern = /^[A-Za-z_$][A-Za-z0-9_$.:/-]*$/;

const exportPattern = /^[A-Za-z_$][A-Za-z0-9_$]*$/;

const pythonNamePattern = /^[\p{XID_Start}_]\p{XID_Continue}{0,127}$/u;

const NO_ACTION: PipelineAction = { type: 'run', command: 'true' };
/** The placeholder action of a module with `wait`, or with only a `todo`. It never runs. */
const NEVER_RUN: PipelineAction = { type: 'run', command: 'false' };

function checkAction(
  fields: Fields,
  keySpan: Span,
  settings: RunSettings,
  problems: Problems,
): ActionDraft {
  const where = fields.where;
  const given = ['run', 'steps', 'uses', 'call'].filter((key) => fields.get(key) !== undefined);
  const [key, second] = given;
  if (fields.get('wait') !== undefined) return { action: NEVER_RUN, actionSpan: keySpan };
  const worker = fields.get('worker');
  if (worker !== undefined) {
    const action = readWorker(fields, problems);
    return { action, actionSpan: worker.span, workerInput: fields.get('with') };
  }
  if (key === undefined && fields.get('todo') !== undefined)
    return { action: NEVER_RUN, actionSpan: keySpan };
  if (key === undefined) {
    problems.add(keySpan, `${where} has nothing to run`, {
      allowed: '`run`, `steps`, `uses`, `call` or `worker`',
    });
    return { action: NO_ACTION, actionSpan: keySpan };
  }
  if (second !== undefined)
    problems.add(fields.keySpan(second), `${where} has both ${quote(key)} and ${quote(second)}`, {
      allowed: 'one of `run`, `steps`, `uses` and `call`',
    });
  const actionSpan = fields.get(key)?.span ?? keySpan;
  if (key === 'steps') return stepsAction(fields, settings, problems);
  if (fields.get('output-values') !== undefined)
    problems.add(
      fields.keySpan('output-values'),
      `${fields.label('output-values')} can only be used with \`steps\``,
      { hint: 'a command sets its output values by writing `NAME=value` lines to "$SKEIN_OUTPUT"' },
    );
  const text = fields.text(key);
  if (text === undefined) return { action: NO_ACTION, actionSpan };
  const own = checkRunSettings(fields);
  const services = checkServices(fields, problems);
  for (const each of key === 'run' ? [] : runKeys)
    if (fields.get(each) !== undefined)
      problems.add(
        fields.keySpan(each),
        `${fields.label(each)} can only be used with \`run\` or \`steps\``,
      );
  const action =
    key === 'run'
      ? runAction({ ...settings, ...own }, services, fields)
      : key === 'uses'
        ? usesAction(text, fields)
        : callAction(text, key, fields);
  return { action: action ?? NO_ACTION, actionSpan };
}

function stepsAction(fields: Fields, defaults: RunSettings, problems: Problems): ActionDraft {
  const settings = { ...defaults, ...checkRunSettings(fields) };
  const { folder } = settings;
  const services = checkServices(fields, problems);
  const stepsDraft = readSteps(fields, settings, problems);
  const action: StepsAction = {
    type: 'steps',
    steps: stepsDraft.steps.map(({ step }) => step),
    outputValues: valuesOf(stepsDraft.outputValues),
    ...(dropsOutputs(fields) && { dropsOutputs: true }),
    ...(services.length === 0 ? {} : { services, ...(folder === undefined ? {} : { folder }) }),
  };
  return { action, actionSpan: fields.keySpan('steps'), stepsDraft };
}

function runAction(
  { shell, folder }: RunSettings,
  services: readonly Service[],
  fields: Fields,
): PipelineAction | undefined {
  const command = readCommand(fields);
  if (command === undefined) return undefined;
  return {
    type: 'run',
    command,
    ...shellFor(command, shell),
    ...(folder === undefined ? {} : { folder }),
    ...(services.length === 0 ? {} : { services }),
  };
}

function usesAction(text: string, fields: Fields): PipelineAction | undefined {
  const node = fields.get('uses');
  if (node === undefined) return undefined;
  if (text.startsWith('fn:')) return callAction(text.slice(3), 'uses', fields);
  const allowed =
    './file.ts#function, ./file.py#function, fn:NAME for a registered function, or ./other.yaml for a reusable pipeline';
  // This action is a placeholder. `expandReusable` later replaces the module with the reusable
  // pipeline's modules.
  if (isReusablePath(text)) return { type: 'uses', file: text, export: 'default' };
  if (/^\.\.?\//.test(text)) {
    const [file = '', exported = 'default', ...rest] = text.split('#');
    const pattern = isPythonPath(file) ? pythonNamePattern : exportPattern;
    // A Python file has no default export.
    if (isPythonPath(text) || /\.py:\w+$/.test(text))
      return fields.wrong(node, 'uses', 'does not name a function', {
        allowed: './file.py#function',
      });
    const ok = rest.length === 0 && pattern.test(exported) && !file.includes('\0');
    return ok
      ? { type: 'uses', file, export: exported }
      : fields.wrong(node, 'uses', 'does not name a function', { allowed });
  }
  if (text.startsWith('std/'))
    return fields.wrong(
      node,
      'uses',
      'names a library module, which is not available in this version',
      { allowed },
    );
  const hint = /\.(?:[cm]?[jt]s|py)(#|$)/.test(text)
    ? `did you mean ${quote(`./${text.replace(/^\/+/, '')}`)}?`
    : actionHint(text);
  return fields.wrong(node, 'uses', 'must be a relative path', { allowed, hint });
}

function callAction(name: string, key: string, fields: Fields): PipelineAction | undefined {
  const node = fields.get(key);
  if (functionPattern.test(name) && name.length <= NAME_LENGTH_MAX)
    return { type: 'call', function: name };
  return (
    node &&
    fields.wrong(node, key, 'is not a valid name for a registered function', {
      allowed: 'letters, digits and _ $ . : / -',
    })
  );
}

function compileAction(
  action: PipelineAction,
  { bundles, numbers }: CompileContext,
): { action: ModuleAction; env: Readonly<Record<string, string>> } {
  switch (action.type) {
    case 'run': {
      const { command, env } = compileCommand(action);
      return { action: { type: 'run', command }, env };
    }
    case 'steps': {
      const { spec, env } = compileSteps(action);
      const written = withStepTemplates(spec, (text) => templateWithWrittenNumbers(text, numbers));
      return { action: { type: 'steps', ...written }, env };
    }
    case 'call':
      return { action: { type: 'registered', function: action.function }, env: {} };
    case 'worker': {
      const given = mapStrings(action.with, (text) => templateWithWrittenNumbers(text, numbers));
      return {
        action: { type: 'worker', workerType: action.worker, with: JSON.stringify(given) },
        env: {},
      };
    }
    case 'uses': {
      const bundle = bundles.get(action.file)?.name ?? '';
      const type = isPythonPath(action.file) ? 'python' : 'bundle';
      return {
        action: { type, bundle, export: action.export, sourceName: action.file },
        env: {},
      };
    }
    default:
      return unreachable(action);
  }
}

function actionToJson(action: PipelineAction): Readonly<Record<string, Json>> {
  switch (action.type) {
    case 'run':
    case 'steps':
      return {
        ...(action.type === 'steps' ? stepsToJson(action) : { run: action.command }),
        ...('shell' in action ? { shell: action.shell } : {}),
        ...(action.folder === undefined ? {} : { 'working-directory': action.folder }),
        ...(action.services === undefined ? {} : { services: servicesToJson(action.services) }),
      };
    case 'uses':
      return { uses: `${action.file}#${action.export}` };
    case 'call':
      return { call: action.function };
    case 'worker':
      return { worker: action.worker, ...(action.with !== null && { with: action.with }) };
    default:
      return unreachable(action);
  }
}
