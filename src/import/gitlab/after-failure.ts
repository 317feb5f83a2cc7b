/** Decides which jobs receive the artifacts of a job that has failed. */
import { has, peek, textOf } from '../yaml-access.ts';
import type { Job } from './jobs.ts';

/** Whether a job can run although `source` has failed. */
export function mayFollowFailure(job: Job, source: Job): boolean {
  return (
    job.rules.some(({ when }) => when === 'always' || when === 'on_failure') ||
    source.rules.some(({ allowFailure }) => allowFailure === true)
  );
}

/** Whether GitLab may give a job the files or the `dotenv` report of a failed source. */
export function needsFailedFiles(job: Job, sources: readonly Job[]): boolean {
  return sources.some((source) => mayFollowFailure(job, source) && uploadsOnFailure(source));
}

function uploadsOnFailure({ node }: Job): boolean {
  const artifacts = peek(node, 'artifacts');
  const when = textOf(peek(artifacts, 'when')) ?? 'on_success';
  const hasFiles = has(artifacts, 'paths') || has(artifacts, 'untracked');
  return (hasFiles && when !== 'on_success') || has(peek(artifacts, 'reports'), 'dotenv');
}

/** Returns when the script has failed although its module succeeds, or '' if that cannot happen. */
export function hiddenFailure({ rules }: Job): string {
  const hasCodes = rules.some(({ allowFailure }) => typeof allowFailure !== 'boolean');
  return hasCodes ? 'steps.script.outputs.allowed-failure' : '';
}
