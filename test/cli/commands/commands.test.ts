/** Tests the output and exit code of each command against a fake node on a real Unix socket. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { filesOfParam } from '../../../src/core/cell/spec/files/files.ts';
import { parse } from 'yaml';
import { SkeinError } from '../../../src/errors.ts';
import { rememberDataDir } from '../../../src/io/data-dir/known-dirs.ts';
import { localTime } from '../../../src/cli/output/format.ts';
import { FAKE_START, FakeNode, fakeSpec } from '../../support/fake-node.ts';
import { TestBed, fourModulesYaml, parseLines } from '../harness.ts';

test('`runs list` prints a table, newest first, or a message if there are no runs', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const none = await bed.run(['runs', 'list']);
  assert.deepEqual(none, { code: 0, stdout: '', stderr: 'No runs.\n' });
  api.play((await api.submit(fakeSpec())).runId);
  await api.submit(fakeSpec({ encode: [] }, 'transcode'));
  const { code, stdout, stderr } = await bed.run(['ps']);
  assert.equal(code, 0);
  assert.equal(stderr, '');
  assert.equal(
    stdout,
    [
      'RUN    NAME           STATE       MODULES   DURATION   AGE   STARTED',
      '7f02   transcode      queued      0/1       -          56s   -',
      `7f01   four-modules   succeeded   4/4       00:00:04   60s   ${localTime(new Date(FAKE_START).toISOString()).slice(0, 16)}`,
      '',
    ].join('\n'),
  );
});

test('`runs list` shows and filters by the state', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  await api.submit(fakeSpec());
  const listed = api.runs.bind(api);
  t.mock.method(api, 'runs', async () =>
    (await listed()).map((run) => ({ ...run, state: 'delayed' })),
  );
  assert.match((await bed.run(['ps', '--state', 'delayed'])).stdout, /four-modules +delayed /);
  assert.equal((await bed.run(['ps', '--state', 'queued'])).stderr, 'No runs.\n');
});

test("the -o option prints a command's output in a machine-readable format", async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  await api.submit(fakeSpec());
  const json = JSON.parse((await bed.run(['runs', 'list', '-o', 'json'])).stdout) as {
    count: number;
    runs: { runId: string }[];
  };
  assert.equal(json.count, 2);
  assert.deepEqual(parse((await bed.run(['runs', 'list', '-o', 'yaml'])).stdout), json);
  const lines = parseLines((await bed.run(['runs', 'list', '-o', 'jsonl'])).stdout);
  assert.deepEqual(lines, json.runs);
  assert.equal(
    (await bed.run(['runs', 'list', '-o', 'name', '--limit', '2'])).stdout,
    json.runs.map((run) => `${run.runId}\n`).join(''),
  );
  assert.match(
    (await bed.run(['runs', 'list', '-o', 'wide'])).stdout,
    new RegExp(`SUBMITTED +ID +STARTED +BY +PARAMS +REASON\n[^]*${runId}`),
  );
});

test('`runs list` filters by phase, and shows the total when the list is truncated', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  api.play((await api.submit(fakeSpec())).runId);
  await api.submit(fakeSpec());
  assert.equal(
    (await bed.run(['ps', '--phase', 'succeeded', '-o', 'name'])).stdout.trim().split('\n').length,
    1,
  );
  assert.equal(
    (await bed.run(['ps', '--status', 'pending', '-o', 'name'])).stdout.trim().split('\n').length,
    1,
  );
  assert.match((await bed.run(['ps', '--limit', '1'])).stderr, /2 runs in total/);
});

test('`runs view` accepts an ID prefix, and shows the modules and the summary', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  api.play((await api.submit(fakeSpec())).runId);
  const { code, stdout } = await bed.run(['runs', 'view', '7f0']);
  assert.equal(code, 0);
  assert.match(
    stdout,
    /^run 7f01 four-modules \(7f01-5bd1e7c09a4f4e0c8a8f7d2b6e3c1a90\)\nstarted [\d-]+ [\d:]+\n\nMODULE +PHASE +NODE +ATTEMPT +DURATION +NOTE\nFetchData +succeeded +node1 +1 +00:00:01 +-\n/,
  );
  assert.match(
    stdout,
    /Pipeline Summary\n {3}Status: Succeeded\n {3}Duration: 00:00:04\n {3}Modules: 4\n$/,
  );
  const json = JSON.parse((await bed.run(['runs', 'view', '7f01', '-o', 'json'])).stdout) as {
    moduleList: unknown[];
  };
  assert.equal(json.moduleList.length, 4);
});

test('`skein cache` lists caches and removes them by key', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const cache = { key: 'npm-1', about: 'linux/x64: node_modules', size: 210_000_000 };
  api.cachesNow = [{ ...cache, keptAt: api.now - 60_000, nodes: ['node1', 'node3'] }];
  const { stdout } = await bed.run(['cache', 'ls']);
  assert.match(stdout, /^KEY +SIZE +AGE +NODES +FOR\nnpm-1 +200 MiB +\S+ +node1, node3 +linux/);
  const unknown = await bed.run(['cache', 'rm', 'npm-2']);
  assert.equal(unknown.stderr, 'No caches have these keys.\n');
  const { stderr } = await bed.run(['cache', 'rm', 'npm-1', '-o', 'name']);
  assert.equal(stderr, 'Removed 200 MiB\n');
  assert.equal((await bed.run(['cache', 'list', '-o', 'name'])).stdout, '');
});

test('an unknown or ambiguous run ID gives exit status 2, an error code and a hint', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const unknown = await bed.run(['runs', 'view', 'nope']);
  assert.equal(unknown.code, 2);
  assert.equal(unknown.stdout, '');
  assert.match(
    unknown.stderr,
    /^error RUN_NOT_FOUND: No run has the id "nope"\nhint: List the runs/,
  );
  await api.submit(fakeSpec());
  await api.submit(fakeSpec());
  assert.match((await bed.run(['cancel', '7f'])).stderr, /fits 2 runs/);
});

test('`skein cancel` ends a run, and cancelling again reports a conflict', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  await api.submit(fakeSpec());
  const first = await bed.run(['cancel', '7f01', '--reason', 'wrong file']);
  assert.deepEqual(first, { code: 0, stdout: 'run 7f01 four-modules is cancelled\n', stderr: '' });
  assert.equal((await api.run('7f01')).reason, 'wrong file');
  const second = await bed.run(['runs', 'cancel', '7f01']);
  assert.equal(second.code, 6);
  assert.match(second.stderr, /RUN_FINAL/);
});

test('`runs wait` reports the outcome in its exit code', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  assert.equal((await bed.run(['runs', 'wait', '7f01', '--no-wait'])).code, 8);
  assert.equal((await bed.run(['runs', 'wait', '7f01', '--timeout', '20ms'])).code, 124);
  const waiting = bed.run(['runs', 'wait', '7f01']);
  setImmediate(() => api.play(runId));
  assert.deepEqual(await waiting, { code: 0, stdout: '7f01 succeeded\n', stderr: '' });
  const other = await api.submit(fakeSpec());
  api.finish(other.runId, 'failed', 'a module failed');
  assert.equal((await bed.run(['runs', 'wait', '7f02'])).code, 1);
});

test('`run -d` submits one run per request key and prints the run ID', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  writeFileSync(join(bed.home, 'four.yaml'), fourModulesYaml);
  const first = await bed.run(['run', 'four.yaml', '-d', '-p', 'crf=30', '--request-key', 'abc']);
  assert.equal(first.code, 0);
  assert.equal(first.stdout, '7f01-5bd1e7c09a4f4e0c8a8f7d2b6e3c1a90\n');
  assert.match(first.stderr, /skein runs watch 7f01/);
  assert.deepEqual(api.submitted[0]?.params, { crf: 30 });
  assert.equal(
    (await bed.run(['run', 'four.yaml', '-d', '--request-key', 'abc', '-o', 'name'])).stdout,
    first.stdout,
  );
  assert.equal(api.submitted.length, 1);
  const json = JSON.parse(
    (await bed.run(['run', '-', '-d', '-o', 'json'], { stdin: fourModulesYaml })).stdout,
  ) as { duplicate: boolean };
  assert.equal(json.duplicate, false);
  assert.equal(api.submitted.length, 2);
});

test('the pipeline and its parameters cannot both come from standard input', async (t) => {
  const { code, stderr } = await new TestBed(t).run(['run', '-', '--params-file', '-'], {
    stdin: fourModulesYaml,
  });
  assert.equal(code, 2);
  assert.match(stderr, /cannot both come from standard input/);
});

test('individual parameters override --params-file', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  writeFileSync(
    join(bed.home, 'four.yaml'),
    fourModulesYaml.replace('params:', 'params:\n  title: { type: string, default: x }'),
  );
  writeFileSync(join(bed.home, 'params.yaml'), 'crf: 18\ntitle: from file\n');
  assert.equal(
    (await bed.run(['run', 'four.yaml', '-d', '--params-file', 'params.yaml', '-p', 'crf=20']))
      .code,
    0,
  );
  assert.deepEqual(api.submitted[0]?.params, { title: 'from file', crf: 20 });
  for (const content of ['- 1\n', 'a: [\n']) {
    writeFileSync(join(bed.home, 'bad.yaml'), content);
    const bad = await bed.run(['run', 'four.yaml', '-d', '--params-file', 'bad.yaml']);
    assert.equal(bad.code, 2);
    assert.match(bad.stderr, /PARAM_INVALID: The parameters file bad.yaml/);
  }
  assert.match(
    (await bed.run(['run', 'four.yaml', '-d', '--params-file', 'none.yaml'])).stderr,
    /none.yaml cannot be used: ENOENT/,
  );
});

test('the priority and parallelism flags of `skein run` override the pipeline file', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  writeFileSync(
    join(bed.home, 'four.yaml'),
    `priority: 7\nmax-parallel: 3\nbarrier: wave\n${fourModulesYaml}`,
  );
  for (const flags of [
    [],
    ['--priority', '9', '--max-parallel', '2'],
    ['--max-parallel', '0'],
    ['--priority', '5'],
  ])
    assert.equal((await bed.run(['run', 'four.yaml', '-d', ...flags])).code, 0);
  assert.deepEqual(
    api.submitted.map(({ policy }) => policy),
    [
      { priority: 7, parallelMax: 3, barrier: 'wave' },
      { priority: 9, parallelMax: 2, barrier: 'wave' },
      { priority: 7, parallelMax: 0, barrier: 'wave' },
      { priority: 5, parallelMax: 3, barrier: 'wave' },
    ],
  );
  const wrong = await bed.run(['run', 'four.yaml', '--priority', '11']);
  assert.equal(wrong.code, 2);
  assert.match(
    wrong.stderr,
    /'--priority <n>' argument '11' is invalid\. it must be a whole number from 1 to 10/,
  );
});

test('an operator can confirm that a node is off, or that the other nodes are lost', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { code, stdout } = await bed.run(['node', 'vouch', 'node2', '--by', 'anna']);
  assert.equal(code, 0);
  assert.match(stdout, /node2 is confirmed to be off/);
  assert.match((await bed.run(['cluster', 'recover'])).stdout, /has taken over all runs/);
  assert.deepEqual(api.vouched, ['node2 by anna', 'all']);
});

test('confirming that a node is off warns about restarting it in isolation', async (t) => {
  const bed = new TestBed(t);
  await bed.serve();
  for (const command of ['node vouch node2', 'cluster recover --vouch'])
    assert.match((await bed.run(command.split(' '))).stdout, /can repeat effects/);
});

test('lists, drains and undrains nodes', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const builds = [
    { version: '0.3.0', commit: `${'1a2b3c4d'.repeat(5)}-dirty`, level: 6 },
    { version: '0.1.0', level: 0 },
    { version: '0.2.0' },
  ];
  api.members = api.members.map((node, at) => ({ ...node, ...builds[at] }));
  assert.match(
    (await bed.run(['node', 'view', 'node1'])).stdout,
    /^Version: +0\.3\.0 \(commit 1a2b3c4d-dirty, level 6\)$/m,
  );
  const { stdout } = await bed.run(['node', 'list']);
  assert.equal(
    stdout,
    [
      'NAME     PEER       ROLE     STATE   SLOTS   LOAD   SEEN   VERSION   COMMIT           LEVEL',
      'node1*   NodeAAAA   leader   alive   1/4     0.00   now    0.3.0     1a2b3c4d-dirty   6',
      'node2    NodeBBBB   voter    alive   0/4     0.25   1s     0.1.0     -                0',
      'node3    NodeCCCC   voter    alive   0/4     0.50   2s     0.2.0     -                -',
      '',
    ].join('\n'),
  );
  assert.match(
    (await bed.run(['node', 'ls', '-o', 'wide'])).stdout,
    /linux\/x64 +gpu,disk=ssd +git=2\.43\.0/,
  );
  assert.match((await bed.run(['node', 'drain', 'node2'])).stdout, /^node2 is draining/);
  assert.equal(api.members[1]?.state, 'draining');
  assert.equal((await bed.run(['node', 'undrain', 'NodeBBBB'])).code, 0);
  assert.equal(api.members[1]?.state, 'alive');
  const unknown = await bed.run(['node', 'drain', 'nope']);
  assert.equal(unknown.code, 2);
  assert.match(unknown.stderr, /NODE_NOT_FOUND: No node is named "nope"/);
  assert.match((await bed.run(['node', 'drain', 'node'])).stderr, /"node" matches 3 nodes/);
});

test('warns when the last node is drained, and says how to undrain several', async (t) => {
  const bed = new TestBed(t);
  await bed.serve();
  for (const name of ['node1', 'node2'])
    assert.equal((await bed.run(['node', 'drain', name])).stderr, '');
  const last = await bed.run(['node', 'drain', 'node3']);
  assert.match(last.stderr, /^warning: no other node .*skein node undrain node3\n$/);
  const several = await bed.run(['node', 'undrain', 'node1', 'node2']);
  assert.match(several.stderr, /`skein node undrain NODE` for each/);
});

test('`node view` shows the CPU model and machine type from the API', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const view = async (): Promise<string> => (await bed.run(['node', 'view', 'node2'])).stdout;
  assert.match(await view(), /^CPU: +unknown\nType: +unknown$/m);
  api.members = api.members.map((node) => ({
    ...node,
    capabilities: { ...node.capabilities, cpuModel: 'Cortex-A72', machineType: 'sbc' },
  }));
  assert.match(await view(), /^CPU: +Cortex-A72\nType: +sbc$/m);
});

test('`node list`, `node view` and `status` show node conditions', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const trouble = { code: 'disk-full', text: 'only 12 MiB are free', forMs: 130_000 };
  const { nodeId, name } = api.members[1]!;
  api.members = api.members.map((node, i) => (i === 1 ? { ...node, troubles: [trouble] } : node));
  api.cluster = { ...api.cluster, troubles: [{ nodeId, name, ...trouble }] };
  assert.deepEqual(
    (await bed.run(['node', 'list'])).stdout
      .split('\n')
      .map((line) => line.slice(52, 69).trimEnd()),
    ['SEEN   CONDITIONS', 'now    -', '1s     disk-full', '2s     -', ''],
  );
  assert.match(
    (await bed.run(['node', 'view', 'node2'])).stdout,
    /^Condition: +only 12 MiB are free \(disk-full, for 2m\)$/m,
  );
  assert.match(
    (await bed.run(['status'])).stdout,
    /^Condition: +node2 \(NodeBBBB\): only 12 MiB are free \(disk-full, for 2m\)$/m,
  );
});

test('`skein status` shows a notification that was not delivered', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const where = { receiver: '', pipeline: 'backup', address: 'https://ntfy.sh' };
  const counts = { since: 0, failed: 1, dropped: 2 };
  const problem = { ...where, ...counts, state: 'retrying', error: 'HTTP\n503' } as const;
  api.cluster = { ...api.cluster, undelivered: [problem] };
  assert.match(
    (await bed.run(['status'])).stdout,
    /^Notify: +pipeline backup \(https:\/\/ntfy.sh\), failing for \w+, retrying, 1 given up, 2 dropped because the outbox was full: HTTP.*503$/m,
  );
});

test('`skein status` shows a pending merge and why it is blocked', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { nodeId, name } = api.members[1]!;
  const merge = {
    nodeId,
    name,
    from: 'a'.repeat(32),
    into: 'b'.repeat(32),
    forMs: 130_000,
    runsLeft: 3,
    bytesLeft: 0,
  };
  const blocked = { code: 'unreachable', text: 'no answer' };
  api.cluster = { ...api.cluster, merges: [merge, { ...merge, blocked }] };
  assert.deepEqual((await bed.run(['status'])).stdout.match(/(?<=^Merge: +)\S.*/gm), [
    'cell aaaaaaaa into bbbbbbbb, for 2m, in progress: 3 runs left',
    'cell aaaaaaaa into bbbbbbbb, for 2m, blocked (unreachable): no answer',
  ]);
});

