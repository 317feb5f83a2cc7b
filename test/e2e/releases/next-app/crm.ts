/** A provider that allows 20 calls in any second, and answers further ones with 429 and Retry-After. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

export const CALLS_PER_SECOND = 20;

export interface Crm extends AsyncDisposable {
  readonly url: string;
  /** When each contact first arrived, by `performance.now()`. */
  readonly arrivals: ReadonlyMap<string, number>;
  /** The calls that were refused because they exceeded the rate, and those during a pause. */
  readonly refused: { readonly excess: number; readonly paused: number };
  /** The contacts that were sent again before the time that they were given. */
  readonly early: readonly string[];
  /** Refuses all calls for this long. */
  pause(ms: number): void;
}

export async function startCrm(): Promise<Crm> {
  const arrivals = new Map<string, number>();
  const refused = { excess: 0, paused: 0 };
  const early: string[] = [];
  const dueAt = new Map<string, number>();
  const accepted: number[] = [];
  let pausedUntil = 0;
  const server = createServer(({ url }, response) => {
    const [contact, now] = [url!.slice(1), performance.now()];
    if (now < (dueAt.get(contact) ?? 0)) early.push(contact);
    const freeAt = Math.max(pausedUntil, (accepted.at(-CALLS_PER_SECOND) ?? -Infinity) + 1000);
    if (now < freeAt) {
      refused[now < pausedUntil ? 'paused' : 'excess']++;
      dueAt.set(contact, freeAt);
      response.writeHead(429, { 'Retry-After': Math.ceil((freeAt - now) / 1000) });
    } else {
      accepted.push(now);
      if (!arrivals.has(contact)) arrivals.set(contact, now);
    }
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    arrivals,
    refused,
    early,
    pause: (ms) => void (pausedUntil = performance.now() + ms),
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await server[Symbol.asyncDispose]();
    },
  };
}
