/** Tests the web UI's files, access to them, and the requests that the UI makes. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test, { after } from 'node:test';
import { gzipSync } from 'node:zlib';
import { pipelineCheckSchema } from '../../../src/http/views/pipelines.ts';
import { moduleSchema, runTableSchema } from '../../../src/http/views/runs.ts';
import { Sessions } from '../../../src/http/auth/sessions.ts';
import type { LoginLinkJson } from '../../../src/http/routes/session.ts';
import { endedSessionStore } from '../../../src/io/data-dir/ended-sessions.ts';
import { fakeSpec } from '../../support/fake-node.ts';
import { testServer } from '../support.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'skein-page-'));
after(() => rmSync(folder, { recursive: true }));
for (const [name, text] of Object.entries({
  'index.html': '<p>page',
  'index.html.br': 'small',
  'index.html.gz': 'less small',
  'page-AB12.js.gz': gzipSync('program'),
  'secret.txt': 'not of the page',
  'files.json': '["index.html","page-AB12.js","timeline-view-CD34.js"]',
}))
  writeFileSync(path.join(folder, name), text);

test('all web UI routes serve the same document without a token, under a strict CSP', async () => {
  const { request } = testServer({ pageFolder: folder, token: 'secret' });
  for (const url of [
    '/',
    '/machines',
    '/new',
    '/runs',
    '/queue',
    '/schedules',
    '/triggers',
    '/pipelines',
    '/settings',
    '/audit',
    '/pipelines/nightly%2Fbuild',
    '/api',
    '/runs/7f01?state=failed',
  ]) {
    const answer = await request({ url });
    assert.deepEqual([answer.statusCode, answer.body], [200, '<p>page'], url);
    assert.match(String(answer.headers['content-type']), /^text\/html/);
    assert.match(
      String(answer.headers['content-security-policy']),
      /default-src 'none'.*script-src 'self'/,
    );
    assert.equal(answer.headers['cache-control'], 'no-store');
  }
  const small = await request({ url: '/', headers: { 'accept-encoding': 'gzip, deflate, br' } });
  assert.deepEqual([small.body, small.headers['content-encoding']], ['small', 'br']);
});

test("a run's page preloads its modules for authenticated users", async () => {
  const { request } = testServer({ pageFolder: folder, token: 'secret' });
  const linkOf = async (url: string, headers = {}) =>
    (await request({ url, headers })).headers.link;
  const authorization = 'Bearer secret';
  assert.equal(
    await linkOf('/runs/a%3E%22%2F?tab=timeline', { authorization }),
    '</api/v1/runs/a%3E%22%2F/table>; rel=preload; as=fetch; crossorigin, </page/timeline-view-CD34.js>; rel=modulepreload',
  );
  assert.equal(await linkOf('/runs/7f01'), undefined);
  assert.equal(await linkOf('/runs', { authorization }), undefined);
});

test('serves web UI assets with immutable caching, and no other files', async () => {
  const { request } = testServer({ pageFolder: folder });
  const program = await request({ url: '/page/page-AB12.js' });
  assert.equal(program.body, 'program');
  assert.match(String(program.headers['cache-control']), /immutable/);
  for (const url of [
    '/page/secret.txt',
    '/page/..%2fsecret.txt',
    '/page/files.json',
    '/page/index.html.br',
  ])
    assert.equal((await request({ url })).statusCode, 404, url);
});

test('a valid token starts a web UI session, and a wrong token does not', async () => {
  let user: number | undefined = 1000;
  const { request } = testServer({ token: 'secret', userOf: async () => user });
  const login = (token: string) =>
    request({ method: 'POST', url: '/api/v1/session', payload: { token } });
  const refused = await login('guess');
  assert.deepEqual([refused.statusCode, refused.headers['set-cookie']], [403, undefined]);
  const cookie = String((await login('secret')).headers['set-cookie']);
  assert.match(cookie, /^skein-\S+; .*HttpOnly; SameSite=Strict$/);
  const status = async (sent: string): Promise<number> =>
    (await request({ url: '/api/v1/status', headers: { cookie: sent } })).statusCode;
  const [own = ''] = cookie.split(';');
  assert.equal(await status(`other=1; ${own}`), 200);
  assert.equal(await status(`${own}x`), 401);
  // Another user's server on this host may also have received the cookie.
  user = 1001;
  assert.equal(await status(own), 401);
});

test('a web UI session survives a restart, but expires after 12 hours or a token change', () => {
  const init = {
    node: 'node',
    token: (): string => 'secret',
    secret: new Uint8Array(32),
    now: () => 0,
  };
  const identity = { name: 'guest', role: 'viewer' } as const;
  const [cookie = ''] = new Sessions(init).begin(identity, 1000).split(';');
  const read = (changes: Partial<typeof init>, sent = cookie) =>
    new Sessions({ ...init, ...changes }).identityOf(sent, 1000);
  assert.deepEqual(read({}), identity);
  assert.equal(read({ token: () => 'another' }), undefined);
  assert.equal(read({ secret: new Uint8Array(32).fill(1) }), undefined);
  assert.equal(read({ now: () => 12 * 3_600_000 }), undefined);
  const raised = Buffer.from(
    JSON.stringify({ until: 1, identity: { ...identity, role: 'admin' } }),
  );
  for (const content of [raised.toString('base64url'), '', 'é'])
    assert.equal(read({}, cookie.replace(/=[^.]*/, `=${content}`)), undefined);
});

