/** Tests the output and exit codes of the commands for the queue, pauses and waiting modules. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { fakeSpec } from '../../support/fake-node.ts';
import { TestBed } from '../harness.ts';

test('`runs pause` and `runs resume` handle repeated calls and finished runs', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  const paused = await bed.run(['runs', 'pause', '7f01', '--reason', 'disk is full']);
  assert.deepEqual(paused, {
    code: 0,
    stdout: 'run 7f01 four-modules is paused: running modules continue, but no new ones start\n',
    stderr: '',
  });
  assert.match(
    (await bed.run(['runs', 'pause', '7f01'])).stdout,
    /^run 7f01 four-modules is paused already, for 60s \(disk is full\): /,
  );
  assert.match(
    (await bed.run(['runs', 'view', '7f01'])).stdout,
    /^paused for 60s \(disk is full\)$/m,
  );
  assert.match(
    (await bed.run(['ps', '-o', 'wide'])).stdout,
    /PRIORITY .*REASON\n7f01 .* paused .* 5 .*disk is full/,
  );
  assert.equal((await bed.run(['runs', 'resume', '7f01', '-o', 'name'])).stdout, `${runId}\n`);
  assert.equal(
    (await bed.run(['runs', 'resume', '7f01'])).stdout,
    'run 7f01 four-modules was not paused\n',
  );
  assert.equal(
    (
      JSON.parse((await bed.run(['runs', 'pause', '7f01', '-o', 'json'])).stdout) as {
        changed: boolean;
      }
    ).changed,
    true,
  );
  assert.equal(
    (await bed.run(['runs', 'resume', '7f01'])).stdout,
    'run 7f01 four-modules was resumed\n',
  );
  api.finish(runId, 'succeeded');
  const late = await bed.run(['runs', 'pause', '7f01']);
  assert.equal(late.code, 6);
  assert.match(late.stderr, /^error RUN_FINAL: /);
  assert.equal((await bed.run(['runs', 'pause', 'zz'])).code, 2);
});

test('a detached run is reported as new when only an automatic retry repeated its request', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  api.finish((await api.submit(fakeSpec())).runId, 'failed');
  const rerun = api.rerun.bind(api);
  api.rerun = async (...request) => ({ ...(await rerun(...request)), duplicate: true });
  assert.match((await bed.run(['runs', 'rerun', '7f01', '-d'])).stderr, /^Submitted\. /m);
});

test('`runs rerun` follows or detaches from the new run, and reports a rejected request', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  const early = await bed.run(['runs', 'rerun', '7f01']);
  assert.equal(early.code, 6);
  assert.match(early.stderr, /^error RUN_LIVE: .*has not ended yet\n.*skein runs wait RUN/s);
  api.finish(runId, 'failed');
  const again = await bed.run(['runs', 'rerun', '7f01', '--failed', '-d', '--request-key', 'once']);
  assert.deepEqual([again.code, again.stdout], [0, `${runId.replace('7f01', '7f02')}\n`]);
  assert.match(
    (await bed.run(['runs', 'rerun', '7f01', '-d', '--request-key', 'once'])).stderr,
    /^Already submitted\. Watch it: skein runs watch 7f02$/m,
  );
  assert.equal((await api.run('7f02')).rerunOf, runId);
  api.finish('7f02', 'succeeded');
  assert.equal((await bed.run(['runs', 'rerun', '7f02', '--failed'])).code, 6);
  const followed = bed.start(['runs', 'rerun', '7f02']);
  await followed.saw(/^run 7f03 four-modules: 4 modules$/m);
  api.finish('7f03', 'succeeded');
  assert.equal((await followed.done).code, 0);
  assert.equal((await bed.run(['runs', 'rerun', 'zz'])).code, 2);
  const named = ['--module', 'FetchData', '--module', 'PublishResults'];
  assert.equal((await bed.run(['runs', 'rerun', 'latest', '-d', ...named])).code, 0);
  assert.deepEqual(api.rerunModules.at(-1), ['FetchData', 'PublishResults']);
});

test('`runs rm` removes finished runs, and `runs list` filters by --since and --name', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  for (const name of ['nightly', 'release', 'nightly']) {
    await api.submit(fakeSpec({ a: [] }, name));
    api.now += 30_000;
  }
  const list = async (...flags: string[]): Promise<string[]> =>
    (await bed.run(['runs', 'list', '-o', 'name', ...flags])).stdout.match(/^7f\d\d/gm) ?? [];
  assert.deepEqual(await list('--name', 'nightly'), ['7f03', '7f01']);
  // It is a minute after the first one.
  assert.deepEqual(await list('--since', '45s'), ['7f03', '7f02']);
  assert.deepEqual(await list('--since', '2026-02-01'), ['7f03', '7f02', '7f01']);
  assert.deepEqual(await list('--since', '2026-04-01T10:00'), []);
  assert.match((await bed.run(['runs', 'list', '--since', 'May'])).stderr, /or a date such as/);
  const live = await bed.run(['runs', 'rm', '7f03']);
  assert.equal(live.code, 6);
  assert.match(live.stderr, /^error RUN_LIVE: .*\n.*or cancel it/);
  api.finish('7f03', 'succeeded');
  api.finish('7f02', 'failed');
  const gone = await bed.run(['runs', 'rm', 'latest', '7f02', '7f03']);
  assert.equal(gone.stdout, 'run 7f03 nightly was removed\nrun 7f02 release was removed\n');
  assert.deepEqual(await list(), ['7f01']);
});

test('the queue can be inspected, paused and resumed', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  assert.equal(
    (await bed.run(['queue'])).stdout,
    'Queue:   running\nRuns:    0 active\nModules: 0 running, 0 ready, 0 waiting for dependencies\nEnded:   0 succeeded, 0 failed\nSlots:   11 of 12 free\n',
  );
  assert.equal(
    (await bed.run(['queue', 'pause', '--reason', 'new disks'])).stdout,
    'the queue is paused: running modules continue, but no new ones start\n',
  );
  assert.match((await bed.run(['queue', 'pause'])).stdout, /paused already, for 60s \(new disks\)/);
  assert.match((await bed.run(['status'])).stdout, /^Queue: +paused for 60s \(new disks\)$/m);
  api.queueNow = {
    ...api.queueNow,
    runs: 2,
    pausedRunsCount: 1,
    pausedRuns: [
      {
        runId: '7f02-5bd1e7c09a4f4e0c8a8f7d2b6e3c1a90' as never,
        shortId: '7f02',
        name: 'x',
        paused: { reason: '', at: api.now },
      },
    ],
    modules: { waiting: 3, ready: 4, claimed: 1, delayed: 2, completed: 7, failed: 1 },
    priorities: [
      { priority: 9, waiting: 0, ready: 1, claimed: 0 },
      { priority: 5, waiting: 3, ready: 3, claimed: 1 },
    ],
    oldest: {
      runId: '7f01-5bd1e7c09a4f4e0c8a8f7d2b6e3c1a90' as never,
      shortId: '7f01',
      module: 'encode',
      since: api.now,
    },
    limitsCount: 1,
    limits: [
      {
        key: 'nas',
        max: 1,
        held: 1,
        holders: [
          { runId: '', module: '', node: 'node1', text: 'run 7f01/copy on node1 for 14 s' },
        ],
      },
    ],
  };
  assert.equal(
    (await bed.run(['queue', 'stats'])).stdout,
    [
      'Queue:   paused for 60s (new disks)',
      'Runs:    2 active, 1 of them paused: 7f02',
      'Modules: 1 running, 4 ready (2 delayed), 3 waiting for dependencies',
      'Ended:   7 succeeded, 1 failed',
      'Slots:   11 of 12 free',
      'Oldest:  encode of run 7f01 has been ready for 60s: skein module explain 7f01 encode',
      '',
      'PRIORITY   RUNNING   READY   WAITING',
      '9          0         1       0',
      '5          1         3       3',
      '',
      'LIMIT   HELD   BY',
      'nas     1/1    run 7f01/copy on node1 for 14 s',
      '',
    ].join('\n'),
  );
  api.queueNow = {
    ...api.queueNow,
    oldest: { ...api.queueNow.oldest!, module: `deploy (it's $(eu))/push` },
  };
  assert.match(
    (await bed.run(['queue'])).stdout,
    /: skein module explain 7f01 'deploy \(it'\\''s \$\(eu\)\)\/push'$/m,
  );
  assert.equal(
    (JSON.parse((await bed.run(['queue', '-o', 'json'])).stdout) as { paused: { reason: string } })
      .paused.reason,
    'new disks',
  );
  assert.equal((await bed.run(['queue', '-o', 'name'])).stdout, 'paused\n');
  assert.equal((await bed.run(['queue', 'resume'])).stdout, 'the queue was resumed\n');
  assert.equal((await bed.run(['queue', 'resume'])).stdout, 'the queue was not paused\n');
});

test('`module list`, `module explain` and `runs view` show why a module is waiting', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit({
    ...fakeSpec(),
    policy: { priority: 8, parallelMax: 3, barrier: 'wave' },
  });
  api.module(runId, 'FetchData', 'ready', { note: 'all 3 nodes are full' });
  const nodes = [
    {
      node: 'node1',
      nodeId: api.members[0]!.nodeId,
      verdict: 'full',
      text: 'full (4 of 4 cpu in use; needs 2)',
    },
    { node: 'node2', nodeId: api.members[1]!.nodeId, verdict: 'unfit', text: 'lacks label gpu' },
  ] as const;
  api.explanation = {
    summary: 'all 3 nodes are full',
    reasons: [{ code: 'full', text: 'all 3 nodes are full' }],
    nodes,
    placement: null,
  };
  assert.equal(
    (await bed.run(['module', 'explain', '7f01', 'FetchData'])).stdout,
    'FetchData (ready): all 3 nodes are full\n  node1: full (4 of 4 cpu in use; needs 2)\n  node2: lacks label gpu\n',
  );
  assert.deepEqual(
    (
      JSON.parse(
        (await bed.run(['module', 'explain', '7f01', 'FetchData', '-o', 'json'])).stdout,
      ) as { nodes: unknown }
    ).nodes,
    nodes,
  );
  const estimates = [
    {
      node: 'node1',
      nodeId: api.members[0]!.nodeId,
      waitMs: 1_500,
      bytesToMove: 0,
      bytesPerSecond: 104_857_600,
      moveMs: 0,
      predictedMs: 30_000,
      sumMs: 31_500,
    },
    {
      node: 'node3',
      nodeId: api.members[2]!.nodeId,
      waitMs: null,
      bytesToMove: 2 * 1024 ** 3,
      bytesPerSecond: 52_428_800,
      moveMs: 40_960,
      predictedMs: 30_000,
      sumMs: null,
    },
  ];
  const placement = {
    node: 'node1',
    nodeId: api.members[0]!.nodeId,
    why: 'it is done first there',
    waits: true,
    waitedMs: 0,
    inputBytes: 2 * 1024 ** 3,
    nodes: estimates,
  };
  api.explanation = { ...api.explanation, placement };
  const lines = (await bed.run(['module', 'explain', '7f01', 'FetchData'])).stdout.split('\n');
  assert.deepEqual(lines.slice(3), [
    'placement: node1, since it is done first there',
    '  NODE    WAIT      TO FETCH   BANDWIDTH   FETCH   PREDICTED   TOTAL',
    '  node1   1.5 s     0 bytes    100 MiB/s   0 s     30 s        32 s',
    '  node3   unknown   2 GiB      50 MiB/s    41 s    30 s        unknown',
    '',
  ]);
  assert.deepEqual(
    (
      JSON.parse(
        (await bed.run(['module', 'explain', '7f01', 'FetchData', '-o', 'json'])).stdout,
      ) as { placement: unknown }
    ).placement,
    placement,
  );
  api.explanation = { ...api.explanation, placement: null };
  assert.match(
    (await bed.run(['module', 'explain', '7f01'])).stdout,
    /^run 7f01: 0 running, 1 ready, .*\n\nwhy FetchData is not running: all 3 nodes are full\n {2}node1: full/,
  );
  const unknown = await bed.run(['module', 'explain', '7f01', 'Fetch/Dat']);
  assert.equal(unknown.code, 2);
  assert.match(unknown.stderr, /MODULE_NOT_FOUND: .*"Fetch\/Dat"[^]*skein module list/);
  assert.equal(
    (await bed.run(['module', 'list', '7f01', '-o', 'name'])).stdout,
    'FetchData\nValidateEnvironment\nProcessData\nPublishResults\n',
  );
  assert.match(
    (await bed.run(['module', 'list', '7f01'])).stdout,
    /^MODULE .*NOTE\nFetchData +ready .*all 3 nodes are full\n/,
  );
  const view = (await bed.run(['runs', 'view', '7f01'])).stdout;
  assert.match(view, /^priority 8, at most 3 at a time, waves are barriers$/m);
  assert.match(
    view,
    /^why FetchData is not running: all 3 nodes are full\n {2}node1: full \(4 of 4 cpu in use; needs 2\)\n {2}node2: lacks label gpu$/m,
  );
});

test('`node view` shows the details of a node', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  api.module(runId, 'FetchData', 'claimed', {
    node: 'node2',
    nodeId: api.members[1]!.nodeId,
    attempt: 1,
    fence: 1,
  });
  assert.match((await bed.run(['node', 'view', 'node1'])).stdout, /^Running: {3}nothing$/m);
  const { stdout } = await bed.run(['node', 'view', 'node2']);
  assert.match(stdout, /^Running: {3}1 module\n {2}7f01\/FetchData for 60s$/m);
  assert.match(
    stdout,
    /^Node: {6}node2 \(12D3Koo\w+\)\nState: {5}alive, voter, last seen 1s ago\nSlots: {5}0 of 4 in use, load 0.25\nDownload: {2}1 MiB\/s\nUpload: {4}speed not measured yet\nLatency: {3}not measured yet; to measure it, run `skein bench`\nMemory: {4}8 GiB\n/,
  );
  assert.match(stdout, /^Labels: {4}gpu,disk=ssd\nTools: {5}git=2.43.0\nGPUs: {6}none$/m);
  assert.equal((await bed.run(['node', 'view', 'nobody'])).code, 2);
});

test('`runs wait` reports that the run or the queue is paused', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  api.now += 1000;
  await api.pause(runId, 'was paused before');
  await api.resume(runId);
  await api.pauseQueue('new disks');
  const waiting = bed.start(['runs', 'wait', '7f01']);
  await waiting.saw(/the queue is paused for 59s \(new disks\); still waiting/);
  await api.pause(runId, 'disk is full');
  await waiting.saw(/run 7f01 is paused for 59s \(disk is full\); still waiting/);
  await api.resume(runId);
  api.finish(runId, 'succeeded');
  const { code, stderr } = await waiting.done;
  assert.equal(code, 0);
  assert.doesNotMatch(stderr, /paused before/);
});