test('`skein status --verbose` shows the leader, the voters and how many nodes can fail', async (t) => {
  const bed = new TestBed(t);
  const { api, listener } = await bed.serve();
  const { code, stdout } = await bed.run(['status', '--verbose']);
  assert.equal(code, 0);
  assert.equal(
    stdout,
    [
      'Running:   nothing',
      '',
      'Health:    Healthy',
      '',
      'Nodes:     3 with 1/12 slots in use',
      'Runs:      0 active, 0 finished',
      'Tolerance: any one may be lost\n           with five machines any two may be lost',
      `API:       ${listener.url}`,
      '',
      'Cluster:   skein, cell 5bd1e7c0',
      'This node: node1 (NodeAAAA), member, version 0.8.0',
      'Leader:    node1 (NodeAAAA), term 3',
      'Voters:    node1 (NodeAAAA), node2 (NodeBBBB), node3 (NodeCCCC)',
      'Standbys:  none',
      'Log:       41 of 41 committed entries applied',
      '',
    ].join('\n'),
  );
  api.cluster = {
    ...api.cluster,
    quorum: false,
    advice: 'this node hears no majority',
    asOf: Date.now() - 12_000,
    leader: '',
    leaderId: '',
    voters: api.cluster.voters.map((voter, i) => ({ ...voter, alive: i === 0 })),
  };
  const lost = await bed.run(['status', '--verbose']);
  assert.equal(lost.code, 3);
  assert.match(
    lost.stdout,
    /Leader: {4}none known\nVoters: {4}node1 \(NodeAAAA\), node2 \(NodeBBBB\) lost, node3 \(NodeCCCC\) lost/,
  );
  assert.match(lost.stdout, /Tolerance: this node hears no majority/);
  assert.equal(lost.stderr, 'This data is 12s old: the node cannot reach a quorum.\n');
});

