/** Tests `skein logs --grep`. */
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { compileSearch, LineMatcher } from '../../../../src/cli/commands/logs/line-matcher.ts';
import { SUMMARY_TAILS_LENGTH_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { truncationMarker } from '../../../../src/core/lib/truncation-marker.ts';
import { SkeinError } from '../../../../src/errors.ts';
import type { LogEvent } from '../../../../src/runtime/api.ts';
import { fakeSpec, type FakeNode } from '../../../support/fake-node.ts';
import { parseLines, TestBed } from '../../harness.ts';

/** @param cut The number of bytes of the log that `text` stands for, beyond its own length. */
function output(attempt: number, offset: number, text: string, cut = 0): LogEvent {
  const bytes = Buffer.from(text);
  return {
    type: 'output',
    fence: attempt,
    attempt,
    offset,
    next: offset + bytes.length + cut,
    bytes,
  };
}

async function setUp(t: TestContext): Promise<{ cli: TestBed; api: FakeNode }> {
  const cli = new TestBed(t);
  const { api } = await cli.serve();
  for (const name of ['nightly', 'release']) {
    const { runId } = await api.submit(fakeSpec({ build: [], test: ['build'] }, name));
    for (const module of ['build', 'test']) api.module(runId, module, 'succeeded', { tail: 'x' });
  }
  api.printed.set('build', [output(1, 0, 'ok\nOut of mem'), output(2, 0, 'ory\nout of memory')]);
  api.printed.set('test', [output(1, 0, 'a[1]: out of '), output(1, 13, 'memory\n')]);
  return { cli, api };
}

test('--grep matches lines as displayed in a terminal, and truncates long lines', async () => {
  const matches = async (pattern: string, text: string): Promise<string[]> => {
    const found: string[] = [];
    const lines = new LineMatcher(await compileSearch(pattern, {}), (line) => found.push(line));
    const bytes = Buffer.from(text);
    for (let at = 0; at < bytes.length; at += 3) lines.take(bytes.subarray(at, at + 3));
    lines.end();
    return found;
  };
  assert.deepEqual(await matches('^größe$', 'gr\u001b[1möße\r\ngröße\r50%\ngröße'), [
    'größe',
    'größe',
  ]);
  assert.deepEqual(await matches('^(a+)+$', `${'a'.repeat(5000)}b\n`), []);
  assert.deepEqual(await matches('!', `${'a'.repeat(5000)}!${'b'.repeat(5000)}`), [
    `…${'a'.repeat(250)}!${'b'.repeat(749)}…`,
  ]);
});

test('--grep labels items by display name in text and by index in JSON [full]', async (t) => {
  const { cli, api } = await setUp(t);
  const { runId } = await api.submit(fakeSpec({ 'render[0]': [] }, 'matrix'));
  const item = { of: 'render', index: 0, name: 'small, en' };
  api.module(runId, 'render[0]', 'succeeded', { tail: 'x', item });
  api.printed.set('render[0]', [output(1, 0, 'ok\n')]);
  const args = ['logs', runId, '--grep', 'ok'];
  assert.equal((await cli.run(args)).stdout, 'render (small, en) | ok\n');
  assert.match((await cli.run([...args, '-o', 'jsonl'])).stdout, /"module":"render\[0\]"/);
});

test("--grep searches one run or all runs, and uses grep's exit codes [full]", async (t) => {
  const { cli } = await setUp(t);
  const grep = (...args: string[]): ReturnType<TestBed['run']> =>
    cli.run(['logs', '--grep', ...args]);
  assert.deepEqual(await grep('OUT of memory', '-i', 'latest'), {
    code: 0,
    stdout: 'build (attempt 2) | out of memory\ntest | a[1]: out of memory\n',
    stderr: '',
  });
  assert.deepEqual(await grep('a[1]', 'latest'), { code: 1, stdout: '', stderr: '' });
  assert.equal((await grep('a[1]', '-F', 'latest')).code, 0);
  assert.equal((await grep('ok', 'latest', 'te')).code, 1);
  assert.equal(
    (await grep('^ok', '--since', '2000-01-01')).stdout,
    '7f02 build | ok\n7f01 build | ok\n',
  );
  const named = await grep('^ok', '--since', '2000-01-01', '--name', 'night*', '-o', 'jsonl');
  assert.match(
    JSON.stringify(parseLines(named.stdout)),
    /^\[\{"runId":"7f01[^"]*","module":"build","attempt":1,"text":"ok"\}\]$/,
  );
  assert.deepEqual(await grep('', 'latest', '--limit', '1'), {
    code: 0,
    stdout: 'build | ok\n',
    stderr: 'The search stopped at its limit of 1; use --limit to show more lines.\n',
  });
  assert.equal((await grep('^ok', 'latest', '--limit', '1')).stderr, '');

  for (const [args, message] of [
    [['(', 'latest'], /not an RE2 pattern/],
    [['a'], /either a run or --since/],
    [['a', 'latest', '--since', '1d'], /either a run or --since/],
    [['a', 'latest', '-f'], /cannot be used with/],
    [['a', 'latest', 'nothing'], /MODULE_NOT_FOUND/],
  ] as const) {
    const { code, stderr } = await grep(...args);
    assert.equal(code, 2);
    assert.match(stderr, message);
  }
  for (const args of [[], ['latest', '-i']])
    assert.equal((await cli.run(['logs', ...args])).code, 2);
});

test('--grep lists the logs that it could not search, and exits with 2 [full]', async (t) => {
  const { cli, api } = await setUp(t);
  api.printed.set('build', [
    { type: 'lost', fence: 1, attempt: 1, node: 'chen', why: 'node' },
    output(2, 0, truncationMarker(900), 900),
    output(3, 0, '[900 bytes cut]\nthe last bytes\n', 900),
  ]);
  const log = api.log.bind(api);
  t.mock.method(api, 'log', (run: string, module: string) => {
    if (module === 'test') throw new SkeinError('BLOB_NOT_FOUND', 'only offline nodes have it');
    return log(run, module);
  });
  assert.deepEqual(await cli.run(['logs', 'latest', '--grep', 'bytes']), {
    code: 2,
    stdout: 'build (attempt 3) | the last bytes\n',
    stderr: [
      'not searched: 7f02 build: the log of attempt 1 was lost with node chen',
      'not searched: 7f02 build: part of the log of attempt 2 was cut, because it was too long',
      'not searched: 7f02 build: part of the log of attempt 3 was cut, because it was too long',
      'not searched: 7f02 test: only offline nodes have it',
      'Some logs could not be searched, so matches may be missing.\n',
    ].join('\n'),
  });
});

test("--grep warns when some of a run's short module logs may have been discarded [full]", async (t) => {
  const { cli, api } = await setUp(t);
  const { runId } = await api.submit(fakeSpec({ build: [], test: [] }));
  api.module(runId, 'build', 'succeeded', { tail: 'x'.repeat(SUMMARY_TAILS_LENGTH_MAX) });
  api.module(runId, 'test', 'succeeded');
  const { code, stderr } = await cli.run(['logs', runId, '--grep', 'absent']);
  assert.equal(code, 2);
  assert.match(stderr, /more short logs than are kept/);
});
