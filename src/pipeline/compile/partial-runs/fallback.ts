/** Keeps `--only` and `--resume` working in a cluster that has not reached level 6 or 7. */
import { needsIndexes } from '../../../core/cell/spec/lists/foreach-spec.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { isSkeinError, type SkeinError } from '../../../errors.ts';

/**
 * Sends a run, and sends it again in the form of level 5 if the cluster is too old for it. The same
 * applies if its request key is taken, because it may have been submitted in that form before.
 * @param warn Receives what the older form does differently.
 */
export async function sendWithFallback<T>(
  spec: RunSpec,
  send: (spec: RunSpec) => Promise<T>,
  warn: (warning: string) => void,
): Promise<T> {
  const sendToAny = (form: RunSpec): Promise<T> => sendToAnyNode(form, send);
  try {
    return await sendToAny(spec);
  } catch (error) {
    if (!allowsFallback(error)) throw error;
    return sendOlderForm(spec, error, sendToAny, warn);
  }
}

/** Sends a run, and again without `resumes.repeated`, which a node below level 7 finds invalid. */
export async function sendToAnyNode<T>(
  spec: RunSpec,
  send: (spec: RunSpec) => Promise<T>,
): Promise<T> {
  try {
    return await send(spec);
  } catch (error) {
    if (!isSkeinError(error, 'REQUEST_INVALID') || spec.resumes?.repeated === undefined)
      throw error;
    const { repeated: _repeated, ...resumes } = spec.resumes;
    return send({ ...spec, resumes });
  }
}

/** Whether a run that was refused with this error may be accepted in the form of level 5. */
export function allowsFallback(error: unknown): error is SkeinError {
  return isSkeinError(error) && ['VERSION_MISMATCH', 'REQUEST_KEY_USED'].includes(error.code);
}

/** Sends a refused run in the form of level 5, or throws the refusal if it has no other form. */
export async function sendOlderForm<T>(
  spec: RunSpec,
  refusal: SkeinError,
  send: (spec: RunSpec) => Promise<T>,
  warn: (warning: string) => void,
): Promise<T> {
  const losses: string[] = [];
  const older = withOlderResume(await withOlderItems(spec, losses), losses);
  if (older === spec) throw refusal;
  const answer = await send(older);
  if (refusal.code === 'VERSION_MISMATCH')
    for (const loss of losses) warn(`until every node is upgraded, ${loss}`);
  return answer;
}

async function withOlderItems(spec: RunSpec, losses: string[]): Promise<RunSpec> {
  if (!spec.modules.some(needsIndexes)) return spec;
  // The expression parser is large, so it is imported on demand.
  const { hasIndexOnlyInText, withIndexesInText } = await import('./only-items.ts');
  const modules = spec.modules.map((module) => {
    if (!needsIndexes(module)) return module;
    if (!hasIndexOnlyInText(module))
      losses.push(
        `the function, worker or container of ${module.name} gets an item index that counts only the selected items`,
      );
    return withIndexesInText(module);
  });
  return { ...spec, modules };
}

function withOlderResume(spec: RunSpec, losses: string[]): RunSpec {
  if (spec.resumes === undefined) return spec;
  const { repeats, ...rest } = spec;
  const { checkpoints, ...resumes } = spec.resumes;
  if (repeats === undefined && checkpoints === undefined) return spec;
  if (repeats !== undefined)
    losses.push('`--rerun` does not execute a module that has a cached result');
  if (checkpoints !== undefined) losses.push('`--resume` does not continue from checkpoints');
  return { ...rest, resumes };
}
