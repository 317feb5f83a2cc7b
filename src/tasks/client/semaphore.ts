/** Runs a bounded number of functions at a time, in order of arrival. */
export class Semaphore {
  #free: number;
  readonly #waiting = new Map<number, () => void>();
  #first = 0;

  constructor(permits: number) {
    this.#free = permits;
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else
      await new Promise<void>((start) =>
        this.#waiting.set(this.#first + this.#waiting.size, start),
      );
    try {
      return await work();
    } finally {
      this.#release();
    }
  }

  #release(): void {
    const start = this.#waiting.get(this.#first);
    if (start === undefined) this.#free++;
    else {
      this.#waiting.delete(this.#first++);
      start();
    }
  }
}
