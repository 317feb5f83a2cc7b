/**
 * Checks execution during partitions. S42: one side of a partition claims neither work that it left
 * to the other side nor an exclusive module that the other side could claim. S43: an effectful
 * module does not start again after a cell with no diverged cells has recorded its success.
 */
import { hasExclusiveDivergedCell } from '../../src/core/cell/state/remote-executions.ts';
import { moduleName, specOf } from '../../src/core/cell/state/accessors.ts';
import { originsOf } from '../../src/core/cell/state/lineage.ts';
import { isExclusive } from '../../src/core/cell/spec/policy.ts';
import { runIdOf } from '../../src/core/cell/spec/run-id.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../src/core/cell/state/state.ts';
import type { Fence } from '../../src/core/lib/ids.ts';
import type { Ledger } from '../ledger.ts';
import type { Applied, Checker, NodeView, Report } from './checker.ts';

export class PartitionChecker implements Checker {
  readonly #report: Report;
  readonly #ledger: Ledger;
  /** Fences already checked, such as those of claims made before the partition. */
  readonly #known = new Set<Fence>();
  /** Nodes that an operator confirmed to be off, each with its boot number at that time. */
  readonly #vouched = new Map<NodeView, number>();

  constructor(report: Report, ledger: Ledger) {
    this.#report = report;
    this.#ledger = ledger;
    ledger.onRepeat = ({ name, runId, node }) => {
      // A repeat is allowed once an operator has confirmed that a node is off, because that node
      // may hold the only record of the success.
      if (this.#vouched.size === 0)
        report(
          'S43',
          `effectful module ${name} of ${runId} started on ${node} after it had already succeeded`,
        );
    };
  }

  vouchedFor(node: NodeView): void {
    if (!this.#vouched.has(node)) this.#vouched.set(node, node.boot);
  }

  /**
   * Whether a node that was confirmed to be off has restarted. From then on, exclusive modules may
   * overlap.
   */
  get hasConfirmedOffNodeRestarted(): boolean {
    for (const [node, boot] of this.#vouched) if (node.boot > boot) return true;
    return false;
  }

  applied({ node, cell, command, events, first, inherited = [] }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    const before = state.lineage.former.at(-1);
    if (before !== undefined) this.#ledger.descends(cell, before.id);
    for (const run of inherited) this.#learnName(state, run);
    for (const event of events) {
      if (event.type !== 'module') continue;
      const module = state.runs.get(event.run)?.modules[event.module];
      if (module === undefined) continue;
      this.#learnName(state, module.run);
      // Ignore a success during a partition, because the other side cannot see it and treats the
      // module as lost.
      if (event.phase === 'succeeded' && !hasExclusiveDivergedCell(state))
        this.#ledger.succeeded({ runId: event.runId, name: moduleName(module) });
      if (event.phase === 'claimed' && command?.type === 'claimBatch')
        this.#claimed(state, module, event.fence);
    }
  }

  #learnName(state: CellState, { runId, number, requestKey }: RunRecord): void {
    if (this.#ledger.knows(runId)) return;
    const ids = originsOf(state, number).map((home) => runIdOf(home.cell, home.number));
    this.#ledger.learn(ids, requestKey);
  }

  #claimed({ lineage }: CellState, module: ModuleRecord, fence: Fence): void {
    const { run, index } = module;
    if (!run.shared || this.#known.has(fence)) return;
    this.#known.add(fence);
    const rivals = [...lineage.divergedCells.values()];
    const isLeft = rivals.some(({ yields, after }) => yields && run.number > after);
    const isOnly = isExclusive(specOf(module)) && rivals.some(({ exclusive }) => exclusive);
    if (isLeft || isOnly)
      this.#report(
        'S42',
        `module ${index} of ${run.runId} was claimed although diverged cell ${rivals.map(({ cell }) => cell.slice(0, 8)).join()} may run it`,
      );
  }
}
