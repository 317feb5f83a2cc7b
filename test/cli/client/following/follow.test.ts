/**
 * Tests following a run: lines, events, the live block, the summary, Ctrl-C, timeouts and failover.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { FakeNode, fakeSpec } from '../../../support/fake-node.ts';
import { TestBed, fourModulesYaml, parseLines } from '../../harness.ts';

const summary = '\nPipeline Summary\n   Status: Succeeded\n   Duration: 00:00:08\n   Modules: 4\n';

/** The four modules of the example: waves of 2, 4 and 2 seconds. */
function playWaves(api: FakeNode, runId: string): void {
  const on = (node: string) => ({ node, attempt: 1, fence: 4096 });
  api.module(runId, 'FetchData', 'claimed', on('node1'));
  api.module(runId, 'ValidateEnvironment', 'claimed', on('node2'));
  api.now += 2000;
  api.module(runId, 'FetchData', 'succeeded', { durationMs: 2000 });
  api.module(runId, 'ProcessData', 'ready');
  api.module(runId, 'ValidateEnvironment', 'succeeded', { durationMs: 2000 });
  api.module(runId, 'ProcessData', 'claimed', { ...on('node3'), fence: 8192 });
  api.now += 4000;
  api.module(runId, 'ProcessData', 'succeeded', { durationMs: 4000 });
  api.module(runId, 'PublishResults', 'claimed', { ...on('node1'), fence: 12_288 });
  api.now += 2000;
  api.module(runId, 'PublishResults', 'succeeded', { durationMs: 2000 });
  api.finish(runId, 'succeeded');
}

test('without a terminal, `skein run` prints one line per state change and then a summary', async (t) => {
  const bed = new TestBed(t);
  const { api, listener } = await bed.serve();
  writeFileSync(join(bed.home, 'four.yaml'), fourModulesYaml);
  const running = bed.start(['run', 'four.yaml']);
  await running.saw(/4 modules/);
  playWaves(api, '7f01');
  const { code, stdout, stderr } = await running.done;
  assert.equal(stderr, '');
  assert.equal(
    stdout,
    [
      'run 7f01 four-modules: 4 modules',
      '00:00:00 FetchData started on node1',
      '00:00:00 ValidateEnvironment started on node2',
      '00:00:02 FetchData succeeded in 00:00:02 on node1',
      '00:00:02 ValidateEnvironment succeeded in 00:00:02 on node2',
      '00:00:02 ProcessData started on node3',
      '00:00:06 ProcessData succeeded in 00:00:04 on node3',
      '00:00:06 PublishResults started on node1',
      '00:00:08 PublishResults succeeded in 00:00:02 on node1',
      summary + `view: ${listener.url}/runs/7f01-5bd1e7c09a4f4e0c8a8f7d2b6e3c1a90`,
      '',
    ].join('\n'),
  );
  assert.equal(code, 0);
});

test('following a run prints the same header before and after a foreach module is expanded', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const yaml = 'name: p\nmodules: { a: { run: a }, w: { foreach: [1, 2, 3], run: w } }';
  writeFileSync(join(bed.home, 'p.yaml'), yaml);
  const followers = [];
  for (const argv of [
    ['run', 'p.yaml'],
    ['runs', 'watch', '7f01'],
    ['runs', 'watch', '7f01'],
  ]) {
    if (followers.length === 2) api.expand('7f01', 'w', 3);
    const follower = bed.start(argv);
    await follower.saw(/^run 7f01 /);
    followers.push(follower);
  }
  api.finish('7f01', 'succeeded');
  for (const { done } of followers)
    assert.equal((await done).stdout.split('\n')[0], 'run 7f01 p: 1 module and the items of w');
});

test('the hint after a failure names the pipeline file if it is known', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  writeFileSync(join(bed.home, 'my four.yaml'), fourModulesYaml);
  const running = bed.start(['run', 'my four.yaml']);
  await running.saw(/4 modules/);
  api.finish('7f01', 'failed');
  assert.match((await running.done).stdout, /: skein run 'my four\.yaml' --resume 7f01\n/);
  assert.match((await bed.run(['runs', 'watch', '7f01'])).stdout, /: skein run FILE --resume/);
});

