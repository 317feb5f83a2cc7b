/** Collects the verdicts and notifications with which the commit graph is compared. */
import type { CellState, RunRecord } from '../../src/core/cell/state/state.ts';
import { valueOf } from '../../src/features/notifications/core/rows.ts';
import type { Notice, Verdict } from '../checkers/automation/changes.ts';
import type { Applied, Checker } from '../checkers/checker.ts';
import type { Cluster } from '../cluster.ts';

/** @param cancelled The request keys of the runs that a person has tried to cancel. */
export function verdictsOf(runs: readonly RunRecord[], cancelled: ReadonlySet<string>): Verdict[] {
  return runs.flatMap(({ spec, phase, cancelCode, requestKey }) => {
    const { event, role, revision } = spec.occasion!.build!;
    if (role === 'problem' || (event !== 'push' && event !== 'pull-request')) return [];
    const isStopped = cancelCode === 'user' && cancelled.has(requestKey);
    const hasPassed = phase === 'succeeded' && role === 'pipeline';
    const isDecided = hasPassed || phase === 'failed' || isStopped;
    return isDecided ? { revision, isRefusal: role === 'approval' } : [];
  });
}

export class Notices implements Checker {
  readonly #cluster: Cluster;
  /** The failures that are left to the summary of a burst. L27 checks that it is sent. */
  readonly #summarised: Notice[] = [];
  /** The number of such failures in each cell. */
  readonly #counts = new Map<string, number>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  applied({ node, cell, command, reply, events, first }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    const count = summarisedFailures(state);
    const hasGrown = count > (this.#counts.get(cell) ?? 0);
    this.#counts.set(cell, count);
    if (!hasGrown) return;
    const revisions = events
      .filter((event) => event.type === 'runFinal')
      .flatMap(({ run }) => state.runs.get(run)?.spec.occasion?.build?.revision ?? []);
    if (command?.type === 'build' && reply?.type === 'skipped') revisions.push(command.revision);
    for (const { ref, commit } of revisions)
      this.#summarised.push({ ref, commit, at: this.#cluster.kernel.now });
  }

  /** A request for approval counts only for as long as it is open. */
  all(runs: readonly RunRecord[]): Notice[] {
    const open = runs.filter(({ finishedAt }) => finishedAt === 0);
    const asking = new Set(open.map(({ spec }) => spec.occasion!.subject.commit));
    const received = this.#cluster.receivers.arrivals.flatMap(({ at, notification }) => {
      if (notification.subject === undefined) return [];
      const { branch, pullRequest, commit } = notification.subject;
      if (notification.event === 'approval' && !asking.has(commit)) return [];
      const ref = pullRequest ? `refs/pull/${pullRequest}/head` : `refs/heads/${branch}`;
      return { ref, commit, at };
    });
    return [...received, ...this.#summarised];
  }
}

function summarisedFailures({ tables }: CellState): number {
  let count = 0;
  for (const [row] of tables.burstSummaries.rows.values())
    count += valueOf('burstSummaries', row!).summary.count;
  return count;
}
