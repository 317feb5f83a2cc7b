/** Finds the registered pipeline for a scenario or job type, and compiles jobs into runs. */
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { sourceParam } from '../../core/cell/spec/files/source.ts';
import type { Json, RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { checkPipeline } from '../../pipeline/check/check.ts';
import { compileRun } from '../../pipeline/compile/compile.ts';
import { attachedFilesOf, type AttachedFiles } from '../../pipeline/compile/origin.ts';
import type { Pipeline } from '../../pipeline/model.ts';
import { isFileType } from '../../pipeline/params/given-files.ts';
import { resolveParams } from '../../pipeline/params/resolve.ts';
import { readValue } from '../../pipeline/text/input.ts';
import { Problems } from '../../pipeline/text/problems.ts';
import { WorkLimit } from '../../pipeline/work-limit.ts';
import { mapStrings } from '../../records/http-workers.ts';
import { literalTemplate } from '../../records/steps.ts';
import type { TriggerView } from '../../runtime/api.ts';
import { loadRegistered, type RegisteredPipeline } from '../../features/triggers/io/recompile.ts';
import type { Services } from '../server/services.ts';

type Values = Readonly<Record<string, Json>>;

/**
 * Returns the triggers that list these types under `on.jobs`, by type. A trigger's name never
 * counts, so a caller reaches only pipelines that were mapped on purpose.
 * @throws SkeinError REQUEST_INVALID with status 409 if a trigger is paused or not the only one.
 */
export async function mappedTriggers(
  { api }: Services,
  types: readonly string[],
): Promise<ReadonlyMap<string, TriggerView>> {
  const triggers = api.triggers;
  const wanted = new Set(types);
  const mapped = new Map<string, TriggerView>();
  for (const { id, on } of await triggers.list()) {
    if (!on.jobs?.some((type) => wanted.has(type))) continue;
    const trigger = await triggers.get(id);
    for (const type of new Set(trigger.on.jobs)) {
      if (!wanted.has(type)) continue;
      const other = mapped.get(type);
      if (other !== undefined)
        throw conflict(
          `${type} is mapped to two triggers, ${other.name} and ${trigger.name}`,
          'Remove it from `on.jobs` of one pipeline, and run `skein trigger add` again.',
        );
      if (trigger.paused !== null)
        throw conflict(
          `${type} is mapped to the trigger ${trigger.name}, which is paused`,
          `Run \`skein trigger resume ${trigger.name}\`.`,
        );
      mapped.set(type, trigger);
    }
  }
  return mapped;
}

export function conflict(message: string, hint = ''): SkeinError {
  return new SkeinError('REQUEST_INVALID', message, { status: 409, hint });
}

/** Escapes a caller's data, so that `${{` in it stays text. */
export function literally(value: Json): Json {
  return mapStrings(value, literalTemplate);
}

/** Builds one run from modules for HTTP workers and from registered pipelines. */
export class RunBuilder {
  readonly #services: Services;
  readonly #modules: Values[] = [];
  /** The included pipelines, by trigger ID. */
  readonly #registered = new Map<string, RegisteredPipeline>();
  readonly #parts = new Map<string, Pipeline>();
  /** The file parameters of included pipelines, which become parameters of the run. */
  readonly #files = new Map<string, { readonly type: string; readonly value: Json }>();
  #attached: AttachedFiles = { bundles: {}, sources: {} };

  constructor(services: Services) {
    this.#services = services;
  }

  /** @param module The module's keys, as in a pipeline file. */
  add(module: Values): void {
    this.#modules.push(module);
  }

  /**
   * Adds a module that includes a trigger's pipeline as a reusable pipeline.
   * @param optional Names in `params` that are dropped if the pipeline does not declare them.
   * @throws SkeinError PARAM_INVALID, REQUEST_INVALID
   */
  async include(
    module: Values & { readonly name: string },
    trigger: TriggerView,
    params: Values,
    optional: readonly string[],
  ): Promise<void> {
    const { pipeline, kept } = await this.#load(trigger);
    const given = Object.entries({ ...kept, ...params }).filter(
      ([name]) => Object.hasOwn(pipeline.params, name) || !optional.includes(name),
    );
    // The compiler fills in the computed defaults that are not given.
    const declared = Object.entries(pipeline.params).map(
      ([name, spec]) => [name, spec.computed ? { ...spec, required: false } : spec] as const,
    );
    resolveParams({ ...pipeline, params: Object.fromEntries(declared) }, Object.fromEntries(given));
    const values = given
      .filter(([, value]) => value !== null)
      .map(([name, value]) => [name, this.#passed(pipeline.params[name]!.type, value)]);
    this.add({ ...module, uses: `./${trigger.name}.yaml`, with: Object.fromEntries(values) });
    const hints = Object.entries(attachedFilesOf(trigger.spec).cacheHints ?? {});
    if (hints.length === 0) return;
    const renamed = Object.fromEntries(hints.map(([name, of]) => [`${module.name}/${name}`, of]));
    const cacheHints = Object.assign(this.#attached.cacheHints ?? {}, renamed);
    this.#attached = { ...this.#attached, cacheHints };
  }

  /** @throws SkeinError PIPELINE_INVALID, PARAM_INVALID */
  async compile(name: string, keys: Values = {}): Promise<RunSpec> {
    const files = [...this.#files];
    const params = Object.fromEntries(files.map(([param, { type }]) => [param, { type }]));
    const root = readValue({ ...keys, params, modules: this.#modules });
    const file = 'request';
    const source = { file, directory: null, hasFiles: true, text: '', defaultName: name };
    const pipeline = new WorkLimit().run(file, () =>
      checkPipeline(root, { ...source, parts: this.#parts }, new Problems(file, '')),
    );
    const given = Object.fromEntries(files.map(([param, { value }]) => [param, value]));
    const options = { place: this.#services.blobs, directory: null, beside: this.#attached };
    return compileRun(pipeline, given, options);
  }

  /** Returns the entry under `with` that passes a value to an included pipeline. */
  #passed(type: Pipeline['params'][string]['type'], value: Json): Json {
    if (!isFileType(type)) return literally(value);
    const param = `file-${this.#files.size + 1}`;
    this.#files.set(param, { type, value });
    return `\${{ params.${param} }}`;
  }

  /** Loads a pipeline as if it were in a directory with its trigger's name, with its own files. */
  async #load(trigger: TriggerView): Promise<RegisteredPipeline> {
    const { id, name, spec } = trigger;
    const known = this.#registered.get(id);
    if (known !== undefined) return known;
    const registered = await loadRegistered(trigger, this.#services.blobs);
    const { pipeline } = registered;
    refuseRunSettings(trigger, pipeline);
    const inside = (folder: string): string => (folder === '' ? name : `${name}/${folder}`);
    const modules = pipeline.modules.map((module) =>
      module.source === null ? module : { ...module, source: inside(module.source) },
    );
    const origin = { ...pipeline.origin, directory: name };
    this.#parts.set(`./${name}.yaml`, { ...pipeline, modules, origin });
    this.#registered.set(id, registered);

    const { bundles, sources, git, uvBundles = [] } = attachedFilesOf(spec);
    const { git: earlier, ...all } = this.#attached;
    // A run has one `git` context. Without one, the compiler refuses the pipelines that read it.
    const isShared = this.#registered.size === 1 || isDeepStrictEqual(git, earlier);
    this.#attached = {
      ...all,
      ...(git && isShared && { git }),
      uvBundles: [...(all.uvBundles ?? []), ...uvBundles],
      bundles: { ...all.bundles, ...withKeys(bundles, (file) => usedPath(name, file)) },
      sources: {
        ...all.sources,
        ...withKeys(sources, (param) => sourceParam(inside(param.slice(sourceParam('').length)))),
      },
    };
    return registered;
  }
}

function usedPath(directory: string, file: string): string {
  const joined = path.posix.join(directory, file);
  return joined.startsWith('../') ? joined : `./${joined}`;
}

function withKeys<T>(
  record: Readonly<Record<string, T>>,
  change: (key: string) => string,
): Record<string, T> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [change(key), value]));
}

/** Refuses a pipeline that would silently lose a setting as one part of a run. */
function refuseRunSettings({ name, on, spec }: TriggerView, pipeline: Pipeline): void {
  const { parallelMax = 0, barrier = 'none' } = spec.policy ?? {};
  const settings = {
    'a remote `source`': pipeline.remote !== undefined,
    '`concurrency`': spec.concurrency !== undefined,
    '`overlap`': on.overlap !== 'default' && on.overlap !== 'allow',
    'a top-level `max-parallel` or `barrier`': parallelMax > 0 || barrier !== 'none',
  };
  const [found] = Object.entries(settings).find(([, isUsed]) => isUsed) ?? [];
  if (found !== undefined)
    throw conflict(
      `The pipeline of the trigger ${name} cannot be a job of an execution, because it uses ${found}, which belongs to a whole run`,
      'Remove that from the pipeline, or start it with POST /jobs.',
    );
}
