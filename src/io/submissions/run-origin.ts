/** Retrieves the pipeline file of a run, and rebuilds the run with different parameters. */
import * as z from 'zod';
import { runPolicy } from '../../core/cell/spec/policy.ts';
import type { FilesRef, Json, RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { paramsForRerun, textOf, type Authored } from '../../pipeline/compile/origin.ts';
import type { NodeApi } from '../../runtime/api.ts';
import type { NodeBlobs } from '../blobs/node-blobs.ts';
import { keptParams } from '../../pipeline/params/given.ts';
import { isRunFinal } from '../../core/cell/state/state.ts';

const authoredSchema = z.object({
  text: z.string(),
  envFiles: z.record(z.string(), z.record(z.string(), z.string())).nullable(),
});

/** Returns the pipeline file of a run, or undefined if a program created the run. */
export async function textOfRun(
  spec: RunSpec,
  blobs: NodeBlobs,
  signal?: AbortSignal,
): Promise<string | undefined> {
  return contentOf(textOf(spec), blobs, signal);
}

/** Returns the author's file, if the run stores an expanded form as its pipeline file. */
export async function authoredOfRun(
  { origin, bundles }: RunSpec,
  blobs: NodeBlobs,
  signal?: AbortSignal,
): Promise<Authored | undefined> {
  if (origin?.authored === undefined) return undefined;
  const content = await contentOf(bundles[origin.authored], blobs, signal);
  try {
    return authoredSchema.parse(JSON.parse(content ?? ''));
  } catch {
    // A client may submit any bundle under this name.
    return undefined;
  }
}

export async function authoredView(
  spec: RunSpec,
  blobs: NodeBlobs,
  signal?: AbortSignal,
): Promise<{ authored?: { text: string; editable: boolean } }> {
  const found = await authoredOfRun(spec, blobs, signal);
  return found ? { authored: { text: found.text, editable: found.envFiles !== null } } : {};
}

async function contentOf(
  text: string | FilesRef | undefined,
  blobs: NodeBlobs,
  signal?: AbortSignal,
): Promise<string | undefined> {
  if (typeof text !== 'object') return text;
  const { content } = await blobs.open(text.cid, signal);
  const parts: Buffer[] = [];
  for await (const part of content) parts.push(part as Buffer);
  return Buffer.concat(parts).toString('utf8');
}

/**
 * Returns the names of the parameters that a run was given. For a run that has not recorded them,
 * these are the ones that differ from their defaults.
 * @param text The run's pipeline file.
 */
export async function givenOfRun(spec: RunSpec, text: string): Promise<readonly string[]> {
  if (spec.given !== undefined) return spec.given;
  const values = paramsForRerun(spec);
  if (Object.keys(values).length === 0) return [];
  const { loadPipeline } = await import('../../pipeline/load.ts');
  const { withoutDefaults } = await import('../../pipeline/params/computed-default.ts');
  const { params } = await loadPipeline({ text, directory: null, hasFiles: true });
  return Object.keys(withoutDefaults(params, values, spec.git));
}

/**
 * Returns the request body that resubmits a run with different parameters.
 * @throws SkeinError RUN_LIVE, RUN_SPEC_GONE
 */
export async function rerunSubmission(
  api: NodeApi,
  blobs: NodeBlobs,
  run: string,
  params: Readonly<Record<string, Json>>,
  { keepFailed = false, noCache = false }: Pick<RunSpec, 'keepFailed' | 'noCache'> = {},
): Promise<Uint8Array<ArrayBuffer>> {
  const { runId, shortId, phase } = await api.summary(run);
  if (!isRunFinal(phase))
    throw new SkeinError(
      'RUN_LIVE',
      `run ${shortId} has not finished yet; only finished runs can be rerun`,
    );
  const spec = await api.spec(runId);
  const pipeline = await textOfRun(spec, blobs);
  if (pipeline === undefined)
    throw new SkeinError(
      'RUN_SPEC_GONE',
      `run ${shortId} cannot be rerun with different parameters: its pipeline file was not stored`,
    );
  const { priority, parallelMax } = runPolicy(spec);
  const body = {
    pipeline,
    file: spec.origin?.file,
    params: { ...keptParams(paramsForRerun(spec), await givenOfRun(spec, pipeline)), ...params },
    from: runId,
    priority,
    maxParallel: parallelMax,
    keepFailed: keepFailed || spec.keepFailed === true,
    noCache,
  };
  return new Uint8Array(Buffer.from(JSON.stringify(body)));
}
