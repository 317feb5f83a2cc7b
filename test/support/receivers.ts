/** Receivers of notifications on loopback: a recording webhook, and real ntfy and mailpit servers. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import type { AddressInfo, Server } from 'node:net';
import { delimiter, join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { freePort } from '../e2e/support/ports.ts';
import { spawnTied } from '../e2e/support/test-node.ts';
import { until } from '../e2e/support/until.ts';

/** Returns the reason to skip a test that needs these programs, if any is missing. */
export function missing(...programs: readonly string[]): string | undefined {
  const directories = (process.env['PATH'] ?? '').split(delimiter);
  const absent = programs.find((name) => !directories.some((one) => existsSync(join(one, name))));
  return absent && `${absent} is not installed`;
}

/** Starts a server for the length of a test, and returns its host and port. */
export async function listen(t: TestContext, server: Server): Promise<string> {
  server.on('connection', (socket) => t.after(() => socket.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export interface Received<Body> {
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Body;
}

export async function startWebhook<Body = Record<string, unknown>>(
  t: TestContext,
  answer: (response: ServerResponse, url: string) => unknown = (response) => response.end(),
): Promise<{ readonly host: string; readonly received: Received<Body>[] }> {
  const received: Received<Body>[] = [];
  const server = createServer((request, response) => {
    const { url = '', headers } = request;
    void json(request).then((body) => {
      received.push({ url, headers, body: body as Body });
      answer(response, url);
    });
  });
  return { host: await listen(t, server), received };
}

async function startProgram(
  t: TestContext,
  [program, ...args]: readonly [string, ...string[]],
  env: Readonly<Record<string, string>>,
  readyUrl: string,
): Promise<void> {
  const child = spawnTied(program, args, { PATH: process.env['PATH'], ...env });
  child.stdout!.resume();
  child.stderr!.resume();
  const exited = once(child, 'exit');
  t.after(async () => {
    child.kill();
    await exited;
  });
  await until(`${program} to start`, async () => (await fetch(readyUrl)).ok);
}

export interface NtfyMessage {
  readonly title: string;
  readonly message: string;
  readonly sequence_id: string;
  readonly content_type?: string;
  readonly attachment?: unknown;
}

export interface Ntfy {
  readonly host: string;
  read(topic: string): Promise<NtfyMessage[]>;
}

export async function startNtfy(t: TestContext, env: Record<string, string> = {}): Promise<Ntfy> {
  const host = `127.0.0.1:${await freePort()}`;
  // Tests poll faster than the default rate limit allows.
  const settings = { NTFY_VISITOR_REQUEST_LIMIT_BURST: '1000000', ...env };
  await startProgram(
    t,
    ['ntfy', 'serve', '--listen-http', host],
    settings,
    `http://${host}/v1/health`,
  );
  return {
    host,
    async read(topic) {
      const lines = await (await fetch(`http://${host}/${topic}/json?poll=1`)).text();
      return lines
        .split('\n')
        .flatMap((one) => (one === '' ? [] : [JSON.parse(one) as NtfyMessage]));
    },
  };
}

export interface Mail {
  readonly MessageID: string;
  readonly Subject: string;
  readonly Text: string;
  readonly HTML: string;
  readonly Username: string;
  readonly To: readonly { readonly Address: string }[];
  readonly Bcc: readonly unknown[];
}

export interface Mailpit {
  readonly host: string;
  /** Returns all mail, newest first. */
  read(): Promise<Mail[]>;
}

export async function startMailpit(
  t: TestContext,
  args: readonly string[] = [],
  env: Record<string, string> = {},
): Promise<Mailpit> {
  const [host, web] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const offline = ['--disable-version-check', '--smtp-disable-rdns'];
  const command = ['mailpit', '--smtp', host, '--listen', web, ...offline, ...args] as const;
  await startProgram(t, command, env, `http://${web}/readyz`);
  const get = async <T>(path: string): Promise<T> =>
    (await (await fetch(`http://${web}/api/v1/${path}`)).json()) as T;
  return {
    host,
    async read() {
      const { messages } = await get<{ messages: { ID: string }[] }>('messages');
      return Promise.all(messages.map(({ ID }) => get<Mail>(`message/${ID}`)));
    },
  };
}
