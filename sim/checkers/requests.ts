/** Requests: S21, and that what a client was told stays true. */
import { findRun } from '../../src/core/cell/state/accessors.ts';
import { hasGivenWay } from '../../src/core/cell/rules/duplicate-runs.ts';
import type { RunId } from '../../src/core/lib/ids.ts';
import type { Applied, Checker, NodeView, Report } from './checker.ts';

export class RequestChecker implements Checker {
  readonly #report: Report;
  readonly #runs = new Map<string, RunId>();
  /** Runs that clients were told of, by request key. */
  readonly promised = new Map<string, RunId>();

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ node, cell, command, reply, first, events }: Applied): void {
    if (first && command?.type === 'adopt') this.#adopted(node, cell, events);
    if (!first || command?.type !== 'submit' || reply?.type !== 'run') return;
    // S21: one request key, one run.
    const key = `${cell} ${command.requestKey}`;
    const before = this.#runs.get(key);
    if (before !== undefined && before !== reply.runId)
      this.#report(
        'S21',
        `request ${command.requestKey} made run ${reply.runId} after it had made ${before}`,
      );
    // A cell also knows what others were asked that it took in, or that it was before.
    const { former, homes } = node.replica?.state.kin ?? {};
    const isFromElsewhere =
      before === undefined && reply.duplicate && (former?.length ?? 0) + (homes?.size ?? 0) > 0;
    if (!isFromElsewhere && reply.duplicate !== (before !== undefined))
      this.#report(
        'S21',
        `request ${command.requestKey} is called ${reply.duplicate ? 'a duplicate and is none' : 'new and is a duplicate'}`,
      );
    this.#runs.set(key, reply.runId);
  }

  /** The key of a run that was cancelled as a twin leads to the run that goes on, when that one comes. */
  #adopted({ replica }: NodeView, cell: string, events: Applied['events']): void {
    for (const event of events) {
      const run = event.type === 'runAdopted' ? replica?.state.runs.get(event.run) : undefined;
      if (replica === undefined || run === undefined) continue;
      const key = `${cell} ${run.requestKey}`;
      const told = this.#runs.get(key);
      const before = told === undefined ? undefined : findRun(replica.state, told);
      if (before !== undefined && hasGivenWay(replica.state, before))
        this.#runs.set(key, replica.state.requests.get(run.requestKey)?.runId ?? before.runId);
    }
  }

  /** A client got its answer. Two cells may each make a run of a request; they are linked when the cells meet (PROTOCOL §5). */
  answered(requestKey: string, runId: RunId): void {
    const before = this.promised.get(requestKey);
    if (before !== undefined && before !== runId && cellOf(before) === cellOf(runId))
      this.#report(
        'S21',
        `a client was told run ${runId} for request ${requestKey}, and ${before} before`,
      );
    this.promised.set(requestKey, runId);
  }

  /** At the end: nothing acknowledged is lost. A run belongs to the cell that its id names, and to no other. */
  finish(nodes: readonly NodeView[]): void {
    for (const { replica, name } of nodes) {
      if (replica === undefined) continue;
      const known = new Set([...replica.state.runs.values()].map(({ runId }) => runId));
      const lost = [...this.promised].filter(
        ([, runId]) => runId.endsWith(`-${replica.cell}`) && !known.has(runId),
      );
      for (const [key, runId] of lost)
        this.#report(
          'S21',
          `${name} does not know run ${runId}, which a client was told for request ${key}`,
        );
    }
  }
}

/** A run id ends in its cell's. */
function cellOf(runId: RunId): string {
  return runId.slice(runId.indexOf('-') + 1);
}