test('`skein status` shows no term or log indexes on a node without a log', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  api.cluster = { ...api.cluster, term: 0, commitIndex: 0, appliedIndex: 0 };
  const { stdout } = await bed.run(['status', '--verbose']);
  assert.match(stdout, /^Leader: {4}node1 \(NodeAAAA\)$/m);
  assert.match(stdout, /^Log: {7}no entries applied yet$/m);
  api.cluster = { ...api.cluster, node: { ...api.cluster.node, phase: 'worker' } };
  assert.match(
    (await bed.run(['status', '--verbose'])).stdout,
    /^Log: {7}not replicated to workers$/m,
  );
});

test('pipeline validate shows the first rows of a table', async (t) => {
  const bed = new TestBed(t);
  const modules = { m: { foreach: '${{ params.t }}', run: 'true' } };
  writeFileSync(
    join(bed.home, 'p.json'),
    JSON.stringify({ params: { t: { type: 'table' } }, modules }),
  );
  writeFileSync(join(bed.home, 't.csv'), `id;"a\nnote"\n${'007;"x\ny"\n'.repeat(7)}`);
  const { stdout } = await bed.run(['pipeline', 'validate', 'p.json', '-p', 't=t.csv']);
  const rows = '007   x y\n'.repeat(5);
  assert.equal(
    stdout.split('\n\n')[1],
    `t: t.csv, 7 rows\nid    a note\n${rows}… and 2 more rows\n`,
  );
});

