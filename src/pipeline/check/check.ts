/** From what was written to a checked pipeline: reads every key, then what only the whole can tell (names, cycles). */
import { shellFile } from '../../core/lib/shell-word.ts';
import { checkEnv, envValues, type EnvDraft } from '../fields/module/env.ts';
import { checkInputs } from '../fields/module/files.ts';
import { checkConcurrency } from '../fields/pipeline/concurrency.ts';
import { checkOpenWords } from '../fields/module/deferred-values.ts';
import { checkConditionOf } from '../fields/module/condition.ts';
import { checkForeachSources, fileParam } from '../fields/module/items/foreach.ts';
import { isFileType } from '../files/param-files.ts';
import { NO_ENV_FILES, type EnvFiles } from '../files/env-files.ts';
import { checkGraph } from './graph.ts';
import { checkModule, type ModuleDraft, type Surroundings } from './module.ts';
import {
  checkOutputs,
  checkOutputValues,
  isOneName,
  type OutputsDraft,
} from '../fields/pipeline/outputs.ts';
import { checkParams } from '../fields/pipeline/params.ts';
import type { PartDraft } from '../fields/module/action/with.ts';
import { checkRunPolicy } from '../fields/module/policy.ts';
import { checkSource, commonSource, type CommonSource } from '../fields/module/source.ts';
import { describe, Fields } from '../text/map-reader.ts';
import type { InputMap, InputNode } from '../text/input.ts';
import { foreignPipelineKeys, laterPipelineKeys, pipelineKeys } from '../fields/keys.ts';
import { NAME_LENGTH_MAX, PIPELINE_MODULES_MAX } from '../limits.ts';
import type { Params, ParamSpec, Pipeline, PipelineModule } from '../model.ts';
import { NO_PARTS, type Parts } from '../reusable/load.ts';
import { NOWHERE, quote, type Problems, type Span } from '../text/problems.ts';
import type { UsedPart } from '../reusable/copies.ts';
import { putParts } from '../reusable/expand.ts';
import { renamedTemplate } from '../expressions/renaming.ts';
import { checkCommand, checkEnvCircles, checkTemplate, type Scope } from '../fields/references.ts';
import { matrixAsItem, withItemsOfMatrix } from '../reusable/rewrite-module.ts';
import { checkDefaults } from '../fields/module/action/shell.ts';

export interface Source {
  readonly file: string;
  readonly directory: string | null;
  /** What lies beside it is known without one. */
  readonly hasFiles?: boolean;
  readonly text: string;
  /** When the file has no `name`. */
  readonly defaultName: string;
  /** Set when the builder was given a function for its modules: they are not known yet. */
  readonly generate?: (params: Params) => Promise<Pipeline>;
  /** The pipelines that its modules name with `uses`. @default none */
  readonly parts?: Parts;
  /** What `env-file` names. @default none */
  readonly envFiles?: EnvFiles;
  /** Set when it is a part itself: what comes along with the pipeline that uses it. */
  readonly common?: CommonSource;
}

