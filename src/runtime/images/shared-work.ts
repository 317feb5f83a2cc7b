/** Lets concurrent callers share one run of a flow. */
import { run, wait, type Flow } from '../flow.ts';

export class SharedWork<T> {
  readonly #waiting = new Map<string, ((result: T) => void)[]>();
  readonly #late: 'join' | 'repeat';

  /**
   * @param late What a caller gets while a run is in progress. `join`: that run's result. `repeat`:
   * the result of the next run, which therefore reflects everything that happened before the call.
   */
  constructor(late: 'join' | 'repeat') {
    this.#late = late;
  }

  /** @param work Must do the same for all callers that pass the same key. */
  *share(key: string, work: () => Flow<T>): Flow<T> {
    return yield* wait<T>((done) => {
      const waiting = this.#waiting.get(key);
      if (waiting === undefined) this.#start(key, work, [done]);
      else waiting.push(done);
    });
  }

  #start(key: string, work: () => Flow<T>, callers: readonly ((result: T) => void)[]): void {
    const late: ((result: T) => void)[] = [];
    this.#waiting.set(key, late);
    run(work(), {
      done: (result) => {
        this.#waiting.delete(key);
        if (this.#late === 'repeat' && late.length > 0) this.#start(key, work, late.splice(0));
        for (const done of [...callers, ...late]) done(result);
      },
    });
  }
}
