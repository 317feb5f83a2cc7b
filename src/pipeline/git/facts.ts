/** Reads the branch, tag, commit and state of a checkout. */
import path from 'node:path';
import type { GitFacts } from '../../records/run.ts';
import { checkoutOf, isWithin, realOf, recordsOf, runGit } from './run-git.ts';

/** The values outside a checkout. No commit is known to match the files, so they count as dirty. */
export const NO_CHECKOUT: GitFacts = { branch: '', tag: '', commit: '', dirty: true };

/**
 * Returns the facts of the checkout that contains a directory, or undefined if there is none.
 * @param out The directory for downloaded artifacts. Untracked files in it do not count as changes.
 * @throws GitFailure
 */
export async function readGitFacts(directory: string, out?: string): Promise<GitFacts | undefined> {
  const top = checkoutOf(directory);
  if (top === undefined) return undefined;
  const isResult = resultTest(top, directory, out);
  const status = await runGit(top, [
    'status',
    '--porcelain=v2',
    '-z',
    '--branch',
    '--no-ahead-behind',
    '--no-renames',
    `--untracked-files=${isResult === undefined ? 'normal' : 'all'}`,
  ]);
  const records = recordsOf(status, '\0');
  const header = (name: string, none: string): string => {
    const start = `# branch.${name} `;
    const value = records.find((each) => each.startsWith(start))?.slice(start.length) ?? none;
    return value === none ? '' : value;
  };
  const isChange = (record: string): boolean =>
    record.startsWith('? ') ? isResult?.(record.slice(2)) !== true : !record.startsWith('# ');
  const commit = header('oid', '(initial)');
  return {
    branch: header('head', '(detached)'),
    tag: commit === '' ? '' : await tagOf(top, commit),
    commit,
    dirty: commit === '' || records.some(isChange),
  };
}

/** Returns a test for paths below `top` that belong to `out`, or undefined if none can. */
function resultTest(
  top: string,
  directory: string,
  out: string | undefined,
): ((where: string) => boolean) | undefined {
  if (out === undefined) return undefined;
  // If `out` is a symlink, both the link and its target may be in the checkout.
  const link = path.join(realOf(path.dirname(out)) ?? path.dirname(out), path.basename(out));
  const places = [link, realOf(out) ?? link].filter(
    (place) => isWithin(place, top) && !isWithin(realOf(directory) ?? directory, place),
  );
  if (places.length === 0) return undefined;
  return (where) => places.some((place) => isWithin(path.join(top, where), place));
}

/** Returns the highest version among the tags of a commit. `v1.0` is higher than `v1.0-rc1`. */
async function tagOf(top: string, commit: string): Promise<string> {
  const tags = await runGit(top, [
    '-c',
    'versionsort.suffix=-',
    'for-each-ref',
    `--points-at=${commit}`,
    '--sort=-version:refname',
    '--count=1',
    '--format=%(refname:lstrip=2)',
    'refs/tags',
  ]);
  return recordsOf(tags, '\n')[0] ?? '';
}
