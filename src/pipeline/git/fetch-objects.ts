/** Fetches objects by their IDs, also from a server that sends only what its refs point to. */
import { UnadvertisedFailure } from './run-git.ts';

export interface ObjectFetch {
  readonly url: string;
  readonly refspecs: readonly string[];
  /** The number of generations that are needed, or 0 for all. More may be fetched. */
  readonly depth: number;
}

/** The copies are kept apart from branches and tags, so that no run sees them. */
const ALL_REFS = ['+refs/heads/*:refs/served/heads/*', '+refs/tags/*:refs/served/tags/*'];

/**
 * An SSH server that does not accept the variable GIT_PROTOCOL speaks git's first protocol, and
 * refuses older commits. They are then found in the history of its branches and tags.
 * @throws GitFailure
 */
export async function fetchObjects(
  git: (...args: string[]) => Promise<string>,
  { url, refspecs, depth }: ObjectFetch,
): Promise<void> {
  const fetch = (...args: string[]): Promise<string> =>
    git('fetch', '--quiet', '--no-tags', '--prune', '--no-recurse-submodules', ...args);
  try {
    await fetch(...(depth === 0 ? [] : [`--depth=${depth}`]), '--', url, ...refspecs);
  } catch (error) {
    if (!(error instanceof UnadvertisedFailure)) throw error;
    await fetch('--', url, ...ALL_REFS);
    // Without a depth, git does not request objects that it already has.
    await fetch('--', url, ...refspecs);
  }
}
