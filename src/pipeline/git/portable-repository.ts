/**
 * Builds the `.git` directory that `source: { git: true }` sends. It is written from scratch, so it
 * has none of the user's remotes, credentials, hooks, stashes or other branches but the base. The
 * same checkout gives the same bytes, so an unchanged repository is not uploaded again.
 */
import { closeSync, lstatSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { tryOr } from '../../errors.ts';
import { emptyCommitId, emptyCommitText } from '../expressions/empty-commit.ts';
import { basesToSend, type BaseBranches } from './base-branches.ts';
import { historyOf, subdirectoryAsRoot, type Git, type History } from './history.ts';
import { GitFailure, recordsOf, runGit } from './run-git.ts';
import { SUBMODULE_MODE } from './visible-files.ts';

/** The settings that decide whether a file counts as modified. No others are copied. */
const COPIED_SETTING = /^core\.(autocrlf|eol|filemode|symlinks)\n(\w+)$/;

/** Asks for the base branches too. */
interface BaseRequest {
  /** @default those that the checkout records */
  readonly branches?: BaseBranches | undefined;
  readonly warn: (warning: string) => void;
}

export interface RepositoryRequest {
  /** The directory in the checkout that becomes the working directory. */
  readonly root: string;
  /** The number of generations of history, or 0 for all. */
  readonly depth: number;
  /** Whether a file, relative to `root`, is among the source files. */
  readonly isSent: (where: string) => boolean;
  /** Whether a node made the checkout, so that the result should not depend on its packs. */
  readonly isFetched?: boolean;
  readonly base?: BaseRequest | undefined;
  /** An ancestor of HEAD that is sent whatever the depth, or the empty commit. */
  readonly lastPassed?: string | undefined;
}

/**
 * Fills the empty directory `target`.
 * @throws GitFailure
 */
export async function writeRepository(target: string, request: RepositoryRequest): Promise<void> {
  const { root, depth, base, lastPassed } = request;
  const git: Git = (args, input = '') =>
    runGit(root, ['--no-replace-objects', ...args], { input, encoding: 'latin1' });
  const write = (name: string, lines: readonly string[]): void => {
    mkdirSync(path.dirname(path.join(target, name)), { recursive: true });
    writeFileSync(path.join(target, name), linesOf(lines), 'latin1');
  };
  const head = (await git(['rev-parse', '--revs-only', 'HEAD'])).trim();
  if (head === '') throw new GitFailure(`the checkout of ${root} has no commits`);
  const branch = (await git(['branch', '--show-current'])).slice(0, -1);
  const prefix = (await git(['rev-parse', '--show-prefix'])).slice(0, -1);
  const bases = base && (await basesToSend(git, head, base.branches, base.warn));
  const isEmptyCommit = lastPassed === emptyCommitId(head);
  const passed = lastPassed === undefined || isEmptyCommit ? [] : [lastPassed];
  const others = [...(bases?.commits.map(([, commit]) => commit) ?? []), ...passed];
  const history = await historyOf(git, root, head, depth, {
    all: others,
    related: [...(bases?.related ?? []), ...passed],
  });
  const refs = new Map(history.tags);
  for (const [name, commit] of bases?.commits ?? [])
    refs.set(`refs/remotes/origin/${name}`, commit).set(`refs/heads/${name}`, commit);
  if (bases !== undefined && bases.defaultBranch !== '')
    write('refs/remotes/origin/HEAD', [`ref: refs/remotes/origin/${bases.defaultBranch}`]);
  if (branch !== '') refs.set(`refs/heads/${branch}`, head);
  if (prefix !== '') {
    const emptyTree = (await git(['hash-object', '-t', 'tree', '--stdin'])).trim();
    for (const [tree, subtree] of await subdirectoryAsRoot(git, history, prefix, emptyTree))
      refs.set(`refs/replace/${tree}`, subtree);
  }
  write('HEAD', [branch === '' ? head : `ref: refs/heads/${branch}`]);
  write('config', await configOf(git, head));
  write(
    'packed-refs',
    Array.from(refs, ([name, object]) => `${object} ${name}`),
  );
  // git requires this directory, and ignores names in it that start with a dot.
  write('refs/.keep', []);
  if (history.shallow.length > 0) write('shallow', history.shallow);
  const index = recordsOf(await git(['ls-files', '-z', '--stage', '-t']), '\0').map(indexEntryOf);
  await writePacks(git, request, target, [head, ...others], history, index);
  await writeIndex(target, index, request);
  if (isEmptyCommit) await writeEmptyCommit(target);
}

async function writeEmptyCommit(target: string): Promise<void> {
  const write = (type: string, input: string): Promise<string> =>
    runGit(target, ['hash-object', '-w', '-t', type, '--stdin'], {
      input,
      env: { GIT_DIR: target },
    });
  await write('commit', emptyCommitText((await write('tree', '')).trim()));
}

function linesOf(lines: readonly string[], end = '\n'): string {
  return lines.map((line) => line + end).join('');
}

async function configOf(git: Git, head: string): Promise<string[]> {
  const settings = new Map([['filemode', 'true']]);
  for (const setting of recordsOf(await git(['config', '-z', '--list']), '\0')) {
    const [, name, value] = COPIED_SETTING.exec(setting) ?? [];
    if (name !== undefined) settings.set(name, value!);
  }
  const isSha256 = head.length === 64;
  return [
    '[core]',
    `\trepositoryformatversion = ${isSha256 ? 1 : 0}`,
    '\tbare = false',
    ...Array.from(settings, ([name, value]) => `\t${name} = ${value}`),
    '[gc]',
    '\tauto = 0',
    ...(isSha256 ? ['[extensions]', '\tobjectformat = sha256'] : []),
  ];
}

interface IndexEntry {
  /** Whether a sparse checkout leaves the file out. */
  readonly isSparse: boolean;
  readonly mode: string;
  readonly object: string;
  /** 0, unless the file has a merge conflict. */
  readonly stage: string;
  readonly name: string;
}

function indexEntryOf(record: string): IndexEntry {
  const tab = record.indexOf('\t');
  const [status, mode = '', object = '', stage = ''] = record.slice(0, tab).split(' ');
  return { isSparse: status === 'S', mode, object, stage, name: record.slice(tab + 1) };
}

/** Packs the history and the staged files separately, so that `git add` changes only a small pack. */
async function writePacks(
  git: Git,
  { root, depth, isFetched }: RepositoryRequest,
  target: string,
  [head, ...others]: readonly [string, ...string[]],
  { shallow, tags }: History,
  index: readonly IndexEntry[],
): Promise<void> {
  const folder = path.join(target, 'objects', 'pack');
  mkdirSync(folder, { recursive: true });
  // Several threads would choose different deltas each time.
  const options = ['-q', '--threads=1', '--delta-base-offset', '--no-use-bitmap-index'];
  // Each node's packs depend on its earlier fetches. Compressing all history again is too slow.
  if (isFetched && depth > 0) options.push('--no-reuse-object');
  const pack = async (name: string, lines: readonly string[], ...more: string[]): Promise<void> => {
    // Given a file name, git writes the pack in the checkout and renames it, which fails if the
    // checkout is read-only or on another file system.
    const file = path.join(folder, `pack-${name}.pack`);
    const args = ['--no-replace-objects', 'pack-objects', '--stdout', ...options, ...more];
    const output = openSync(file, 'w');
    await runGit(root, args, { input: linesOf(lines), output }).finally(() => closeSync(output));
    await git(['index-pack', file]);
  };
  const revisions = [...shallow.map((commit) => `--shallow ${commit}`), head, ...tags.values()];
  await pack('history', [...revisions, ...others], '--revs');
  const committed = new Set(
    recordsOf(await git(['ls-tree', '-rz', head]), '\0').map((entry) => entry.split(/[ \t]/)[2]),
  );
  const staged = index
    .filter(({ mode, object }) => mode !== SUBMODULE_MODE && !committed.has(object))
    .map(({ object }) => object);
  if (staged.length > 0) await pack('staged', staged);
}

/**
 * Writes an index without timestamps. Tracked files that exist here but are not sent are marked as
 * in a sparse checkout, so that they do not look deleted.
 */
async function writeIndex(
  target: string,
  index: readonly IndexEntry[],
  { root, isSent }: RepositoryRequest,
): Promise<void> {
  // The user's settings could select an index format that another version of git cannot read.
  const settings = ['core.splitIndex', 'core.untrackedCache', 'core.fsmonitor', 'index.skipHash'];
  const update = (args: readonly string[], lines: readonly string[]): Promise<string> =>
    runGit(
      target,
      [
        ...settings.flatMap((name) => ['-c', `${name}=false`]),
        '-c',
        `core.hooksPath=${path.join(target, 'hooks')}`,
        'update-index',
        '-z',
        ...args,
      ],
      {
        input: linesOf(lines, '\0'),
        encoding: 'latin1',
        env: { GIT_DIR: target, GIT_WORK_TREE: target, GIT_INDEX_VERSION: '2' },
      },
    );
  await update(
    ['--index-info'],
    index.map(({ mode, object, stage, name }) => `${mode} ${object} ${stage}\t${name}`),
  );
  const withheld = index.filter(({ isSparse, stage, name }) => {
    const where = Buffer.from(name, 'latin1').toString();
    return stage === '0' && !isSent(where) && (isSparse || exists(path.join(root, where)));
  });
  if (withheld.length > 0)
    await update(
      ['--skip-worktree', '--stdin'],
      withheld.map(({ name }) => name),
    );
}

function exists(file: string): boolean {
  return tryOr(() => lstatSync(file) !== undefined, false);
}
