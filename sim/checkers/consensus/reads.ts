/**
 * Checks S23 at the Raft level: a confirmed read index is at least the commit index that any node
 * had reached when the read was requested. The read therefore sees every earlier write.
 * (sim/history checks S23 from the clients' side.)
 *
 * @invariant S23 Client operations are linearizable within one cell, except reads on a cut-off
 *   node. Client histories are not checked with `--parting`, or if the search reaches its limit.
 */
import type { CellId, LogIndex, NodeId } from '../../../src/core/lib/ids.ts';
import type { Checker, NodeView, Report } from '../checker.ts';
import type { Logs } from './logs.ts';

export class ReadChecker implements Checker {
  readonly #report: Report;
  readonly #logs: Logs;
  readonly #asked = new Map<NodeId, Map<number, LogIndex>>();
  readonly #boots = new Map<NodeId, number>();
  /** Number of confirmed reads. */
  confirmed = 0;

  constructor(report: Report, logs: Logs) {
    this.#report = report;
    this.#logs = logs;
  }

  readAsked(node: NodeView, cell: CellId, id: number): void {
    if (this.#boots.get(node.id) !== node.boot) {
      this.#boots.set(node.id, node.boot);
      this.#asked.set(node.id, new Map());
    }
    this.#asked.get(node.id)?.set(id, this.#logs.history(cell).commitIndex);
  }

  readEnded(node: NodeView, _cell: CellId, id: number, index: LogIndex | undefined): void {
    const asked = this.#asked.get(node.id);
    const committed = asked?.get(id);
    asked?.delete(id);
    if (index === undefined || committed === undefined) return;
    this.confirmed += 1;
    if (index < committed)
      this.#report(
        'S23',
        `${node.name} confirmed a read at index ${index} although ${committed} entries were committed before the read was requested`,
      );
  }
}
