/**
 * Stores the text of a pipeline file with its run, so that the run can be repeated with other
 * parameters. Expressions are stored unevaluated, and nothing from the submitter's environment or
 * directory is included. The code of a TypeScript pipeline is not stored, because it does not
 * contain everything that it read. A file that depends on others is stored both expanded and as
 * written.
 */
import { createHash } from 'node:crypto';
import path from 'node:path';
import type { FilesRef, Json, RunSpec } from '../../core/cell/spec/types.ts';
import { declaredParams, isSourceParam } from '../../core/cell/spec/files/source.ts';
import type { CacheHints } from '../../records/module.ts';
import { BUNDLES_MAX, BUNDLE_IN_LOG_BYTES_MAX, PIPELINE_FILE_BYTES_MAX } from '../limits.ts';
import type { Origin, Pipeline } from '../model.ts';
import { pipelineToJson } from '../print/to-json.ts';
import { writtenNumbers } from '../params/number-params.ts';
import type { BlobPlace } from '../files/params/param-files.ts';
import { putBundles, type AttachedBundle } from '../files/bundles/submit-bundles.ts';
import { defaultFilesOf, type DefaultFiles } from '../params/given.ts';
import { attachedBundlesOf } from './npm-packages.ts';
import { largeInputOf } from '../../core/cell/spec/input-file.ts';

/** A module with `cache: strict` has this variable if its code mentions its item's position. */
export const READS_POSITION_VARIABLE = '_SKEIN_READS';

/** The bundles and source files from the pipeline's directory that were submitted with a run. */
export interface AttachedFiles {
  /** The Python bundles that need uv. Their text may not be at hand when the run is repeated. */
  readonly uvBundles?: readonly string[];
  /** The modules with `READS_POSITION_VARIABLE`, for the same reason. */
  readonly positionReaders?: readonly string[];
  /** The bundles, by their path as written in `uses`. */
  readonly bundles: Readonly<Record<string, AttachedBundle>>;
  /** The source files, by parameter name. See `core/cell/spec/files/source.ts`. */
  readonly sources: Readonly<Record<string, Json>>;
  /** The file parameters that had their defaults. Passing them again does not make them given. */
  readonly defaultFiles?: DefaultFiles;
  /** The variables of each `env-file`, for compiling the author's text again. */
  readonly envFiles?: Origin['envFiles'];
  /** The checkout that the files came from. */
  readonly git?: RunSpec['git'];
  /** The trigger that started the run. */
  readonly trigger?: RunSpec['trigger'];
  /** The `mutex` and `limit` that the run was given as a job. */
  readonly jobLimits?: RunSpec['jobLimits'];
  /** The file with its input, if that was too large for a parameter. */
  readonly largeInput?: FilesRef;
  /** What was found out about these files for cached modules, by module name. */
  readonly cacheHints?: Readonly<Record<string, CacheHints>>;
  /** The modules that say `effectful: false`. A text that 0.7.0 has printed says so of all others too. */
  readonly withoutEffects?: readonly string[];
  /** The legacy names of modules, which the stored text of an expanded pipeline lacks. */
  readonly legacyNames?: readonly (readonly [name: string, legacyName: string])[];
}

/** The content of the bundle `origin.authored`, which is stored as JSON. */
export interface Authored {
  readonly text: string;
  /** The variables of each `env-file`, or null if the text needs other files too. */
  readonly envFiles: NonNullable<Origin['envFiles']> | null;
}

/**
 * Gives a TypeScript pipeline whose modules are plain data the text of its JSON equivalent, which
 * `withOrigin` then stores. Any other pipeline is returned as it is.
 */
export function withDefinitionText(pipeline: Pipeline): Pipeline {
  const { origin, generate, settle } = pipeline;
  if (origin.text !== '' || generate !== undefined || settle !== undefined) return pipeline;
  const text = JSON.stringify(pipelineToJson(pipeline), null, 2);
  // Nodes could not load a longer text.
  if (text.length > PIPELINE_FILE_BYTES_MAX) return pipeline;
  return { ...pipeline, origin: { ...origin, text, isPartial: false } };
}

