/** Tests how a `--discover` command is run, and the commands in examples/discover. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, utimesSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import test, { type TestContext } from 'node:test';
import { shellQuote } from '../../../src/core/text/shell-quote.ts';
import { discoverCommand } from '../../../src/io/discover/command.ts';
import { temporaryFolder } from '../../executor/harness.ts';
import { spawnTied } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const PATH = process.env['PATH'] ?? '';

/** Registers a node, and returns the sorted addresses that the command prints. */
type Register = (nodeId: string, addresses: string[], clusterName?: string) => Promise<string[]>;

function command(text: string, env = {}, signal = new AbortController().signal): Register {
  const discover = discoverCommand(text, { PATH, ...env });
  return async (nodeId, addresses, clusterName = 'lab') =>
    (await discover({ nodeId, addresses, clusterName, signal })).toSorted();
}

function example(name: string, ...args: string[]): string {
  const script = join(import.meta.dirname, '../../../examples/discover', name);
  return [script, ...args].map((word) => shellQuote(word)).join(' ');
}

function needs(...programs: string[]): { skip: string | false } {
  const missing = programs.find((program) => spawnSync(program, ['--version']).error !== undefined);
  return { skip: missing !== undefined && `needs ${missing}` };
}

async function assertNodesMeet(register: Register): Promise<void> {
  assert.deepEqual(await register('a', ['a:1', 'a:2']), ['a:1', 'a:2']);
  assert.deepEqual(await register('c', ['c:1'], 'other'), ['c:1']);
  assert.deepEqual(await register('b', ['b:1']), ['a:1', 'a:2', 'b:1']);
  assert.deepEqual(await register('a', ['a:1', 'a:2']), ['a:1', 'a:2', 'b:1']);
}

test('stops a command that prints too much or is aborted', needs('sh'), async () => {
  await assert.rejects(command('yes')('a', []), /printed more than/);
  await assert.rejects(command('echo a:1; exit 3')('a', []), /exit code 3/);
  const abort = new AbortController();
  const call = command('sleep 600', {}, abort.signal)('a', []);
  abort.abort();
  await assert.rejects(call, /stopped/);
});

test('nodes meet in a shared directory', needs('sh'), async (t) => {
  const directory = temporaryFolder(t);
  const register = command(example('directory.sh', directory));
  await assertNodesMeet(register);
  utimesSync(join(directory, 'lab/a.node'), 0, 0);
  assert.deepEqual(await register('b', ['b:2']), ['b:2']);
});

test('nodes meet in Redis', needs('redis-server', 'redis-cli'), async (t) => {
  const socket = join(temporaryFolder(t), 'redis.sock');
  const options = ['--port', '0', '--unixsocket', socket, '--save', '', '--requirepass', 'secret'];
  const server = spawnTied('redis-server', options, { PATH });
  t.after(() => server.kill());
  await until('Redis listens', () => existsSync(socket));
  const script = example('redis.sh', '-s', socket);
  const register = command(script, { REDISCLI_AUTH: 'secret' });
  await assertNodesMeet(register);
  spawnSync('redis-cli', ['-s', socket, '-a', 'secret', 'ZADD', 'skein:lab', '1', 'a:1 a:2']);
  assert.deepEqual(await register('b', ['b:1']), ['b:1']);
  await assert.rejects(command(script)('b', ['b:1']), /NOAUTH/);
});

interface Status {
  readonly state: string;
  readonly context: string;
  readonly description: string | null;
}

/**
 * Serves two routes of https://docs.github.com/en/rest/commits/statuses, and returns its URL.
 * @param statuses The statuses of the commit, newest first.
 */
async function mockGitHub(t: TestContext, statuses: Status[]): Promise<string> {
  const server = createServer((request, response) => {
    const reply = (code: number, body: unknown = {}): void =>
      void response.writeHead(code).end(JSON.stringify(body));
    const { pathname, searchParams } = new URL(request.url!, 'http://localhost');
    const route = `${request.method} ${pathname}`;
    if (request.headers.authorization !== 'Bearer token') return reply(401);
    if (route === 'GET /repos/me/app/commits/abc/statuses') {
      const size = Math.min(100, Number(searchParams.get('per_page') ?? 30));
      const page = Number(searchParams.get('page') ?? 1);
      return reply(200, statuses.slice((page - 1) * size, page * size));
    }
    if (route !== 'POST /repos/me/app/statuses/abc') return reply(404);
    void (json(request) as Promise<Status>).then((status) => {
      const isState = ['error', 'failure', 'pending', 'success'].includes(status.state);
      if (!isState || (status.description ?? '').length > 140) return reply(422);
      statuses.unshift(status);
      return reply(201, status);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('the jobs of one GitHub Actions run meet', needs('curl', 'jq'), async (t) => {
  const statuses: Status[] = [];
  const env = {
    GITHUB_API_URL: await mockGitHub(t, statuses),
    GITHUB_REPOSITORY: 'me/app',
    GITHUB_SHA: 'abc',
    GITHUB_RUN_ID: '7',
    GITHUB_RUN_ATTEMPT: '1',
    GITHUB_TOKEN: 'token',
  };
  const job = (changes = {}): Register =>
    command(example('github-actions.sh'), { ...env, ...changes });
  await assertNodesMeet(job());
  for (let count = 0; count < 120; count++)
    statuses.unshift({ state: 'pending', context: 'lint', description: null });
  assert.deepEqual(await job()('b', ['b:1']), ['a:1', 'a:2', 'b:1']);
  assert.deepEqual(await job({ GITHUB_RUN_ID: '8' })('d', ['d:1']), ['d:1']);
  const long = `/dns/${'e'.repeat(63)}.example.org/tcp/443/tls/ws`;
  assert.deepEqual(await job({ GITHUB_RUN_ATTEMPT: '2' })('e', [`${long}/p2p/${'e'.repeat(52)}`]), [
    long,
  ]);
  await assert.rejects(job({ GITHUB_TOKEN: 'wrong' })('a', ['a:1']), /401/);
});
