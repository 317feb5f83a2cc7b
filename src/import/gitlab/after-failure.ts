/**
 * GitLab passes on the artifacts of a failed job, but Skein passes on only those of a module that
 * succeeds. If a later job reads them, the script runs in a module that succeeds whatever its result,
 * and a second module, which has the job's name, fails for it.
 */
import { Draft } from '../draft.ts';
import { needOf } from '../expression-text.ts';
import { subtreeText } from '../yaml-access.ts';
import type { Job } from './jobs.ts';
import { assignedIn } from './scripts.ts';

/** What a job's `artifacts` say. */
export interface Kept {
  readonly when: 'on_success' | 'on_failure' | 'always';
  readonly paths: readonly string[];
  /** The outputs whose lines become environment variables of later jobs. */
  readonly dotenv: readonly string[];
}

/**
 * Returns what a job does with the artifacts of a source that has failed: it `reads` them by name, only
 * `receives` them, or gets none.
 */
export function useAfterFailure(
  job: Job,
  source: Job,
  { when, paths, dotenv }: Kept,
): 'reads' | 'receives' | undefined {
  const followsFailure = job.rules.some(
    (rule) => rule.when === 'always' || rule.when === 'on_failure',
  );
  if (!followsFailure && !source.rules.some(({ allowFailure }) => allowFailure === true))
    return undefined;
  // The combinations of a matrix that succeed have artifacts even if another one fails.
  const files =
    when !== 'on_success' || (followsFailure && source.matrix !== undefined) ? paths : [];
  if (files.length + dotenv.length === 0) return undefined;
  const text = subtreeText(job.node);
  const assigned = dotenv.length === 0 ? new Set<string>() : assignedIn(subtreeText(source.node));
  const isRead =
    files.some((path) => text.includes(/[\w-][\w.-]*/.exec(path)?.[0] ?? '\0')) ||
    [...job.variables.reachedFrom(text)].some((name) => assigned.has(name));
  return isRead ? 'reads' : 'receives';
}

/** Returns when the script has failed although its module succeeds, or '' if that cannot happen. */
export function hiddenFailure({ rules }: Job, isSplit: boolean): string {
  const hasCodes = rules.some(({ allowFailure }) => typeof allowFailure !== 'boolean');
  return [
    ...(isSplit ? ["steps.script.outcome == 'failure'"] : []),
    ...(hasCodes ? ['steps.script.outputs.allowed-failure'] : []),
  ].join(' || ');
}

/** Returns the module that has the result of the script in the module `worker`. */
export function resultModule(worker: string, body: Draft): Draft {
  const need = needOf(worker);
  const passed = `${need}.outcome == 'success' && !contains(${need}.outputs.outcome, 'failure')`;
  const why = `${worker} has failed. To repeat it, use: skein runs rerun \${{ run.id }} --module \${{ extract(module.name, '.*/') }}${worker}`;
  return new Draft()
    .set('needs', [worker])
    .set('if', `!cancelled() && ${need}.result != 'skipped'`)
    .set('continue-on-error', body.get('continue-on-error'))
    .set('source', false)
    .set('run', `test "\${{ ${passed} }}" = true || { echo "${why}" >&2; exit 1; }`);
}
