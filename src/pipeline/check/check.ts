/**
 * Validates a parsed pipeline file. It reads every key first, then checks what depends on the whole
 * file, such as references and cycles.
 */
import { shellQuoteFile } from '../../core/text/shell-quote.ts';
import { renamedTemplate } from '../expressions/renaming.ts';
import { fileActionOf } from '../fields/module/action/action.ts';
import { checkEnvCycles } from '../fields/module/env.ts';
import type { EnvFiles } from '../fields/module/field.ts';
import { checkInputs } from '../fields/module/files.ts';
import { checkForeachSources, fileParam, matrixAsItem } from '../fields/module/items/foreach.ts';
import { checkOrder } from '../fields/module/order.ts';
import type { CommonSource, PipelineFile, PipelineReading } from '../fields/pipeline/field.ts';
import { moduleEntries } from '../fields/pipeline/modules.ts';
import {
  pipelineReadOrder,
  pipelineVocabulary,
  type pipelineFields,
} from '../fields/pipeline/registry.ts';
import type { Scope } from '../fields/references.ts';
import { NO_ENV_FILES } from '../files/env-files.ts';
import type { Pipeline, PipelineModule } from '../model.ts';
import { isFileType } from '../params/given-files.ts';
import type { Params } from '../params/spec.ts';
import type { ReusableUse } from '../reusable/copies.ts';
import { expandReusable } from '../reusable/expand.ts';
import { NO_REUSABLE_PIPELINES, type ReusablePipelines } from '../reusable/load.ts';
import { rewrittenModule } from '../reusable/rewrite-module.ts';
import type { InputNode } from '../text/input.ts';
import { describe, Fields } from '../text/map-reader.ts';
import { NOWHERE, quote, type Problems } from '../text/problems.ts';
import { checkGraph } from './graph.ts';
import { checkModule, type ModuleDraft } from './module.ts';
import { isMeantAsValue } from '../fields/module/files.ts';

export interface CheckOptions {
  readonly file: string;
  readonly directory: string | null;
  /**
   * Whether modules may refer to files even if `directory` is null, because those files are
   * supplied separately.
   */
  readonly hasFiles?: boolean;
  readonly text: string;
  /** The pipeline's name if it has no `name` key. */
  readonly defaultName: string;
  /**
   * Set if a TypeScript pipeline computes its modules with a function, so they are not known yet.
   */
  readonly generate?: (params: Params) => Promise<Pipeline>;
  /**
   * The reusable pipelines that modules name with `uses`.
   * @default none
   */
  readonly parts?: ReusablePipelines;
  /**
   * The contents of the files that `env-file` names.
   * @default none
   */
  readonly envFiles?: EnvFiles;
  /** Set when checking a reusable pipeline: the `source` patterns of the including pipeline. */
  readonly common?: CommonSource;
}

type PipelineDraft = PipelineReading<typeof pipelineFields>;

