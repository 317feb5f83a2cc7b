/**
 * Remembers which nodes the leader has chosen for the copies of each spread list. This is only a
 * hint and is not in the log. Copies are counted by asking the nodes.
 */
import { STRIPES } from '../../cell/spec/limits.ts';
import { listedFile } from '../../cell/state/foreach.ts';
import type { ModuleRecord, RunRecord } from '../../cell/state/state.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import type { Cid, NodeId } from '../../lib/ids.ts';
import { stripeAt } from './stripes.ts';

export interface Spread {
  /** The node that received the files, which keeps the first copy of all of them. */
  readonly origin: NodeId;
  /** The node that keeps the second copy of each stripe. */
  readonly keepers: NodeId[];
}

export class Spreads {
  private readonly runs = new WeakMap<RunRecord, Map<Cid, Spread>>();

  ofRun(run: RunRecord): ReadonlyMap<Cid, Spread> | undefined {
    return this.runs.get(run);
  }

  /** Returns the spread of the submitted list that contains an item's file. */
  ofItem(module: ModuleRecord): Spread | undefined {
    const lists = module.item === -1 ? undefined : this.runs.get(module.run);
    if (lists === undefined) return undefined;
    const file = listedFile(module);
    return file === undefined || file.producer !== undefined
      ? undefined
      : lists.get(file.files.cid);
  }

  set(run: RunRecord, list: Cid, spread: Spread): void {
    getOrCreate(this.runs, run, () => new Map<Cid, Spread>()).set(list, spread);
  }

  delete(run: RunRecord, list: Cid): void {
    this.runs.get(run)?.delete(list);
  }
}

/** Returns the node that keeps the second copy of an item's file. */
export function keeperOf({ keepers }: Spread, { item }: ModuleRecord): NodeId {
  return keepers[stripeAt(item)]!;
}

/**
 * Returns a keeper for each stripe. Nodes take turns, in proportion to their slots.
 * @param slots The slots of at least one node. Earlier nodes win ties.
 */
export function dealStripes(slots: ReadonlyMap<NodeId, number>): NodeId[] {
  const dealt = new Map<NodeId, number>();
  const loadOf = (node: NodeId): number => ((dealt.get(node) ?? 0) + 0.5) / slots.get(node)!;
  const nodes = [...slots.keys()];
  const keepers: NodeId[] = [];
  while (keepers.length < STRIPES) {
    const keeper = nodes.reduce((best, node) => (loadOf(node) < loadOf(best) ? node : best));
    dealt.set(keeper, (dealt.get(keeper) ?? 0) + 1);
    keepers.push(keeper);
  }
  return keepers;
}
