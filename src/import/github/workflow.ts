/** Imports a GitHub Actions workflow. Each job becomes a module. */
import { isModuleName } from '../../pipeline/fields/module/name.ts';
import { NAME_LENGTH_MAX } from '../../pipeline/limits.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { Draft } from '../draft.ts';
import { jobsWithFixedPath, type SharingJob } from '../fixed-paths.ts';
import type { ImportContext } from '../import-context.ts';
import { harmless, oneLine, type Notes } from '../notes.ts';
import {
  at,
  entriesOf,
  has,
  itemsOf,
  peek,
  readEntries,
  subtreeText,
  textOf,
  without,
  type YamlMap,
  type YamlValue,
} from '../yaml-access.ts';
import { reportMissingGit } from './actions/checkout.ts';
import { inlineLocalActions } from './actions/local-actions.ts';
import { readConcurrency, reportCallConcurrency } from './concurrency.ts';
import { JobsBehindCalls } from './jobs/behind-calls.ts';
import { ambiguousSettings } from './jobs/environment.ts';
import { addJob, PERMISSIONS_NOTE } from './jobs/job.ts';
import { calledWorkflows, type Requests } from './jobs/workflow-call.ts';
import { readCallEvent, readEvents, type Events } from './on/events.ts';
import { readCallOutputs } from './on/outputs.ts';
import { readSchedule } from './on/schedule.ts';
import { withPassedSecrets } from './passed-secrets.ts';
import { leaveOut, mapAt, refuse, scalarAt } from './typed-values.ts';
import { WorkflowScope } from './workflow-scope.ts';

const EVENT_PARAM = 'github_event_name';
/** Without an event under `on`, a followed repository would run the pipeline for every commit. */
const NO_COMMITS = { push: { branches: ['**', '!**'] } };

export function isGithubWorkflow(root: InputNode): boolean {
  const jobs = entriesOf(peek(root, 'jobs'));
  return jobs.some(({ value }) => ['steps', 'uses', 'runs-on'].some((key) => has(value, key)));
}

export function readGithubWorkflow(written: InputNode, reading: ImportContext): Draft {
  const { notes, sources, project, passedSecrets } = reading;
  const root = withPassedSecrets(written, passedSecrets);
  const isCalled = passedSecrets !== undefined;
  const scope = new WorkflowScope(root, reading);
  const { values, defaults } = scope.workflow;
  const events = isCalled ? readCallEvent(root, scope) : readEvents(root, scope);
  const env = scope.env(mapAt(root, 'env', notes));
  const jobs = readJobs(root, reading);
  const context = {
    ...reading,
    root,
    jobs,
    ids: new Map([...jobs.keys()].map((id) => [id.toLowerCase(), id])),
    env,
    gate: events.gate,
    ambiguousSettings: ambiguousSettings(jobs.values()),
    behindCalls: new JobsBehindCalls(jobs, sources),
  };
  const modules = new Draft();
  const requests = entriesOf(at(root, 'jobs')).flatMap(({ key, keySpan }) => {
    modules.comment(...sources.comments.at(keySpan));
    if (!jobs.has(key)) return [];
    return { id: key, ...addJob(scope.job(key, jobs.get(key)!), context, modules) };
  });
  const sharing = new Map(Array.from(jobs, ([id, job]) => [id, sharingJob(id, job)]));
  const pairs = requests.flatMap(({ id, shards = [] }) =>
    Array.from(shards, (shard) => [sharing.get(shard)!, sharing.get(id)!] as const),
  );
  for (const id of jobsWithFixedPath(pairs, notes))
    (modules.get(id) as Draft).set('fixed-path', true);
  const source = sourceOf(requests);
  const { hasSource, gitDepth } = source;
  // Without source files, no module has to decline them.
  if (!hasSource && !isCalled)
    for (const module of modules.values) if (module instanceof Draft) module.take('source');
  if (hasSource && !isCalled && gitDepth === undefined)
    reportMissingGit(root, jobs.values(), notes);
  if (isCalled) reportCallConcurrency(root, notes);
  const concurrency = isCalled ? undefined : readConcurrency(root, project, scope);
  const outputs = readCallOutputs(root, context.ids, scope);
  const readsEvent =
    isCalled || values.readsEvent || requests.some((request) => EVENT_PARAM in request.params);
  // If the parameter only refuses events, it must not refuse a plain run because of its branch.
  const isGuard = !readsEvent && values.lacksPayload;
  // Only the caller knows the value of GITHUB_EVENT_NAME, and a missing payload limits the events.
  if (isCalled || values.lacksPayload) scope.github('event_name', root);
  if (events.needsRef && values.isDeclared(EVENT_PARAM)) scope.github('ref', root);
  const variables = defaults.all();
  const params = paramsOf(values.params(), requests, events, isGuard);
  // Scripts must see the same event as conditions would, even if no condition reads it.
  variables['GITHUB_EVENT_NAME'] =
    EVENT_PARAM in params && !isGuard
      ? `\${{ params.${EVENT_PARAM} }}`
      : events.eventFor('env.GITHUB_REF');
  const differing = unscheduled(readsEvent ? params[EVENT_PARAM] : undefined, events);
  const times = events.schedule && readSchedule(events.schedule, differing, notes);
  const on = { ...events.commits, ...times };
  const isIdle = !isCalled && has(root, 'on') && Object.keys(on).length === 0;
  const commentsOf = (name: string): string[] =>
    sources.comments.of(entriesOf(root).find(({ key }) => key === name));
  const draft = new Draft()
    .set('name', nameOf(root, notes))
    .set('source', hasSource && !isCalled ? sourceKey(source) : undefined)
    .comment(...commentsOf('on'))
    .set('on', isIdle ? NO_COMMITS : on)
    .comment(...commentsOf('concurrency'))
    .set('concurrency', concurrency)
    .set('params', { ...events.inputs, ...params })
    .set('defaults', takeDefaults(modules))
    .set('outputs', outputs)
    .set('modules', modules)
    .comment(...commentsOf('env'))
    .set('env', { ...env, ...variables, ...env });
  if ([...jobs.values()].every((job) => has(job, 'uses')))
    leaveOut(root, 'defaults', 'it does not apply to called workflows', notes);
  leaveOut(root, 'permissions', PERMISSIONS_NOTE, notes);
  leaveOut(root, 'run-name', "runs are named after the pipeline's `name`", notes);
  leaveOut(root, 'description', 'a pipeline has no description', notes);
  notes.unread(without(root, 'jobs'), { deprecationMessage: harmless });
  if (isCalled) calledWorkflows.set(draft, { inputs: events.inputs, params, ...source });
  return draft;
}

