/** Reads from a clone what `core/judge-push.ts` decides on. */
import { isDeepStrictEqual } from 'node:util';
import type { Git } from '../../../../pipeline/git/remote-checkout.ts';
import { recordsOf } from '../../../../pipeline/git/run-git.ts';
import { SUBMODULE_MODE } from '../../../../pipeline/git/visible-files.ts';
import type { Changes, CommitRange, PushRanges, RangeCommit } from '../../core/judge-push.ts';
import { skipMarkerIn } from './filters.ts';
import { UNTESTED_COMMITS_MAX } from './limits.ts';

export interface GitChanges extends Changes {
  /** Those of `files` that are or were submodules. */
  readonly submodules: readonly string[];
}

/** With these options, each name follows a record that starts with a colon and the file's modes. */
const RAW_DIFF = ['--raw', '-r', '-z', '--no-renames', '--ignore-submodules=none'];
const MODES_LENGTH = ':100644 100644'.length;
const UNKNOWN_FILES = { files: undefined, submodules: [] };

export async function readRanges(
  git: Git,
  commit: string,
  ranges: PushRanges<CommitRange>,
): Promise<PushRanges<GitChanges>> {
  const pushed = await readRange(git, commit, ranges.pushed);
  if (isDeepStrictEqual(ranges.pushed, ranges.untested)) return { pushed, untested: pushed };
  return { pushed, untested: await readRange(git, commit, ranges.untested) };
}

/** git fails if the other commit is gone, or if the two have no common history. */
async function readRange(git: Git, commit: string, range: CommitRange): Promise<GitChanges> {
  const changed = await changedFiles(git, commit, range).catch(() => UNKNOWN_FILES);
  const revisions = [commit, '--not', ...range.excluded, '--'];
  const hasFiles = changed.files !== undefined;
  return { ...changed, commits: await commitsIn(git, revisions, hasFiles).catch(() => undefined) };
}

async function changedFiles(
  git: Git,
  commit: string,
  { comparison }: CommitRange,
): Promise<Omit<GitChanges, 'commits'>> {
  if (comparison === undefined) return UNKNOWN_FILES;
  const since = comparison.isBase
    ? (await git('merge-base', comparison.commit, commit)).trim()
    : comparison.commit;
  // The base may have received the commit after it was pushed.
  if (comparison.isBase && since === commit) return UNKNOWN_FILES;
  const records = recordsOf(await git('diff-tree', ...RAW_DIFF, since, commit), '\0');
  const files = records.filter((_record, at) => at % 2 === 1);
  const submodules = files.filter((_file, at) =>
    records[2 * at]!.slice(0, MODES_LENGTH).includes(SUBMODULE_MODE),
  );
  return { files, submodules };
}

/** Returns undefined if the range is too long. */
async function commitsIn(
  git: Git,
  revisions: readonly string[],
  hasFiles: boolean,
): Promise<RangeCommit[] | undefined> {
  const options = ['-z', '--encoding=UTF-8', `--max-count=${UNTESTED_COMMITS_MAX + 1}`];
  const records = recordsOf(await git('log', ...options, '--format=%H %B', ...revisions), '\0');
  if (records.length > UNTESTED_COMMITS_MAX) return undefined;
  const commits = records.map((record) => ({
    id: record.slice(0, record.indexOf(' ')),
    isMarked: skipMarkerIn(record.trimEnd()) !== undefined,
  }));
  const needsFiles = hasFiles && commits.some(({ isMarked }) => isMarked);
  const files = needsFiles ? await filesByCommit(git, revisions) : undefined;
  return commits.map(({ id, isMarked }) => ({ isMarked, files: files?.get(id) ?? [] }));
}

async function filesByCommit(
  git: Git,
  revisions: readonly string[],
): Promise<Map<string, string[]>> {
  const output = await git('log', '-c', ...RAW_DIFF, '--format=%H', ...revisions);
  const byCommit = new Map<string, string[]>();
  let files: string[] = [];
  let isName = false;
  for (const record of recordsOf(output, '\0')) {
    const text = record.trim();
    if (isName) {
      files.push(record);
      isName = false;
    } else if (text.startsWith(':')) isName = true;
    else if (text !== '') {
      files = [];
      byCommit.set(text, files);
    }
  }
  return byCommit;
}