/** @throws SkeinError PIPELINE_INVALID, listing every problem in the file. */
export function checkPipeline(
  root: InputNode | undefined,
  source: CheckOptions,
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
  const fields = new Fields(root, '', pipelineVocabulary, problems);
  const { envFiles = NO_ENV_FILES, parts: reusable = NO_REUSABLE_PIPELINES } = source;
  const draft = readFields(fields, { ...source, envFiles }, problems);
  const { params, concurrency } = draft.pipeline;
  const isIndependent = draft.pipeline.independentRows ?? source.common?.independentRows ?? false;
  const given = {
    source: draft.pipeline.source,
    env: draft.env,
    envFiles,
    todo: draft.todo,
    run: draft.run,
    home: draft.home,
    fixedPath: draft.fixedPath,
    packages: draft.packages,
    independentParams: isIndependent ? params : undefined,
    parts: reusable,
  };
  const entries = source.generate === undefined ? moduleEntries(fields, root, problems) : [];
  const drafts = entries.flatMap((entry) => checkModule(entry, given, problems) ?? []);
  checkGraph(drafts, problems);
  checkInputs(
    drafts.map(({ module, files }) => ({ name: module.name, needs: module.needs, files })),
    params,
    problems,
  );
  checkForeachSources(drafts, params, problems);
  if (source.directory === null && source.hasFiles !== true) refuseFiles(fields, drafts, problems);
  checkExpressions(draft, drafts, problems);
  problems.throwIfAny();
  const pipeline: Pipeline = {
    ...draft.pipeline,
    modules: drafts.map(moduleOf),
    origin: {
      file: source.file,
      directory: source.directory,
      text: source.text,
      isPartial: reusable.size > 0 || envFiles.size > 0,
      ...(reusable.size === 0 && { envFiles: Object.fromEntries(envFiles) }),
      doubts: [
        ...problems.warnings,
        ...[...reusable.values()].flatMap(({ origin }) => origin.doubts),
      ],
      sourceSpan: fields.get('source')?.span ?? NOWHERE,
      actionSpans: new Map(drafts.map(({ module, actionSpan }) => [module.name, actionSpan])),
    },
    ...(source.generate === undefined ? {} : { generate: source.generate }),
  };
  const parts = drafts.flatMap((each) => usedPartOf(each, reusable));
  for (const [name, { pipeline: part, file, span }] of parts)
    if (part.concurrency !== null && concurrency === null)
      problems.add(
        span,
        `module ${quote(name)}: ${quote(file)} sets \`concurrency\`, which applies only to whole runs`,
        {
          hint: 'set `concurrency` in this pipeline too; it covers the pipelines that it includes',
        },
      );
  for (const [name, { pipeline: part, file, span }] of parts)
    if (
      part.remote !== undefined &&
      JSON.stringify(part.remote) !== JSON.stringify(pipeline.remote)
    )
      problems.add(span, `module ${quote(name)}: ${quote(file)} fetches other source files`, {
        hint: 'move its `source` to this pipeline; all modules of a run share the same source files',
      });
    else if (part.gitDepth !== undefined && pipeline.gitDepth === undefined)
      problems.add(span, `module ${quote(name)}: ${quote(file)} needs \`.git\``, {
        hint: 'set `git: true` in the `source` of this pipeline; all modules of a run share the same source files',
      });
    else if (part.gitBase === true && pipeline.gitBase === undefined)
      problems.add(span, `module ${quote(name)}: ${quote(file)} needs the base branch`, {
        hint: 'set `base: true` in the `source` of this pipeline; all modules of a run share the same source files',
      });
  for (const [name, { pipeline: part, file, span }] of parts)
    if (part.independentRows === true && !isIndependent)
      problems.add(
        span,
        `module ${quote(name)}: ${quote(file)} sets \`independent-rows\`, which applies only to whole runs`,
        { hint: 'set `independent-rows: true` in this pipeline too' },
      );
  for (const [name, { pipeline: part, file, span }] of parts)
    if (part.notify !== undefined && pipeline.notify === undefined)
      problems.warn(
        span,
        `module ${quote(name)}: the \`notify\` of ${quote(file)} applies only to its own runs; set \`notify\` in this pipeline too`,
      );
  const whole = expandReusable(pipeline, new Map(parts), problems);
  problems.throwIfAny();
  return whole;
}

function readFields(fields: Fields, file: PipelineFile, problems: Problems): PipelineDraft {
  const draft = { pipeline: {}, file };
  for (const field of pipelineReadOrder) {
    Object.assign(draft, field.draft?.(fields, problems, draft));
    Object.assign(draft.pipeline, field.read?.(fields, problems, draft));
  }
  return draft as PipelineDraft;
}

function usedPartOf(
  { module, part, foreach, actionSpan }: ModuleDraft,
  parts: ReusablePipelines,
): [string, ReusableUse][] {
  if (part === undefined) return [];
  const { matrix } = foreach ?? {};
  const given = Array.from(part.given, ([name, { value, span }]) => {
    const ofItem =
      matrix === undefined ? value : renamedTemplate(value, matrixAsItem(matrix.alone));
    return [name, { value: ofItem, span }] as const;
  });
  const { file } = part;
  return [
    [module.name, { file, pipeline: parts.get(file)!, given: new Map(given), span: actionSpan }],
  ];
}