test('pipeline subcommands work without a node', async (t) => {
  const bed = new TestBed(t);
  writeFileSync(join(bed.home, 'four.yaml'), fourModulesYaml);
  assert.deepEqual(await bed.run(['pipeline', 'validate', 'four.yaml']), {
    code: 0,
    stdout: 'four.yaml is valid: four-modules, 4 modules\n',
    stderr: '',
  });
  assert.match(
    (await bed.run(['pipeline', 'plan', 'four.yaml'])).stdout,
    /Wave 1: FetchData and ValidateEnvironment[^]*Wave 2: ProcessData[^]*Wave 3: PublishResults/,
  );
  assert.match(
    (await bed.run(['pipeline', 'graph', 'four.yaml', '--format', 'mermaid'])).stdout,
    /^flowchart/,
  );
  assert.equal(typeof JSON.parse((await bed.run(['pipeline', 'schema'])).stdout), 'object');
  writeFileSync(
    join(bed.home, 'bad.yaml'),
    fourModulesYaml.replace('needs: [FetchData]', 'nedes: [FetchData]'),
  );
  const bad = await bed.run(['pipeline', 'validate', 'bad.yaml']);
  assert.equal(bad.code, 2);
  assert.match(bad.stderr, /PIPELINE_INVALID[^]*bad\.yaml:7:\d+[^]*nedes[^]*did you mean `needs`/);
  const param = await bed.run(['pipeline', 'validate', 'four.yaml', '-p', 'cfr=1']);
  assert.equal(param.code, 2);
  assert.match(param.stderr, /PARAM_INVALID[^]*cfr[^]*crf/);
});