test('logging out ends a copy of the cookie, even after a restart, and no other session', async () => {
  const sessionSecret = new Uint8Array(32);
  const start = () =>
    testServer({ token: 'secret', sessionSecret, endedSessions: endedSessionStore(folder) })
      .request;
  const [request, url] = [start(), '/api/v1/session'];
  const logIn = async (): Promise<string> => {
    const { headers } = await request({ method: 'POST', url, payload: { token: 'secret' } });
    return String(headers['set-cookie']).split(';')[0]!;
  };
  const [ended, other] = [await logIn(), await logIn()];
  await request({ method: 'DELETE', url, headers: { cookie: ended } });
  for (const send of [request, start()]) {
    assert.equal((await send({ url, headers: { cookie: ended } })).statusCode, 401);
    assert.equal((await send({ url, headers: { cookie: other } })).statusCode, 200);
  }
});

test('a login link requires authentication, works once and expires after a minute', async () => {
  const { request } = testServer({ token: 'secret', pageUrls: () => ['http://127.0.0.1:8080'] });
  const post = (url: string, payload: object, headers = {}) =>
    request({ method: 'POST', url: `/api/v1/${url}`, payload, headers });
  assert.equal((await post('session:link', {})).statusCode, 401);
  const link = await post('session:link', {}, { authorization: 'Bearer secret' });
  const { login, urls } = link.json<LoginLinkJson>();
  assert.deepEqual(urls, ['http://127.0.0.1:8080']);
  const first = await post('session', { login });
  const [cookie = ''] = String(first.headers['set-cookie']).split(';');
  assert.equal((await request({ url: '/api/v1/status', headers: { cookie } })).statusCode, 200);
  const again = await post('session', { login });
  assert.deepEqual([again.statusCode, again.headers['set-cookie']], [403, undefined]);
  let now = 0;
  const sessions = new Sessions({
    node: 'node',
    token: () => '',
    secret: new Uint8Array(32),
    now: () => now,
  });
  const owner = { name: 'ada@anser', role: 'admin' } as const;
  const [soon, late] = [sessions.newLink(owner), sessions.newLink(owner)];
  now = 59_000;
  assert.equal(sessions.takeLink(soon), owner);
  now = 60_000;
  assert.equal(sessions.takeLink(late), undefined);
});

test("the API returns all of a run's modules in columnar form, or a single module by name", async () => {
  const { api, request } = testServer();
  const { runId } = await api.submit(fakeSpec());
  const table = await request({ url: `/api/v1/runs/${runId}/table` });
  const columns = runTableSchema.parse(table.json());
  const [name = ''] = columns.modules.name;
  const one = await request({ url: `/api/v1/runs/${runId}/modules/${name}` });
  assert.equal(moduleSchema.parse(one.json()).name, name);
  assert.equal((await request({ url: `/api/v1/runs/${runId}/modules/none` })).statusCode, 404);
});

test('an event stream can end with a summary instead of the full run', async () => {
  const { api, request } = testServer();
  const { runId } = await api.submit(fakeSpec());
  api.finish(runId, 'succeeded');
  const { body } = await request({ url: `/api/v1/runs/${runId}/events?after=0&final=summary` });
  const final = body.split('event: final\ndata: ')[1] ?? '';
  const told = JSON.parse(final) as Record<string, unknown>;
  assert.deepEqual([told['phase'], told['moduleList']], ['succeeded', undefined]);
});

test('previews a pipeline without submitting it', async () => {
  const { api, request } = testServer();
  const check = (payload: object) =>
    request({ method: 'POST', url: '/api/v1/pipelines:check', payload });
  const right = await check({ pipeline: 'modules: { a: { run: x } }' });
  assert.equal(right.statusCode, 200);
  assert.equal(pipelineCheckSchema.parse(right.json()).valid, true);
  const wrong = pipelineCheckSchema.parse((await check({ pipeline: 'modules: 3' })).json());
  assert.deepEqual([wrong.valid, wrong.problems[0]?.line], [false, 1]);
  assert.equal((await check({ pipelin: '' })).statusCode, 400);
  assert.deepEqual(api.submitted, []);
});