function moduleOf({ module, foreach }: ModuleDraft): PipelineModule {
  if (foreach?.matrix === undefined) return module;
  const { condition } = module;
  const written = condition === null ? {} : { writtenCondition: condition };
  return { ...rewrittenModule(module, matrixAsItem(foreach.matrix.alone)), ...written };
}

/**
 * Refuses references to files in a pipeline without a directory. Text that was sent over HTTP must
 * not make a node read its own files.
 */
function refuseFiles(fields: Fields, drafts: readonly ModuleDraft[], problems: Problems): void {
  const command = `\`skein run ${shellQuoteFile(problems.file)}\``;
  if (fields.get('source') !== undefined)
    problems.add(
      fields.keySpan('source'),
      '`source` refers to files, but the pipeline was submitted as text without its files',
      { hint: `submit it with ${command}, which uploads the files` },
    );
  for (const { module, actionSpan } of drafts) {
    if (fileActionOf(module.action) === undefined) continue;
    problems.add(
      actionSpan,
      `module ${quote(module.name)}: \`uses\` refers to a file, but the pipeline was submitted as text without its files`,
      { hint: `submit it with ${command}, which bundles the files` },
    );
  }
}

function itemScope(
  { foreach, hasItems }: ModuleDraft,
  files: ReadonlySet<string>,
  tables: ReadonlySet<string>,
  params: Pipeline['params'],
): Pick<Scope, 'item' | 'list' | 'isEveryNode'> {
  if (foreach === undefined) return { item: hasItems ? 'value' : 'none', list: '' };
  const { source } = foreach.foreach;
  if (source.type === 'share') return { item: 'file', list: '' };
  if (source.type === 'nodes') return { item: 'value', list: '', isEveryNode: true };
  const param = source.type === 'expression' ? fileParam(source.text) : undefined;
  if (param !== undefined && Object.hasOwn(params, param) && isFileType(params[param]!.type))
    return { item: params[param]!.table ? 'value' : 'file', list: '' };
  const list = source.type === 'need' ? `${source.module} ${source.output}` : '';
  return {
    item: files.has(list) && !tables.has(list) ? 'file' : 'value',
    list: files.has(list) ? '' : list,
  };
}

function checkExpressions(
  top: PipelineDraft,
  drafts: readonly ModuleDraft[],
  problems: Problems,
): void {
  const { text } = top.file;
  const { params } = top.pipeline;
  const outer: Scope = {
    label: '',
    params: new Map(Object.entries(params).map(([name, { type }]) => [name, type])),
    modules: new Set(drafts.map(({ module }) => module.name)),
    needs: undefined,
    env: new Set(top.env.keys()),
    item: 'none',
    list: '',
    files: new Set(
      drafts.flatMap(({ module }) =>
        module.files.outputs.map(({ name }) => `${module.name} ${name}`),
      ),
    ),
    refusedOutputs: new Set(
      drafts.flatMap(({ module }) =>
        module.files.outputs.filter(isMeantAsValue).map(({ name }) => `${module.name} ${name}`),
      ),
    ),
    parts: new Map(
      drafts.flatMap(({ module, part }) =>
        part === undefined ? [] : [[module.name, new Set(Object.keys(part.pipeline.outputs))]],
      ),
    ),
  };
  for (const field of pipelineReadOrder) field.check?.(top, { scope: outer, text, problems });
  checkEnvCycles(top.env, outer.env, '`env`', problems);
  const tables = new Set(
    drafts.flatMap(({ module }) =>
      module.files.outputs.flatMap(({ name, table }) => (table ? `${module.name} ${name}` : [])),
    ),
  );
  for (const draft of drafts) {
    const { module, env, foreach } = draft;
    const scope: Scope = {
      ...outer,
      label: `module ${quote(module.name)}`,
      needs: new Set(module.needs),
      env: env.size === 0 ? outer.env : new Set([...outer.env, ...env.keys()]),
      hasSource: module.source !== null,
      ...itemScope(draft, outer.files, tables, params),
      ...(foreach?.matrix === undefined ? {} : { matrix: foreach.matrix }),
    };
    const context = { scope, text, problems };
    for (const field of checkOrder) field.check?.(draft, context);
  }
}
