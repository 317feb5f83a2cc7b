/**
 * Governs the use of a local node as the fallback for SKEIN_API. The two may belong to different
 * clusters, which do not share request keys. All writes of a command therefore go to the side that
 * first responded or may have received a write. Reads may change sides, so that following a run
 * survives the loss of a node.
 */
import type { Endpoint } from './endpoints.ts';

export class Fallback {
  readonly #warn: ((warning: string) => void) | undefined;
  #chosen: Endpoint | undefined;
  #hasWarned = false;

  constructor(warn?: (warning: string) => void) {
    this.#warn = warn;
  }

  /** Returns why a request must not go to the endpoint, or '' if it may. */
  refusal(endpoint: Endpoint, method: string, path: string): string {
    const chosen = this.#chosen ?? endpoint;
    if (isRead(method, path) || chosen.isFallback === endpoint.isFallback) return '';
    return `not tried, because the command has already reached ${chosen.shown}, which may be in another cluster`;
  }

  connected(endpoint: Endpoint, method: string, path: string): void {
    if (!isRead(method, path)) this.#chosen ??= endpoint;
  }

  /** @param failures The endpoints that were tried first, each with its error. */
  responded(endpoint: Endpoint, failures: readonly string[]): void {
    this.#chosen ??= endpoint;
    if (endpoint.isFallback !== true || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#warn?.(
      `using ${endpoint.shown} (SKEIN_DATA_DIR), because SKEIN_API cannot be reached (${failures.join('; ')})`,
    );
  }
}

/** Downloads use POST too. */
export function isRead(method: string, path: string): boolean {
  return method === 'GET' || /^\/api\/v1\/blobs(?::read|\/\w+:fetch)$/.test(path);
}
