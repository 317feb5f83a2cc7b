/**
 * Spreads the second copies of a `foreach` list's files over the nodes that will run its items. See
 * src/core/plan/spread/DESIGN.md.
 */
import { isTemporary } from '../../../core/cell/rules/joined-nodes.ts';
import { filesOfParam, submittedBlobs } from '../../../core/cell/spec/files/files.ts';
import type { Requirement } from '../../../core/cell/spec/matching.ts';
import { sessionFits } from '../../../core/cell/state/scheduling/node-capacity.ts';
import { unfinishedLists } from '../../../core/cell/state/requests/uploads.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import type { Cid, NodeId, RunNumber } from '../../../core/lib/ids.ts';
import { totalSize } from '../../../core/lib/total-size.ts';
import { dealStripes, type Spread, type Spreads } from '../../../core/plan/spread/spreads.ts';
import { stripedLists } from '../../../core/plan/spread/stripes.ts';
import type { InventoryRequests } from '../../blobs/inventory-requests.ts';
import { INVENTORY_JOBS_MAX } from '../../blobs/limits.ts';
import { withoutSlow, type RateTo } from '../../blobs/links/slow-nodes.ts';
import { isRoaming } from '../../cluster/roaming.ts';
import { all, run as runFlow, type Flow } from '../../flow.ts';
import { isCopyDeferred } from '../copies/deferred-inputs.ts';

/** How many lists are copied at once. The rest of a node's inventory jobs stay free for audits. */
const COPYING_MAX = INVENTORY_JOBS_MAX / 2;
/** With fewer nodes beside the origin, there is nothing to spread. */
const KEEPERS_MIN = 2;

export interface SpreadCopiesInit {
  readonly state: () => CellState;
  readonly spreads: Spreads;
  readonly inventory: Pick<InventoryRequests, 'canAsk' | 'keepStripes'>;
  /** Returns the slots that a node offers now. */
  readonly slotsOf: (node: NodeId) => number;
  readonly rateTo?: RateTo;
  /** Called when a list of this run is no longer spread, so two nodes must store all of it. */
  readonly abandoned: (run: RunNumber) => void;
}

interface SpreadList {
  readonly run: RunRecord;
  readonly cid: Cid;
  readonly spread: Spread;
}

export class SpreadCopies {
  readonly #init: SpreadCopiesInit;
  #copying = 0;
  #stopped = false;

  constructor(init: SpreadCopiesInit) {
    this.#init = init;
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Whether this class is responsible for the copies of a list's files. */
  covers(run: RunRecord, list: Cid): boolean {
    return this.#init.spreads.ofRun(run)?.has(list) === true;
  }

  /**
   * Chooses the keepers of a run's lists, and copies the lists whose files have all arrived. Call it
   * again when an upload has finished.
   */
  begin(run: RunRecord, origin: NodeId): void {
    const { state, spreads } = this.#init;
    for (const [cid, requirement] of itemLists(state(), run)) {
      const known = spreads.ofRun(run)?.get(cid);
      const spread = known?.origin === origin ? known : this.#choose(run, cid, requirement, origin);
      if (spread === undefined) {
        spreads.delete(run, cid);
        continue;
      }
      spreads.set(run, cid, spread);
      this.#copy({ run, cid, spread }, [origin, ...spread.keepers]);
    }
  }

  /** Replaces the copies that a lost node kept for live runs. Repair does so for finished ones. */
  nodeWent(node: NodeId): void {
    const { state, spreads } = this.#init;
    for (const run of state().runs.values())
      for (const [cid, spread] of spreads.ofRun(run) ?? [])
        this.#replace({ run, cid, spread }, node);
  }

  #choose(run: RunRecord, list: Cid, requirement: Requirement, origin: NodeId): Spread | undefined {
    const { inventory, slotsOf, rateTo } = this.#init;
    const state = this.#init.state();
    const canKeep = (node: NodeId): boolean => inventory.canAsk(node) && !isTemporary(state, node);
    const takesWork = (node: NodeId): boolean =>
      slotsOf(node) > 0 && !state.drained.has(node) && !isRoaming(state, node, undefined);
    if (!state.sessionOfNode.has(origin) || !canKeep(origin)) return undefined;
    const nodes = [...state.sessions.values()]
      .filter((session) => sessionFits(session, requirement))
      .map(({ nodeId }) => nodeId)
      .filter((node) => node !== origin && canKeep(node) && takesWork(node));
    if (nodes.length < KEEPERS_MIN) return undefined;
    const keepers = withoutSlow(nodes, totalSize(submittedBlobs(run.spec)), rateTo);
    const slots = new Map(rankedFor(list, keepers).map((node) => [node, slotsOf(node)]));
    return { origin, keepers: dealStripes(slots) };
  }

