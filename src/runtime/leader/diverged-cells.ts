/**
 * Decides when to stop waiting for a diverged cell, which may be running the same modules as this
 * cell (`core/cell/rules/partitions/diverged-cells.ts`). Once a diverged cell can no longer elect a leader,
 * its executions last at most until their leases end. That time is counted from when this leader
 * noticed.
 */
import { isSilent } from '../../core/cell/rules/partitions/diverged-cells.ts';
import type { DivergedCell } from '../../core/cell/state/lineage/lineage-state.ts';
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import type { Duty, Holds } from './duties/duty.ts';
import { cellNeedsLease, fenceWaitMs } from '../fencing/fence-wait.ts';

/** The interval between runs of the fence command for the same node. */
const FENCE_AGAIN_MS = 60_000;

export class DivergedCells implements Duty {
  /** It has no holds, because it only ends waits. A rehearsal has no fence command. */
  readonly holds: Holds = {};
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #silentSince = new Map<CellId, number>();
  /** When the fence command was last run for each node. */
  readonly #fencedAt = new Map<NodeId, number>();
  #stopped = false;

  constructor(context: NodeContext, replica: Replica) {
    this.#context = context;
    this.#replica = replica;
  }

  stop(): void {
    this.#stopped = true;
  }

  tick(now: number): void {
    const { divergedCells: rivals } = this.#replica.state.lineage;
    for (const cell of this.#silentSince.keys()) {
      const rival = rivals.get(cell);
      if (rival === undefined || !isSilent(rival)) this.#silentSince.delete(cell);
    }
    for (const rival of rivals.values())
      if (isSilent(rival)) this.#end(rival, now);
      else if (rival.exclusive) for (const node of rival.absent) this.#fence(node, now);
  }

  #end(rival: DivergedCell, now: number): void {
    const { cell } = rival;
    const { state } = this.#replica;
    const since = this.#silentSince.get(cell) ?? now;
    this.#silentSince.set(cell, since);
    const mayLive =
      now - since < this.#context.timing.sessionTtlMs ||
      (now - since < fenceWaitMs(this.#context, state) && cellNeedsLease(state, rival));
    if (mayLive && !mutant(this.#context.init, 'rival-gone-early')) return;
    this.#silentSince.set(cell, now);
    const write = this.#context.newWriteId();
    this.#replica.propose({ type: 'rival', now: this.#replica.stamp(), cell, to: 'gone', write });
  }

  #fence(nodeId: NodeId, now: number): void {
    const { ensureOff, transport } = this.#context.ports;
    const before = this.#fencedAt.get(nodeId) ?? -Infinity;
    if (ensureOff === undefined || now - before < FENCE_AGAIN_MS) return;
    // A connected node needs no fencing, because it will join this cell by itself.
    if (transport.isConnected(nodeId)) return;
    this.#fencedAt.set(nodeId, now);
    const name = this.#replica.state.nodeNames.get(nodeId) ?? nodeId;
    ensureOff({ nodeId, name, addresses: transport.addressesOf(nodeId) }, ({ isOff, said }) => {
      if (this.#stopped || this.#context.stopped) return;
      this.#context.note(
        isOff ? 'info' : 'warn',
        isOff ? 'node-fenced' : 'node-not-fenced',
        `the fence command ${isOff ? 'confirmed' : 'could not confirm'} that ${name} is off${said === '' ? '' : `: ${said}`}`,
        { node: nodeId },
      );
      if (!isOff) return;
      const by = 'the fence command';
      const write = this.#context.newWriteId();
      this.#replica.propose({ type: 'vouch', now: this.#replica.stamp(), node: nodeId, by, write });
    });
  }
}
