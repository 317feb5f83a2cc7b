/** The model as a document of the file format, every default written out; loading it gives the same model again. */
import type { Json } from '../../core/cell/spec/types.ts';
import { unreachable } from '../../core/lib/assert.ts';
import { rawNumber } from '../../core/lib/written.ts';
import { wordsOf, type KeyedCache } from '../../records/module.ts';
import type { InputNode } from '../text/input.ts';
import type { Matrix, MatrixList } from '../../core/lib/matrix.ts';
import { literal, renamedTemplate } from '../expressions/renaming.ts';
import type {
  ParamSpec,
  Pipeline,
  PipelineAction,
  PipelineFiles,
  PipelineForeach,
  PipelineInput,
  PipelineModule,
  Service,
} from '../model.ts';

/** A pipeline whose modules are generated must be expanded before. */
export function pipelineToJson({
  name,
  params,
  env,
  source,
  policy,
  concurrency,
  outputs,
  modules,
}: Pipeline): Record<string, Json> {
  return {
    name,
    params: Object.fromEntries(
      Object.entries(params).map(([key, spec]) => [key, paramToJson(spec)]),
    ),
    env,
    ...(source.length === 0 ? {} : { source }),
    priority: policy.priority,
    ...(policy.parallelMax === 0 ? {} : { 'max-parallel': policy.parallelMax }),
    barrier: policy.barrier,
    ...(concurrency === null
      ? {}
      : {
          concurrency: {
            group: concurrency.group,
            'cancel-in-progress': concurrency.cancelInProgress,
            queue: concurrency.queue,
          },
        }),
    ...(Object.keys(outputs).length === 0 ? {} : { outputs: outputsToJson(outputs) }),
    // A list: an object would put modules with numbers for names first.
    modules: modules.map((module) => withOpen(moduleToJson(module, source), module)),
  };
}

function outputsToJson(outputs: Pipeline['outputs']): Json {
  return Object.fromEntries(
    Object.entries(outputs).map(([name, value]) => [
      name,
      renamedTemplate(value, (context) =>
        context === 'needs' ? { text: 'modules', parts: 0 } : undefined,
      ),
    ]),
  );
}

function paramToJson({ written, ...spec }: ParamSpec): Json {
  const noted = written === undefined ? spec : { ...spec, default: rawNumber(written) };
  const given = Object.entries(noted).filter(
    ([key, value]) => value !== null && !(key === 'enum' && spec.enum.length === 0),
  );
  return Object.fromEntries(given) as Json;
}

function moduleToJson(
  module: PipelineModule,
  source: readonly string[],
): Readonly<Record<string, Json>> {
  const { requires, retry, policy, files, action } = module;
  return {
    name: module.name,
    ...actionToJson(module.action),
    needs: module.needs,
    ...(module.after.length === 0 ? {} : { after: module.after }),
    ...(module.together.length === 0 ? {} : { together: module.together }),
    env: module.env,
    requires: {
      cpu: requires.cpu,
      memory: `${requires.memory}B`,
      labels: requires.labels,
      tools: requires.tools,
      os: requires.os,
      arch: requires.arch,
    },
    timeout: `${module.timeoutMs}ms`,
    ...(module.graceMs === null ? {} : { grace: `${module.graceMs}ms` }),
    retry: {
      attempts: retry.attempts,
      backoff: `${retry.backoffMs}ms`,
      factor: retry.factor,
      jitter: retry.jitter,
      cap: `${retry.capMs}ms`,
      ...(retry.only === undefined ? {} : { only: retry.only.map(retryEndToJson) }),
      ...(retry.never === undefined ? {} : { never: retry.never.map(retryEndToJson) }),
      ...(retry.memoryFactor === undefined ? {} : { memory: `x${retry.memoryFactor}` }),
    },
    effectful: module.effectful,
    cache: module.caches.length === 0 ? module.cache : module.caches.map(cacheToJson),
    ...(module.checkpoint === null
      ? {}
      : { checkpoint: `${module.checkpoint.folder} every ${module.checkpoint.everyMs}ms` }),
    ...(module.outputsOnFailure ? { 'outputs-on-failure': true } : {}),
    ...(module.condition === null ? {} : { if: module.condition }),
    ...(module.continueOnError ? { 'continue-on-error': true } : {}),
    duration: `${module.durationMs}ms`,
    ...(policy.priority === 0 ? {} : { priority: policy.priority }),
    limit: policy.limits.map(({ key, max }) => ({ key, max })),
    ...(action.type === 'call' ? {} : filesToJson(files)),
    ...(source.length === 0
      ? {}
      : { source: module.source === null ? false : { folder: module.source } }),
    ...(module.foreach === null ? {} : foreachToJson(module.foreach)),
    hedge: policy.hedgeFactor === 0 ? false : { factor: policy.hedgeFactor },
    ...wordsOf(module),
  };
}

