/** Translates a GitHub Actions job into a module, and its environment into an approval before it. */
import { SUCCESS } from '../../../core/cell/state/conditions.ts';
import { compileCondition } from '../../../pipeline/expressions/condition.ts';
import { withCalls } from '../../../pipeline/expressions/renaming.ts';
import { hasExpression } from '../../../pipeline/expressions/syntax.ts';
import { TIMEOUT_MS_MAX } from '../../../pipeline/limits.ts';
import { allOf } from '../../expression-text.ts';
import { Draft } from '../../draft.ts';
import { oneLine, type Hints } from '../../notes.ts';
import { at, has, subtreeText, textOf, type YamlMap, type YamlValue } from '../../yaml-access.ts';
import type { ModuleAdditions } from '../action-use.ts';
import { ALL_NEEDS, type ActionWorkflow } from '../actions/action-call.ts';
import { masked } from '../actions/paths.ts';
import { readJobConcurrency, reportCallConcurrency } from '../concurrency.ts';
import { StepsReader, type ConditionalTodo } from '../job-steps.ts';
import type { JobScope } from '../workflow-scope.ts';
import { leaveOut, mapAt, refuse, scalarAt, scalarsAt, shown } from '../typed-values.ts';
import type { JobsBehindCalls } from './behind-calls.ts';
import { readContainer } from './container.ts';
import { readEnvironment } from './environment.ts';
import { readRunsOn } from './runs-on.ts';
import { readServices } from './services.ts';
import { AT_SUBMISSION, readStrategy, type Strategy } from './strategy.ts';
import { readWorkflowCall, type Requests } from './workflow-call.ts';

export const PERMISSIONS_NOTE = 'the secret GITHUB_TOKEN, if you set one, has its own permissions';

/** GitHub's default for `timeout-minutes`. */
const DEFAULT_TIMEOUT = '6h';
const MINUTES_MAX = TIMEOUT_MS_MAX / 60_000;

const hints: Hints = {
  snapshot: 'build the image in a step',
  'cancel-timeout-minutes': 'set `grace` on the module',
  command: "write the whole command in the service's `run`",
  entrypoint: "write the whole command in the service's `run`",
};

export interface WorkflowContext extends ActionWorkflow {
  /** The ID of each job, by its lower-case form. */
  readonly ids: ReadonlyMap<string, string>;
  /** The workflow's translated `env`. */
  readonly env: Readonly<Record<string, string>>;
  /** The condition that GitHub would start the workflow at all. */
  readonly gate: string | undefined;
  readonly ambiguousSettings: ReadonlySet<string>;
  readonly behindCalls: JobsBehindCalls;
}

export interface JobRequests extends Requests {
  /** The matrix jobs whose artifacts the job takes. */
  readonly shards?: Iterable<string>;
}

interface Body extends JobRequests {
  readonly keys: Draft;
  /** Further dependencies, whose artifacts the job takes. */
  readonly needs: Iterable<string>;
  readonly todo?: ConditionalTodo;
  readonly approvalMessage?: string | undefined;
}

