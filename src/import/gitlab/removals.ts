/** Removes files at the end of a job, where GitLab leaves them out of its artifacts and `outputs` cannot. */
import { Draft } from '../draft.ts';
import { at, subtreeText } from '../yaml-access.ts';
import type { Job } from './jobs.ts';

/** A pattern that means the same to GitLab, a shell and `find`, and that needs no quotes. */
const PLAIN_PATTERN = /^[\w*?][\w.+@*?/-]*$/;

/** Returns a step that removes what `artifacts:exclude` matches, or undefined if there is no exact one. */
export function excludeStep(
  job: Job,
  patterns: readonly (string | undefined)[],
): Draft | undefined {
  const tests = patterns.map((pattern) =>
    isRemovable(job, pattern) ? findTest(pattern) : undefined,
  );
  if (tests.includes(undefined)) return undefined;
  const commands = tests.map((test) => `find . ${test} ! -type d -exec rm -f {} +`);
  return new Draft().set('name', 'Remove excluded files').set('run', commands.join('\n'));
}

/** Returns a step that removes all of `artifacts:paths` if a condition holds, or undefined if there is no exact one. */
export function discardStep(
  job: Job,
  paths: readonly (string | undefined)[],
  condition: string,
): Draft | undefined {
  if (!paths.every((path) => isRemovable(job, path) && !path.includes('**'))) return undefined;
  return new Draft()
    .set('name', 'Discard artifacts')
    .set('if', condition)
    .set('run', `rm -rf ${paths.map((path) => `./${path!.replace(/\/+$/, '')}`).join(' ')}`);
}

/** Reports and caches are collected after the last step, so nothing that they may contain is removed. */
function isRemovable({ node }: Job, pattern: string | undefined): pattern is string {
  if (pattern === undefined || !PLAIN_PATTERN.test(pattern)) return false;
  const kept = [at(node, 'cache'), at(at(node, 'artifacts'), 'reports')]
    .flatMap((each) => (each === undefined ? [] : subtreeText(each)))
    .join('\n');
  const [top = ''] = pattern.split('/');
  return (
    kept === '' ||
    !(/[*?]/.test(top) || /[$*?]|(?:^|\s)\.\/?(?:\s|$)/.test(kept) || kept.includes(top))
  );
}

/** In `find -path`, a wildcard also matches a slash, unless the depth is fixed. */
function findTest(pattern: string): string | undefined {
  if (pattern.endsWith('/')) return undefined;
  const depth = pattern.split('/').length;
  if (!pattern.includes('**')) return `-mindepth ${depth} -maxdepth ${depth} -path './${pattern}'`;
  const [, directory, name = '*'] = /^((?:[^*?]+\/)?)\*\*(?:\/([^/]+))?$/.exec(pattern) ?? [];
  return directory === undefined ? undefined : `-path './${directory}*' -name '${name}'`;
}
