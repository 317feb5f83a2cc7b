/**
 * Matches a commit against the skip markers and the filters of its pipeline. The rules are those of
 * GitHub Actions. Whether it is superseded is decided in `core/build-or-skip-commit.ts`.
 */
import { isSelected } from '../../../../core/patterns/ref-patterns.ts';
import { tryOr } from '../../../../errors.ts';
import { readdirSync } from '../../../../pipeline/disk.ts';
import type { PipelineOn } from '../../../../pipeline/fields/pipeline/on/on.ts';
import { quote, refuseFile } from '../../../../pipeline/text/problems.ts';
import type { BuildOutcome } from '../../../../ports/repositories.ts';
import type { BuildEvent } from '../../../../records/automation/repository.ts';
import type { GitFacts } from '../../../../records/run.ts';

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

export function skippedBy(marker: string): BuildOutcome {
  return { type: 'ignored', reason: `the commit message has ${marker}` };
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
 * @param changedFiles The files that path filters apply to, if they are known.
 */
export function whyExcluded(
  on: PipelineOn | undefined,
  { event, branch, tag, pullRequest }: GitFacts,
  changedFiles: readonly string[] | undefined,
): string | undefined {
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
  const isChanged = changedFiles?.some((file) => isSelected(patterns, file)) ?? true;
  return isChanged ? undefined : `no changed file matches \`on.${key}.paths\``;
}
