/**
 * Checks the modules with `foreach: nodes` (S145, S146).
 *
 * @invariant S145 An item of `foreach: nodes` starts only on its own node.
 * @invariant S146 Each matching node completes its item once, or the item fails, is skipped or
 *   waits as `offline` says. Reruns are not checked.
 */
import { producersOf } from '../../../src/core/cell/state/foreach.ts';
import type { CellState, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import type { Applied, Checker, Report } from '../checker.ts';

/**
 * S145: an item starts only on the node that it is named after.
 * @param node The name of the node that starts the execution. Simulated nodes have unique names.
 */
export function checkPinned(report: Report, { spec, item }: Execution, node: string): void {
  if (spec.foreach?.source.type === 'nodes' && item?.value !== node)
    report('S145', `the item ${JSON.stringify(item?.value)} of ${spec.name} started on ${node}`);
}

/**
 * S146: every matching node of the cell is listed. If the module succeeds, each of them has run its
 * item or is named in a warning. The checker assumes that labels never change and alone decide a
 * match, and that the name of a module with `offline: skip` ends in `skip`.
 */
export class EveryNodeChecker implements Checker {
  readonly #report: Report;
  readonly #labelsOfNodes = new Map<string, readonly string[]>();
  /** The labels that each module requires, by request key and position. Finished runs drop them. */
  readonly #required = new Map<string, readonly string[]>();

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ node, command, events, first, inherited }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    if (command?.type === 'sessionOpen')
      this.#labelsOfNodes.set(command.node, Object.keys(command.capabilities.labels));
    for (const event of events) {
      const run = 'run' in event ? state.runs.get(event.run) : undefined;
      // A rerun and a merge take over a list that was made earlier.
      if (run === undefined || run.rerunOf !== 0) continue;
      if (event.type === 'expanded' && inherited === undefined)
        this.#listed(state, run, event.module);
      if (event.type === 'runFinal') for (const at of run.expansions.keys()) this.#ended(run, at);
    }
  }

  #listed(state: CellState, run: RunRecord, at: number): void {
    const { nodes } = run.expansions.get(at) ?? {};
    if (nodes === undefined || run.summary) return;
    const { name, requires } = run.spec.modules[at]!;
    this.#required.set(`${run.requestKey} ${at}`, requires.labels);
    for (const node of [...state.sessionOfNode.keys(), ...state.tables.nodes.rows.keys()])
      if (this.#matches(node, requires.labels) && !nodes.some(({ nodeId }) => nodeId === node))
        this.#report('S146', `${name} of ${run.runId} has no item for ${node}`);
  }

  #ended(run: RunRecord, at: number): void {
    const labels = this.#required.get(`${run.requestKey} ${at}`);
    const { nodes } = run.expansions.get(at)!;
    const { phase, note } = run.modules[at]!;
    if (labels === undefined || nodes === undefined || phase !== 'succeeded') return;
    const { name } = run.spec.modules[at]!;
    for (const item of producersOf(run, at)) {
      const node = nodes[item.item]!;
      const hasRun = item.phase === 'succeeded' && item.nodeId === node.nodeId;
      const isNamed = item.phase === 'skipped' && name.endsWith('skip') && note.includes(node.name);
      if (!hasRun && !isNamed && this.#matches(node.nodeId, labels))
        this.#report('S146', `${name} of ${run.runId} succeeded without ${node.name}`);
    }
  }

  #matches(node: string, labels: readonly string[]): boolean {
    return labels.every((label) => this.#labelsOfNodes.get(node)?.includes(label));
  }
}
