/**
 * Follows the redirects of a renamed submodule, whose old URL stays in the commits. git cannot be
 * left to do that, because it would send the token to any server.
 */
import { redirectOf } from '../../../../pipeline/git/remote-checkout.ts';
import { GitFailure, RedirectFailure } from '../../../../pipeline/git/run-git.ts';
import type { Remote } from './remote.ts';

const REDIRECTS_MAX = 5;

/**
 * Calls `use` again with each URL that the server redirects it to. The login is kept only while the
 * scheme, the host and the port stay the same.
 * @param directory Where git runs.
 * @throws GitFailure
 */
export async function followingRedirects(
  first: Remote,
  directory: string,
  signal: AbortSignal,
  use: (remote: Remote) => Promise<void>,
): Promise<void> {
  let remote = first;
  for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
    try {
      return await use(remote);
    } catch (error) {
      if (!(error instanceof RedirectFailure)) throw error;
      const { url, login } = remote;
      const target = await redirectOf({ url, credentials: login?.token, signal }, directory);
      if (target === undefined) throw error;
      const isSameServer = new URL(target).origin === new URL(url).origin;
      remote = isSameServer ? { url: target, login } : { url: target };
    }
  }
  throw new GitFailure(`${first.url} is redirected more than ${REDIRECTS_MAX} times`);
}