/** @throws SkeinError PIPELINE_INVALID with every problem of the file. */
export function checkPipeline(
  root: InputNode | undefined,
  source: Source,
  problems: Problems,
): Pipeline {
  if (root === undefined || root.kind !== 'map') {
    const found = root === undefined ? 'an empty file' : describe(root);
    problems.add(root?.span ?? { start: 0, end: 0 }, 'a pipeline must be a map', {
      found,
      allowed: 'name, params, env, modules',
    });
    problems.throwIfAny();
    throw new Error('a problem was added above');
  }
  const fields = new Fields(
    root,
    '',
    { known: pipelineKeys, later: laterPipelineKeys, foreign: foreignPipelineKeys },
    problems,
  );
  const name = checkName(fields, problems) ?? source.defaultName;
  const params = checkParams(fields.map('params'), problems);
  const envFiles = source.envFiles ?? NO_ENV_FILES;
  const env = checkEnv(fields, envFiles, problems);
  const own = checkSource(fields, problems);
  const beside =
    source.common === undefined
      ? own
      : commonSource(fields, own, source.directory, source.common, problems);
  const policy = checkRunPolicy(fields, problems);
  const concurrency = checkConcurrency(fields, params, source.text, problems);
  const outputs = checkOutputs(fields, problems);
  const given = {
    source: beside,
    parts: source.parts ?? NO_PARTS,
    envFiles,
    run: checkDefaults(fields, problems),
  };
  const drafts = source.generate === undefined ? checkModules(fields, root, given, problems) : [];
  checkGraph(drafts, problems);
  checkInputs(
    drafts.map(({ module, files }) => ({ name: module.name, needs: module.needs, files })),
    params,
    problems,
  );
  checkForeachSources(drafts, params, problems);
  if (source.directory === null && source.hasFiles !== true) refuseFiles(fields, drafts, problems);
  checkExpressions({ drafts, env, params, outputs, text: source.text }, problems);
  problems.throwIfAny();
  const pipeline: Pipeline = {
    name,
    params,
    env: envValues(env),
    source: beside,
    policy,
    concurrency,
    outputs: envValues(outputs),
    modules: drafts.map(moduleOf),
    origin: {
      file: source.file,
      directory: source.directory,
      text: source.text,
      isPartial: given.parts.size > 0 || envFiles.size > 0,
      doubts: [
        ...problems.doubts,
        ...[...given.parts.values()].flatMap(({ origin }) => origin.doubts),
      ],
      sourceSpan: fields.get('source')?.span ?? NOWHERE,
      actionSpans: new Map(drafts.map((draft) => [draft.module.name, draft.actionSpan])),
    },
    ...(source.generate === undefined ? {} : { generate: source.generate }),
  };
  const parts = drafts.flatMap(usedPartOf);
  for (const [name, { pipeline: part, file, span }] of parts)
    if (part.concurrency !== null && concurrency === null)
      problems.add(
        span,
        `module ${quote(name)}: ${quote(file)} has \`concurrency\`, which is for whole runs`,
        { hint: 'write `concurrency` into this pipeline, too: it counts for all that it uses' },
      );
  const whole = putParts(pipeline, new Map(parts), problems);
  problems.throwIfAny();
  return whole;
}

function usedPartOf({ module, part, foreach, actionSpan }: ModuleDraft): [string, UsedPart][] {
  if (part === undefined) return [];
  const { matrix } = foreach ?? {};
  const given = Array.from(part.given, ([name, { value, span }]) => {
    const ofItem =
      matrix === undefined ? value : renamedTemplate(value, matrixAsItem(matrix.alone));
    return [name, { value: ofItem, span }] as const;
  });
  return [[module.name, { ...part, given: new Map(given), span: actionSpan }]];
}

function moduleOf({ module, env, foreach }: ModuleDraft): PipelineModule {
  const whole = { ...module, env: envValues(env) };
  if (foreach?.matrix === undefined) return whole;
  const { condition } = module;
  const written = condition === null ? {} : { writtenCondition: condition };
  return { ...withItemsOfMatrix(whole, foreach.matrix.alone), ...written };
}

function checkName(fields: Fields, problems: Problems): string | undefined {
  const name = fields.text('name');
  const node = fields.get('name');
  if (name === undefined || node === undefined) return undefined;
  // Control characters would disturb terminals and logs.
  if (
    name.trim() !== '' &&
    name.length <= NAME_LENGTH_MAX &&
    name.isWellFormed() &&
    !/\p{Cc}/u.test(name) &&
    !name.includes('${{')
  )
    return name;
  problems.add(node.span, '`name` is not usable', {
    found: quote(name),
    allowed: `1 to ${NAME_LENGTH_MAX} characters on one line, without expressions`,
  });
  return undefined;
}

