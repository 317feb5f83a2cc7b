/**
 * Checks request deduplication (S21) and that acknowledged runs are never lost.
 *
 * @invariant S21 A cell creates one run for a request key. After a merge, no run continues beside a
 *   duplicate that has succeeded, and the key resolves to a succeeded or else a live run.
 */
import type { RunId } from '../../src/core/lib/ids.ts';
import type { Applied, Checker, NodeView, Report } from './checker.ts';
import { requestsOf } from './observed.ts';

export class RequestChecker implements Checker {
  readonly #report: Report;
  readonly #runs = new Map<string, RunId>();
  /** The runs from other cells, as cell, key and ID. A key may come to resolve to one of them. */
  readonly #imported = new Set<string>();
  /** The run ID that clients received for each request key. */
  readonly promised = new Map<string, RunId>();

  /** The cells that have imported from another one, if only the keys of its removed runs. */
  readonly #importers = new Set<string>();

  constructor(report: Report) {
    this.#report = report;
  }

  applied(applied: Applied): void {
    for (const request of requestsOf(applied)) this.#requested({ ...applied, ...request });
  }

  #requested({ node, cell, command, reply, first, inherited = [] }: Applied): void {
    for (const { requestKey, runId } of inherited)
      this.#imported.add(`${cell} ${requestKey} ${runId}`);
    if (command?.type === 'adopt') this.#importers.add(cell);
    if (!first || command?.type !== 'submit' || reply?.type !== 'run') return;
    // S21: a request key creates only one run.
    const key = `${cell} ${command.requestKey}`;
    const before = this.#runs.get(key);
    if (
      before !== undefined &&
      before !== reply.runId &&
      !this.#imported.has(`${key} ${reply.runId}`)
    )
      this.#report(
        'S21',
        `request ${command.requestKey} created run ${reply.runId} after it had already created run ${before}`,
      );
    // A cell also has the request keys of its predecessors and of cells that merged into it.
    const { former, origins: homes } = node.replica?.state.lineage ?? {};
    const hasOtherKeys =
      (former?.length ?? 0) + (homes?.size ?? 0) > 0 || this.#importers.has(cell);
    const isFromElsewhere = before === undefined && reply.duplicate && hasOtherKeys;
    // The new key of a job with `unique` may get an earlier job. S240 checks which one.
    const isJoined = before === undefined && reply.duplicate && command.spec.unique !== undefined;
    if (!isFromElsewhere && !isJoined && reply.duplicate !== (before !== undefined))
      this.#report(
        'S21',
        `request ${command.requestKey} was reported as ${reply.duplicate ? 'a duplicate but is new' : 'new but is a duplicate'}`,
      );
    this.#runs.set(key, before ?? reply.runId);
  }

  /**
   * Records a reply to a client. Two cells may each create a run for one request; the runs are
   * linked when the cells merge (see src/core/cell/merge/DESIGN.md).
   */
  answered(requestKey: string, runId: RunId): void {
    const before = this.promised.get(requestKey);
    if (before !== undefined && before !== runId && cellOf(before) === cellOf(runId))
      this.#report(
        'S21',
        `a client received run ${runId} for request ${requestKey} after it had received run ${before}`,
      );
    this.promised.set(requestKey, runId);
  }

  /**
   * Final check that no acknowledged run is lost. Each run is looked up only in the cell named in
   * its ID.
   */
  finish(nodes: readonly NodeView[], isRemoved: (runId: RunId) => boolean = () => false): void {
    for (const { replica, name } of nodes) {
      if (replica === undefined) continue;
      const known = new Set([...replica.state.runs.values()].map(({ runId }) => runId));
      const lost = [...this.promised].filter(
        ([, runId]) => runId.endsWith(`-${replica.cell}`) && !known.has(runId) && !isRemoved(runId),
      );
      for (const [key, runId] of lost)
        this.#report(
          'S21',
          `${name} is missing run ${runId}, which was acknowledged to a client for request ${key}`,
        );
    }
  }
}

/** Returns the cell ID, which is the suffix of a run ID. */
function cellOf(runId: RunId): string {
  return runId.slice(runId.indexOf('-') + 1);
}