test('`key show` prints the join command, and never creates a key', async (t) => {
  const bed = new TestBed(t);
  const none = await bed.run(['key', 'show']);
  assert.equal(none.code, 2);
  assert.match(none.stderr, /There is no cluster key at .*cluster\.key yet\nhint: Start a node/);
  const key = Buffer.alloc(32, 7).toString('base64url');
  writeFileSync(join(bed.home, 'my.key'), `${key}\n`, { mode: 0o600 });
  assert.deepEqual(await bed.run(['key', 'show', '--key-file', 'my.key']), {
    code: 0,
    stdout: `SKEIN_KEY=${key} node dist/node.js\n`,
    stderr: '',
  });
  assert.equal(
    (await bed.run(['key', 'show'], { env: { SKEIN_KEY: key } })).stdout,
    `SKEIN_KEY=${key} node dist/node.js\n`,
  );
  assert.equal((await bed.run(['key', 'show'], { env: { SKEIN_KEY: 'short' } })).code, 2);
});

test('prints the version and help text', async (t) => {
  const bed = new TestBed(t);
  assert.match(
    (await bed.run(['version'])).stdout,
    /^skein \d+\.\d+\.\d+ \(Node\.js [\d.]+, \w+\/\w+\) commit unknown, level \d+\n$/,
  );
  assert.match(
    (await bed.run(['version', '-o', 'jsonl'])).stdout,
    /^\{"version":"[\d.]+","level":\d+,/,
  );
  assert.match((await bed.run(['--version'])).stdout, /^\d+\.\d+\.\d+\n$/);
  const help = await bed.run(['help']);
  assert.equal(help.code, 0);
  assert.match(help.stdout, /^Core commands:[^]*runs[^]*--bootstrap[^]*^Examples:/m);
  assert.match((await bed.run(['up', '--help'])).stdout, /--bootstrap <addr>[^]*^ {2}SKEIN_KEY /m);
  assert.equal((await bed.run(['run', '--help'])).code, 0);
  assert.equal((await bed.run(['runs'])).code, 2);
});

test('a mistyped command exits with 2 and suggests a correction', async (t) => {
  const bed = new TestBed(t);
  const cases: [string[], RegExp][] = [
    [['rnu', 'x.yaml'], /unknown command 'rnu' \(did you mean run\?\)/i],
    [['runs', 'lits'], /unknown command 'lits' \(did you mean list\?\)/i],
    [['queue', 'puase'], /unknown command 'puase' \(did you mean pause\?\)/i],
    [['queue', 'foo', '-o', 'json'], /unknown command 'foo'$/m],
    [['queue', 'stats', 'foo'], /too many arguments for 'stats': foo/],
    [['runs', 'list', '--lmit', '3'], /unknown option '--lmit' \(did you mean --limit\?\)/],
    [
      ['runs', 'list', '--limit', 'all'],
      /--limit <n>' argument 'all' is invalid\. it must be a whole number from 1 to 1000/,
    ],
    [['--bootstrp', 'x'], /unknown option '--bootstrp' \(did you mean --bootstrap\?\)/],
    [['runs', 'list', '-o', 'xml'], /'xml' is invalid. Allowed choices are table/],
    [['run'], /the directory contains none of pipeline.yaml/],
    [['runs', 'view', 'a', 'b'], /too many arguments/],
    [
      ['run', 'x.yaml', '-p', 'title=My', 'report'],
      /too many arg[^]*quote values that contain spaces/,
    ],
    [['runs', 'wait', 'a', '--timeout', '5'], /--timeout <duration>' argument '5' is invalid/],
    [
      ['--p2p-port', 'abc'],
      /OPTION_INVALID: --p2p-port is "abc", but must be a whole number from 0 to 65535/,
    ],
    [['--data-dir', 'd', 'status'], /too many arguments/],
    [['status', '--api', 'ftp://x'], /--api is "ftp:\/\/x", but must be a URL/],
    [['run', 'x.yaml', '-p', 'novalue', '--api', 'http://127.0.0.1:1'], /./],
  ];
  for (const [argv, message] of cases) {
    const { code, stdout, stderr } = await bed.run(argv);
    assert.equal(code, 2, `${argv.join(' ')}: ${stderr}`);
    assert.equal(stdout, '');
    assert.match(stderr, message);
    assert.match(stderr, /^error [A-Z_]+: /);
  }
});

test('the names "", "." and ".." are rejected over both Unix sockets and TCP', async (t) => {
  const bed = new TestBed(t);
  const { listener } = await bed.serve();
  for (const name of ['', '.', '..']) {
    for (const where of [[], ['--api', listener.url]]) {
      for (const [argv, says] of [
        [['runs', 'cancel'], 'RUN_NOT_FOUND: No run has the id'],
        [['runs', 'view'], 'RUN_NOT_FOUND: No run has the id'],
        [['blob', 'verify'], 'BLOB_INVALID:'],
        [['blob', 'rm'], 'BLOB_INVALID:'],
      ] as const) {
        const { code, stderr } = await bed.run([...argv, name, ...where]);
        assert.equal(code, 2);
        assert.ok(
          stderr.startsWith(`error ${says} ${JSON.stringify(name)}`),
          `${argv.join(' ')}: ${stderr}`,
        );
      }
    }
  }
});

test('a cluster key on the command line is rejected without being echoed', async (t) => {
  const bed = new TestBed(t);
  for (const argv of [
    ['--key', 'sesame'],
    ['--key=sesame'],
    ['up', '--psk=sesame'],
    ['--cluster-key', 'sesame'],
  ]) {
    const { code, stderr } = await bed.run(argv);
    assert.equal(code, 2);
    assert.match(stderr, /not accepted on the command line/);
    assert.doesNotMatch(stderr, /sesame/);
  }
});

test('node errors map to the documented exit codes', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const cases: [ConstructorParameters<typeof SkeinError>[0], number][] = [
    ['RUN_NOT_FOUND', 2],
    ['REQUEST_INVALID', 2],
    ['UNAUTHORISED', 4],
    ['LIMIT_EXCEEDED', 6],
    ['KEY_EXPIRED', 6],
    ['RUN_FINAL', 6],
  ];
  for (const [code, exit] of cases) {
    api.failure = new SkeinError(code, 'as the test wants');
    const result = await bed.run(['runs', 'list']);
    assert.equal(result.code, exit, code);
    assert.match(result.stderr, new RegExp(`^error ${code}: as the test wants\n`));
  }
});

test('exits with 3 and lists the endpoints tried if no node is found', async (t) => {
  const bed = new TestBed(t);
  const nobody = await bed.run(['status']);
  assert.equal(nobody.code, 3);
  assert.match(
    nobody.stderr,
    /API_UNREACHABLE: Cannot reach a node \(no local node was found for this user, and no address was given\)/,
  );
  const refused = await bed.run(['status'], { env: { SKEIN_API: 'http://127.0.0.1:1' } });
  assert.equal(refused.code, 3);
  assert.match(refused.stderr, /http:\/\/127\.0\.0\.1:1\/: nothing is listening/);
});

test('finds nodes through local sockets, --data-dir, --api and SKEIN_API', async (t) => {
  const bed = new TestBed(t);
  const { listener } = await bed.serve(new FakeNode(['there']), 7);
  const name = async (argv: readonly string[], env: Record<string, string> = {}): Promise<string> =>
    (await bed.run(['status', '-o', 'name', ...argv], { env })).stdout.trim();
  assert.equal(await name([]), 'there');
  assert.equal(await name(['--data-dir', join(bed.home, 'data', 'skein', '7')]), 'there');
  const elsewhere = { XDG_DATA_HOME: join(bed.home, 'nothing') };
  rememberDataDir(join(bed.home, 'gone'), elsewhere);
  rememberDataDir(join(bed.home, 'data', 'skein', '7'), elsewhere);
  assert.equal(await name([], elsewhere), 'there');
  rmSync(join(elsewhere.XDG_DATA_HOME), { recursive: true });
  assert.equal(await name(['--api', listener.url], elsewhere), 'there');
  assert.equal(
    await name([], { ...elsewhere, SKEIN_API: `http://127.0.0.1:1,${listener.url}/` }),
    'there',
  );
});

test('`runs download` reports that a run or module has no artifacts', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec());
  const early = await bed.run(['runs', 'download', '7f01']);
  assert.deepEqual(
    [early.code, early.stdout],
    [
      0,
      `No artifacts: the run has produced none so far; run.json is in ${join(bed.home, '7f01')}\n`,
    ],
  );
  api.play(runId);
  const [module] = (await api.run('7f01')).moduleList;
  const { stdout } = await bed.run(['runs', 'download', '7f01', '--module', module?.name ?? '']);
  assert.equal(
    stdout,
    `No artifacts: ${module?.name} has produced none; run.json is in ${join(bed.home, '7f01')}\n`,
  );
});

