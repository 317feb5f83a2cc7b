/**
 * Decides which chunk of a blob to ask of which node. It sends no messages.
 *
 * Nodes that have only a part are asked first. Nodes that have all of it are asked for the chunks
 * that fewest others have. So when five nodes fetch a blob at once, it leaves its origin about
 * once, and they give each other the rest.
 */
import type { NodeId } from '../../../core/lib/ids.ts';
import { CHUNKS_PER_HOLDER, TAKEN_MS } from '../limits.ts';
import { ChunkSet } from './chunk-set.ts';

export interface Holder {
  readonly node: NodeId;
  /** The chunks that the node has; null = all. */
  chunks: ChunkSet | null;
  /** How many answers of the node are under way. */
  underWay: number;
  /** The node is not asked before this time (monotonic ms), since it was busy or too slow. */
  restUntil: number;
  /** Speed of its answers, bytes a ms, smoothed; 0 = not measured yet. */
  speed: number;
}

/** What a node said of its chunks before their number was known here. */
export interface Said {
  readonly size: number;
  /** A bit for each chunk that the node has; null = all of them. */
  readonly chunks: Uint8Array | null;
}

export interface Pick {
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
  /** For each chunk, how many of the nodes with only a part have it. */
  readonly #partial: Uint16Array;
  /**
   * Chunks that are left to other nodes for a while, which are getting them from a node that has
   * all; until when (monotonic ms).
   */
  readonly #taken = new Map<number, { readonly node: NodeId; readonly until: number }>();
  readonly #chance: () => number;
  /**
   * Where the search for a chunk begins. It is drawn anew each time, so that nodes that search at
   * the same time find different chunks.
   */
  #start = 0;

  /** @param chance gives a number in [0, 1). */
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

  /** Takes in which chunks a node has. @param chunks null = all of them. */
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
   * Another node is getting this chunk from a node that has all of them. Soon it can be had there.
   */
  taken(node: NodeId, chunk: number, now: number): void {
    if (chunk < this.chunkCount) this.#taken.set(chunk, { node, until: now + TAKEN_MS });
  }

  /**
   * The node has nothing any more, or is not connected. The caller gives back the chunks that it
   * was asked for.
   */
  lost(node: NodeId): void {
    for (const [chunk, taken] of this.#taken) if (taken.node === node) this.#taken.delete(chunk);
    const holder = this.holders.get(node);
    if (holder === undefined) return;
    this.#count(holder.chunks, -1);
    this.holders.delete(node);
  }

  /**
   * Chooses what to ask for next. The caller confirms it with `asked`.
   * @param shared whether other nodes fetch the blob, too. Then a node that has all of it is asked
   * for one chunk at a time, so that fewer nodes choose the same chunks.
   */
  next(now: number, shared: boolean): Pick | undefined {
    this.#start = Math.floor(this.#chance() * this.chunkCount);
    let best: Pick | undefined;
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

  asked({ node, chunk }: Pick): void {
    this.#states[chunk] = ASKED;
    this.holders.get(node)!.underWay++;
  }

  /** An answer of this node has ended, well or not. */
  answered(node: NodeId): void {
    const holder = this.holders.get(node);
    if (holder !== undefined && holder.underWay > 0) holder.underWay--;
  }

  /** @param speed speed of its last answer, bytes a ms. */
  measured(node: NodeId, speed: number): void {
    const holder = this.holders.get(node);
    if (holder !== undefined)
      holder.speed = holder.speed === 0 ? speed : 0.7 * holder.speed + 0.3 * speed;
  }

  /** The chunk did not come, and has to be asked for again. */
  missing(chunk: number): void {
    if (this.#states[chunk] === ASKED) this.#states[chunk] = MISSING;
  }

  /** The chunk is here, checked and stored. */
  here(chunk: number): void {
    this.#states[chunk] = HERE;
    this.have.add(chunk);
  }

  /**
   * A chunk from this node was damaged. It is not asked for it again, even if it has all others.
   */
  damaged(node: NodeId, chunk: number): void {
    const holder = this.holders.get(node);
    if (holder === undefined) return;
    const left = new ChunkSet(this.chunkCount);
    for (let i = 0; i < this.chunkCount; i++)
      if (i !== chunk && (holder.chunks === null || holder.chunks.has(i))) left.add(i);
    this.holds(node, left);
  }

  /** Whether any node has a chunk that is missing here. */
  get hopeful(): boolean {
    for (const holder of this.holders.values())
      if (holder.underWay > 0 || this.#chunkFor(holder, Infinity) !== undefined) return true;
    return false;
  }

  /**
   * Finds the rarest chunk, from the present starting point on. A node that has all chunks is not
   * asked for one that another node is about to have.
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
 * Orders nodes: those with only a part first, then those with the fewest answers under way, then
 * the fastest.
 */
function rankOf({ chunks, underWay, speed }: Holder): number {
  return (chunks === null ? 0 : 1000) - underWay * 10 + Math.min(9, speed / 1_000_000);
}
