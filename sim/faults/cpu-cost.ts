/** What work costs on a slow CPU. */
import type { CellEvent } from '../../src/core/cell/spec/types.ts';
import type { Probe } from '../../src/runtime/init.ts';
import type { Process } from '../kernel/kernel.ts';
import type { SimNode } from '../sim-node.ts';

const COSTLY_EVENTS: ReadonlySet<CellEvent['type']> = new Set([
  'runSubmitted',
  'runFinal',
  'jobStored',
]);

/** Returns a probe that also charges the node's process for each entry that it applies. */
export function withCpuCost(probe: Probe, node: SimNode, process: Process): Probe {
  return {
    ...probe,
    applied: (id, cell, entry, command, reply, events) => {
      probe.applied?.(id, cell, entry, command, reply, events);
      if (node.entryCostMs === 0) return;
      const costly = events.filter(({ type }) => COSTLY_EVENTS.has(type));
      process.spend((1 + costly.length) * node.entryCostMs);
    },
  };
}
