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

/** The sizes of the average finished item, in bytes. */
export interface MeanItem {
  readonly copiedBytes: number;
  readonly resultBytes: number;
}

export class ItemSizes {
  /** The largest result, and the largest `ownBytes`, of a finished item. */
  #resultBytes = 0;
  #ownBytes = 0;
  /** The most that a finished item was seen to write beside its working copies. */
  #scratchBytes = 0;
  /** The same for an item that met a full disk. It may be a runaway, so each success halves this. */
  #fillingBytes = 0;
  readonly #totals = { items: 0, copiedBytes: 0, resultBytes: 0 };

  /** Whether the forecasts rest on a finished item, rather than on a guess. */
  get isMeasured(): boolean {
    return this.#totals.items > 0;
  }

  get mean(): MeanItem | undefined {
    const { items, copiedBytes, resultBytes } = this.#totals;
    if (items === 0) return undefined;
    return { copiedBytes: copiedBytes / items, resultBytes: resultBytes / items };
  }

  /** Returns the size to expect of an item's result, which is the largest so far. */
  resultOf({ ownBytes, guessedBytes }: ItemInputs): number {
    if (!this.isMeasured) return guessedBytes;
    // A larger input probably has a larger result, though not one that exceeds the first guess.
    const scaled = (this.#resultBytes * ownBytes) / Math.max(1, this.#ownBytes);
    return Math.ceil(Math.max(this.#resultBytes, Math.min(guessedBytes, scaled)));
  }

  /** Returns all that an item may write, including its working copies. */
  needOf(inputs: ItemInputs): number {
    const written = Math.max(this.resultOf(inputs), this.#scratchBytes, this.#fillingBytes);
    return inputs.copiedBytes + written;
  }

  /** @param usedBytes The space that the item had taken, including its working copies. */
  filledDisk({ copiedBytes }: ItemInputs, usedBytes: number): void {
    this.#fillingBytes = Math.max(this.#fillingBytes, usedBytes - copiedBytes);
  }

  /** @param usedBytes The most space that the item was seen to take, including its working copies. */
  finished({ copiedBytes, ownBytes }: ItemInputs, resultBytes: number, usedBytes = 0): void {
    this.#resultBytes = Math.max(this.#resultBytes, resultBytes);
    this.#ownBytes = Math.max(this.#ownBytes, ownBytes);
    this.#scratchBytes = Math.max(this.#scratchBytes, usedBytes - copiedBytes);
    this.#fillingBytes = Math.floor(this.#fillingBytes / 2);
    this.#totals.items++;
    this.#totals.copiedBytes += copiedBytes;
    this.#totals.resultBytes += resultBytes;
  }
}