function readJobs(root: InputNode, reading: ImportContext): ReadonlyMap<string, InputNode> {
  return new Map(
    readEntries(at(root, 'jobs')).flatMap(({ key, value }) => {
      if (/^[A-Za-z_][\w-]{0,99}$/.test(key) && isModuleName(key) && value.kind === 'map')
        return [[key, inlineLocalActions(value, reading)] as const];
      return refuse(value, key, 'a map, named with letters, digits, - and _', reading.notes) ?? [];
    }),
  );
}

function nameOf(root: InputNode, notes: Notes): string | undefined {
  const name = oneLine(textOf(scalarAt(root, 'name', notes)) ?? '');
  return name.slice(0, NAME_LENGTH_MAX).toWellFormed() || undefined;
}

/** Removes the settings that all modules with steps share, and returns them as `defaults`. */
function takeDefaults(modules: Draft): YamlMap {
  const all = modules.values.filter(
    (module): module is Draft => module instanceof Draft && module.get('steps') !== undefined,
  );
  const take = (key: string): string | undefined => {
    const values = new Set(all.map((module) => module.get(key)));
    const [shared] = values;
    if (all.length < 2 || values.size > 1 || typeof shared !== 'string') return undefined;
    for (const module of all) module.take(key);
    return shared;
  };
  const [home, shell] = [take('home'), take('shell')];
  return { ...(home !== undefined && { home }), ...(shell !== undefined && { run: { shell } }) };
}

function sourceOf(requests: readonly Requests[]): Omit<Requests, 'params'> {
  const depths = requests.flatMap(({ gitDepth }) => gitDepth ?? []).toSorted((a, b) => a - b);
  const gitDepth = depths.includes(0) ? 0 : depths.at(-1);
  const gitBase = requests.some((request) => request.gitBase);
  return { hasSource: requests.some(({ hasSource }) => hasSource), gitDepth, gitBase };
}

function sourceKey({ gitDepth: depth, gitBase: base }: Omit<Requests, 'params'>): YamlValue {
  return depth === undefined
    ? '.'
    : { git: true, ...(depth > 0 && { depth }), ...(base && { base }) };
}

function sharingJob(name: string, node: InputNode): SharingJob {
  const steps = itemsOf(peek(node, 'steps'));
  const using = (action: RegExp): InputNode[] =>
    steps.filter((step) => action.test(textOf(peek(step, 'uses')) ?? ''));
  const scripts = steps.map((step) => subtreeText(peek(step, 'run')));
  // An action of Docker's, or one that is an image, counts as a call of it.
  if (using(/^docker[/:]/).length > 0) scripts.push('docker');
  const downloads = using(/^actions\/download-artifact@/i);
  return {
    name,
    node,
    scripts: scripts.join('\n'),
    matrix: peek(node, 'strategy', 'matrix'),
    runner: peek(node, 'runs-on'),
    wanted: downloads.map((step) => subtreeText(peek(step, 'with'))).join('\n'),
  };
}

/** Returns the parameters for the values that GitHub sets, here or in a called workflow. */
function paramsOf(
  own: Readonly<Record<string, YamlMap>>,
  requests: readonly Requests[],
  { eventFor, pathParams }: Events,
  isGuard: boolean,
): Record<string, YamlMap> {
  const params = Object.fromEntries(requests.flatMap((request) => Object.entries(request.params)));
  Object.assign(params, own);
  const { [EVENT_PARAM]: event, github_ref: ref, ...others } = params;
  // A default can read only the parameters before it.
  const fallback = eventFor(ref && 'params.github_ref', isGuard);
  return {
    ...(ref && { github_ref: ref }),
    ...(event && { [EVENT_PARAM]: { ...event, default: fallback } }),
    ...others,
    ...pathParams,
  };
}

/** Returns the parameters whose defaults would be wrong in a scheduled run, which has no inputs. */
function unscheduled(event: YamlMap | undefined, { inputs }: Events): string[] {
  const names = Object.keys(inputs).filter((name) => inputs[name]!['default']);
  return event === undefined || event['default'] === 'schedule' ? names : [EVENT_PARAM, ...names];
}