/** Adds the modules of a job to `modules`. */
export function addJob(scope: JobScope, context: WorkflowContext, modules: Draft): JobRequests {
  const { id, job, notes } = scope;
  const [approval, unfinished] = [
    freeName(`approve-${id}`, context),
    freeName(`todo-${id}`, context),
  ];
  const [{ head, named, body }, reasons] = notes.during(() => {
    const result = {
      named: readNeeds(scope, context),
      head: readCondition(scope),
      body: has(job, 'uses') ? readCall(scope, context) : readCommands(scope, context, approval),
    };
    scalarAt(job, 'name', notes);
    leaveOut(job, 'permissions', PERMISSIONS_NOTE, notes);
    notes.unread(job, hints);
    return result;
  });
  const own = named.length === 0 && needsFailure(head.condition) ? 'false' : head.condition;
  const start = context.behindCalls.startOf(id, { needs: named, condition: own });
  const needs = [...start.needs];
  const condition = gated(start.condition, needs.length > 0, context.gate);
  // A skipped module would skip the jobs behind a called workflow, and would appear in `needs.*`.
  const isVisible = context.passedSecrets !== undefined || ALL_NEEDS.test(subtreeText(job));
  const moved = new Set(isVisible ? [] : body.todo?.reasons);
  if (moved.size > 0) {
    const due = allOf([body.todo!.condition, condition ?? []].flat());
    const stop = new Draft()
      .set('todo', [...moved])
      .set('needs', needs)
      .set('if', due);
    modules.set(unfinished, stop.set('run', 'exit 0'));
  }
  // A description is fixed text, and the names of the items show their values.
  const title = oneLine(masked(textOf(at(job, 'name')) ?? '', '…'));
  const module = new Draft()
    .lead(...context.sources.comments.of(job))
    .set(
      'todo',
      reasons.filter((reason) => !moved.has(reason)),
    )
    .set('description', /^[\s\p{P}]*$/u.test(title) ? undefined : title)
    .set('after', moved.size > 0 ? [unfinished] : undefined);
  const all = [...new Set([...needs, ...body.needs])];
  const { approvalMessage: message } = body;
  const wait = message === undefined ? undefined : { message };
  if (wait)
    modules.set(approval, new Draft().set('needs', needs).set('if', condition).set('wait', wait));
  // A status function would let the job run after a rejection.
  const approved = `needs.${approval}.result == 'success'`;
  module
    .set('needs', wait ? [...all, approval] : all)
    .comment(...head.comments)
    .set('if', wait && callsStatus(condition) ? allOf([condition!, approved]) : condition);
  modules.set(id, module.append(body.keys));
  return body;
}

function freeName(name: string, context: WorkflowContext): string {
  return context.ids.has(name.toLowerCase()) ? freeName(`${name}_`, context) : name;
}

function readNeeds({ id, job, notes }: JobScope, { ids }: WorkflowContext): string[] {
  const needs = scalarsAt(job, 'needs', notes).flatMap((node) => {
    const need = ids.get(textOf(node)!.toLowerCase());
    return need === undefined || need === id
      ? (refuse(node, 'needs', 'the ID of another job', notes) ?? [])
      : need;
  });
  return [...new Set(needs)];
}

function readCondition(scope: JobScope): { condition?: string; comments: string[] } {
  const node = at(scope.job, 'if');
  if (node === undefined) return { comments: [] };
  const condition = scope.condition(node)?.text;
  if (condition !== undefined) return { condition, comments: [] };
  // The module must reach its `todo`, whatever the condition would have said.
  return { condition: 'always()', comments: [`if: ${oneLine(shown(node))}`] };
}

function callsStatus(condition: string | undefined): boolean {
  return condition !== undefined && withCalls(condition, () => '') !== condition;
}

/** Whether a condition is false unless a dependency fails. A module with none may not have it. */
function needsFailure(condition: string | undefined): boolean {
  try {
    return (
      callsStatus(condition) && (compileCondition(condition!, undefined).under & SUCCESS) === 0
    );
  } catch {
    // The validation of the pipeline reports a condition that cannot be evaluated.
    return false;
  }
}

/** Adds the workflow's gate, unless skipping the job's dependencies already skips the job. */
function gated(
  condition: string | undefined,
  hasNeeds: boolean,
  gate: string | undefined,
): string | undefined {
  if (gate === undefined || (hasNeeds && !callsStatus(condition))) return condition;
  return allOf([gate, ...(condition === undefined ? [] : [condition])]);
}

function readCall(scope: JobScope, context: WorkflowContext): Body {
  const strategy = readStrategy(scope);
  const call = readWorkflowCall(scope, context);
  reportCallConcurrency(scope.job, scope.notes);
  const keys = new Draft().set('strategy', strategy?.value).append(call?.keys ?? new Draft());
  return {
    hasSource: false,
    gitDepth: undefined,
    gitBase: false,
    params: {},
    ...call,
    keys,
    needs: [],
  };
}

