/**
 * Measures the longest stall of the event loop. It samples the thread's CPU time every millisecond,
 * so delays that are caused by other processes do not count.
 */
export class LoopWatch {
  #longestMs = 0;
  #before = process.threadCpuUsage();
  #watching = false;

  /**
   * Returns the longest stall since the previous call. Sampling has a cost, so it starts only with
   * the first call.
   */
  longestMs(): number {
    if (!this.#watching) {
      this.#before = process.threadCpuUsage();
      setInterval(() => this.#look(), 1).unref();
    }
    this.#watching = true;
    const longest = this.#longestMs;
    this.#longestMs = 0;
    return longest;
  }

  #look(): void {
    const { user, system } = process.threadCpuUsage(this.#before);
    this.#before = process.threadCpuUsage();
    this.#longestMs = Math.max(this.#longestMs, (user + system) / 1000);
  }
}
