/**
 * Queues the responses for one peer. Blobs are served round-robin, so a small one does not wait for
 * a large one. Responses for the same blob are sent in sequence, so a node that requested two
 * chunks can store the first while the second arrives.
 */

export interface QueuedResponse {
  readonly id: number;
  /** The round-robin key, usually the blob's CID. Responses with the same key share one turn. */
  readonly turn: string;
}

export class ResponseQueue<T extends QueuedResponse> {
  /**
   * The queued responses, grouped by blob. The map's order is the order in which the blobs are
   * served.
   */
  readonly #blobs = new Map<string, T[]>();
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** Appends a response to its blob's queue. */
  add(answer: T): void {
    const list = this.#blobs.get(answer.turn);
    if (list === undefined) this.#blobs.set(answer.turn, [answer]);
    else list.push(answer);
    this.#count++;
  }

  /** Requeues a partly sent response, and moves its blob to the end of the rotation. */
  putBack(answer: T): void {
    const list = this.#blobs.get(answer.turn) ?? [];
    list.unshift(answer);
    this.#blobs.delete(answer.turn);
    this.#blobs.set(answer.turn, list);
    this.#count++;
  }

  first(): T | undefined {
    for (const [answer] of this.#blobs.values()) return answer;
    return undefined;
  }

  /**
   * Removes and returns the first response of the next blob. That blob's other responses wait until
   * this one is put back or all other blobs have had a turn.
   */
  take(): T | undefined {
    for (const [turn, list] of this.#blobs) {
      const answer = list.shift();
      this.#blobs.delete(turn);
      if (list.length > 0) this.#blobs.set(turn, list);
      this.#count--;
      return answer;
    }
    return undefined;
  }

  remove(id: number): void {
    for (const [turn, list] of this.#blobs) {
      const at = list.findIndex((answer) => answer.id === id);
      if (at < 0) continue;
      list.splice(at, 1);
      if (list.length === 0) this.#blobs.delete(turn);
      this.#count--;
      return;
    }
  }
}
