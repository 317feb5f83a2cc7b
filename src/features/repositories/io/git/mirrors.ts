/**
 * Bare repositories that keep what a node has fetched, so that the next fetch is incremental. They
 * are only a cache. The data directory belongs to one process, so their locks are in memory.
 */
import { createHash } from 'node:crypto';
import { mkdir, readdir, rm, stat, utimes } from 'node:fs/promises';
import path from 'node:path';
import { fetchObjects } from '../../../../pipeline/git/fetch-objects.ts';
import type { Git } from '../../../../pipeline/git/remote-checkout.ts';
import { GitFailure } from '../../../../pipeline/git/run-git.ts';
import { MIRROR_UNUSED_MS_MAX } from './limits.ts';
import { followingRedirects } from './redirects.ts';
import { gitFor, localGit, type Remote } from './remote.ts';

export interface Wanted {
  readonly commit: string;
  /** Commits to compare with, which the server may no longer have. */
  readonly others?: readonly string[];
  /** Whether to fetch the server's tags. Otherwise a commit that is known needs no request. */
  readonly hasTags?: boolean;
}

export class Mirrors {
  readonly #directory: string;
  /** The end of the last task of each mirror that is in use. */
  readonly #turns = new Map<string, Promise<unknown>>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * Fetches a commit, and clones it into `target` without checking it out. The clone has hard links
   * to the objects, so nothing that happens to the mirror affects it.
   * @param use Reads the clone. If it fails, the mirror is checked for damage.
   * @throws GitFailure
   */
  clone<T>(
    remote: Remote,
    wanted: Wanted,
    target: string,
    signal: AbortSignal,
    use: () => Promise<T>,
  ): Promise<T> {
    const format = wanted.commit.length === 64 ? 'sha256' : 'sha1';
    // What one login has fetched must not be available to another.
    const key = JSON.stringify([remote.url, remote.login?.secret, format]);
    const name = createHash('sha256').update(key).digest('hex').slice(0, 32);
    return this.#inTurn(name, async (mirror) => {
      signal.throwIfAborted();
      await mkdir(mirror, { recursive: true, mode: 0o700 });
      await utimes(mirror, new Date(), new Date());
      await removeLeftovers(mirror);
      // `init` fails on an existing mirror if git's default for refs has changed. In older
      // versions, `clone` does not detect the hash of a mirror without branches or tags.
      const formats = { GIT_DEFAULT_REF_FORMAT: 'files', GIT_DEFAULT_HASH: format };
      const git = inBareRepository(localGit(mirror, signal, formats));
      const withServer = (task: (server: Remote) => Promise<void>): Promise<void> =>
        followingRedirects(remote, this.#directory, signal, task);
      try {
        await git('init', '--quiet', '--bare', '--template=', `--object-format=${format}`);
        await git('-c', 'gc.autoDetach=false', 'gc', '--auto', '--quiet');
        await withServer((server) => fetchInto(mirror, server, wanted, signal));
        const outside = localGit(this.#directory, signal, formats);
        await outside('clone', '--quiet', '--no-checkout', '--template=', '--', mirror, target);
        return await use();
      } catch (error) {
        if (
          error instanceof GitFailure &&
          // The check reads every object, so it is not repeated throughout an outage.
          (await succeeds(withServer((server) => askServer(mirror, server, signal)))) &&
          !(await succeeds(git('fsck', '--no-dangling'))) &&
          !signal.aborted
        )
          await rm(mirror, { recursive: true, force: true });
        throw error;
      }
    });
  }

  async removeUnused(): Promise<void> {
    for (const name of await readdir(this.#directory).catch(() => []))
      await this.#inTurn(name, async (mirror) => {
        if ((await stat(mirror)).mtimeMs < Date.now() - MIRROR_UNUSED_MS_MAX)
          await rm(mirror, { recursive: true, force: true });
      });
  }

  #inTurn<T>(name: string, task: (mirror: string) => Promise<T>): Promise<T> {
    const before = this.#turns.get(name) ?? Promise.resolve();
    const result = before.then(() => task(path.join(this.#directory, name)));
    const turn: Promise<unknown> = succeeds(result).then(
      () => this.#turns.get(name) === turn && this.#turns.delete(name),
    );
    this.#turns.set(name, turn);
    return result;
  }
}

/** From version 3, git uses a bare repository only if it is named explicitly. */
function inBareRepository(git: Git): Git {
  return (...args) => git('--git-dir=.', ...args);
}

async function askServer(mirror: string, remote: Remote, signal: AbortSignal): Promise<void> {
  // A damaged mirror must not look like a server that is down.
  const git = await gitFor(remote, path.dirname(mirror), signal);
  await git('ls-remote', '--', remote.url, 'HEAD');
}

async function fetchInto(
  mirror: string,
  remote: Remote,
  { commit, others = [], hasTags = false }: Wanted,
  signal: AbortSignal,
): Promise<void> {
  const git = inBareRepository(await gitFor(remote, mirror, signal));
  const keepingPacks: Git = (...args) => git('-c', 'fetch.unpackLimit=1', ...args);
  const fetch = (object: string, ...more: string[]): Promise<void> => {
    // Refs tell the server what the mirror has. These 256 names cannot clash, and need no cleanup.
    const refspecs = [`+${object}:refs/kept/${object.slice(0, 2)}`, ...more];
    return fetchObjects(keepingPacks, { url: remote.url, refspecs, depth: 0 });
  };
  await fetch(commit, ...(hasTags ? ['+refs/tags/*:refs/tags/*'] : []));
  for (const other of others) await succeeds(fetch(other));
}

/** A git that was killed leaves locks, which would block every later fetch, and partial packs. */
async function removeLeftovers(mirror: string): Promise<void> {
  for (const name of await readdir(mirror, { recursive: true }))
    if (/\.lock$|^gc\.pid$|^objects.pack.(?:\.?tmp|.*\.keep$)/.test(name))
      await rm(path.join(mirror, name), { force: true });
}

function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}
