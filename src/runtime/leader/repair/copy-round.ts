/**
 * One pass over the blobs that have a single copy. It tries to make a second copy of each, one
 * batch at a time.
 */
import type { NodeId } from '../../../core/lib/ids.ts';
import type { Spreads } from '../../../core/plan/spread/spreads.ts';
import { INVENTORY_BLOBS_MAX } from '../../../protocol/limits.ts';
import {
  inventoryBlob,
  keyOf,
  type InventoryBlob,
  type NodeInventory,
} from '../../blobs/inventory-requests.ts';
import { AUDIT_SCAN_MAX, AUDIT_PAUSE_MS, REPAIR_BATCH_BYTES } from '../../blobs/limits.ts';
import { slowLast, withoutSlow, type RateTo } from '../../blobs/links/slow-nodes.ts';
import { isWithinRetention } from '../../blobs/quota.ts';
import { rankedNodes, temporaryLast } from '../../blobs/ranked-nodes.ts';
import { all, wait, type Flow } from '../../flow.ts';
import { isCopyDeferred } from '../copies/deferred-inputs.ts';
import { ageOfOwner, type AuditInit } from './audit.ts';
import type { ShortBlob } from './shortfall.ts';

export interface CopyRoundInit extends Pick<
  AuditInit,
  'context' | 'inventory' | 'state' | 'targets' | 'ageOf' | 'shortfall'
> {
  readonly spreads?: Spreads;
  readonly rateTo?: RateTo;
  readonly copied: (blob: ShortBlob) => void;
}

export interface RoundResult {
  /**
   * The number of blobs that still have one copy. `noSpace` counts those that no other node has
   * space for.
   */
  left: number;
  noSpace: number;
}

/** Blobs to copy from one node to another. */
interface Batch {
  readonly target: NodeId;
  readonly source: NodeId;
  readonly blobs: InventoryBlob[];
  bytes: number;
}

export class CopyRound {
  readonly #init: CopyRoundInit;
  /** The last response from each node that participates in this round. */
  readonly #stocks = new Map<NodeId, NodeInventory>();
  readonly #batches = new Map<string, Batch>();
  readonly #result: RoundResult = { left: 0, noSpace: 0 };

  constructor(init: CopyRoundInit) {
    this.#init = init;
  }

  *run(): Flow<RoundResult> {
    const { context, shortfall, targets } = this.#init;
    if (this.#areAllDeferred()) return this.#result;
    yield* all(Array.from(targets(), (node) => this.#ask(node, [], '')));
    let looked = 0;
    for (const blob of shortfall.values()) {
      const batch = blob.offline || this.#isDeferred(blob) ? undefined : this.#add(blob);
      if (batch?.blobs.length === INVENTORY_BLOBS_MAX || (batch?.bytes ?? 0) >= REPAIR_BATCH_BYTES)
        yield* this.#send(batch!);
      if (++looked % AUDIT_SCAN_MAX === 0)
        yield* wait((done) => void context.after(AUDIT_PAUSE_MS, done));
    }
    for (const batch of this.#batches.values()) yield* this.#send(batch);
    return this.#result;
  }

  #areAllDeferred(): boolean {
    for (const blob of this.#init.shortfall.values()) if (!this.#isDeferred(blob)) return false;
    return true;
  }

  /** A copy is not put off if another run needs the blob too, or if its holder is leaving. */
  #isDeferred({ run, cid, shared, holder }: ShortBlob): boolean {
    const record = this.#init.state().runs.get(run);
    if (record === undefined || shared || !this.#init.targets().has(holder)) return false;
    return isCopyDeferred(record, cid);
  }

  /**
   * Adds a blob to the batch for its target node. Returns the batch, or undefined if no node can
   * store the blob.
   */
  #add(blob: ShortBlob): Batch | undefined {
    const { state, targets } = this.#init;
    const { size, holder: source } = blob;
    const ageMs = blob.isLasting ? 0 : ageOfOwner(this.#init, blob.run);
    if (ageMs === undefined || !state().sessionOfNode.has(source)) return undefined;
    const others = [...this.#stocks].filter(([node]) => node !== source && targets().has(node));
    const keeping = others.filter(([, { retentionMs }]) => isWithinRetention(ageMs, retentionMs));
    const able = keeping
      .filter(([, { spareBytes }]) => spareBytes >= Math.max(1, size))
      .map(([node]) => node);
    if (able.length === 0) {
      this.#result.left++;
      if (keeping.length > 0) this.#result.noSpace++;
      return undefined;
    }
    if (able.every((node) => blob.failed?.includes(node) === true)) blob.failed = [];
    const untried = able.filter((node) => blob.failed?.includes(node) !== true);
    const target = this.#targetFor(blob, untried);
    const batch = this.#batches.get(`${target} ${source}`) ?? {
      target,
      source,
      blobs: [],
      bytes: 0,
    };
    this.#batches.set(`${target} ${source}`, batch);
    batch.blobs.push(inventoryBlob(blob, size, ageMs));
    batch.bytes += size;
    return batch;
  }

  /** Prefers the keeper of a stripe, which is probably fetching it already, unless it is slow. */
  #targetFor({ run, module, cid, stripe, size }: ShortBlob, nodes: readonly NodeId[]): NodeId {
    const { rateTo } = this.#init;
    const state = this.#init.state();
    const record = state.runs.get(run);
    const spread = record && this.#init.spreads?.ofRun(record)?.get(cid);
    const keeper = stripe === undefined ? undefined : spread?.keepers[stripe];
    if (keeper !== undefined && withoutSlow(nodes, size, rateTo).includes(keeper)) return keeper;
    return temporaryLast(state, slowLast(rankedNodes(nodes, run, module), size, rateTo))[0]!;
  }

  *#send({ target, source, blobs }: Batch): Flow {
    const { context, shortfall, targets, copied } = this.#init;
    this.#batches.delete(`${target} ${source}`);
    const canSend = this.#stocks.has(target) && context.isConnected(source);
    const stock = canSend ? yield* this.#ask(target, blobs, source) : undefined;
    for (const ref of blobs) {
      const blob = shortfall.get(ref);
      if (blob === undefined) continue;
      // The target may have begun to leave during the transfer.
      if (stock?.has.has(keyOf(ref)) === true && targets().has(target)) copied(blob);
      else {
        blob.failed = [...(blob.failed ?? []), target];
        this.#result.left++;
      }
    }
  }

  /**
   * Sends an inventory request. A node that does not respond is excluded from the rest of the
   * round.
   */
  *#ask(
    node: NodeId,
    blobs: readonly InventoryBlob[],
    source: NodeId | '',
  ): Flow<NodeInventory | undefined> {
    const stock = yield* this.#init.inventory.ask(node, blobs, source);
    if (stock === undefined) this.#stocks.delete(node);
    else this.#stocks.set(node, stock);
    return stock;
  }
}
