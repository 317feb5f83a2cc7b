/** Tests what GitHub, GitLab and Forgejo document. An end-to-end test has a real Gitea. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { forgeOf } from '../../../../../src/features/repositories/io/forges/forge-of.ts';
import { listPullRequests } from '../../../../../src/features/repositories/io/forges/pull-requests.ts';
import {
  revisionOfPullRequest,
  revisionsOfDelivery,
} from '../../../../../src/features/repositories/io/forges/revisions.ts';
import type { Json } from '../../../../../src/records/json.ts';
import { COMMIT, send, serve, signal, type Answer } from './support.ts';

const DELIVERED = { type: 'delivered' };
const TAG_OBJECT = 'a'.repeat(40);

const pull = (number: number, repo: Json = { id: 1 }) => ({
  number,
  state: 'open',
  head: { ref: 'topic', sha: COMMIT, repo },
  base: { ref: 'main', repo: { id: 1 } },
});

test('derives the API and the project from the URL', () => {
  const cases: [Parameters<typeof forgeOf>, string][] = [
    [['https://www.github.com/a/b.git/'], 'github https://api.github.com a/b'],
    [['git@github.com:a/b.git'], 'github https://api.github.com a/b'],
    [['ssh://git@altssh.gitlab.com:443/a/b/c'], 'gitlab https://gitlab.com/api/v4 a/b/c'],
    [['https://codeberg.org/a/b'], 'forgejo https://codeberg.org/api/v1 a/b'],
    [['https://x.ghe.com/a/b', 'github'], 'github https://api.x.ghe.com a/b'],
    [['https://me@x.test/a/b', 'github'], 'github https://x.test/api/v3 a/b'],
    [['http://x.test:3000/git/a/b', 'gitea'], 'gitea http://x.test:3000/git/api/v1 a/b'],
    [
      ['https://x.test/g/a/b', 'gitlab', 'https://x.test/g/api/v4/'],
      'gitlab https://x.test/g/api/v4 a/b',
    ],
    [
      ['git@x.test:g/a/b', 'gitlab', 'https://x.test/g/api/v4'],
      'gitlab https://x.test/g/api/v4 g/a/b',
    ],
    [['https://github.com.x.test/a/b'], ''],
    [['/srv/a/b.git'], ''],
  ];
  for (const [given, wanted] of cases)
    assert.equal(Object.values(forgeOf(...given) ?? {}).join(' '), wanted);
  assert.throws(() => forgeOf('https://github.com/a'), /OWNER\/NAME/);
  assert.throws(() => forgeOf('https://x.test/a/b', undefined, 'https://x.test'), /--forge/);
  assert.throws(() => forgeOf('https://x.test/a/b', 'gitea', 'https://u:p@x.test'), /credentials/);
});

test("reads GitHub's deliveries, and ignores those of another repository", () => {
  const read = (event: string, json: object, full_name = 'A/b') =>
    revisionsOfDelivery({ kind: 'github', api: '', project: 'a/b' }, event, {
      repository: { full_name },
      ...json,
    });
  const ref = 'refs/tags/v1';
  const push = { ref, after: TAG_OBJECT, head_commit: { id: COMMIT } };
  assert.deepEqual(read('push', push), [{ ref, commit: COMMIT }]);
  assert.deepEqual(read('push', { ref, after: '0'.repeat(40) }), [{ ref, commit: '' }]);
  assert.deepEqual(read('delete', { ref: 'v1', ref_type: 'tag' }), [{ ref, commit: '' }]);
  assert.equal(read('push', { ...push, head_commit: null }), 'the tag "v1" names no commit');
  assert.equal(read('push', push, 'x/b'), 'the delivery is for the repository "x/b", not "a/b"');
  const head = `gh-readonly-queue/main/pr-7-${TAG_OBJECT}`;
  const pullRequest = { number: 7, head, base: 'main', isFork: false };
  assert.deepEqual(read('push', { ref: `refs/heads/${head}`, after: COMMIT }), [
    { ref: `refs/heads/${head}`, commit: COMMIT },
    { ref: `refs/${head}`, commit: COMMIT, pullRequest },
  ]);
  assert.equal(read('issues', {}), 'the event "issues" starts no run');
  assert.throws(() => read('push', { ...push, after: 'main' }), /full commit ID/);
  assert.throws(() => read('pull_request', {}), /lacks its number/);
});

test("reads GitLab's deliveries and merge requests", async (t) => {
  const request = {
    iid: 7,
    state: 'opened',
    source_branch: 'topic',
    target_branch: 'main',
    source_project_id: 1,
    target_project_id: 1,
  };
  // A new merge request has no commit until GitLab has prepared it.
  const { forge, calls } = await serve(t, () => [
    200,
    [
      { ...request, sha: COMMIT },
      { ...request, iid: 8, sha: null },
    ],
  ]);
  const read = (event: string, json: object) =>
    revisionsOfDelivery(forge('gitlab'), event, {
      project: { path_with_namespace: 'team/app' },
      ...json,
    });
  const changed = (more: object) =>
    read('merge_request', {
      object_attributes: { ...request, last_commit: { id: COMMIT }, ...more },
    });
  const pullRequest = { number: 7, head: 'topic', base: 'main', isFork: false };
  const revision = { ref: 'refs/merge-requests/7/head', commit: COMMIT, pullRequest };
  assert.deepEqual(await listPullRequests(forge('gitlab'), '', signal), [revision]);
  assert.match(calls[0]!.url, /^\/projects\/team%2Fapp\/merge_requests\?state=opened/);
  assert.deepEqual(changed({}), [revision]);
  assert.deepEqual(changed({ state: 'merged' }), [{ ...revision, commit: '' }]);
  assert.partialDeepStrictEqual(changed({ source_project_id: 2 }), [
    { pullRequest: { isFork: true } },
  ]);
  const ref = 'refs/tags/v1';
  assert.deepEqual(read('push', { ref, after: TAG_OBJECT, checkout_sha: COMMIT }), [
    { ref, commit: COMMIT },
  ]);
});

test('a pull request is from a fork unless it is known not to be', () => {
  for (const [json, isFork] of [
    [{ ...pull(1), flow: 0 }, false],
    [{ ...pull(1), flow: 1 }, true],
    [pull(1, { id: 2 }), true],
    [pull(1, null), true],
    [{ ...pull(1, null), base: { ref: 'main', repo: null } }, true],
  ] as const)
    assert.partialDeepStrictEqual(revisionOfPullRequest('forgejo', json), {
      pullRequest: { isFork },
    });
});

test('paging misses no pull request when another closes, and unchanged pages are not sent again', async (t) => {
  const open = Array.from({ length: 101 }, (_, at) => pull(at + 1));
  let sent = 0;
  const { forge } = await serve(t, ({ url, headers }) => {
    const page = open.slice(100 * (Number(url.at(-1)) - 1)).slice(0, 100);
    const etag = `"${page[0]?.number} ${page.length}"`;
    if (headers['if-none-match'] === etag) return [304];
    if (++sent === 1) open.shift();
    return [200, page, { etag }];
  });
  const listed = async () =>
    (await listPullRequests(forge('github'), 'paging', signal)).map(
      (one) => one.pullRequest!.number,
    );
  assert.deepEqual(
    await listed(),
    open.map(({ number }) => number),
  );
  open.push(pull(102));
  assert.equal((await listed()).at(-1), 102);
  assert.equal(sent, 4);
});

test('a rate limit stops all requests with that token', async (t) => {
  const date = new Date(1_000_000).toUTCString();
  const cases: [Answer, number][] = [
    [[403, {}, { date, 'x-ratelimit-remaining': '0', 'x-ratelimit-reset': '1900' }], 901_000],
    [[429, {}, { date, 'ratelimit-remaining': '0', 'ratelimit-reset': '1300' }], 301_000],
    [[403, {}, { 'retry-after': '120' }], 120_000],
    [[403, { message: 'You have exceeded a secondary rate limit.' }], 60_000],
  ];
  for (const [answer, afterMs] of cases) {
    const { forge, calls } = await serve(t, () => answer);
    const token = `limited-${afterMs}`;
    assert.partialDeepStrictEqual(await send(forge('github'), token), { type: 'retry', afterMs });
    await assert.rejects(listPullRequests(forge('github'), token, signal), /rate limit/);
    assert.equal(calls.length, 1);
  }
});

test('follows no redirect, hides the token, and accepts no page that is not from the API', async (t) => {
  for (const [answer, wanted] of [
    [[307, {}, { location: '/moved' }], /"retry".*redirects are not followed/],
    [[401, { message: 'bad token hunter2' }], /"retry".*bad token \*\*\*/],
    [[422, { errors: [{ message: 'too many' }] }], /"refused".*too many/],
    [[200, 'Sign in'], /"retry".*check the API's URL/],
  ] as const) {
    const { forge, calls } = await serve(t, () => answer);
    assert.match(JSON.stringify(await send(forge('github'), 'hunter2\n')), wanted);
    assert.deepEqual(
      calls.map(({ headers }) => headers.authorization),
      ['Bearer hunter2'],
    );
    await assert.rejects(listPullRequests(forge('github'), 'hunter2', signal));
  }
});

