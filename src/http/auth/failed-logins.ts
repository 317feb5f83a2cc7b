/** Counts failed logins per client address. */
import { LOGIN_ADDRESSES_MAX, LOGIN_FAILURES_MAX, LOGIN_WINDOW_MS } from '../limits.ts';

export class FailedLogins {
  readonly #now: () => number;
  /** The current window of each address, oldest first. */
  readonly #windows = new Map<string, { readonly until: number; failures: number }>();

  /** @param now Returns the time in ms. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Returns how long an address remains limited, in ms, or 0 if it is not limited. */
  limitedMs(address: string): number {
    const window = this.#windows.get(address);
    if (window === undefined || window.failures < LOGIN_FAILURES_MAX) return 0;
    return Math.max(0, window.until - this.#now());
  }

  add(address: string): void {
    const now = this.#now();
    const window = this.#windows.get(address);
    if (window !== undefined && window.until > now) return void window.failures++;
    this.#windows.delete(address);
    this.#windows.set(address, { until: now + LOGIN_WINDOW_MS, failures: 1 });
    if (this.#windows.size > LOGIN_ADDRESSES_MAX)
      this.#windows.delete(this.#windows.keys().next().value!);
  }
}
