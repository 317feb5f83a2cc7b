/** Imports GitLab CI files. Each job becomes a module, and the order of the stages becomes `needs`. */
import type { InputMap, InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { Draft } from '../draft.ts';
import { jobsWithFixedPath, type SharingJob } from '../fixed-paths.ts';
import type { ImportContext } from '../import-context.ts';
import { oneLine, type Notes } from '../notes.ts';
import { at, entriesOf, has, peek, subtreeText, without, type YamlMap } from '../yaml-access.ts';
import { mayFollowFailure, needsFailedFiles } from './after-failure.ts';
import { artifactsOf, type Artifacts, type Reception } from './artifacts.ts';
import { reportSharedSettings } from './environments.ts';
import { FileTests } from './file-tests.ts';
import { DEFAULTS, GitlabFile, isJob } from './file.ts';
import { bodyOf, jobHints, type Body } from './job.ts';
import { ModuleNames, readJobs, type Job, type Globals } from './jobs.ts';
import { dependenciesOf, type Dependencies } from './needs.ts';
import { isPredefined, Parameters } from './predefined.ts';
import { Reader } from './reader.ts';
import { CANCEL_HINT, isMergeRequest, whenRule, workflowRules } from './rules.ts';
import { Schedule, type Start } from './schedule.ts';
import { triggerOf, type Parent, type Translated } from './trigger.ts';
import { conditionalDefinitions, definitionsOf, Variables, type Definition } from './variables.ts';
import { eventsOf, workflowModule } from './workflow.ts';

const USUAL_STAGES = ['build', 'test', 'deploy'];
/** The keys that come from templates and `default`, and are written once if jobs have the same. */
const SHARED_KEYS = ['container', 'services', 'cache', 'run', 'steps', 'outputs'];

export function isGitlab(root: InputNode): boolean {
  const services = peek(root, 'services');
  // A GitLab file may consist of `include` alone. Docker Compose files also have `include`, but
  // their `services` is a map.
  if (has(root, 'include') && services?.kind !== 'map') return true;
  return entriesOf(root).some(
    (entry) =>
      isJob(entry) &&
      ['script', 'extends', 'trigger', 'run'].some((word) => has(entry.value, word)),
  );
}

export function readGitlab(root: InputNode, context: ImportContext): Draft {
  return translate(root, context).draft;
}

interface Module {
  readonly job: Job;
  readonly body: Body;
  /** Whether later jobs receive its files. */
  readonly hasFiles?: boolean;
}

function translate(root: InputNode, context: ImportContext, parent?: Parent): Translated {
  const [globals, todo] = context.notes.during(() => globalsOf(root as InputMap, context, parent));
  const { base, files, names } = globals;
  const { comments } = context.sources;
  const jobs = readJobs(globals);
  const dependencies = dependenciesOf(jobs, base.read);
  const translated = modulesOf(dependencies, context, parent);
  setFixedPaths(translated, dependencies, context.notes);
  reportSharedSettings(jobs);
  const first = workflowModule(root, dependencies, globals);
  const workflow = first && names.take('workflow');
  const schedule = new Schedule(names, workflow, files.module);
  const shared = sharedEnv(translated, globals);
  const modules = new Draft().set(files.module, files.draft());
  if (workflow !== undefined)
    modules.comment(...comments.of(peek(root, 'workflow'))).set(workflow, first);
  for (const module of translated) {
    const { job } = module;
    const [start] = context.notes.during(
      () => schedule.startOf(job, dependencies.get(job)!),
      job.reasons,
    );
    modules.comment(...comments.of({ span: job.keySpan }));
    for (const [key, wait] of start.waits) modules.set(key, wait);
    modules.set(job.module, draftOf(module, start, shared).lead(...comments.labelled(job.node)));
  }
  modules.share(SHARED_KEYS);
  const usesGit = translated.some(({ body }) => body.usesGit);
  const usesBase = translated.some(({ body }) => body.usesBase);
  const draft = new Draft()
    .set('todo', todo)
    .set('name', globals.name)
    .append(eventsOf(jobs, globals))
    .set('params', Object.fromEntries(base.parameters.declared))
    .set('source', usesGit ? { paths: '.', git: true, ...(usesBase && { base: true }) } : '.')
    .set('defaults', { home: 'temporary' })
    .set('modules', modules)
    .set('env', envOf(shared, globals, context));
  return { draft, parameters: base.parameters.declared, usesGit, usesBase };
}

function globalsOf(root: InputMap, context: ImportContext, parent: Parent | undefined): Globals {
  const { notes } = context;
  const read = new Reader(notes);
  const file = new GitlabFile(root, read, context.sources);
  const parameters = new Parameters(notes, context.project);
  const base = new Variables(read, parameters);
  const forwarded = new Map<string, Definition>();
  if (parent !== undefined) {
    forwarded.set('CI_PIPELINE_SOURCE', { text: 'parent_pipeline', expand: false, node: root });
    for (const name of parent.variables)
      forwarded.set(name, { template: `\${{ ${parameters.declare(name, { required: true })} }}` });
  } else if (
    /merge_requests?\b|CI_MERGE_REQUEST_|CI_PIPELINE_SOURCE *[=!]|[=!]= *\$CI_PIPELINE_SOURCE/.test(
      file.text,
    )
  )
    parameters.variable('CI_PIPELINE_SOURCE', root, true);
  const isRequest = isMergeRequest(root, base);
  const variables = definitionsOf(at(file.globals, 'variables'), read, true);
  for (const [name, definition] of variables)
    if ('parameter' in definition && !isPredefined(name)) parameters.globals.add(name);
  // GitLab asks for the variables that have a description when a pipeline is started by hand.
  for (const [name, definition] of variables)
    if ('text' in definition && Object.keys(definition.parameter ?? {}).length > 1)
      parameters.declare(name, definition.parameter!);
  const names = new ModuleNames();
  const isTaken = file.jobs.some(({ key }) => key === 'find-files');
  const files = new FileTests(names.take(isTaken ? 'find-files-for-rules' : 'find-files'));
  const workflow = read.map(at(file.globals, 'workflow'));
  const written = at(workflow, 'rules');
  const rules =
    written && workflowRules(written, { variables: base.with(variables, forwarded), files });
  const runs = rules === undefined || whenRule(rules);
  let name = read.text(at(workflow, 'name'));
  if (name !== undefined && !/^\w[\w .-]{0,99}$/.test(name)) {
    notes.info(workflow!, `the name ${quote(name)} is left out`, 'set a fixed `name`');
    name = undefined;
  }
  const stages = read
    .flatList(at(file.globals, 'stages'))
    ?.flatMap((item) => read.text(item) ?? []);
  notes.unread(workflow, { auto_cancel: CANCEL_HINT }, 'workflow');
  notes.unread(at(file.globals, 'variables'), {}, 'variables');
  return {
    file,
    files,
    names,
    base,
    forwarded,
    name,
    runs,
    stages: [
      '.pre',
      ...(stages ?? USUAL_STAGES).filter((each) => !/^\.(?:pre|post)$/.test(each)),
      '.post',
    ],
    globals: [variables, conditionalDefinitions(rules ?? [])],
    isRequest,
    isChild: parent !== undefined,
    hasWorkflowRules: rules !== undefined,
  };
}

function modulesOf(
  dependencies: ReadonlyMap<Job, Dependencies>,
  context: ImportContext,
  parent: Parent | undefined,
): Module[] {
  const receptions = receptionsOf(dependencies);
  const artifacts = new Map<Job, Artifacts>();
  return Array.from(dependencies, ([job, own]) => {
    const [module] = context.notes.during((): Module => {
      if (has(job.node, 'trigger')) {
        const body = triggerOf(job, context, parent?.path ?? [], translate);
        const ignored = DEFAULTS.filter((key) => key !== 'interruptible');
        context.notes.unread(without(job.node, ...ignored), jobHints);
        return { job, body };
      }
      const kept = artifactsOf(job, receptions.get(job) ?? 'none');
      artifacts.set(job, kept);
      const sources = own.sources.flatMap((source) =>
        artifacts.has(source) ? [[source, artifacts.get(source)!] as const] : [],
      );
      const body = bodyOf(job, kept, sources, context);
      context.notes.unread(job.node, jobHints);
      return { job, body, hasFiles: kept.files.length > 0 };
    }, job.reasons);
    return module;
  });
}

function setFixedPaths(
  modules: readonly Module[],
  dependencies: ReadonlyMap<Job, Dependencies>,
  notes: Notes,
): void {
  const sharing = ({ job, body }: Module): SharingJob => ({
    name: job.module,
    node: job.node,
    scripts: body.scripts ?? '',
    matrix: peek(job.node, 'parallel'),
    runner: peek(job.node, 'tags'),
    // A job receives all artifacts of the earlier stages by default, so only its name is a sign.
    wanted: job.key,
  });
  const shards = new Map(
    modules.flatMap((one) =>
      one.hasFiles === true && has(one.job.node, 'parallel')
        ? [[one.job, sharing(one)] as const]
        : [],
    ),
  );
  const pairs = modules.flatMap((merge) => {
    const sources = merge.body.scripts === undefined ? [] : dependencies.get(merge.job)!.sources;
    return sources.flatMap((source) =>
      shards.has(source) ? [[shards.get(source)!, sharing(merge)] as const] : [],
    );
  });
  const names = jobsWithFixedPath(pairs, notes);
  for (const { job, body } of modules) if (names.has(job.module)) body.head.set('fixed-path', true);
}

function receptionsOf(dependencies: ReadonlyMap<Job, Dependencies>): ReadonlyMap<Job, Reception> {
  const receptions = new Map<Job, Reception>();
  for (const [job, { sources }] of dependencies) {
    // A module that asks for the files of one failed dependency gets those of all.
    const asks = needsFailedFiles(job, sources);
    for (const source of sources)
      if (asks && mayFollowFailure(job, source)) receptions.set(source, 'afterFailure');
      else if (!receptions.has(source)) receptions.set(source, 'afterSuccess');
  }
  return receptions;
}

/** Returns the global variables that can be written once, in the pipeline's `env`. */
function sharedEnv(modules: readonly Module[], context: Globals): Record<string, string> {
  const envs = modules.map(({ body }) => body.env).filter((env) => env !== undefined);
  const shared = new Map<string, string>();
  for (const name of [...context.globals, context.forwarded].flatMap((each) => [...each.keys()])) {
    const values = [...Map.groupBy(envs, (env) => env[name])];
    const [commonest] = values.toSorted((a, b) => b[1].length - a[1].length)[0] ?? [];
    const isEverywhere = values.every(([value]) => value !== undefined);
    if (commonest !== undefined && isEverywhere && !/\b(?:matrix|item|needs)\./.test(commonest))
      shared.set(name, commonest);
  }
  const usual = context.base.parameters.env();
  for (let size = 0; size !== shared.size;) {
    size = shared.size;
    for (const [name, value] of shared)
      for (const [, other = ''] of value.matchAll(/\{\{ env\.(\w+)/g))
        if (!shared.has(other) && !Object.hasOwn(usual, other)) shared.delete(name);
  }
  return Object.fromEntries(shared);
}

function draftOf(
  { job, body }: Module,
  start: Start,
  shared: Readonly<Record<string, string>>,
): Draft {
  const env = Object.entries(body.env ?? {}).filter(([name, value]) => shared[name] !== value);
  const readsFiles = env.flatMap(
    ([, value]) => /\bneeds\.(find-files[\w-]*)\./.exec(value)?.[1] ?? [],
  );
  const draft = new Draft()
    .set('todo', [...job.reasons])
    .set('needs', [...new Set([...start.needs, ...readsFiles, ...body.needs])]);
  if (job.isUnknown)
    for (const { key, value } of job.node.entries)
      if (/^(?:rules|only|except|when)$/.test(key))
        draft.comment(oneLine(`${key}: ${subtreeText(value).replaceAll('\n', '; ')}`));
  return draft
    .set('if', start.condition)
    .append(body.head)
    .set('env', Object.fromEntries(env))
    .append(body.tail);
}

/** Returns the pipeline's `env`: the file's own variables, and then the predefined ones. */
function envOf(own: YamlMap, { base, file }: Globals, { sources }: ImportContext): Draft {
  const env = new Draft().lead(...sources.comments.labelled(peek(file.globals, 'variables')));
  for (const [name, value] of Object.entries(own)) env.set(name, value);
  env.comment('GitLab sets these for every job. A script that a job calls may read any of them.');
  for (const [name, value] of Object.entries(base.parameters.env()))
    if (!Object.hasOwn(own, name)) env.set(name, value);
  return env;
}
