/** Remembers how the endpoints have responded, and derives the order in which they are tried. */
import type { Endpoint } from '../connection/endpoints.ts';

/**
 * After a search has found no node with the majority, the client uses the minority for this many
 * times as long as the search took. A search is slow if a host is off.
 */
const SETTLE_FACTOR = 5;
const SETTLE_MS_MAX = 60_000;

export class EndpointOrder {
  /** The endpoint that responded last, which is tried first unless it has failed since. */
  last: Endpoint | undefined;
  /** The names of the endpoints that have failed since they last responded, latest last. */
  readonly #failed = new Set<string>();
  /** The names of the nodes that lacked the majority when they were last asked for it. */
  readonly #minority = new Set<string>();
  #settled: { readonly endpoint: Endpoint; readonly until: number } | undefined;

  /** The node without the majority that is used for now, because there is no better one. */
  get settled(): Endpoint | undefined {
    const { endpoint, until = 0 } = this.#settled ?? {};
    return Date.now() < until ? endpoint : undefined;
  }

  get knowsMinority(): boolean {
    return this.#minority.size > 0;
  }

  /** The node in use, if it lacks the majority and has served a request since it said so. */
  get minorityInUse(): Endpoint | undefined {
    const { shown = '' } = this.last ?? {};
    return this.#minority.has(shown) && !this.#failed.has(shown) ? this.last : undefined;
  }

  /** Returns the endpoints in the order in which they are asked for the majority. */
  sorted(endpoints: readonly Endpoint[]): Endpoint[] {
    const failed = [...this.#failed];
    const rankOf = ({ shown, isFallback }: Endpoint): number => {
      if (shown === this.last?.shown && !this.#failed.has(shown)) return -1;
      return 1 + (isFallback === true ? failed.length : failed.indexOf(shown));
    };
    return endpoints.toSorted((a, b) => rankOf(a) - rankOf(b));
  }

  /** Returns the nodes that are known to lack the majority, beginning with the one in use. */
  minority(endpoints: readonly Endpoint[]): Endpoint[] {
    const isInUse = ({ shown }: Endpoint): number => Number(shown === this.last?.shown);
    return endpoints
      .filter(({ shown }) => this.#minority.has(shown))
      .toSorted((a, b) => isInUse(b) - isInUse(a));
  }

  /** @param hasMajority Undefined if the node was not asked. */
  responded(endpoint: Endpoint, hasMajority: boolean | undefined): void {
    if (hasMajority === false) this.#minority.add(endpoint.shown);
    if (hasMajority === true) {
      this.#minority.delete(endpoint.shown);
      this.#settled = undefined;
    }
    const { last } = this;
    const knowsBetter =
      this.#minority.has(endpoint.shown) && last !== undefined && !this.#failed.has(last.shown);
    if (knowsBetter) return;
    this.last = endpoint;
    this.#failed.delete(endpoint.shown);
  }

  /** Notes that the node has refused a request, because it lacks the majority. */
  refused(endpoint: Endpoint): void {
    this.#minority.add(endpoint.shown);
    this.#moveToEnd(endpoint);
  }

  failed(endpoint: Endpoint): void {
    this.#moveToEnd(endpoint);
    if (this.#settled?.endpoint.shown === endpoint.shown) this.#settled = undefined;
  }

  settle(endpoint: Endpoint, searchMs: number): void {
    const until = Date.now() + Math.min(SETTLE_MS_MAX, SETTLE_FACTOR * searchMs);
    this.#settled = { endpoint, until };
  }

  #moveToEnd({ shown }: Endpoint): void {
    this.#failed.delete(shown);
    this.#failed.add(shown);
  }
}
