/**
 * Decides which chunk of a blob to request from which node. It sends no messages.
 *
 * Nodes with a partial copy are preferred, and nodes with a full copy are asked for the rarest
 * chunks. So when five nodes fetch a blob at once, its origin sends it about once and they exchange
 * the rest.
 */
import type { NodeId } from '../../../core/lib/ids.ts';
import { CHUNKS_PER_HOLDER, TAKEN_MS } from '../limits.ts';
import { ChunkSet } from './chunk-set.ts';

export interface Holder {
  readonly node: NodeId;
  /** The chunks that the node has; null means all. */
  chunks: ChunkSet | null;
  /** The number of requests in flight to the node. */
  underWay: number;
  /** The node was busy or too slow, and gets no requests before this time (monotonic ms). */
  restUntil: number;
  /** The node's smoothed transfer rate in bytes per millisecond; 0 until measured. */
  speed: number;
}

/** A node's advertised chunks, kept in raw form because the chunk count may not be known yet. */
export interface AdvertisedChunks {
  readonly size: number;
  /** One bit for each chunk that the node has; null means all. */
  readonly chunks: Uint8Array | null;
}

export interface ChunkChoice {
  readonly node: NodeId;
  readonly chunk: number;
}

const MISSING = 0;
const ASKED = 1;
const HERE = 2;

export class FetchPlan {
  readonly chunkCount: number;
  readonly holders = new Map<NodeId, Holder>();
  readonly have: ChunkSet;
  readonly #states: Uint8Array;
  /** For each chunk, the number of nodes with a partial copy that have it. */
  readonly #partial: Uint16Array;
  /**
   * Chunks that another peer is currently fetching from a node with the complete blob. Until
   * `until` (monotonic ms), this node avoids requesting them from nodes with the complete blob.
   */
  readonly #taken = new Map<number, { readonly node: NodeId; readonly until: number }>();
  readonly #chance: () => number;
  /**
   * The chunk at which the search starts. It is chosen randomly each time, so that nodes fetching
   * concurrently pick different chunks.
   */
  #start = 0;

  /** @param chance A source of random numbers in [0, 1). */
  constructor(chunkCount: number, chance: () => number) {
    this.chunkCount = chunkCount;
    this.have = new ChunkSet(chunkCount);
    this.#states = new Uint8Array(chunkCount);
    this.#partial = new Uint16Array(chunkCount);
    this.#chance = chance;
  }

  get complete(): boolean {
    return this.have.isFull;
  }

  /**
   * Records which chunks a node has.
   * @param chunks Null means all.
   */
  holds(node: NodeId, chunks: ChunkSet | null): void {
    const holder = this.holders.get(node);
    if (holder === undefined)
      this.holders.set(node, { node, chunks, underWay: 0, restUntil: 0, speed: 0 });
    else {
      this.#count(holder.chunks, -1);
      holder.chunks = chunks;
    }
    this.#count(chunks, 1);
  }

  gained(node: NodeId, chunk: number): void {
    const holder = this.holders.get(node);
    if (holder === undefined) {
      const chunks = new ChunkSet(this.chunkCount);
      chunks.add(chunk);
      this.holds(node, chunks);
    } else if (holder.chunks !== null && chunk < this.chunkCount && !holder.chunks.has(chunk)) {
      holder.chunks.add(chunk);
      this.#partial[chunk]!++;
    }
  }

  /**
   * Records that `node` is fetching this chunk from a node with a full copy, and will soon be able
   * to serve it.
   */
  taken(node: NodeId, chunk: number, now: number): void {
    if (chunk < this.chunkCount) this.#taken.set(chunk, { node, until: now + TAKEN_MS });
  }