test("a status fits GitHub's limits, and a late pending leaves its run's result alone", async (t) => {
  const statuses: Record<string, string>[] = [];
  const { forge } = await serve(t, ({ method, body }) => {
    if (method === 'POST') statuses.push(body);
    return [200, { statuses: statuses.slice(-1) }];
  });
  const failed = { state: 'failed', reason: `skein.yaml:3: 🚀\n${'x'.repeat(200)}` } as const;
  for (const report of [failed, failed, { state: 'running' } as const])
    assert.deepEqual(await send(forge('github'), 'token', report), DELIVERED);
  const description = `${'Run a1 failed: skein.yaml:3: ? '.padEnd(139, 'x')}…`;
  assert.deepEqual(statuses, [
    {
      state: 'failure',
      context: 'skein/app/push',
      description,
      target_url: 'https://ci.test/runs/a1-b2',
    },
  ]);
});

test("handles GitLab's transitions, conflicts and forks", async (t) => {
  let answer: Answer = [400, { message: 'Cannot transition status via :run from :running' }];
  let ofFork: Answer = [403];
  const { forge, calls } = await serve(t, ({ method, url }) => {
    if (url.endsWith('merge_requests/7'))
      return [200, { source_project_id: 2, target_project_id: 1 }];
    return method === 'GET' ? [200, []] : url.startsWith('/projects/2/') ? ofFork : answer;
  });
  const sent = async (more = {}) => (await send(forge('gitlab'), 'token', more)).type;
  assert.equal(await sent({ state: 'running' }), 'delivered');
  assert.equal(await sent(), 'refused');
  answer = [409];
  assert.equal(await sent({ state: 'cancelled' }), 'retry');
  assert.partialDeepStrictEqual(calls.splice(0).at(-1)!.body, { state: 'canceled', ref: 'main' });
  answer = [201];
  const pullRequest = { number: 7, head: 'main', base: 'main', isFork: true };
  const revision = { ref: 'refs/merge-requests/7/head', commit: COMMIT, pullRequest };
  assert.equal(await sent({ revision }), 'delivered');
  assert.deepEqual(
    calls.filter(({ method }) => method === 'POST').map(({ url, body }) => [url, body['ref']]),
    [
      [`/projects/team%2Fapp/statuses/${COMMIT}`, revision.ref],
      [`/projects/2/statuses/${COMMIT}`, 'main'],
    ],
  );
  ofFork = [502];
  assert.equal(await sent({ revision }), 'retry');
});

