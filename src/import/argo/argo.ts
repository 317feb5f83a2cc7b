/**
 * Imports Argo Workflows. Each use of a container becomes a module, and `dag` and `steps` templates
 * are expanded inline.
 */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { not } from '../conditions/condition.ts';
import { Draft } from '../draft.ts';
import type { ImportContext } from '../import-context.ts';
import {
  at,
  entriesOf,
  has,
  markRead,
  peek,
  textAt,
  textOf,
  unread,
  without,
} from '../yaml-access.ts';
import { Fields } from './fields.ts';
import { hints } from './hints.ts';
import { expandHooks } from './hooks.ts';
import { isPod, placeholder } from './leaves.ts';
import { Modules } from './modules.ts';
import { parametersOf } from './parameters.ts';
import { scheduleOf } from './schedule.ts';
import { integerIn, type Result, type Scope } from './scope.ts';
import { mutexesOf } from './settings.ts';
import { expand } from './templates.ts';
import { oneOf, type Text } from './text.ts';

const KINDS = ['Workflow', 'WorkflowTemplate', 'ClusterWorkflowTemplate', 'CronWorkflow'];

export function isArgo(root: InputNode): boolean {
  const version = peek(root, 'apiVersion');
  return textOf(version)?.startsWith('argoproj.io/') === true && specOf(root) !== undefined;
}

/** Returns the workflow spec. A CronWorkflow nests it under `spec.workflowSpec`. */
function specOf(root: InputNode): InputNode | undefined {
  const spec = at(root, 'spec', 'workflowSpec') ?? at(root, 'spec');
  return has(spec, 'templates') || has(spec, 'workflowTemplateRef') ? spec : undefined;
}

export function readArgo(root: InputNode, { notes, project }: ImportContext): Draft {
  const spec = specOf(root)!;
  const fields = new Fields(notes);
  const modules = new Modules(notes);
  const templates = fields.named(spec, 'templates');
  const { values: parameters, params } = parametersOf(spec, fields, notes);
  const { name, values } = metadataOf(root, fields);
  const scope: Scope = {
    workflow: {
      spec,
      project,
      notes,
      fields,
      modules,
      templates,
      parameters,
      expand,
      secrets: new Map(),
      hasHandledFailures: false,
    },
    name: '',
    after: [],
    guard: true,
    isCleanup: false,
    mayFail: false,
    lacksValue: false,
    within: [],
    values,
    artifacts: new Map(),
    tasks: new Map(),
  };
  expandWorkflow(scope);
  const outer = at(root, 'spec')!;
  fields.choice(root, 'apiVersion', ['argoproj.io/v1alpha1']);
  if ((fields.choice(root, 'kind', KINDS) === 'CronWorkflow') !== (outer !== spec))
    notes.attention(root, 'only a CronWorkflow has a `workflowSpec`', 'correct `kind`');
  const [group, ...otherLocks] = mutexesOf(spec, scope);
  if (otherLocks.length > 0)
    notes.attention(
      spec,
      `a run cannot also hold ${otherLocks.join(', ')}`,
      'use one `concurrency` group',
    );
  reportDeadline(scope);
  const draft = new Draft()
    .set('name', name)
    .set('on', outer === spec ? undefined : scheduleOf(outer, scope))
    .set('max-parallel', integerIn(spec, 'parallelism', scope) || undefined)
    .set('concurrency', group === undefined ? undefined : { group, queue: 'max' });
  reportRest(root, scope);
  return draft.set('params', params).set('modules', modules.toDraft());
}

/** A module's `timeout` equals the workflow's deadline only for a single attempt of one pod. */
function reportDeadline(scope: Scope): void {
  const { spec, notes, templates } = scope.workflow;
  if (integerIn(spec, 'activeDeadlineSeconds', scope, 1) === undefined) return;
  const main = templates.get(textAt(spec, 'entrypoint') ?? '');
  const retries = [main, spec, at(spec, 'templateDefaults')].some((owner) =>
    has(owner, 'retryStrategy'),
  );
  if (!isPod(main) || retries || has(spec, 'hooks'))
    notes.attention(
      at(spec, 'activeDeadlineSeconds')!,
      'each command gets the whole time as its `timeout`, so the run can take longer',
      'set `deadline` on the pipeline, or delete this `todo` to accept that',
    );
}

