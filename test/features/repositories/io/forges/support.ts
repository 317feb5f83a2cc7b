/** A scripted forge on loopback, and a sample status. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { sendStatus } from '../../../../../src/features/repositories/io/forges/statuses.ts';
import type { StatusReport } from '../../../../../src/ports/notifier.ts';
import type { Forge } from '../../../../../src/records/automation/repository.ts';

export const COMMIT = 'c0ffee'.padEnd(40, '1');
export const { signal } = new AbortController();

interface Call {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Record<string, string>;
}

export type Answer = readonly [status: number, json?: unknown, headers?: Record<string, string>];

export async function serve(t: TestContext, answer: (call: Call) => Answer) {
  const calls: Call[] = [];
  const server = createServer((request, reply) => {
    void text(request).then((sent) => {
      const { method = '', url = '', headers } = request;
      calls.push({ method, url, headers, body: JSON.parse(sent || '{}') as Call['body'] });
      const [status, json, more] = answer(calls.at(-1)!);
      reply.writeHead(status, more).end(JSON.stringify(json));
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const api = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const forge = (kind: Forge['kind']): Forge => ({ kind, api, project: 'team/app' });
  return { api, calls, forge };
}

export function send(forge: Forge, token: string, more: Partial<StatusReport> = {}) {
  const report: StatusReport = {
    trigger: 'app',
    event: 'push',
    revision: { ref: 'refs/heads/main', commit: COMMIT },
    runId: 'a1-b2',
    shortId: 'a1',
    state: 'succeeded',
    reason: '',
    ...more,
  };
  return sendStatus({ forge, token, webUrl: 'https://ci.test/' }, report, signal);
}