test('a failed run exits with 1 and prints its last output without control sequences', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  const watching = bed.start(['runs', 'watch', '7f01']);
  await watching.saw(/4 modules/);
  api.module(runId, 'FetchData', 'claimed', { node: 'node1', attempt: 1, fence: 1 });
  api.module(runId, 'FetchData', 'ready', { note: 'node1 was lost' });
  api.module(runId, 'FetchData', 'claimed', { node: 'node2', attempt: 2, fence: 2 });
  const error = { code: 'MODULE_EXIT', message: 'exit code 3' };
  api.module(runId, 'FetchData', 'failed', {
    error,
    exitCode: 3,
    note: 'exit code 3',
    tail: 'line one\n\u001b[31mline two\u001b[0m\u0007\n',
  });
  api.module(runId, 'ProcessData', 'skipped', { note: 'FetchData failed' });
  api.finish(runId, 'failed', 'FetchData failed');
  const { code, stdout } = await watching.done;
  assert.equal(code, 1);
  const lines = stdout.split('\n');
  assert.deepEqual(lines.slice(1, 9), [
    '00:00:00 FetchData started on node1',
    '00:00:00 FetchData requeued: node1 was lost',
    '00:00:00 FetchData started on node2 (attempt 2)',
    '00:00:00 FetchData failed on node2 (attempt 2)',
    '00:00:00 ProcessData skipped: FetchData failed',
    'FAILED FetchData on node2 (attempt 2): MODULE_EXIT exit code 3',
    '   | line one',
    '   | line two',
  ]);
  assert.match(
    stdout,
    /Status: Failed\n.*\n {3}Modules: 4 \(1 failed, 1 skipped, .*\)\n {3}Retry: /,
  );
  const folded = await bed.run(['runs', 'watch', '7f01'], { env: { GITHUB_ACTIONS: 'true' } });
  assert.match(folded.stdout, /::group::output of FetchData\nline one\nline two\n::endgroup::/);
});

test('-o jsonl prints the events, and -o json prints the run', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  playWaves(api, (await api.submit(fakeSpec())).runId);
  const events = parseLines(
    (await bed.run(['runs', 'watch', '7f01', '-o', 'jsonl'])).stdout,
  ) as unknown as { type: string; module: string; phase: string; sequence: number }[];
  const told = events.map((event) =>
    `${event.type} ${event.module} ${event.phase}`.replace('  ', ' '),
  );
  assert.deepEqual(told.slice(0, 4), [
    'run queued',
    'run running',
    'module FetchData claimed',
    'module ValidateEnvironment claimed',
  ]);
  assert.deepEqual(told.slice(-2), ['module PublishResults succeeded', 'run succeeded']);
  assert.deepEqual(
    events.map((event) => event.sequence),
    events.map((event) => event.sequence).toSorted((a, b) => a - b),
  );
  const run = JSON.parse((await bed.run(['runs', 'watch', '7f01', '-o', 'json'])).stdout) as {
    phase: string;
  };
  assert.equal(run.phase, 'succeeded');
  assert.equal(
    (await bed.run(['runs', 'watch', '7f01', '-o', 'name'])).stdout,
    '7f01-5bd1e7c09a4f4e0c8a8f7d2b6e3c1a90\n',
  );
});

test('on a terminal, the live status is redrawn in place below the finished modules', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  const watching = bed.start(['runs', 'watch', '7f01'], {
    tty: true,
    env: { NO_COLOR: '1', TERM: 'xterm' },
  });
  await watching.saw(/0\/4 ░{10} 0% 0 nodes/);
  api.module(runId, 'FetchData', 'claimed', { node: 'node1', attempt: 1, fence: 1 });
  await watching.saw(/● FetchData {2}node1/);
  api.module(runId, 'FetchData', 'succeeded', { durationMs: 2000 });
  await watching.saw(/00:00:00 FetchData succeeded in 00:00:02 on node1/);
  await watching.saw(/1\/4 ▓▓░{8} 25% ETA 3m00s 1 node/);
  api.finish(runId, 'succeeded');
  const { code, stdout } = await watching.done;
  assert.equal(code, 0);
  assert.match(stdout, /Status: Succeeded/);
  assert.doesNotMatch(stdout, /started on/);
});