function checkModules(
  fields: Fields,
  root: InputMap,
  given: Surroundings,
  problems: Problems,
): ModuleDraft[] {
  const key =
    fields.get('modules') === undefined && fields.get('jobs') !== undefined ? 'jobs' : 'modules';
  if (key === 'modules' && fields.get('jobs') !== undefined)
    problems.add(fields.keySpan('jobs'), '`modules` and `jobs` are two names of one key', {
      hint: 'keep one of them',
    });
  const node = fields.get(key);
  if (node === undefined) {
    problems.add(
      { start: root.span.start, end: root.span.start + 1 },
      'the pipeline has no `modules`',
      { allowed: 'modules: { NAME: { run: COMMAND } }' },
    );
    return [];
  }
  const entries =
    node.kind === 'map'
      ? node.entries
      : node.kind === 'list'
        ? namedItems(node.items, problems)
        : undefined;
  if (entries === undefined || entries.length === 0) {
    const empty = entries !== undefined || (node.kind === 'scalar' && node.value === null);
    if (empty)
      problems.add(fields.keySpan(key), `\`${key}\` is empty`, { allowed: 'at least one module' });
    else
      fields.wrong(node, key, 'must be a map of modules or a list of them', {
        allowed: 'a map by name, or a list of maps with `name`',
      });
    return [];
  }
  if (entries.length > PIPELINE_MODULES_MAX) {
    problems.add(fields.keySpan(key), `${entries.length} modules are too many`, {
      allowed: `at most ${PIPELINE_MODULES_MAX}`,
    });
    return [];
  }
  return entries
    .map((entry) => checkModule(entry, given, problems))
    .filter((draft) => draft !== undefined);
}

/** The list form: each item carries its name. */
function namedItems(
  items: readonly InputNode[],
  problems: Problems,
): { key: string; keySpan: Span; value: InputNode }[] {
  const places = new Map<string, Span>();
  const entries: { key: string; keySpan: Span; value: InputNode }[] = [];
  items.forEach((item, index) => {
    const nameEntry =
      item.kind === 'map' ? item.entries.find(({ key }) => key === 'name') : undefined;
    const name = nameEntry?.value.kind === 'scalar' ? nameEntry.value.value : undefined;
    if (nameEntry === undefined || typeof name !== 'string') {
      problems.add(
        nameEntry?.value.span ?? item.span,
        `module ${index + 1} of the list has no name`,
        { found: describe(nameEntry?.value ?? item), allowed: 'a map with `name`' },
      );
      return;
    }
    const first = places.get(name);
    if (first !== undefined) {
      const { line, column } = problems.position(first.start);
      const where = line === 0 ? '' : `, first at ${line}:${column}`;
      problems.add(nameEntry.value.span, `duplicate module ${quote(name)}${where}`);
      return;
    }
    places.set(name, nameEntry.value.span);
    entries.push({ key: name, keySpan: nameEntry.value.span, value: item });
  });
  return entries;
}

/** Text without a folder, as sent over HTTP, must not make a node read its own files. */
function refuseFiles(fields: Fields, drafts: readonly ModuleDraft[], problems: Problems): void {
  const command = `\`skein run ${shellFile(problems.file)}\``;
  if (fields.get('source') !== undefined)
    problems.add(
      fields.keySpan('source'),
      '`source` names files, but only the text of the pipeline is here',
      { hint: `submit it with ${command}, which sends them along` },
    );
  for (const { module, actionSpan } of drafts) {
    if (module.action.type !== 'uses') continue;
    problems.add(
      actionSpan,
      `module ${quote(module.name)}: \`uses\` names a file, but only the text of the pipeline is here`,
      { hint: `submit it with ${command}, which bundles the files` },
    );
  }
}

function itemScope(
  { foreach, hasItems }: ModuleDraft,
  files: ReadonlySet<string>,
  params: Pipeline['params'],
): Pick<Scope, 'item' | 'list'> {
  if (foreach === undefined) return { item: hasItems ? 'value' : 'none', list: '' };
  const { source } = foreach.foreach;
  const param = source.type === 'expression' ? fileParam(source.text) : undefined;
  if (param !== undefined && Object.hasOwn(params, param) && isFileType(params[param]!.type))
    return { item: 'file', list: '' };
  const list = source.type === 'need' ? `${source.module} ${source.output}` : '';
  return { item: files.has(list) ? 'file' : 'value', list: files.has(list) ? '' : list };
}

interface Whole {
  readonly drafts: readonly ModuleDraft[];
  readonly env: EnvDraft;
  readonly params: Readonly<Record<string, ParamSpec>>;
  readonly outputs: OutputsDraft;
  readonly text: string;
}