test("a status reaches GitLab's merge request pipelines of its commit, and no others", async (t) => {
  const [older, merge, olderMerge] = ['a', 'b', 'c'].map((digit) => digit.repeat(40));
  const ref = 'refs/merge-requests/7/head';
  const pipelines = [
    { id: 1, ref: 'topic', sha: COMMIT },
    { id: 2, ref, sha: older },
    { id: 3, ref: 'refs/merge-requests/7/merge', sha: olderMerge },
    { id: 4, ref, sha: COMMIT },
    { id: 5, ref, sha: COMMIT },
    { id: 6, ref: 'refs/merge-requests/7/merge', sha: merge },
  ];
  let listed: Answer = [200, pipelines];
  const statuses: Record<string, unknown>[] = [];
  const { forge } = await serve(t, ({ method, url, body }) => {
    const { pathname, searchParams } = new URL(url, 'http://gitlab.test');
    const last = pathname.split('/').at(-1);
    if (last === 'pipelines') return listed;
    if (last === 'statuses')
      return [200, statuses.filter((one) => one['ref'] === searchParams.get('ref'))];
    if (method === 'GET') return [200, { parent_ids: ['', last === merge ? COMMIT : older] }];
    const found = pipelines
      .filter((one) => one.sha === last && one.ref === body['ref'])
      .findLast(({ id }) => id === Number(body['pipeline_id'] ?? id));
    if (found === undefined) return [404];
    statuses.push({ ...body, pipeline_id: found.id });
    return [201];
  });
  const pullRequest = { number: 7, head: 'topic', base: 'main', isFork: false };
  const report = { event: 'pull-request', revision: { ref, commit: COMMIT, pullRequest } } as const;
  const sent = async () => (await send(forge('gitlab'), 'token', report)).type;
  assert.deepEqual([await sent(), await sent()], ['delivered', 'delivered']);
  assert.deepEqual(
    statuses.map((one) => one['pipeline_id']),
    [1, 6, 5, 4],
  );
  listed = [502];
  assert.equal(await sent(), 'retry');
  listed = [403];
  assert.equal(await sent(), 'delivered');
});

test('a refused list of pull requests is empty only if the repository cannot have any', async (t) => {
  for (const [kind, status, record, isEmpty] of [
    ['github', 404, { has_pull_requests: false }, true],
    ['github', 403, { has_pull_requests: true }, false],
    ['github', 404, {}, false],
    ['gitlab', 403, { merge_requests_access_level: 'disabled' }, true],
    ['gitlab', 403, { merge_requests_access_level: 'private', mirror: true }, false],
    ['forgejo', 404, { has_pull_requests: true, mirror: true }, true],
    ['forgejo', 404, { has_pull_requests: true, empty: true }, true],
    ['forgejo', 404, { has_pull_requests: true, mirror: false, empty: false }, false],
  ] as const) {
    const { forge } = await serve(t, ({ url }) => (url.endsWith('app') ? [200, record] : [status]));
    const listed = listPullRequests(forge(kind), 'token', signal);
    if (isEmpty) assert.deepEqual(await listed, []);
    else await assert.rejects(listed, /answered 40[34]/);
  }
});
