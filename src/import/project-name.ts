/** Names the project of a workflow. Cache keys and concurrency groups are shared by a whole cluster. */
import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import { isCheckout, runGit } from '../pipeline/git/run-git.ts';

const NAME_LENGTH_MAX = 60;

/**
 * Returns `OWNER-NAME` of the checkout's origin. Without one, the name is that of the directory with
 * a digest of its path, because two projects may have directories of the same name.
 */
export async function projectNameOf(root: string): Promise<string> {
  const origin = isCheckout(root)
    ? await runGit(root, ['config', '--get', 'remote.origin.url']).catch(() => '')
    : '';
  const path = /^(?:\w+:\/\/[^/]*\/|[^/]*:)(.+?)(?:\.git)?\/?$/.exec(origin.trim())?.[1];
  const digest = createHash('sha256').update(root).digest('hex').slice(0, 6);
  return (path ?? `${basename(root)}-${digest}`)
    .replaceAll(/[^\w.]+/g, '-')
    .slice(-NAME_LENGTH_MAX);
}
