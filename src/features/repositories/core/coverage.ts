/**
 * The transitions of a ref's `Coverage`. Its list orders the builds without a clock, so a run that
 * ends late, or the rerun of an old commit, cannot move the verdict back.
 */
import { EARLIER_COMMITS_MAX, type Coverage } from '../../../records/automation/build-queue.ts';

export const NO_COVERAGE: Coverage = { verdict: '', pending: [] };

/** If the list is full, the oldest build's verdict is lost, which at worst causes another run. */
export function withBuild({ verdict, pending }: Coverage, commit: string): Coverage {
  return { verdict, pending: [...new Set([commit, ...pending])].slice(0, EARLIER_COMMITS_MAX) };
}

/** Returns the same object if the commit awaits no verdict. */
export function withVerdict(coverage: Coverage, commit: string): Coverage {
  const position = coverage.pending.indexOf(commit);
  if (position === -1) return coverage;
  return { verdict: commit, pending: coverage.pending.slice(0, position) };
}
