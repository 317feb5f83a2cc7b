/**
 * Matches a commit against the skip markers and the filters of its pipeline. The rules are those of
 * GitHub Actions. Whether it is superseded is decided in `core/build-or-skip-commit.ts`.
 */
import { isSelected } from '../../../../core/patterns/ref-patterns.ts';
import { tryOr } from '../../../../errors.ts';
import { readdirSync } from '../../../../pipeline/disk.ts';
import type { PipelineOn } from '../../../../pipeline/fields/pipeline/on/on.ts';
import type { Git } from '../../../../pipeline/git/remote-checkout.ts';
import { recordsOf } from '../../../../pipeline/git/run-git.ts';
import { SUBMODULE_MODE } from '../../../../pipeline/git/visible-files.ts';
import { quote, refuseFile } from '../../../../pipeline/text/problems.ts';
import type { BuildEvent } from '../../../../records/automation/repository.ts';
import type { GitFacts } from '../../../../records/run.ts';

/** What path filters compare a commit with. */
export interface Comparison {
  readonly commit: string;
  /** Whether only the changes since the merge base count. */
  readonly isBase: boolean;
}

/** Schedules and manual runs are never filtered. */
export function isFiltered(event: BuildEvent | undefined): boolean {
  return event !== 'schedule' && event !== 'manual';
}

/** Returns the words with which a commit message asks for no run. */
export function skipMarkerIn(message: string): string | undefined {
  const marker =
    /\[(?:skip[ _-](?:ci|actions)|(?:ci|actions)[ _-]skip|no[ _-]ci)\]|(?<=\n)skip-checks: ?true$/i;
  return marker.exec(message)?.[0];
}

/** Whether `on` names events, but none that a commit causes. */
export function excludesAll(on: PipelineOn): boolean {
  return !(on.push ?? on.pullRequest) && (on.schedule[0] ?? on.webhook ?? on.files) !== undefined;
}

/**
 * Unlike in `source`, the name of a directory matches nothing, so its changes would never run.
 * @throws SkeinError PIPELINE_INVALID
 */
export function refuseDirectories({ push, pullRequest }: PipelineOn, file: string): void {
  for (const [key, filter] of Object.entries({ push, 'pull-request': pullRequest }))
    for (const pattern of filter?.paths ?? []) {
      const names = tryOr(() => readdirSync(pattern), [] as string[]);
      const isSubmodule = names.includes('.git');
      const meant = `${pattern}/**`;
      if (names.length > 0 && !isSubmodule && !filter!.paths!.includes(meant))
        refuseFile(
          file,
          `\`on.${key}.paths\` names the directory ${quote(pattern)}, but patterns match only files; write ${quote(meant)}`,
        );
    }
}

/**
 * Returns why `on` excludes a commit, or undefined if it runs.
 * @param changes Lists the changed files, if they are known.
 */
export async function whyExcluded(
  on: PipelineOn | undefined,
  { event, branch, tag, pullRequest }: GitFacts,
  changes: () => Promise<readonly string[] | undefined>,
): Promise<string | undefined> {
  if (on === undefined || !isFiltered(event)) return undefined;
  if (!(on.push ?? on.pullRequest) && !excludesAll(on)) return undefined;
  const [key, filter] = pullRequest ? ['pull-request', on.pullRequest] : ['push', on.push];
  if (filter === undefined) return `\`on\` has no \`${key}\``;
  const { branches, tags, paths } = filter;
  const name = pullRequest?.base ?? (branch || tag);
  if ((branches ?? tags) && !isSelected((tag === '' ? branches : tags) ?? [], name))
    return `\`on.${key}\` does not select the ${tag === '' ? 'branch' : 'tag'} ${name}`;
  if (paths === undefined || tag !== '') return undefined;
  // As a whole segment, `**` also matches no directory at all.
  const patterns = paths.map((each) => each.replaceAll(/(?<=^!?|[/{,])\*\*\//g, '{,**/}'));
  const isChanged = (await changes())?.some((file) => isSelected(patterns, file)) ?? true;
  return isChanged ? undefined : `no changed file matches \`on.${key}.paths\``;
}

/** Returns the files that a commit has changed, or undefined if they are unknown. */
export async function changedFiles(
  git: Git,
  commit: string,
  other: Comparison | undefined,
): Promise<string[] | undefined> {
  if (other === undefined) return undefined;
  try {
    const since = other.isBase
      ? (await git('merge-base', other.commit, commit)).trim()
      : other.commit;
    // The base may have received the commit after it was pushed.
    if (since === commit) return undefined;
    const options = ['-r', '-z', '--no-renames', '--ignore-submodules=none'];
    const records = recordsOf(await git('diff-tree', ...options, since, commit), '\0');
    // Each name follows a record that starts with two modes. A submodule may change any file in it.
    if (records.some((each, at) => at % 2 === 0 && each.slice(0, 14).includes(SUBMODULE_MODE)))
      return undefined;
    return records.filter((_each, at) => at % 2 === 1);
  } catch {
    // The other commit is gone, or the two have no common history.
    return undefined;
  }
}
