/** Runs a bounded number of asynchronous tasks at once, in the order in which they were added. */

/** A task must call `leave` exactly once, and not before it has returned. */
type Task = (leave: () => void) => void;

export class Lanes {
  readonly #waiting: Task[] = [];
  #free: number;

  constructor(count: number) {
    this.#free = count;
  }

  enter(task: Task): void {
    if (this.#free === 0) return void this.#waiting.push(task);
    this.#free--;
    task(this.#leave);
  }

  readonly #leave = (): void => {
    const next = this.#waiting.shift();
    if (next === undefined) this.#free++;
    else next(this.#leave);
  };
}
