/** Predicts how much disk space an item needs, from the items of its module that this node has run. */

/** The sizes of an item that are known before it starts, in bytes. */
export interface ItemInputs {
  /** The working copies of all its inputs. */
  readonly copiedBytes: number;
  /** The inputs that are its own, such as its film, wherever they are. */
  readonly ownBytes: number;
  /** The size to assume for its result until another item has finished. */
  readonly guessedBytes: number;
}

export class ItemSizes {
  /** The most that an item has written beside its working copies, whether or not it finished. */
  #writtenBytes = 0;
  /** The largest `ownBytes` of a finished item. */
  #ownBytes = 0;
  #finished = 0;
  /** The space that all finished items have needed. */
  #totalBytes = 0;

  /** Whether `needOf` rests on a finished item, rather than on a guess. */
  get isMeasured(): boolean {
    return this.#finished > 0;
  }

  /** The space that the average item needs, or undefined if none has finished. */
  get meanBytes(): number | undefined {
    return this.isMeasured ? this.#totalBytes / this.#finished : undefined;
  }

  /** Returns what an item may write: its working copies, and the largest result so far. */
  needOf({ copiedBytes, ownBytes, guessedBytes }: ItemInputs): number {
    const written = this.#writtenBytes;
    if (!this.isMeasured) return copiedBytes + Math.max(written, guessedBytes);
    // A larger input probably has a larger result, though not one that exceeds the first guess.
    const scaled = Math.min(guessedBytes, (written * ownBytes) / Math.max(1, this.#ownBytes));
    return copiedBytes + Math.ceil(Math.max(written, scaled));
  }

  /** Takes the space that an item has used, including its working copies. */
  used({ copiedBytes }: ItemInputs, bytes: number): void {
    this.#writtenBytes = Math.max(this.#writtenBytes, bytes - copiedBytes);
  }

  finished(inputs: ItemInputs, resultBytes: number): void {
    this.used(inputs, inputs.copiedBytes + resultBytes);
    this.#ownBytes = Math.max(this.#ownBytes, inputs.ownBytes);
    this.#finished++;
    this.#totalBytes += inputs.copiedBytes + resultBytes;
  }
}