test('prints plain lines when TERM=dumb or in CI', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  playWaves(api, (await api.submit(fakeSpec())).runId);
  for (const env of [{ TERM: 'dumb' }, { CI: 'true', NO_COLOR: '1' }]) {
    const { stdout } = await bed.run(['runs', 'watch', '7f01'], { tty: true, env });
    assert.match(stdout, /00:00:00 FetchData started on node1\n/);
    assert.equal(stdout.includes('\u001b'), false);
  }
  const coloured = await bed.run(['runs', 'watch', '7f01'], { env: { FORCE_COLOR: '1' } });
  assert.ok(coloured.stdout.includes('\u001b[32mSucceeded'));
});

test('Ctrl-C detaches without stopping the run, and prints how to reattach [full]', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  const watching = bed.start(['runs', 'watch', '7f01']);
  await watching.saw(/4 modules/);
  watching.signal();
  const { code, stderr } = await watching.done;
  assert.equal(code, 130);
  assert.match(stderr, /Detached; the run continues. Watch it: skein runs watch 7f01\n/);
  assert.equal((await api.run(runId)).phase, 'queued');
  assert.equal(api.watcherCount, 0);
});

test('a second Ctrl-C cancels the run', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  const watching = bed.start(['runs', 'watch', '7f01']);
  await watching.saw(/4 modules/);
  watching.signal();
  await watching.saw(/Detached/);
  watching.signal();
  const { code, stderr } = await watching.done;
  assert.equal(code, 130);
  assert.match(stderr, /Run 7f01 is cancelled\./);
  assert.equal((await api.run(runId)).phase, 'cancelled');
});

test('--timeout exits with 124 without cancelling the run', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  await api.submit(fakeSpec());
  const { code, stderr } = await bed.run(['runs', 'watch', '7f01', '--timeout', '50ms']);
  assert.equal(code, 124);
  assert.match(stderr, /Timed out; the run continues/);
  assert.equal((await api.run('7f01')).phase, 'queued');
});

test('--place-timeout exits with 5 and explains why nothing was scheduled', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  api.module(runId, 'FetchData', 'ready', { note: 'no node has the label gpu' });
  const { code, stdout, stderr } = await bed.run([
    'runs',
    'watch',
    '7f01',
    '--place-timeout',
    '60ms',
  ]);
  assert.equal(code, 5);
  assert.match(stdout, /waiting: FetchData: no node has the label gpu/);
  assert.match(stderr, /No module could be scheduled: FetchData: no node has the label gpu/);
});

test('the CLI does not send overlapping requests when it asks a slow node why modules are waiting', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  api.module(runId, 'FetchData', 'ready', { note: 'no node has the label gpu' });
  const answer = await api.explainRun(runId);
  let [open, most] = [0, 0];
  t.mock.method(api, 'explainRun', async () => {
    most = Math.max(most, ++open);
    // No second request may arrive during this time.
    await new Promise((resolve) => setTimeout(resolve, 500));
    open--;
    return answer;
  });
  const { code, stderr } = await bed.run(['runs', 'watch', '7f01', '--place-timeout', '0s']);
  assert.equal(code, 5, stderr);
  assert.equal(most, 1);
});

test('the CLI does not repeat a recently printed reason for waiting', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  api.module(runId, 'FetchData', 'ready', { note: 'next attempt in 9 s' });
  const watching = bed.start(['runs', 'watch', '7f01', '--place-timeout', '150ms']);
  await watching.saw(/4 modules/);
  // After this event, the client must request the reasons again.
  api.module(runId, 'ValidateEnvironment', 'skipped');
  await watching.saw(/waiting: FetchData: next attempt in 9 s/);
  api.module(runId, 'FetchData', 'ready', { note: 'next attempt in 8 s' });
  assert.equal((await watching.done).code, 5);
  assert.equal(watching.stdout().match(/waiting:/g)?.length, 1);
  assert.match(
    watching.stderr(),
    /No module could be scheduled: FetchData: next attempt in [89] s/,
  );
});

test('the CLI reports a hedged execution, and includes its events in JSONL output', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  const [lines, data] = [
    bed.start(['runs', 'watch', '7f01']),
    bed.start(['runs', 'watch', '7f01', '-o', 'jsonl']),
  ];
  await Promise.all([lines.saw(/4 modules/), data.saw(/queued/)]);
  api.module(runId, 'FetchData', 'claimed', { node: 'node1', attempt: 1, fence: 1 });
  api.copy(runId, 'FetchData', 'node2');
  await Promise.all([
    lines.saw(/ FetchData: a second copy was started on node2\n/),
    data.saw(/"type":"copy"/),
  ]);
  api.finish(runId, 'succeeded');
  assert.deepEqual(
    (await Promise.all([lines.done, data.done])).map(({ code }) => code),
    [0, 0],
  );
});