function checkExpressions(
  { drafts, env, params: specs, outputs, text }: Whole,
  problems: Problems,
): void {
  const params = new Map(Object.entries(specs).map(([name, { type }]) => [name, type]));
  const modules = new Set(drafts.map(({ module }) => module.name));
  const files = new Set(
    drafts.flatMap(({ module }) =>
      module.files.outputs.map(({ name }) => `${module.name} ${name}`),
    ),
  );
  const pipelineNames = new Set(env.keys());
  const parts = new Map(
    drafts.flatMap(({ module, part }) =>
      part === undefined ? [] : [[module.name, new Set(Object.keys(part.pipeline.outputs))]],
    ),
  );
  for (const [name, { value, span }] of env) {
    checkTemplate(
      value,
      span,
      text,
      {
        label: `\`env\`: ${quote(name)}`,
        params,
        modules,
        needs: undefined,
        env: pipelineNames,
        item: 'none',
        list: '',
        files,
        parts,
      },
      problems,
    );
  }
  checkOutputValues(
    outputs,
    text,
    {
      label: '',
      params,
      modules,
      needs: modules,
      env: new Set(),
      item: 'none',
      list: '',
      files,
      parts,
    },
    problems,
  );
  checkEnvCircles(env, pipelineNames, '`env`', problems);
  for (const draft of drafts) {
    const where = `module ${quote(draft.module.name)}`;
    const names =
      draft.env.size === 0 ? pipelineNames : new Set([...pipelineNames, ...draft.env.keys()]);
    const scope: Scope = {
      label: '',
      params,
      modules,
      needs: new Set(draft.module.needs),
      env: names,
      ...itemScope(draft, files, specs),
      ...(draft.foreach?.matrix === undefined ? {} : { matrix: draft.foreach.matrix }),
      files,
      parts,
    };
    if (draft.part !== undefined)
      checkGiven(draft.part, { ...scope, label: where }, text, problems);
    for (const [name, { value, span }] of draft.env)
      checkTemplate(
        value,
        span,
        text,
        { ...scope, label: `${where}: \`env\`: ${quote(name)}` },
        problems,
      );
    if (draft.env.size > 0)
      checkEnvCircles(
        new Map([...env, ...draft.env]),
        new Set(draft.env.keys()),
        `${where}: \`env\``,
        problems,
      );
    for (const { text: key, span } of draft.cacheKeys)
      checkTemplate(
        key,
        span,
        text,
        {
          ...scope,
          label: `${where}: \`cache\``,
          ofCache: { hasFiles: draft.module.source !== null },
        },
        problems,
      );
    const { action, name } = draft.module;
    if (draft.condition !== undefined)
      checkConditionOf(name, draft.condition, text, scope, problems);
    checkOpenWords({ ...draft, isPart: draft.part !== undefined }, text, scope, problems);
    if (action.type !== 'run') continue;
    const label = `${where}: \`run\``;
    checkTemplate(action.command, draft.actionSpan, text, { ...scope, label }, problems);
    checkCommand(action, draft.actionSpan, text, label, problems);
    for (const { name: service, run, ready } of action.services ?? [])
      for (const each of [run, ready])
        checkTemplate(
          each,
          draft.actionSpan,
          text,
          { ...scope, label: `${where}: \`services\`: ${quote(service)}` },
          problems,
        );
    checkTemplate(
      action.folder ?? '',
      draft.actionSpan,
      text,
      { ...scope, label: `${where}: \`working-directory\`` },
      problems,
    );
  }
}

/** What a part gets for its parameters. */
function checkGiven(part: PartDraft, scope: Scope, text: string, problems: Problems): void {
  for (const [name, { value, span }] of part.given) {
    const label = `${scope.label}: \`with\`: ${quote(name)}`;
    const isFiles = isFileType(part.pipeline.params[name]!.type) && isOneName(value);
    const passed: Partial<Scope> = isFiles
      ? {
          files: new Set(),
          params: new Map(Array.from(scope.params.keys(), (each) => [each, 'string'])),
        }
      : {};
    checkTemplate(value, span, text, { ...scope, env: new Set(), ...passed, label }, problems);
  }
}