test('parameters are parsed identically from a file and from the command line', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  writeFileSync(
    join(bed.home, 'p.yaml'),
    'params: { version: {}, commit: {}, code: {}, id: {}, answer: {}, mask: { type: integer }, on: { type: boolean } }\nmodules: { a: { run: make } }\n',
  );
  const given = {
    version: '3.10',
    commit: '5e12345',
    code: '01067',
    id: '1234567890123456789',
    answer: 'True',
    mask: '0x1F',
    on: 'TRUE',
  };
  const flags = Object.entries(given).flatMap(([name, value]) => ['-p', `${name}=${value}`]);
  const lines = Object.entries(given).map(([name, value]) => `${name}: ${value}`);
  writeFileSync(join(bed.home, 'params.yaml'), `\ufeff${lines.join('\r\n')}\r\n`, 'utf16le');
  for (const argv of [flags, ['--params-file', 'params.yaml']]) {
    const { code, stderr } = await bed.run(['run', 'p.yaml', '-d', ...argv]);
    assert.equal(code, 0, stderr);
    assert.deepEqual(api.submitted.at(-1)?.params, { ...given, mask: 31, on: true });
  }
  for (const [content, says] of [
    [Buffer.from('version: caf\u00e9\n', 'latin1'), /params\.yaml: the file is not UTF-8 text/],
    ['version: #ff0000\n', /params\.yaml:1:10 `#ff0000` would be dropped/],
    ['version: 1\nversion: 2\n', /duplicate key `version`/],
  ] as const) {
    writeFileSync(join(bed.home, 'params.yaml'), content);
    const bad = await bed.run(['run', 'p.yaml', '-d', '--params-file', 'params.yaml']);
    assert.equal(bad.code, 2);
    assert.match(bad.stderr, says);
  }
});