function metadataOf(
  root: InputNode,
  fields: Fields,
): { name: string | undefined; values: Map<string, Text> } {
  const metadata = fields.map(root, 'metadata');
  const [name, prefix, namespace] = ['name', 'generateName', 'namespace'].map((key) =>
    fields.text(metadata, key),
  );
  const id = { expression: 'run.id' };
  // Only a Workflow with a `name` keeps it. Every other run gets a unique one.
  const isNamed = name !== undefined && textAt(root, 'kind') === 'Workflow';
  const values = new Map<string, Text>([
    ['workflow.uid', [id]],
    ['workflow.name', isNamed ? [name] : [name === undefined ? (prefix ?? '') : `${name}-`, id]],
  ]);
  if (namespace !== undefined) values.set('workflow.namespace', [namespace]);
  return { name: name ?? prefix?.replace(/-$/, ''), values };
}

function expandWorkflow(scope: Scope): void {
  const { spec, modules } = scope.workflow;
  const main = modules.covering(() => expandEntrypoint(scope));
  concludeFailures([main], 'result', scope);
  const status = oneOf([
    [main.succeeded, 'Succeeded'],
    [not(main.succeeded), 'Failed'],
  ]);
  const values = new Map(scope.values).set('workflow.status', status);
  const hooks = expandHooks(spec, main, 'workflow.status', { ...scope, values });
  concludeFailures(
    hooks.flatMap(([name, result]) => (name === 'exit' ? result : [])),
    'exit-result',
    scope,
  );
}

function expandEntrypoint(scope: Scope): Result {
  const { spec, templates } = scope.workflow;
  const place = { ...scope, name: 'main' };
  const other = markRead(at(spec, 'workflowTemplateRef'));
  const entrypoint = at(spec, 'entrypoint');
  if (other !== undefined)
    return placeholder(
      other,
      `the templates are in the resource ${quote(textAt(other, 'name') ?? '')}`,
      'import that file instead',
      place,
    );
  if (entrypoint?.kind === 'scalar') return expand(entrypoint, scope);
  const [only, ...more] = templates.values();
  const name = more.length === 0 && entrypoint === undefined ? at(only, 'name') : undefined;
  if (name?.kind === 'scalar') return expand(name, scope);
  return placeholder(
    spec,
    'the workflow names no `entrypoint`',
    'add one, and import again',
    place,
  );
}

/**
 * A failure that a later task may handle does not fail the run by itself. Adds a module that fails
 * the run if Argo would fail the workflow.
 */
function concludeFailures(results: readonly Result[], name: string, scope: Scope): void {
  if (!scope.workflow.hasHandledFailures) return;
  scope.workflow.hasHandledFailures = false;
  for (const { failed, ends } of results)
    scope.workflow.modules.add({ ...scope, name, after: ends, guard: failed }, () =>
      new Draft().set(
        'run',
        'echo "a task failed, and no later task handled the failure" >&2; exit 1',
      ),
    );
}

/** Reports the keys outside the templates, and the templates that nothing uses. */
function reportRest(root: InputNode, { workflow: { spec, notes, templates } }: Scope): void {
  const outer = at(root, 'spec')!;
  notes.unread(without(root, 'spec'), hints);
  if (outer !== spec) notes.unread(without(outer, 'workflowSpec'), hints);
  notes.unread(without(spec, 'templates'), hints);
  for (const [name, template] of templates)
    if (
      unread(template).filter(({ path }) => path.length === 1).length ===
      entriesOf(template).length - 1
    )
      notes.info(template, `the template ${quote(name)} is left out`, 'no imported task uses it');
}
