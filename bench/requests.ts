/** The HTTP requests that benchmarks send to a node, each on a connection of its own. */
import { get, request, type IncomingMessage } from 'node:http';
import { text as textOf } from 'node:stream/consumers';

/** Reads and discards the response to a GET request. */
export async function read(url: string): Promise<void> {
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get(url, { agent: false }, resolve).once('error', reject),
  );
  if (response.statusCode !== 200)
    throw new Error(`${url}: ${response.statusCode} ${await textOf(response)}`);
  for await (const chunk of response) void chunk;
}

/** Returns the body of the response, whatever its status. */
export function post(url: string, body?: unknown): Promise<string> {
  return send('POST', url, body);
}

export async function send(method: string, url: string, body?: unknown): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  const headers = body === undefined ? {} : { 'content-type': 'application/json' };
  request(url, { method, headers, agent: false }, resolve)
    .once('error', reject)
    .end(body === undefined ? undefined : JSON.stringify(body));
  return textOf(await promise);
}