/** Expressions take the place of what stands for them. */
function withOpen(json: Readonly<Record<string, Json>>, { open }: PipelineModule): Json {
  if (open === undefined) return json;
  const { strategy, timeout, ...rest } = json;
  const words = Object.entries(open).map(([word, text]) => [word, `\${{ ${text} }}`] as const);
  const isInner = ([word]: (typeof words)[number]): boolean =>
    strategy !== undefined && (word === 'fail-fast' || word === 'max-parallel');
  return {
    ...rest,
    ...('timeout-minutes' in open ? {} : { timeout: timeout! }),
    ...Object.fromEntries(words.filter((word) => !isInner(word))),
    ...(strategy === undefined
      ? {}
      : { strategy: { ...(strategy as object), ...Object.fromEntries(words.filter(isInner)) } }),
  };
}

function cacheToJson({ key, restoreKeys, paths, policy, when }: KeyedCache): Json {
  return { key, 'restore-keys': restoreKeys, paths, policy, when };
}

/** Exit codes are numbers. */
function retryEndToJson(end: string): Json {
  return /^\d/.test(end) ? Number(end) : end;
}

function foreachToJson({
  source,
  isMatrix = false,
  requires,
  failFast,
  parallelMax,
}: PipelineForeach): Readonly<Record<string, Json>> {
  const limits = {
    'fail-fast': failFast,
    ...(parallelMax === 0 ? {} : { 'max-parallel': parallelMax }),
  };
  const ofItems = requires === null ? {} : { requires: inputToJson(requires) };
  const rest = { ...limits, ...ofItems };
  const over = (text: string): Readonly<Record<string, Json>> =>
    isMatrix
      ? { strategy: { matrix: `\${{ ${text} }}`, ...limits }, ...ofItems }
      : { foreach: `\${{ ${text} }}`, ...rest };
  switch (source.type) {
    case 'list':
      return { foreach: withRawNumbers(source.values, source.written ?? source.values), ...rest };
    case 'expression':
      return over(source.text);
    case 'matrix':
      return { strategy: { matrix: matrixToJson(source.matrix), ...limits }, ...ofItems };
    case 'need':
      return over(`needs[${literal(source.module)}].outputs.${source.output}`);
    default:
      return unreachable(source);
  }
}

function matrixToJson({ dimensions, include, exclude }: Matrix): Json {
  const listToJson = (list: MatrixList): Json =>
    typeof list === 'string'
      ? `\${{ ${list} }}`
      : list.map(({ value, written = value }) => withRawNumbers(value, written));
  return {
    ...Object.fromEntries(dimensions.map(([name, list]) => [name, listToJson(list)])),
    ...(include.length === 0 ? {} : { include: listToJson(include) }),
    ...(exclude.length === 0 ? {} : { exclude: listToJson(exclude) }),
  };
}

/** What was written, where it is read again. */
function inputToJson(node: InputNode): Json {
  switch (node.kind) {
    case 'map':
      return Object.fromEntries(node.entries.map(({ key, value }) => [key, inputToJson(value)]));
    case 'list':
      return node.items.map(inputToJson);
    case 'scalar':
      return typeof node.value === 'number' ? (rawNumber(node.source) as Json) : node.value;
    case 'other':
      return null;
    default:
      return unreachable(node);
  }
}

/** JSON with numbers as they were written. */
function withRawNumbers(value: Json, written: Json): Json {
  if (typeof value === 'number')
    return typeof written === 'string' ? (rawNumber(written) as Json) : value;
  if (typeof value !== 'object' || value === null) return value;
  const texts = written as Readonly<Record<string, Json>>;
  const items = Object.entries(value).map(
    ([key, item]) => [key, withRawNumbers(item, texts[key]!)] as const,
  );
  return Array.isArray(value) ? items.map(([, item]) => item) : Object.fromEntries(items);
}

function inputText(input: PipelineInput): string {
  return 'param' in input
    ? `\${{ params['${input.param}'] }}`
    : `\${{ needs[${literal(input.module)}].outputs.${input.output} }}`;
}

function filesToJson({ inputs, outputs }: PipelineFiles): Readonly<Record<string, Json>> {
  return {
    inputs: Object.fromEntries(
      Array.from(
        Map.groupBy(inputs, ({ variable }) => variable),
        ([variable, [only, ...more]]) => [
          variable,
          more.length === 0 ? inputText(only!) : [only!, ...more].map(inputText),
        ],
      ),
    ),
    outputs: Object.fromEntries(
      outputs.map(({ name, pattern, optional }) => [
        name,
        optional === true ? { path: pattern, optional } : pattern,
      ]),
    ),
  };
}

function servicesToJson(services: readonly Service[]): Json {
  return Object.fromEntries(
    services.map(({ name, run, port, ready, readyMs }) => [
      name,
      {
        run,
        ...(port === '' ? {} : { port }),
        ...(ready === '' ? {} : { ready }),
        timeout: `${readyMs}ms`,
      },
    ]),
  );
}

function actionToJson(action: PipelineAction): Readonly<Record<string, Json>> {
  switch (action.type) {
    case 'run':
      return {
        run: action.command,
        ...(action.shell === undefined ? {} : { shell: action.shell }),
        ...(action.folder === undefined ? {} : { 'working-directory': action.folder }),
        ...(action.services === undefined ? {} : { services: servicesToJson(action.services) }),
      };
    case 'uses':
      return { uses: `${action.file}#${action.export}` };
    case 'call':
      return { call: action.function };
    default:
      return unreachable(action);
  }
}
