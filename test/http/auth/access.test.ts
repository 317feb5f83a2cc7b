/** Over real TCP sockets, a token is needed, except by the node's own user under local trust. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { Client } from '../../../src/client/client.ts';
import { findEndpoints } from '../../../src/client/connection/endpoints.ts';
import { httpTokenFor } from '../../../src/client/connection/http-token.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { httpAccess, type HttpAccess } from '../../../src/http/auth/access.ts';
import { listenHttp } from '../../../src/http/server/listen.ts';
import { writeHttpNote } from '../../../src/io/data-dir/http-note.ts';
import {
  followHttpToken,
  loadHttpToken,
  replaceHttpToken,
  type HttpToken,
} from '../../../src/io/key/http-token.ts';
import { trustedUsers } from '../../../src/io/peer-user.ts';
import { FakeNode, fakeSpec } from '../../support/fake-node.ts';
import { sharedBlobs } from '../../support/node-blobs.ts';

const trusted = await trustedUsers();
const apart =
  trusted.size > 0
    ? false
    : 'users cannot be told apart here; run the tests on Linux, outside a user namespace';
const root =
  process.geteuid?.() === 0 && apart === false ? false : 'only root can become another user';
const TOKEN = 'a-token-that-was-made';

async function listen(
  t: TestContext,
  source: HttpToken['source'] = 'file',
  host = '127.0.0.1',
  trustsLocal = true,
  access?: HttpAccess,
) {
  const token: HttpToken = { text: TOKEN, source, path: '/config/http.token', warnings: [] };
  const listener = await listenHttp({
    api: new FakeNode(),
    blobs: sharedBlobs(),
    observer: { notify: () => undefined },
    compile: () => fakeSpec(),
    version: '0',
    host,
    port: { port: 0, fixed: false },
    ...(access ?? (await httpAccess(token, trustsLocal))),
  });
  t.after(() => listener.close());
  return listener;
}

async function statusOf(url: string, headers: Record<string, string> = {}): Promise<number> {
  const answer = await fetch(`${url}/api/v1/status`, { headers });
  await answer.body?.cancel();
  return answer.status;
}

test(
  "under local trust, requests from the node's OS user need no valid token unless they are forwarded",
  { skip: apart },
  async (t) => {
    const { url } = await listen(t);
    assert.equal(await statusOf(url), 200);
    assert.equal(await statusOf(url, { authorization: 'Bearer of-another-time' }), 200);
    for (const name of ['x-forwarded-for', 'forwarded', 'X-Forwarded-Proto', 'via', 'x-real-ip']) {
      assert.equal(await statusOf(url, { [name]: 'x' }), 401, name);
      assert.equal(
        await statusOf(url, { [name]: 'x', authorization: `Bearer ${TOKEN}` }),
        200,
        name,
      );
    }
  },
);

test(
  'a node listening on all interfaces recognises its OS user on every local address',
  { skip: apart },
  async (t) => {
    const { port } = await listen(t, 'file', '0.0.0.0');
    assert.equal(await statusOf(`http://127.0.0.1:${port}`), 200);
    assert.equal(await statusOf(`http://127.0.0.2:${port}`), 200);
  },
);

test("without local trust, the node's own user needs the token, except for health checks", async (t) => {
  const { url } = await listen(t, 'file', '127.0.0.1', false);
  assert.equal(await statusOf(url), 401);
  assert.equal(await statusOf(url, { authorization: `Bearer ${TOKEN}` }), 200);
  assert.equal((await fetch(`${url}/livez`, { method: 'HEAD' })).status, 200);
});

test("the banner's login link works once, however late", async (t) => {
  const { url, loginLink } = await listen(t, 'file', '127.0.0.1', false);
  const body = JSON.stringify({ login: loginLink().replace(`${url}/#login=`, '') });
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 86_400_000 });
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  const first = await fetch(`${url}/api/v1/session`, init);
  const cookie = first.headers.get('set-cookie')!.split(';')[0]!;
  assert.equal(await statusOf(url, { cookie }), 200);
  assert.equal((await fetch(`${url}/api/v1/session`, init)).ok, false);
});

test('every client must authenticate if a token is explicitly configured', async (t) => {
  const { url } = await listen(t, 'environment');
  assert.equal(await statusOf(url), 401);
  assert.equal(await statusOf(url, { authorization: `Bearer ${TOKEN}` }), 200);
});

const asOther = promisify(execFile);
// It switches user itself, because Node.js may be in a directory that the other user cannot enter.
const script =
  "process.setgid(65533); process.setuid(65533); const [url, token] = process.argv.slice(1); const answer = await fetch(url + '/api/v1/status', { headers: token === '' ? {} : { authorization: 'Bearer ' + token } }); console.log(JSON.stringify([answer.status, await answer.json()]))";

test(
  "other OS users need the API token and are not shown the token file's path",
  { skip: root },
  async (t) => {
    const { url } = await listen(t);
    const ask = async (token: string): Promise<[number, { detail: string; hint: string }]> => {
      const args = ['--input-type=module', '-e', script, url, token];
      const other = { cwd: '/', env: {} };
      return JSON.parse((await asOther(process.execPath, args, other)).stdout);
    };
    for (const wrong of ['', 'wrong-token-of-some-length']) {
      const [status, problem] = await ask(wrong);
      assert.equal(status, 401);
      assert.match(problem.detail, /Authorization: Bearer/);
      assert.match(problem.hint, /http\.token/);
      assert.doesNotMatch(JSON.stringify(problem), /\/config/);
    }
    assert.equal((await ask(TOKEN))[0], 200);
  },
);

function folder(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'skein-token-'));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

test('the API token file is created once, with owner-only permissions', (t) => {
  const home = folder(t);
  const init = {
    token: '',
    tokenFile: '',
    keyFile: join(home, 'cluster.key'),
    dataDir: join(home, 'data'),
  };
  const made = loadHttpToken(init);
  assert.deepEqual(
    [made.source, made.path, made.warnings],
    ['created', join(home, 'http.token'), []],
  );
  assert.equal(statSync(made.path).mode & 0o777, 0o600);
  assert.deepEqual(loadHttpToken(init), { ...made, source: 'file' });
  assert.equal(loadHttpToken({ ...init, keyFile: '' }).path, join(home, 'data', 'http.token'));
  // No user, not even root, can write to a path under a regular file.
  const closed = join(made.path, 'cluster.key');
  assert.equal(loadHttpToken({ ...init, keyFile: closed }).path, join(home, 'data', 'http.token'));
  assert.equal(loadHttpToken({ ...init, token: TOKEN }).source, 'environment');
  chmodSync(made.path, 0o644);
  assert.match(loadHttpToken(init).warnings.join(), /is readable by other users \(mode 0644\)/);
  writeFileSync(made.path, 'short\n');
  assert.throws(
    () => loadHttpToken(init),
    (error) =>
      isSkeinError(error, 'OPTION_INVALID') && /at least 16 .* on one line/.test(error.message),
  );
  assert.throws(() => loadHttpToken({ ...init, tokenFile: closed }), /cannot be used: ENOTDIR/);
});

test('only a token that Skein has generated in its usual place is replaced', async (t) => {
  const dataDir = folder(t);
  const token = loadHttpToken({ token: '', tokenFile: '', keyFile: '', dataDir });
  const named = await httpAccess(token, false, true);
  assert.deepEqual([named.replaceToken(), named.token()], [false, token.text]);
  const usual = await httpAccess(token, false);
  assert.equal(usual.replaceToken(), true);
  assert.notEqual(usual.token(), token.text);
  writeFileSync(token.path, TOKEN);
  assert.deepEqual([usual.replaceToken(), usual.token()], [false, TOKEN]);
});

test("a node reads its token's file once a second, and not for each request", (t) => {
  const clock = t.mock.method(performance, 'now', () => 0);
  const token = loadHttpToken({ token: '', tokenFile: '', keyFile: '', dataDir: folder(t) });
  const current = followHttpToken(token);
  writeFileSync(token.path, TOKEN);
  assert.equal(current(), token.text);
  clock.mock.mockImplementation(() => 1000);
  assert.equal(current(), TOKEN);
});

test('the CLI finds the token of a local node and never sends it to another host', (t) => {
  const home = folder(t);
  const env = { XDG_CONFIG_HOME: home, XDG_DATA_HOME: join(home, 'data') };
  const local = new URL('http://127.0.0.1:1');
  assert.equal(httpTokenFor(local, env), '');
  const dataDir = join(home, 'data', 'skein', '0');
  const inDataDir = loadHttpToken({ token: '', tokenFile: '', keyFile: '', dataDir }).text;
  assert.equal(httpTokenFor(local, env), inDataDir);
  const keyFile = join(home, 'skein', 'cluster.key');
  const { text, path } = loadHttpToken({ token: '', tokenFile: '', keyFile, dataDir });
  for (const url of [
    'http://127.0.0.1:1',
    'http://localhost:1',
    'http://[::1]:1',
    'https://127.0.0.1',
  ])
    assert.equal(httpTokenFor(new URL(url), env), text, url);
  for (const url of [
    'http://192.0.2.1:1',
    'http://skein.example',
    'http://127.0.0.1.skein.example',
  ])
    assert.equal(httpTokenFor(new URL(url), env), '', url);
  assert.equal(
    httpTokenFor(new URL('http://192.0.2.1:1'), { ...env, SKEIN_HTTP_TOKEN: 'given' }),
    'given',
  );
  assert.equal(httpTokenFor(local, { SKEIN_HTTP_TOKEN_FILE: path }), text);
  writeFileSync(path, 'short');
  assert.equal(httpTokenFor(local, env), inDataDir, 'a file that holds none is passed over');
  assert.throws(() => httpTokenFor(local, { SKEIN_HTTP_TOKEN_FILE: path }), /at least 16/);
});

test('a client uses the token of the local node that listens on the port', (t) => {
  const home = folder(t);
  const env = { XDG_CONFIG_HOME: home, XDG_DATA_HOME: join(home, 'data') };
  const [first, second] = ['skein', 'other'].map((name, at) => {
    const dataDir = join(home, 'data', 'skein', String(at));
    mkdirSync(dataDir, { recursive: true });
    const keyFile = join(home, name, 'cluster.key');
    const { text, path } = loadHttpToken({ token: '', tokenFile: '', keyFile, dataDir });
    writeHttpNote(dataDir, { port: 8080 + at, tokenFile: path });
    return text;
  });
  assert.equal(httpTokenFor(new URL('http://127.0.0.1:8080'), env), first);
  assert.equal(httpTokenFor(new URL('http://127.0.0.1:8081'), env), second);
  assert.equal(httpTokenFor(new URL('http://192.0.2.1:8081'), env), '');
});

test('a client that has found its node continues when that node or another replaces the token', async (t) => {
  const cwd = folder(t);
  const token = loadHttpToken({ token: '', tokenFile: '', keyFile: '', dataDir: cwd });
  const access = await httpAccess(token, false);
  const { url } = await listen(t, 'file', '127.0.0.1', false, access);
  const env = { SKEIN_HTTP_TOKEN_FILE: token.path };
  let endpoints = findEndpoints({ api: [url] }, { env, cwd });
  const client = new Client({ endpoints: () => endpoints });
  access.replaceToken();
  await client.call('GET /api/v1/nodes');
  replaceHttpToken(token.path, false);
  endpoints = findEndpoints({ api: [url] }, { env, cwd });
  await client.call('GET /api/v1/nodes');
  assert.equal(await statusOf(url, { authorization: `Bearer ${token.text}` }), 401);
});

test("a token from a file is not sent to another user's server", { skip: root }, async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'skein-token-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  const env = { SKEIN_HTTP_TOKEN_FILE: join(cwd, 'token') };
  writeFileSync(env.SKEIN_HTTP_TOKEN_FILE, TOKEN, { mode: 0o600 });
  for (const [uid, expected] of [
    [0, `Bearer ${TOKEN}`],
    [65_534, null],
  ] as const) {
    const server = spawn(process.execPath, [
      '-e',
      `process.setuid(${uid});
       http.createServer((request, response) => response.end(JSON.stringify(request.headers.authorization ?? null)))
         .listen(0, '127.0.0.1', function () { process.stdout.write(String(this.address().port)); });`,
    ]);
    t.after(() => server.kill());
    const api = [`http://127.0.0.1:${String(await once(server.stdout, 'data'))}`];
    const client = new Client({ endpoints: () => findEndpoints({ api }, { env, cwd }) });
    for (const request of ['first', 'second'])
      assert.equal(await client.request('GET', '/'), expected, request);
  }
});
