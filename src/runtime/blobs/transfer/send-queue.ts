/**
 * Answers that wait to be sent to one peer. Blobs take turns, so that a small one does not wait for
 * a large one. Answers about the same blob are finished one after the other, so that a node that
 * asked for two chunks can store one while the other comes.
 */

export interface Turn {
  readonly id: number;
  /** Answers with the same word take one turn together: mostly the blob. */
  readonly turn: string;
}

export class Turns<T extends Turn> {
  /** The answers of each blob, in their order. The blob whose turn it is comes first. */
  readonly #blobs = new Map<string, T[]>();
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** Adds an answer behind the others about its blob. */
  add(answer: T): void {
    const list = this.#blobs.get(answer.turn);
    if (list === undefined) this.#blobs.set(answer.turn, [answer]);
    else list.push(answer);
    this.#count++;
  }

  /** Puts back an answer of which a piece was sent. Its blob has its next turn after all others. */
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
   * Takes out the first answer of the blob whose turn it is. The blob's other answers wait until it
   * is put back, or until all other blobs had their turn.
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