function readCommands(scope: JobScope, context: WorkflowContext, approval: string): Body {
  const { job, notes } = scope;
  const strategy = readStrategy(scope);
  const placement = readRunsOn(scope, strategy, !has(job, 'outputs'));
  const env = {
    ...scope.env(mapAt(at(job, 'container'), 'env', notes)),
    ...scope.env(mapAt(job, 'env', notes)),
  };
  const container = readContainer(scope, Object.values({ ...context.env, ...env }));
  const { services, mutexes } = readServices(scope);
  const reader = new StepsReader(scope, context, placement.isWindows);
  const isUnprotected =
    container === undefined && (placement.isDisposable || has(job, 'container'));
  const { steps, outputValues, module, shell, todo } = reader.read(isUnprotected);
  for (const [name, service] of module.services) services.set(name, service);
  const approvalMessage = readEnvironment(approval, context.ambiguousSettings, scope);
  const keys = new Draft()
    .set('strategy', strategy?.value)
    .comment(...(placement.needsList ? ['`requires` can read parameters only in a list.'] : []))
    .set('foreach', placement.needsList ? [1] : undefined)
    .set('requires', { ...placement.requires, ...toolsOf(module) })
    .set('packages', [...module.packages.values()])
    .set('container', container)
    .set('home', isUnprotected ? 'temporary' : undefined)
    .append(readTimeout(scope))
    .set('continue-on-error', readTolerance(scope, strategy))
    // GitHub never starts a job twice, which matters for a deployment.
    .set('effectful', approvalMessage === undefined ? undefined : true)
    .set('mutex', [...readJobConcurrency(context.project, scope), ...mutexes, ...module.mutexes])
    .set('env', env)
    .set('inputs', Object.fromEntries(module.inputs))
    .set('failed-files', module.takesFailedFiles ? 'include' : undefined)
    .set('failed-values', scope.values.readsFailedItems ? 'include' : undefined)
    .set('cache', module.caches.length === 1 ? module.caches[0] : module.caches)
    .set('services', services)
    .set('source', module.hasSource ? undefined : false)
    .set('shell', shell)
    .set('steps', steps)
    .set('output-values', outputValues)
    .set('outputs', Object.fromEntries(module.outputs))
    .set('outputs-on-failure', module.keepsOutputsOnFailure ? true : undefined);
  const { needs, hasSource, gitDepth, gitBase, shards } = module;
  return { keys, needs, hasSource, gitDepth, gitBase, shards, params: {}, approvalMessage, todo };
}

function toolsOf({ tools, packages }: ModuleAdditions): YamlMap {
  for (const tool of packages.keys()) if (tools.get(tool) === '*') tools.delete(tool);
  if (tools.size === 0) return {};
  const isAny = [...tools.values()].every((range) => range === '*');
  return { tools: isAny ? [...tools.keys()] : Object.fromEntries(tools) };
}

function readTimeout(scope: JobScope): Draft {
  const node = at(scope.job, 'timeout-minutes');
  const usual = new Draft().set('timeout', DEFAULT_TIMEOUT);
  if (node === undefined) return usual;
  const listed = hasExpression(textOf(node) ?? '') ? scope.possibleTexts(node) : undefined;
  const isListed = listed !== undefined && /\bmatrix\b/i.test(textOf(node)!);
  if (isListed)
    scope.notes.info(
      node,
      `\`timeout-minutes\` is ${listed.join(' or ')}, depending on the matrix`,
      'all combinations get the longest timeout',
    );
  const minutes = isListed
    ? Math.max(...listed.map((text) => Number(text || 360)))
    : scope.setting(node, 'number', AT_SUBMISSION);
  if (typeof minutes === 'string') return new Draft().set('timeout-minutes', minutes);
  if (typeof minutes !== 'number') return usual;
  if (minutes > 0 && minutes <= MINUTES_MAX) return new Draft().set('timeout-minutes', minutes);
  return (
    refuse(node, 'timeout-minutes', `above 0 and at most ${MINUTES_MAX}`, scope.notes) ?? usual
  );
}

function readTolerance(scope: JobScope, strategy: Strategy | undefined): YamlValue | undefined {
  const node = at(scope.job, 'continue-on-error');
  const contexts = ['params', 'git', ...(strategy?.isKnownAtSubmission ? ['matrix'] : [])];
  return node && scope.setting(node, 'boolean', { contexts });
}