  /**
   * Removes a node that disconnected or no longer has the blob. The caller must release the chunks
   * requested from it.
   */
  lost(node: NodeId): void {
    for (const [chunk, taken] of this.#taken) if (taken.node === node) this.#taken.delete(chunk);
    const holder = this.holders.get(node);
    if (holder === undefined) return;
    this.#count(holder.chunks, -1);
    this.holders.delete(node);
  }

  /**
   * Chooses the next chunk and node to request. The caller confirms the choice with `asked`.
   * @param shared Whether other nodes are fetching the blob too. If so, only one request at a time
   * goes to each node with a full copy, so that the fetching nodes rarely pick the same chunks.
   */
  next(now: number, shared: boolean): ChunkChoice | undefined {
    this.#start = Math.floor(this.#chance() * this.chunkCount);
    let best: ChunkChoice | undefined;
    let bestRank = -Infinity;
    for (const holder of this.holders.values()) {
      if (
        holder.underWay >= (shared && holder.chunks === null ? 1 : CHUNKS_PER_HOLDER) ||
        holder.restUntil > now
      )
        continue;
      const rank = rankOf(holder);
      if (rank <= bestRank) continue;
      const chunk = this.#chunkFor(holder, now);
      if (chunk === undefined) continue;
      best = { node: holder.node, chunk };
      bestRank = rank;
    }
    return best;
  }

  asked({ node, chunk }: ChunkChoice): void {
    this.#states[chunk] = ASKED;
    this.holders.get(node)!.underWay++;
  }

  /** Records that a request to this node has ended, successfully or not. */
  answered(node: NodeId): void {
    const holder = this.holders.get(node);
    if (holder !== undefined && holder.underWay > 0) holder.underWay--;
  }

  /**
   * Updates a node's average transfer rate.
   * @param speed The rate of the node's last response, in bytes per millisecond.
   */
  measured(node: NodeId, speed: number): void {
    const holder = this.holders.get(node);
    if (holder !== undefined)
      holder.speed = holder.speed === 0 ? speed : 0.7 * holder.speed + 0.3 * speed;
  }

  /** Marks a requested chunk as not received, so that it is requested again. */
  missing(chunk: number): void {
    if (this.#states[chunk] === ASKED) this.#states[chunk] = MISSING;
  }

  /** Marks a chunk as verified and stored. */
  here(chunk: number): void {
    this.#states[chunk] = HERE;
    this.have.add(chunk);
  }

  /**
   * Records that the node sent a corrupt chunk. The node is no longer asked for that chunk, but may
   * still be asked for other chunks.
   */
  damaged(node: NodeId, chunk: number): void {
    const holder = this.holders.get(node);
    if (holder === undefined) return;
    const left = new ChunkSet(this.chunkCount);
    for (let i = 0; i < this.chunkCount; i++)
      if (i !== chunk && (holder.chunks === null || holder.chunks.has(i))) left.add(i);
    this.holds(node, left);
  }

  /** Whether any node has a chunk that is still missing locally. */
  get hopeful(): boolean {
    for (const holder of this.holders.values())
      if (holder.underWay > 0 || this.#chunkFor(holder, Infinity) !== undefined) return true;
    return false;
  }

  /**
   * Returns the rarest missing chunk that this holder can supply, searching from `#start`. If the
   * holder has a full copy, chunks that another peer is already fetching are skipped.
   */
  #chunkFor(holder: Holder, now: number): number | undefined {
    let best: number | undefined;
    let rarest = Infinity;
    for (let i = 0; i < this.chunkCount; i++) {
      const chunk = (this.#start + i) % this.chunkCount;
      if (
        this.#states[chunk] !== MISSING ||
        (holder.chunks === null
          ? (this.#taken.get(chunk)?.until ?? 0) > now
          : !holder.chunks.has(chunk))
      )
        continue;
      const others = this.#partial[chunk]!;
      if (others >= rarest) continue;
      best = chunk;
      rarest = others;
      if (others === 0) break;
    }
    return best;
  }

  #count(chunks: ChunkSet | null, by: 1 | -1): void {
    if (chunks === null) return;
    for (let i = 0; i < this.chunkCount; i++) if (chunks.has(i)) this.#partial[i]! += by;
  }
}

/**
 * Ranks a node: partial copies first, then the fewest requests in flight, then the highest speed.
 */
function rankOf({ chunks, underWay, speed }: Holder): number {
  return (chunks === null ? 0 : 1000) - underWay * 10 + Math.min(9, speed / 1_000_000);
}