export async function withOrigin(
  spec: RunSpec,
  pipeline: Pipeline,
  given: Readonly<Record<string, Json>>,
  place: BlobPlace | undefined,
): Promise<RunSpec> {
  const { origin, params, settle } = pipeline;
  // `settle` is set if the modules depend on the parameters. Such a pipeline cannot be written as
  // one self-contained text, so it is not stored.
  if (settle !== undefined) return spec;
  // If the original text is incomplete (it includes other files, for example), store the expanded
  // pipeline as JSON, which is valid YAML.
  const text =
    origin.isPartial && origin.text !== ''
      ? JSON.stringify(pipelineToJson(pipeline), null, 2)
      : origin.text;
  const file = path.basename(origin.file).slice(0, 100) || 'pipeline.yaml';
  const bundles = { ...spec.bundles };
  const attach = async (source: string, bytes: number): Promise<string | undefined> => {
    if (bytes > BUNDLE_IN_LOG_BYTES_MAX && place === undefined) return undefined;
    if (Object.keys(bundles).length >= BUNDLES_MAX) return undefined;
    const hash = createHash('sha256').update(source).digest('hex');
    const put = await putBundles(new Map([[file, { hash, source, bytes, exports: [] }]]), place);
    const { name, carried } = put.get(file)!;
    bundles[name] = carried;
    return name;
  };
  const bundle = text === '' ? undefined : await attach(text, Buffer.byteLength(text));
  if (bundle === undefined) return spec;
  const own: Authored = { text: origin.text, envFiles: origin.envFiles ?? null };
  const json = text === origin.text ? '' : JSON.stringify(own);
  // The two texts share one budget in the log, which keeps a trigger within its limit.
  const authored = json && (await attach(json, Buffer.byteLength(json + text)));
  return {
    ...spec,
    bundles,
    origin: {
      file: file.startsWith('<') ? 'pipeline.yaml' : file,
      bundle,
      written: Object.fromEntries(writtenNumbers(params, given)),
      ...(authored && { authored }),
    },
  };
}

/**
 * Returns the pipeline text stored with the run, or undefined if none was stored or it has since
 * been dropped.
 */
export function textOf({ origin, bundles }: RunSpec): string | FilesRef | undefined {
  return origin === undefined ? undefined : bundles[origin.bundle];
}

/** Returns the parameters of a run in a form that can be submitted again. */
export function paramsForRerun({
  params,
  origin,
  typedParams,
}: RunSpec): Readonly<Record<string, Json>> {
  return { ...declaredParams(params), ...typedParams, ...origin?.written };
}

/** Returns the parameters of a trigger's run that have real values. */
export function registeredParams(
  spec: RunSpec,
  placeholders: readonly string[] = [],
): Record<string, Json> {
  const params = Object.entries(paramsForRerun(spec));
  return Object.fromEntries(params.filter(([name]) => !placeholders.includes(name)));
}

export function attachedFilesOf(spec: RunSpec): AttachedFiles {
  const { modules, params, git, trigger, jobLimits } = spec;
  const sources = Object.entries(params).filter(([param]) => isSourceParam(param));
  const hints = modules.flatMap(({ name, cacheHints }) =>
    cacheHints === undefined ? [] : [[name, cacheHints] as const],
  );
  const uvBundles = modules.flatMap(({ action, requires }) =>
    action.type === 'python' && 'uv' in requires.tools ? [action.bundle] : [],
  );
  const legacyNames = modules.flatMap(({ name, legacyName }) =>
    legacyName === undefined ? [] : [[name, legacyName] as const],
  );
  const positionReaders = modules.flatMap(({ name, env }) =>
    Object.hasOwn(env, READS_POSITION_VARIABLE) ? name : [],
  );
  const defaultFiles = defaultFilesOf(spec);
  const largeInput = largeInputOf(spec);
  return {
    ...(positionReaders.length > 0 && { positionReaders }),
    withoutEffects: modules.flatMap(({ name, hasNoEffects }) =>
      hasNoEffects === true ? name : [],
    ),
    ...(defaultFiles && { defaultFiles }),
    ...(legacyNames.length > 0 && { legacyNames }),
    ...(uvBundles.length > 0 && { uvBundles: [...new Set(uvBundles)] }),
    bundles: attachedBundlesOf(spec),
    sources: Object.fromEntries(sources),
    ...(git && { git }),
    ...(trigger && { trigger }),
    ...(jobLimits && { jobLimits }),
    ...(largeInput && { largeInput }),
    ...(hints.length === 0 ? {} : { cacheHints: Object.fromEntries(hints) }),
  };
}
