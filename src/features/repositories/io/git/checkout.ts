/** Writes the files of a commit and of its submodules. */
import path from 'node:path';
import { grouped } from '../../../../core/text/count.ts';
import { sizeText } from '../../../../core/text/size.ts';
import { GitFailure, LoginFailure, realOf, recordsOf } from '../../../../pipeline/git/run-git.ts';
import { SUBMODULE_MODE } from '../../../../pipeline/git/visible-files.ts';
import { quote, refuseFile } from '../../../../pipeline/text/problems.ts';
import { SkeinError } from '../../../../errors.ts';
import { CHECKOUT_BYTES_MAX, CHECKOUT_FILES_MAX, SUBMODULES_MAX } from './limits.ts';
import type { Mirrors } from './mirrors.ts';
import { localGit, submoduleRemote, type Remote } from './remote.ts';

export interface Submodule {
  /** The path from the top of its parent. */
  readonly where: string;
  readonly commit: string;
}

/** Its methods throw GitFailure, or SkeinError PIPELINE_INVALID if the commit is at fault. */
export class CommitCheckout {
  /** The absolute paths of the files that are assigned to Git LFS. */
  readonly lfsFiles: string[] = [];
  readonly #mirrors: Mirrors;
  readonly #signal: AbortSignal;
  #files = 0;
  #bytes = 0;
  #submodules = 0;

  constructor(mirrors: Mirrors, signal: AbortSignal) {
    this.#mirrors = mirrors;
    this.#signal = signal;
  }

  /** Checks out a commit in a clone, and returns its submodules, which are still empty. */
  async write(directory: string, commit: string, branch = ''): Promise<Submodule[]> {
    const git = localGit(directory, this.#signal);
    const submodules: Submodule[] = [];
    // A few small objects can stand for any number of files, so count before writing.
    const entries = (await git('ls-tree', '-rlz', commit)).matchAll(
      /(\d+) \w+ (\w+) +(\S+)\t([^\0]*)\0/g,
    );
    for (const [, mode, object, size, where] of entries) {
      if (mode === SUBMODULE_MODE) submodules.push({ where: where!, commit: object! });
      this.#bytes += Number(size) || 0;
      if (++this.#files > CHECKOUT_FILES_MAX) refuseSize(`${grouped(CHECKOUT_FILES_MAX)} files`);
    }
    this.#submodules += submodules.length;
    if (this.#submodules > SUBMODULES_MAX) refuseSize(`${SUBMODULES_MAX} submodules`);
    if (this.#bytes > CHECKOUT_BYTES_MAX) refuseSize(sizeText(CHECKOUT_BYTES_MAX));
    // Unlike `git checkout`, this fails if it cannot read a file's object.
    await git('read-tree', '--reset', '-u', commit);
    if (branch !== '') await git('symbolic-ref', 'HEAD', `refs/heads/${branch}`);
    await git('update-ref', ...(branch === '' ? ['--no-deref'] : []), 'HEAD', commit);
    for (const file of recordsOf(await git('ls-files', '-z', ':(attr:filter=lfs)'), '\0'))
      this.lfsFiles.push(path.join(directory, file));
    return submodules;
  }

  /** `git submodule` is not used, because it would give every server the node's credentials. */
  async fill(directory: string, submodules: readonly Submodule[], parent: Remote): Promise<void> {
    if (submodules.length === 0) return;
    const settingOf = await this.#readSettings(directory);
    for (const { where, commit } of submodules) {
      if (settingOf(where, 'update') === 'none') continue;
      const refuse = (why: string): never =>
        refuseFile(path.join(directory, '.gitmodules'), `submodule ${quote(where)} ${why}`);
      const remote = submoduleRemote(settingOf(where, 'url') ?? refuse('has no URL'), parent);
      if (typeof remote === 'string') return refuse(remote);
      const target = path.join(directory, where);
      // On a disk that ignores case, a symlink can take the place of a directory.
      if (realOf(target) !== target) refuse('is behind a symlink');
      const nested = await this.#mirrors
        .clone(remote, { commit }, target, this.#signal, () => this.write(target, commit))
        .catch((error: unknown) => {
          if (!(error instanceof GitFailure)) throw error;
          // No retry can succeed, and later commits of this ref would wait behind it.
          if (error instanceof LoginFailure && !remote.login)
            refuse('requires credentials, which forks and other servers do not get');
          const why = remote.login ? '' : '; forks and other servers get no credentials';
          throw new GitFailure(`submodule ${quote(where)}: ${error.message}${why}`);
        });
      await this.fill(target, nested, remote);
    }
  }

  async #readSettings(
    directory: string,
  ): Promise<(where: string, key: string) => string | undefined> {
    const git = localGit(directory, this.#signal);
    if ((await git('ls-files', '.gitmodules')) === '') return () => undefined;
    const listed = await git('config', '--no-includes', '--blob=HEAD:.gitmodules', '-z', '--list');
    const values = new Map<string, string>();
    const names = new Map<string, string>();
    for (const record of recordsOf(listed, '\0')) {
      const [, name, key, value] = /^submodule\.(.+)\.(\w+)\n([^]*)$/.exec(record) ?? [];
      if (key === 'path') names.set(value!, name!);
      else if (key !== undefined) values.set(`${name}.${key}`, value!);
    }
    return (where, key) =>
      names.has(where) ? values.get(`${names.get(where)}.${key}`) : undefined;
  }
}

function refuseSize(limit: string): never {
  throw new SkeinError('PIPELINE_INVALID', `the commit exceeds the limit of ${limit}`);
}
