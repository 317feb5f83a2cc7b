/** Goal: a delivery starts a run only if the filters accept it, and gives it only declared data. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  pushedRefOf,
  readDelivery,
} from '../../../../../src/features/triggers/io/webhooks/read-delivery.ts';
import { isSelected } from '../../../../../src/core/patterns/ref-patterns.ts';
import type { WebhookSettings } from '../../../../../src/records/automation/webhook.ts';

const plain: WebhookSettings = {
  provider: 'github',
  secret: 'HOOK',
  events: [],
  branches: [],
  tags: [],
  payload: '',
  params: {},
  runsMax: 1,
  fetches: false,
};
const after = 'a'.repeat(40);

function read(settings: Partial<WebhookSettings>, json: unknown, event = 'push') {
  const body = Buffer.from(JSON.stringify(json));
  return readDelivery({ ...plain, ...settings }, { headers: { 'x-github-event': event }, body });
}

function outcome(...args: Parameters<typeof read>): string {
  const result = read(...args);
  return typeof result === 'string' ? result : 'run';
}

test('webhooks for pings, deletions and non-matching events or refs are ignored with a stated reason', () => {
  const main = { ref: 'refs/heads/main', after };
  const tag = { ref: 'refs/tags/v1', after };
  assert.deepEqual(
    [
      outcome({}, {}, 'ping'),
      outcome({}, {}, 'issues'),
      outcome({ events: ['push'] }, {}, 'issues'),
      outcome({}, { ...main, after: '0'.repeat(40) }),
      outcome({}, { ref: 'refs/notes/commits', after }),
      outcome({}, tag),
      outcome({ branches: ['main'] }, main),
      outcome({ branches: ['**'] }, tag),
      outcome({ tags: ['v*'] }, main),
      outcome({ provider: 'gitlab', events: ['push'] }, { ...tag, object_kind: 'tag_push' }, ''),
    ],
    [
      'a ping starts no run',
      'run',
      'the event "issues" is not in `events` (push)',
      'the branch "main" was deleted',
      '"refs/notes/commits" is neither a branch nor a tag',
      'run',
      'run',
      'the tag "v1" is not in `tags`',
      'the branch "main" is not in `branches`',
      'run',
    ],
  );
});

test('a push names its repository, unless the trigger fetches its own', () => {
  const repositoryOf = (settings: Partial<WebhookSettings>, json: object): unknown => {
    const wanted = read(settings, { ref: 'refs/heads/main', after, ...json });
    return typeof wanted === 'string' ? wanted : pushedRefOf(wanted.push!).repository;
  };
  const github = { repository: { full_name: 'team/app' } };
  const gitlab = { object_kind: 'push', project: { path_with_namespace: 'team/lib' } };
  assert.equal(repositoryOf({}, github), 'team/app');
  assert.equal(repositoryOf({ provider: 'gitlab' }, gitlab), 'team/lib');
  assert.equal(repositoryOf({ fetches: true }, github), undefined);
  assert.equal(repositoryOf({}, { repository: { full_name: 7 } }), undefined);
});

test('a push webhook with an invalid ref or commit is rejected', () => {
  for (const ref of ['main', '--all', 'refs/heads/a:b', 'refs/heads/../x', 'refs/heads/a\nb', 1])
    assert.throws(() => read({}, { ref, after }), /valid full ref/);
  for (const commit of ['HEAD', 'abc123', `${after}\n`, null])
    assert.throws(() => read({}, { ref: 'refs/heads/a', after: commit }), /full commit ID/);
});

test('a webhook filter with braces matches both the listed alternatives and the literal text', () => {
  const names = ['wip/x', 'tmp/y', 'fix/z', '{wip,tmp}/x'];
  assert.deepEqual(
    names.filter((name) => isSelected(['**', '!{wip,tmp}/*'], name)),
    ['fix/z'],
  );
});

test('brace patterns support any number of alternatives', () => {
  for (const [pattern, selected, others] of [
    ['v{1..300}.*', 'v1.0 v300.x v{1..300}.0', 'v0.1 v301.0 v01.0 v1e1.0'],
    ['{1..99999999999}{1..9}', '11 999999999999', '1 10'],
    ['{010..-10..5}', '010 000 -05', '10 5 001 -15'],
    ['{x/{a..e..2},y/**,}z', 'x/cz y/a/z z', 'x/bz x/z'],
    ['{a,b}'.repeat(40), 'ab'.repeat(20), 'ab'.repeat(21)],
  ] as const) {
    const names = `${selected} ${others}`.split(' ');
    assert.equal(names.filter((name) => isSelected([pattern], name)).join(' '), selected);
  }
});

test('webhook filter patterns match efficiently and follow GitHub Actions semantics', () => {
  const names = ['main', 'release/1', 'release/1/fix', 'release/old', 'mainly', 'v1x0', 'v1.0'];
  const selected = (...patterns: string[]) => names.filter((name) => isSelected(patterns, name));
  assert.deepEqual(selected('main', 'v1.*'), ['main', 'v1.0']);
  assert.deepEqual(selected('release/*'), ['release/1', 'release/old']);
  assert.deepEqual(selected('release/**', '!**/old'), ['release/1', 'release/1/fix']);
  assert.deepEqual(selected('*', '!main*', 'mainly'), ['mainly', 'v1x0', 'v1.0']);
  assert.equal(isSelected([`${'*a'.repeat(50)}b`], 'a'.repeat(1000)), false);
});

test('only mapped webhook payload fields become parameters, and a missing field is an error', () => {
  const json = { list: [{ id: 7 }], none: null, big: 2 ** 60, other: 'x' };
  const paramsOf = (path: string) => {
    const result = read({ params: { p: path } }, json, 'issues');
    return typeof result === 'string' ? result : result.params;
  };
  assert.deepEqual(paramsOf('list.0.id'), { p: 7 });
  assert.deepEqual(paramsOf('none.id'), {});
  for (const path of ['lost', 'constructor', 'other.length'])
    assert.throws(() => paramsOf(path), /is not in the payload/);
  assert.throws(() => paramsOf('list'), /is a list or a map/);
  assert.throws(() => paramsOf('big'), /would be rounded/);
});

test('decodes a form-encoded webhook payload', () => {
  const payload = JSON.stringify({ ref: 'refs/heads/a+b&c', after });
  const result = readDelivery(plain, {
    headers: { 'x-github-event': 'push', 'content-type': 'application/x-www-form-urlencoded' },
    body: Buffer.from(new URLSearchParams({ payload }).toString()),
  });
  assert.deepEqual(result, {
    payload: Buffer.from(payload),
    params: {},
    push: { ref: 'refs/heads/a+b&c', commit: after },
  });
});

test('the number 1.0 in a webhook payload is not shortened to 1', () => {
  const wanted = readDelivery(
    { ...plain, params: { a: 'a', b: 'b' } },
    { headers: { 'x-github-event': 'issues' }, body: Buffer.from('{"a": 1.0, "b": 1}') },
  );
  assert.deepEqual(typeof wanted === 'object' && wanted.params, { a: '1.0', b: 1 });
});

test('a decimal in a webhook payload keeps its exact digits', () => {
  const wanted = readDelivery(
    { ...plain, params: { a: 'a', b: 'b' } },
    { headers: { 'x-github-event': 'issues' }, body: Buffer.from('{"a": 3.10, "b": 3.1}') },
  );
  assert.deepEqual(typeof wanted === 'object' && wanted.params, { a: '3.10', b: 3.1 });
});