test('the CLI reports when the run it is following is paused', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  const watching = bed.start(['runs', 'watch', '7f01']);
  await watching.saw(/4 modules/);
  api.now += 1000;
  await api.pause(runId, 'disk is full');
  await watching.saw(/paused \(disk is full\): no new modules start until the run is resumed\n/);
  await api.resume(runId);
  await watching.saw(/^resumed\n/m);
  api.finish(runId, 'succeeded');
  assert.equal((await watching.done).code, 0);
});

test('while following a run, the CLI fails over to another local node without duplicating output', async (t) => {
  const bed = new TestBed(t);
  const api = new FakeNode();
  const first = await bed.serve(api, 0);
  await bed.serve(api, 1);
  const { runId } = await api.submit(fakeSpec());
  const watching = bed.start(['runs', 'watch', '7f01']);
  await watching.saw(/4 modules/);
  api.module(runId, 'FetchData', 'claimed', { node: 'node1', attempt: 1, fence: 1 });
  await watching.saw(/FetchData started/);
  await first.listener.close();
  api.module(runId, 'FetchData', 'succeeded', { durationMs: 1000 });
  await watching.saw(/FetchData succeeded/);
  api.finish(runId, 'succeeded');
  const { code, stdout } = await watching.done;
  assert.equal(code, 0);
  assert.equal(stdout.match(/FetchData started/g)?.length, 1);
  assert.equal(stdout.match(/FetchData succeeded/g)?.length, 1);
});

test("the CLI reconstructs missed events from the run's final state", async (t) => {
  const bed = new TestBed(t);
  const api = new FakeNode();
  // This node replays no history, as after a restart.
  api.watch = () => () => undefined;
  await bed.serve(api);
  const { runId } = await api.submit(fakeSpec());
  playWaves(api, runId);
  const { code, stdout } = await bed.run(['runs', 'watch', '7f01']);
  assert.equal(code, 0);
  assert.match(stdout, /00:00:02 FetchData succeeded in 00:00:02 on node1\n/);
  assert.match(stdout, /00:00:08 PublishResults succeeded in 00:00:02 on node1\n/);
});

test('following a run handles a burst of events from 5,000 modules [full]', async (t) => {
  const bed = new TestBed(t);
  const api = new FakeNode();
  await bed.serve(api);
  const spec = fakeSpec(
    Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [`module-${i}`, []])),
    'wide',
  );
  const { runId } = await api.submit(spec);
  playAll(api, runId);
  const { code, stdout } = await bed.run(['runs', 'watch', '7f01']);
  assert.equal(code, 0);
  assert.equal(stdout.match(/ succeeded in /g)?.length, 5000);
  assert.match(stdout, /Modules: 5000/);
});

/**
 * Like `play`, but in one step, because updating each module separately is quadratic in the fake
 * node.
 */
function playAll(api: FakeNode, runId: string): void {
  const common = {
    runId: runId as (typeof api.events)[number]['runId'],
    runName: 'wide',
    at: api.now,
    node: 'node1',
    attempt: 1,
    fence: 1,
    note: '',
    printed: false,
    items: null,
  };
  for (const { name } of api.submitted[0]?.modules ?? []) {
    api.events.push({
      ...common,
      sequence: api.events.length + 1,
      type: 'module',
      phase: 'claimed',
      module: name,
      durationMs: 0,
    });
    api.events.push({
      ...common,
      sequence: api.events.length + 1,
      type: 'module',
      phase: 'succeeded',
      module: name,
      durationMs: 5,
    });
  }
  api.finish(runId, 'succeeded');
}

test('does not print "requeued" twice when a note starts with that word', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  const watching = bed.start(['runs', 'watch', '7f01']);
  await watching.saw(/4 modules/);
  api.module(runId, 'FetchData', 'claimed', { node: 'node1', attempt: 1, fence: 1 });
  api.module(runId, 'FetchData', 'ready', { note: 'requeued by its node' });
  api.finish(runId, 'cancelled', '');
  assert.match((await watching.done).stdout, /^00:00:00 FetchData requeued by its node$/m);
});
