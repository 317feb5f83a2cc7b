/**
 * Checks concurrency groups. A run is in progress from its first claim until it has ended and,
 * according to the ledger, all its executions have stopped.
 *
 * @invariant S41 At most one run of a `concurrency` group is in progress, counting executions that
 *   are still stopping. A held duplicate is not in progress.
 */
import type { CellEvent, Concurrency } from '../../../src/core/cell/spec/types.ts';
import type { CellId, Fence, RunId, RunNumber, SessionId } from '../../../src/core/lib/ids.ts';
import type { Ledger } from '../../ledger.ts';
import type { Applied, Checker, Report } from '../checker.ts';

interface Told {
  readonly run: RunNumber;
  readonly runId: RunId;
  readonly module: number;
  readonly session: SessionId;
  isSessionClosed?: boolean;
}

interface FollowedCell {
  /** The live runs that belong to a concurrency group. */
  readonly runs: Map<RunNumber, { readonly group: string; readonly runId: RunId; begun: boolean }>;
  /** Executions that were ordered to stop, with their group, by fence. */
  readonly told: Map<Fence, Told & { readonly group: string }>;
}

export class GroupChecker implements Checker {
  readonly #report: Report;
  readonly #ledger: Ledger;
  readonly #cells = new Map<CellId, FollowedCell>();
  /** Number of checked claims of runs that belong to a group. */
  judged = 0;

  constructor(report: Report, ledger: Ledger) {
    this.#report = report;
    this.#ledger = ledger;
  }

  applied({ cell: id, node, events, first, inherited = [] }: Applied): void {
    if (!first) return;
    const cell = this.#cells.get(id) ?? { runs: new Map(), told: new Map() };
    this.#cells.set(id, cell);
    // A held duplicate gives up its place. Its executions still count until they have stopped.
    for (const number of node.replica?.state.held.keys() ?? []) {
      const run = cell.runs.get(number);
      if (run !== undefined) run.begun = false;
    }
    for (const event of events) {
      if (event.type === 'runSubmitted') {
        const spec = node.replica?.state.runs.get(event.run)?.spec;
        if (spec?.concurrency !== undefined) this.#came(cell, event, spec.concurrency);
      } else this.#event(cell, event);
    }
    // Two runs of one group may both be in progress when two cells merge. Only claims after the
    // merge are checked.
    for (const { number, runId, spec, summary } of inherited)
      if (!summary && spec.concurrency !== undefined && !cell.runs.has(number))
        this.#came(cell, { run: number, runId }, spec.concurrency);
  }

  #came(
    { runs }: FollowedCell,
    { run, runId }: { readonly run: RunNumber; readonly runId: RunId },
    { group }: Concurrency,
  ): void {
    runs.set(run, { group: group.toLowerCase(), runId, begun: false });
  }

  #event(cell: FollowedCell, event: CellEvent): void {
    const { runs, told } = cell;
    switch (event.type) {
      case 'module':
        if (event.phase === 'claimed') this.#claimed(cell, event);
        return;
      case 'claimEnded': {
        const run = runs.get(event.run);
        if (run !== undefined && event.why !== 'released')
          told.set(event.fence, { ...event, group: run.group, runId: run.runId });
        return;
      }
      case 'sessionClosed':
        for (const one of told.values())
          if (one.session === event.session) one.isSessionClosed = true;
        return;
      case 'runFinal':
        runs.delete(event.run);
        return;
      default:
    }
  }

  #claimed(
    { runs, told }: FollowedCell,
    { run: number, runId, module }: Extract<CellEvent, { type: 'module' }>,
  ): void {
    const run = runs.get(number);
    if (run === undefined) return;
    this.judged += 1;
    run.begun = true;
    const name = `module ${module} of ${runId}`;
    for (const [other, { group, begun, runId: otherId }] of runs)
      if (other !== number && group === run.group && begun)
        this.#report(
          'S41',
          `${name} was claimed while run ${otherId} of the same group ${group} was in progress`,
        );
    for (const [fence, one] of told) {
      if (one.run === number || one.group !== run.group) continue;
      const records = this.#ledger.under(one.runId, fence);
      if (records.some(({ end }) => end === 'running'))
        this.#report(
          'S41',
          `${name} was claimed while module ${one.module} of run ${one.runId} in the same group ${one.group} was still running`,
          one.isSessionClosed === true ? 'closed-session' : undefined,
        );
      else told.delete(fence);
    }
  }
}
