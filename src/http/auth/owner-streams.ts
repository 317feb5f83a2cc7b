/** Closes the open responses of the node's owner once the node's own token has changed. */
import type { ServerResponse } from 'node:http';

const SWEEP_MS = 1000;

export class OwnerStreams {
  readonly #token: () => string;
  /** The open responses, each with the token that the node had at its start. */
  readonly #responses = new Map<ServerResponse, string>();
  /** Runs while any response is open. */
  #timer: NodeJS.Timeout | undefined;

  constructor(token: () => string) {
    this.#token = token;
  }

  watch(response: ServerResponse): void {
    if (response.destroyed) return;
    this.#responses.set(response, this.#token());
    response.once('close', () => this.#responses.delete(response));
    this.#timer ??= setInterval(() => this.#sweep(), SWEEP_MS).unref();
  }

  #sweep(): void {
    const current = this.#token();
    for (const [response, token] of this.#responses) if (token !== current) response.destroy();
    if (this.#responses.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
