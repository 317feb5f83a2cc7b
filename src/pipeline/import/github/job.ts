/** Translates a GitHub Actions job into a module. */
import { hasExpression, parseTemplate } from '../../expressions/syntax.ts';
import type { InputEntry, InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { Draft } from '../draft.ts';
import { at, has, itemsOf, textAt, textOf, textsOf, type YamlValue } from '../yaml-access.ts';
import { noNote, type Hints } from '../notes.ts';
import type { ImportContext } from '../import-context.ts';
import type { Artifacts, JobSettings } from './action-step.ts';
import {
  bare,
  referencedOutcomes,
  Expressions,
  UntranslatableError,
  type ImportedParams,
} from './expressions.ts';
import { readWorkflowCall } from './workflow-call.ts';
import { readRunsOn } from './runs-on.ts';
import { readServices } from './services.ts';
import { readSteps, type StepsOfJob } from './steps.ts';
import { readStrategy, submitTimeExpression } from './strategy.ts';
import { readVariables, defaultVariables, type Variables } from './variables.ts';

export interface WorkflowContext extends ImportContext {
  readonly root: InputNode;
  readonly params: ImportedParams;
  /** The workflow-level environment variables. */
  readonly variables: Variables;
  readonly artifacts: Artifacts;
}

const IMAGE_HINT =
  'call `docker run` in the command, or install its tools on the nodes and list them under `requires: tools`';

const hints: Hints = {
  concurrency: 'set the same `mutex` on modules that must not run concurrently',
  'container.credentials': 'run `docker login` on the nodes',
  'container.options': 'pass them to `docker run` in the command',
  'container.ports': 'pass them to `docker run` in the command',
  'container.volumes': 'pass them to `docker run` in the command',
  environment: 'if a deployment needs approval, add a module with `wait: approval` before it',
  permissions:
    'commands have the permissions of the user that runs the node, and there is no GitHub token',
  secrets: 'set them as environment variables on the nodes that may use them',
  'services.credentials': 'run `docker login` on the nodes',
  snapshot: 'build the image in a command',
  'steps.timeout-minutes': 'set `timeout` on the module, which covers all its steps',
  'steps.background': 'declare it under `services`, or start it with `&` in the command',
  'steps.wait': 'call `wait` in the command',
  'steps.wait-all': 'call `wait` in the command',
  'steps.cancel': 'call `kill` in the command',
  'steps.parallel': 'start the steps with `&` in one command, or make them separate modules',
  // The importer reads these keys on `run` steps. On other steps they have no effect, so they need
  // no note.
  'steps.shell': noNote,
  'steps.working-directory': noNote,
};

export interface ReadJob {
  readonly module: Draft;
  readonly hasSource: boolean;
}

export function readJob(entry: InputEntry, given: WorkflowContext): ReadJob {
  const { value: job } = entry;
  const module = new Draft();
  const hasSource = has(job, 'uses')
    ? partOf(entry, given, module)
    : commandOf(entry, given, module);
  return { module: module.lead(...given.notes.unread(job, hints)), hasSource };
}

/**
 * Sets the module's `description`, `needs` and `if`. It is used both for jobs with steps and for
 * jobs that call a reusable workflow.
 */
function setHead(
  job: InputNode,
  needs: ReadonlySet<string>,
  expressions: Expressions,
  { notes }: WorkflowContext,
  module: Draft,
): void {
  const name = textAt(job, 'name');
  module.set('description', name === undefined ? undefined : titleOf(name));
  module.set('needs', [...needs]);
  setCondition(job, expressions, notes, module);
}

/**
 * Converts a job name into a description. Expressions become "…": they only distinguish matrix
 * combinations, which get their own module names.
 */
function titleOf(name: string): string | undefined {
  if (!hasExpression(name)) return name;
  const parts = parseTemplate(name).map((part) => (part.kind === 'literal' ? part.text : '…'));
  return parts.some((part) => /\w/.test(part)) ? parts.join('') : undefined;
}

function partOf(
  { key: id, value: job }: InputEntry,
  given: WorkflowContext,
  module: Draft,
): boolean {
  const expressions = expressionsOf(id, job, given, {
    env: new Map(),
    inlined: new Map(given.variables.inlined),
    exports: [],
  });
  setHead(job, new Set(textsOf(at(job, 'needs'))), expressions.all, given, module);
  return readWorkflowCall(job, expressions.all, given, module);
}

interface ScopedExpressions {
  readonly all: Expressions;
  readonly asked: ReadonlySet<string>;
  readonly ports: Map<string, string>;
}

function expressionsOf(
  id: string,
  job: InputNode,
  { params, notes, variables }: WorkflowContext,
  own: Variables,
  runnerOs?: string,
): ScopedExpressions {
  const steps = itemsOf(at(job, 'steps'));
  const asked = new Set<string>();
  const ports = new Map<string, string>();
  const scope = {
    id,
    runnerOs,
    asked,
    ports,
    env: new Set([...variables.env.keys(), ...own.env.keys()]),
    tolerated: new Set(
      steps
        .filter((step) => has(step, 'continue-on-error'))
        .flatMap((step) => (has(step, 'id') ? (textAt(step, 'id') ?? []) : [])),
    ),
  };
  readVariables(at(job, 'env'), { params, notes, scope }, own);
  readVariables(at(job, 'container', 'env'), { params, notes, scope }, own);
  const all = new Expressions({
    ...scope,
    params,
    notes,
    env: new Set([...variables.env.keys(), ...own.env.keys()]),
    inlined: own.inlined,
    changesEnv: steps.some(
      (step) => has(step, 'run') && textAt(step, 'run')?.includes('GITHUB_ENV') === true,
    ),
  });
  return { all, asked, ports };
}

function commandOf(
  { key: id, value: job }: InputEntry,
  given: WorkflowContext,
  module: Draft,
): boolean {
  const { root, notes, variables, artifacts } = given;
  const { requires, comments, runnerOs, windows } = readRunsOn(job, notes);
  module.lead(...comments, ...imageOf(job, notes));
  const own: Variables = {
    env: new Map(),
    inlined: new Map(variables.inlined),
    exports: [...variables.exports],
  };
  const { all: expressions, asked, ports } = expressionsOf(id, job, given, own, runnerOs);
  const into: JobSettings = {
    tools: new Map(),
    outputs: new Map(),
    inputs: new Map(),
    services: new Map(),
    caches: [],
    exports: own.exports,
    locks: new Set(),
    needs: new Set(textsOf(at(job, 'needs'))),
    hasSource: false,
    keepsOnFailure: false,
  };
  for (const [name, port] of readServices(job, expressions, notes, into)) ports.set(name, port);
  const defaults = [at(job, 'defaults'), at(root, 'defaults')];
  const steps: StepsOfJob = {
    id,
    root,
    job,
    expressions,
    notes,
    artifacts,
    defaults,
    usualShell: windows === 'all' ? 'pwsh' : undefined,
    asked,
    endings: referencedOutcomes(job),
    exports: own.exports,
  };
  const command = readSteps(steps, into);
  const found = defaultVariables(command.run, { id, runnerOs }, given.params, job);
  if (windows === 'some' && asksForUsualShell(job, defaults))
    module.lead(
      notes.add(
        at(job, 'runs-on')!,
        'the default shell on Windows is PowerShell in GitHub Actions, but bash in Skein',
        'set `shell: pwsh` if the commands are not written for bash',
      ),
    );
  setHead(job, into.needs, expressions, given, module);
  const strategy = readStrategy(job, expressions, notes, module);
  module.set('strategy', strategy);
  module.set('requires', {
    ...requires,
    ...(into.tools.size === 0 ? {} : { tools: toolsOf(into.tools) }),
  });
  setLimits(job, given, module);
  setTolerance(job, strategy, expressions, given, module);
  module
    .set('mutex', [...into.locks])
    .set('env', { ...Object.fromEntries(found), ...Object.fromEntries(own.env) })
    .set('inputs', Object.fromEntries(into.inputs))
    .set('services', Object.fromEntries(into.services));
  const usual = textAt(defaults[1], 'run', 'working-directory');
  const hasUsualShell = textAt(defaults[1], 'run', 'shell') === undefined;
  module
    .set('shell', command.shell ?? (hasUsualShell ? undefined : 'bash'))
    .set('working-directory', command.folder === (usual ?? '.') ? undefined : command.folder)
    .set('run', command.run)
    .set('cache', into.caches.length === 1 ? into.caches[0] : into.caches)
    .set('outputs', Object.fromEntries(into.outputs))
    .set('outputs-on-failure', into.keepsOnFailure ? true : undefined);
  return into.hasSource;
}

function imageOf(job: InputNode, notes: WorkflowContext['notes']): string[] {
  const container = at(job, 'container');
  if (container === undefined) return [];
  const image = textOf(container) ?? textAt(container, 'image') ?? '';
  return [notes.add(container, `the image ${quote(image)} is not used`, IMAGE_HINT)];
}

/** Whether any `run` step relies on the runner's default shell. */
function asksForUsualShell(job: InputNode, defaults: StepsOfJob['defaults']): boolean {
  return (
    defaults.every((each) => at(each, 'run', 'shell') === undefined) &&
    itemsOf(at(job, 'steps')).some((step) => has(step, 'run') && !has(step, 'shell'))
  );
}

/** Sets the module's `timeout` from `timeout-minutes`. */
function setLimits(job: InputNode, { notes }: WorkflowContext, module: Draft): void {
  const minutes = textAt(job, 'timeout-minutes');
  const isExpression = minutes !== undefined && hasExpression(minutes);
  if (isExpression)
    module.lead(
      notes.add(
        at(job, 'timeout-minutes')!,
        `the timeout ${quote(minutes)} is an expression`,
        "GitHub's default of 6 hours is used; set a fixed `timeout`, which applies to all matrix combinations",
      ),
    );
  // GitHub's default timeout is 6 hours and Skein's is 30 minutes, so always set it explicitly.
  module.set('timeout', minutes === undefined || isExpression ? '6h' : `${minutes}m`);
}

/** Translates the job's `continue-on-error`. */
function setTolerance(
  job: InputNode,
  strategy: YamlValue | undefined,
  expressions: Expressions,
  { notes }: WorkflowContext,
  module: Draft,
): void {
  const tolerated = textAt(job, 'continue-on-error');
  if (tolerated === undefined || tolerated === 'false') return;
  const isListKnown = strategy !== undefined && !/\bneeds[.[]/.test(JSON.stringify(strategy));
  const known = isListKnown ? ['params', 'matrix'] : ['params'];
  const said =
    tolerated === 'true' ||
    submitTimeExpression(job, at(job, 'continue-on-error')!, expressions, known);
  if (said !== undefined) module.set('continue-on-error', said);
  else
    module.lead(
      notes.add(
        at(job, 'continue-on-error')!,
        `\`continue-on-error: ${tolerated}\` was dropped, so a failure of the module fails the run`,
        'use only parameters and matrix values that are known before the run starts',
      ),
    );
}

function setCondition(
  job: InputNode,
  expressions: Expressions,
  notes: WorkflowContext['notes'],
  module: Draft,
): void {
  const node = at(job, 'if');
  const written = textOf(node);
  if (node === undefined || written === undefined) return;
  try {
    module.set('if', expressions.condition(written, node).trim());
  } catch (error) {
    if (!(error instanceof UntranslatableError)) throw error;
    module
      .lead(
        notes.add(
          node,
          `the condition ${quote(bare(written).trim())} cannot be converted: ${error.message}`,
          'the module is skipped until you rewrite its `if`',
        ),
      )
      .set('if', false);
  }
}

function toolsOf(tools: ReadonlyMap<string, string>): YamlValue {
  return [...tools.values()].every((range) => range === '*')
    ? [...tools.keys()]
    : Object.fromEntries(tools);
}
