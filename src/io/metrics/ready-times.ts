/**
 * Tracks when modules became ready. Modules without dependencies get no `ready` event, so their
 * run's submission time is used.
 */
const READY_MAX = 10_000;

export class ReadyTimes {
  readonly #ready = new Map<string, number>();
  readonly #submitted = new Map<string, number>();
  /**
   * Whether some ready times were dropped because the map was full. If so, a module without an
   * entry cannot be assumed to have been ready since its run was submitted.
   */
  #isMissing = false;

  submitted(run: string, at: number): void {
    if (this.#submitted.size < READY_MAX) this.#submitted.set(run, at);
  }

  ended(run: string): void {
    this.#submitted.delete(run);
    if (this.#submitted.size === 0) {
      this.#ready.clear();
      this.#isMissing = false;
    }
  }

  ready(run: string, module: string, at: number): void {
    if (this.#ready.size < READY_MAX) this.#ready.set(`${run} ${module}`, at);
    else this.#isMissing = true;
  }

  /** Forgets a module that is no longer ready, and returns when it became ready, if known. */
  left(run: string, module: string): number | undefined {
    const key = `${run} ${module}`;
    const at = this.#ready.get(key) ?? (this.#isMissing ? undefined : this.#submitted.get(run));
    this.#ready.delete(key);
    return at;
  }
}
