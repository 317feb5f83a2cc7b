/**
 * The text of a pipeline file, kept with the run that is made of it, so that the run can be made again with other parameters.
 * Only what stands in the file is kept: expressions are not evaluated, and nothing of the environment or the folder of whoever
 * submits is in it. A program that makes a pipeline is not kept, since what it knew is not in its text.
 */
import { createHash } from 'node:crypto';
import path from 'node:path';
import type { FilesRef, Json, RunSpec } from '../../core/cell/spec/types.ts';
import { declaredParams, isSourceParam } from '../../core/cell/spec/source.ts';
import { BUNDLES_MAX, BUNDLE_IN_LOG_BYTES_MAX } from '../limits.ts';
import type { Pipeline } from '../model.ts';
import { pipelineToJson } from '../print/to-json.ts';
import { writtenNumbers } from '../params/number-params.ts';
import type { BlobPlace } from '../files/param-files.ts';
import { putBundles, type PutBundle } from '../files/submit-bundles.ts';

/** What lay beside a pipeline when a run was made of it, as the run carries it. */
export interface Beside {
  /** By path as written. */
  readonly bundles: Readonly<Record<string, PutBundle>>;
  /** By parameter (`core/cell/spec/source.ts`). */
  readonly sources: Readonly<Record<string, Json>>;
}

export async function withOrigin(
  spec: RunSpec,
  pipeline: Pipeline,
  given: Readonly<Record<string, Json>>,
  place: BlobPlace | undefined,
): Promise<RunSpec> {
  const { origin, params, settle } = pipeline;
  // With other parameters it would have other modules, which no text says that stands alone.
  if (settle !== undefined) return spec;
  // What belongs to it is written out, so that it stands alone. JSON is YAML, too.
  const text =
    origin.isPartial && origin.text !== ''
      ? JSON.stringify(pipelineToJson(pipeline), null, 2)
      : origin.text;
  const bytes = Buffer.byteLength(text);
  const isLong = bytes > BUNDLE_IN_LOG_BYTES_MAX;
  if (text === '' || (isLong && place === undefined)) return spec;
  if (Object.keys(spec.bundles).length >= BUNDLES_MAX) return spec;
  const file = path.basename(origin.file).slice(0, 100) || 'pipeline.yaml';
  const hash = createHash('sha256').update(text).digest('hex');
  const bundle = { hash, source: text, bytes, exports: [] };
  const put = (await putBundles(new Map([[file, bundle]]), place)).get(file)!;
  return {
    ...spec,
    bundles: { ...spec.bundles, [put.name]: put.carried },
    origin: {
      file: file.startsWith('<') ? 'pipeline.yaml' : file,
      bundle: put.name,
      written: Object.fromEntries(writtenNumbers(params, given)),
    },
  };
}

/** @returns undefined when there is none, or it is gone. */
export function textOf({ origin, bundles }: RunSpec): string | FilesRef | undefined {
  return origin === undefined ? undefined : bundles[origin.bundle];
}

/** The parameters of a run, as they may be given again. */
export function paramsAgain({ params, origin }: RunSpec): Readonly<Record<string, Json>> {
  return { ...declaredParams(params), ...origin?.written };
}

export function besideOf({ modules, bundles, params }: RunSpec): Beside {
  const used = modules.flatMap(({ action }) =>
    action.type === 'bundle' && bundles[action.bundle] !== undefined
      ? [[action.sourceName, { name: action.bundle, carried: bundles[action.bundle]! }] as const]
      : [],
  );
  const sources = Object.entries(params).filter(([param]) => isSourceParam(param));
  return { bundles: Object.fromEntries(used), sources: Object.fromEntries(sources) };
}