  #copy(list: SpreadList, nodes: readonly NodeId[]): void {
    // Until all files have arrived, the client is their second copy.
    if (unfinishedLists(this.#init.state(), list.run).some(({ cid }) => cid === list.cid)) return;
    // The keepers still get their stripes' items, so little is left for repair to copy afterwards.
    if (isCopyDeferred(list.run, list.cid)) return;
    if (this.#copying >= COPYING_MAX) return this.#abandon(list);
    this.#copying++;
    const copies = Array.from(new Set(nodes), (node) => this.#copyTo(list, node));
    runFlow(all(copies), { done: () => void this.#copying-- });
  }

  *#copyTo(list: SpreadList, node: NodeId): Flow {
    const { origin, keepers } = list.spread;
    // The origin is asked too, because the client may have sent some files to another node.
    const stripes = node === origin ? [...keepers.keys()] : stripesOf(list.spread, node);
    const isStored = yield* this.#init.inventory.keepStripes(node, list.cid, stripes, origin);
    if (!isStored) this.#replace(list, node);
  }

  /** Deals the stripes of a node that is lost or cannot store them to the other keepers. */
  #replace(list: SpreadList, node: NodeId): void {
    const { state, spreads } = this.#init;
    const { run, cid, spread } = list;
    const isCurrent = !this.#stopped && spreads.ofRun(run)?.get(cid) === spread;
    if (!isCurrent || state().finished.has(run.number)) return;
    const others = spread.keepers.filter((keeper) => keeper !== node);
    if (node === spread.origin || others.length === 0) return this.#abandon(list);
    const stripes = stripesOf(spread, node);
    if (stripes.length === 0) return;
    for (const [at, stripe] of stripes.entries())
      spread.keepers[stripe] = others[at % others.length]!;
    this.#copy(list, others.slice(0, stripes.length));
  }

  #abandon({ run, cid }: SpreadList): void {
    this.#init.spreads.delete(run, cid);
    this.#init.abandoned(run.number);
  }
}

function stripesOf({ keepers }: Spread, node: NodeId): number[] {
  return [...keepers.keys()].filter((stripe) => keepers[stripe] === node);
}

/** Returns the striped lists that have a `foreach`, each with the requirement of the first one. */
function itemLists(state: CellState, run: RunRecord): Map<Cid, Requirement> {
  const lists = new Map<Cid, Requirement>();
  const striped = stripedLists(run);
  if (striped.size === 0) return lists;
  for (const [index, { foreach }] of run.spec.modules.entries()) {
    if (foreach?.source.type !== 'param') continue;
    const cid = filesOfParam(run.spec.params, foreach.source.param)?.cid;
    if (cid !== undefined && striped.has(cid) && !lists.has(cid))
      lists.set(cid, run.modules[index]!.requirement);
  }
  return lists;
}

/** The order depends on the list and not on the run, so a repeated run finds its copies in place. */
function rankedFor(list: Cid, nodes: readonly NodeId[]): NodeId[] {
  const ranked = nodes.map((node) => ({ node, rank: new Hasher().text(list).text(node).hex() }));
  return ranked.toSorted((a, b) => (a.rank < b.rank ? -1 : 1)).map(({ node }) => node);
}