test('repeating a parameter builds a file list, but conflicting scalar values are rejected', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  writeFileSync(
    join(bed.home, 'p.yaml'),
    'params: { src: { type: files, required: false }, title: { default: x } }\nmodules: { a: { run: make } }\n',
  );
  for (const name of ['a.txt', 'b.txt']) writeFileSync(join(bed.home, name), name);
  const list = await bed.run(['run', 'p.yaml', '-d', '-p', 'src=a.txt', '-p', 'src=b.txt']);
  assert.equal(list.code, 0, list.stderr);
  assert.equal(filesOfParam(api.submitted[0]!.params, 'src')?.count, 2);
  const same = await bed.run(['run', 'p.yaml', '-d', '-p', 'title=1', '-p', 'title=1']);
  assert.equal(same.code, 0, same.stderr);
  const other = await bed.run(['run', 'p.yaml', '-d', '-p', 'title=1', '-p', 'title=2']);
  assert.equal(other.code, 2);
  assert.match(other.stderr, /parameter `title` takes one value, not 2/);
});

test('option values expand ~, and quotes around environment variable values are stripped', async (t) => {
  const bed = new TestBed(t);
  const key = 'A'.repeat(43);
  writeFileSync(join(bed.home, 'cluster.key'), `${key}\n`);
  const HOME = bed.home;
  for (const [argv, env] of [
    [[], { SKEIN_KEY_FILE: '~/cluster.key' }],
    [[], { SKEIN_KEY_FILE: '"~/cluster.key"\r' }],
    [[], { SKEIN_KEY: `'${key}'\r` }],
    [['--key-file=~/cluster.key'], {}],
  ] as const) {
    const { stdout, stderr } = await bed.run(['key', 'show', ...argv], { env: { HOME, ...env } });
    assert.match(stdout, new RegExp(`SKEIN_KEY=${key}`), stderr);
  }
  for (const SKEIN_KEY_FILE of ['$HOME/cluster.key', '~anna/cluster.key']) {
    const { code, stderr } = await bed.run(['key', 'show'], { env: { HOME, SKEIN_KEY_FILE } });
    assert.equal(code, 2);
    assert.match(stderr, /SKEIN_KEY_FILE is .*must be a literal path/);
  }
});
