/** Removes files at the end of a job, where GitLab leaves them out of its artifacts or caches. */
import { Draft } from '../draft.ts';

/** Paths in the working directory. One that is outside it is undefined. */
type Paths = readonly (string | undefined)[];

/** A pattern that means the same to GitLab, a shell and `find`, and that needs no quotes. */
const PLAIN_PATTERN = /^(?:[\w*?]|\.\w)[\w.+@*?/-]*$/;

/** Returns a step that removes what `artifacts:exclude` matches, or undefined if there is no exact one. */
export function excludeStep(patterns: Paths, kept: string): Draft | undefined {
  const tests = patterns.map((each) => (isRemovable(each, kept) ? findTest(each) : undefined));
  if (tests.includes(undefined)) return undefined;
  const commands = tests.map((test) => `find . ${test} ! -type d -exec rm -f {} +`);
  return new Draft().set('name', 'Remove excluded files').set('run', commands.join('\n'));
}

/** Returns a step that removes the paths if a condition holds, or undefined if there is no exact one. */
export function discardStep(paths: Paths, kept: string, condition: string): Draft | undefined {
  if (!paths.every((path) => isRemovable(path, kept) && !path.includes('**'))) return undefined;
  const words = paths.map((path) => `./${path!.replace(/\/+$/, '')}`).join(' ');
  return new Draft()
    .set('name', 'Discard files that GitLab would not keep')
    .set('if', condition)
    .set(
      'run',
      `rm -rf ${words} 2> /dev/null || { chmod -Rf u+w ${words} || :; rm -rf ${words}; }`,
    );
}

/** @param kept The paths that are collected after the last step, which must not lose a file. */
function isRemovable(pattern: string | undefined, kept: string): pattern is string {
  if (pattern === undefined || !PLAIN_PATTERN.test(pattern)) return false;
  const [top = ''] = pattern.split('/');
  const mayBeAnywhere = /\$|^(?:\.\/)*(?:[^/\n]*[*?[{]|\.\/?$)/m.test(kept);
  return kept.trim() === '' || !(/[*?]/.test(top) || mayBeAnywhere || kept.includes(top));
}

/** In `find -path`, a wildcard also matches a slash, unless the depth is fixed. */
function findTest(pattern: string): string | undefined {
  if (pattern.endsWith('/')) return undefined;
  const depth = pattern.split('/').length;
  if (!pattern.includes('**')) return `-mindepth ${depth} -maxdepth ${depth} -path './${pattern}'`;
  const [, directory, name = '*'] = /^((?:[^*?]+\/)?)\*\*(?:\/([^/]+))?$/.exec(pattern) ?? [];
  return directory === undefined ? undefined : `-path './${directory}*' -name '${name}'`;
}
