/**
 * Sends the requests of other systems' scripts with the real curl, to three nodes whose leader is
 * killed in the middle.
 */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { JobJson } from '../../../src/http/compat/job-views.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const missing = ['curl', 'jq'].find((name) => spawnSync(name, ['--version']).status !== 0);
const skip = missing && `${missing} is not installed`;
/** These scripts send no token. */
const args = ['--tls-self-signed', '--local-trust'];
const POST = "-X POST -H 'Content-Type: application/json'";

/** Runs shell commands in which `$HTTP` and `$HTTPS` are the addresses of a node. */
class Shell {
  readonly #cluster: Cluster;
  #node: TestNode;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#node = cluster.node('n0');
  }

  async text(command: string): Promise<string> {
    const { port } = new URL((await this.#node.status()).httpUrl);
    const addresses = { HTTP: `http://localhost:${port}`, HTTPS: `https://localhost:${port}` };
    const env = {
      ...this.#cluster.environmentOf('shell'),
      PATH: process.env['PATH'],
      ...addresses,
    };
    return (await promisify(execFile)('sh', ['-c', command], { env })).stdout.trim();
  }

  async json<T = Record<string, unknown>>(command: string): Promise<T> {
    const text = await this.text(command);
    assert.match(text, /^[[{]/, command);
    return JSON.parse(text) as T;
  }

  /** Asserts that a command prints JSON with at least these fields. */
  async expect(command: string, fields: object): Promise<void> {
    assert.partialDeepStrictEqual(await this.json(command), fields);
  }

  /** Kills the leader, and continues through another node without waiting for the election. */
  async whileLeaderIsKilled(body: () => Promise<void>): Promise<void> {
    const leader = await this.#cluster.leader();
    this.#node = this.#cluster.others(leader)[0]!;
    const killed = this.#cluster.kill(leader);
    await body();
    await killed;
    this.#node = await this.#cluster.launch(leader.name, { args });
    await this.#cluster.ready();
  }
}

async function sevenSteps(shell: Shell): Promise<void> {
  assert.equal(await shell.text('curl -s $HTTP/health'), '{"status":"healthy"}');
  const hardware = {
    address: 'box',
    type: 'desktop',
    cpu_threads: 8,
    cpu_model: 'Some CPU',
    has_gpu: false,
    ram_bytes: 16e9,
    labels: { os: 'linux' },
  };
  let [agent, job] = ['', ''];
  await shell.whileLeaderIsKilled(async () => {
    agent = await shell.text(
      `curl -s ${POST} $HTTP/nodes/register -d '${JSON.stringify(hardware)}' | jq -r .id`,
    );
    await shell.expect('curl -s $HTTP/nodes', {
      count: 1,
      nodes: [{ id: agent, ...hardware, status: 'available' }],
    });
    job = await shell.text(
      `curl -s ${POST} $HTTP/jobs -d '{"scenario": "test-1080p", "confidence": "auto", "parameters": {"duration": 60}}' | jq -r .id`,
    );
    const taken = {
      id: job,
      scenario: 'test-1080p',
      status: 'running',
      parameters: { duration: 60 },
    };
    await shell.expect(`curl -s "$HTTP/jobs/next?node_id=${agent}"`, { ...taken, job: taken });
  });
  await shell.expect('curl -s $HTTP/nodes', { nodes: [{ status: 'busy', current_job_id: job }] });
  await shell.whileLeaderIsKilled(async () => {
    const result = {
      job_id: job,
      node_id: agent,
      status: 'completed',
      metrics: { cpu_usage: 75.5 },
      completed_at: new Date().toISOString(),
    };
    assert.equal(
      await shell.text(`curl -s ${POST} $HTTP/results -d '${JSON.stringify(result)}'`),
      '{"status":"success"}',
    );
    assert.equal(await shell.text(`curl -s "$HTTP/jobs/next?node_id=${agent}"`), '{"job":null}');
  });
  await shell.expect('curl -s $HTTP/jobs', {
    count: 1,
    jobs: [{ id: job, status: 'completed', node_id: agent, retry_count: 0 }],
  });
}

async function jobQueueLines(shell: Shell): Promise<void> {
  const agent = await shell.text("curl -k $HTTPS/nodes | jq -r '.nodes[0].id'");
  await shell.whileLeaderIsKilled(async () => {
    for (const job of [
      {
        scenario: '1080p-h264',
        confidence: 'auto',
        parameters: { duration: 60, bitrate: '5000k' },
      },
      { scenario: '720p-h264', confidence: 'auto' },
      { scenario: '4K60-h264', confidence: 'high' },
    ])
      await shell.expect(`curl -k ${POST} $HTTPS/jobs -d '${JSON.stringify(job)}' | jq .`, {
        ...job,
        status: 'pending',
        retry_count: 0,
      });
    await shell.expect('curl -k $HTTPS/nodes | jq .', { count: 1 });
    await shell.expect("curl -k $HTTPS/nodes | jq '.nodes[] | {id, status}'", {
      id: agent,
      status: 'available',
    });
    assert.equal(await shell.text("curl -k $HTTPS/nodes | jq '.count'"), '1');
    assert.equal(await shell.text("curl -k $HTTPS/jobs | jq '.count'"), '4');
    await shell.text(`curl -k "$HTTPS/jobs/next?node_id=${agent}"`);
    await shell.expect(`curl -k $HTTPS/jobs | jq '.jobs[] | select(.status=="running")'`, {
      scenario: '1080p-h264',
      node_id: agent,
    });
    const { jobs } = await shell.json<{ jobs: JobJson[] }>('curl -k $HTTPS/jobs | jq .');
    assert.deepEqual(
      jobs.map(({ status }) => status),
      ['completed', 'running', 'pending', 'pending'],
    );
    for (const line of ['-k $HTTPS/health', '$HTTP/health', '$HTTP/api/health'])
      await shell.expect(`curl ${line}`, { status: 'healthy' });
    await shell.expect('curl $HTTP/api/workers', { count: 3 });
  });
}

async function orchestrationLines(shell: Shell): Promise<void> {
  const api = '$HTTP/api/distributed';
  await shell.whileLeaderIsKilled(async () => {
    const worker = {
      workerId: 'worker-1',
      hostname: 'host-1',
      capabilities: ['cpu', 'high-memory'],
      maxConcurrency: 4,
    };
    const metadata = { cpuCores: 8, memoryGB: 32, version: '1.0.0' };
    await shell.expect(
      `curl ${POST} ${api}/workers/register -d '${JSON.stringify({ ...worker, metadata })}'`,
      { success: true, workerId: 'worker-1' },
    );
    await shell.expect(`curl ${api}/workers`, { success: true, workers: [worker] });
    await shell.expect(`curl ${POST} ${api}/workers/worker-1/heartbeat -d '{"currentLoad": 2}'`, {
      success: true,
      currentLoad: 2,
    });
    await shell.expect(`curl ${api}/queue/stats`, {
      stats: { waiting: 2, active: 1, completed: 1, failed: 0, delayed: 0, paused: 0, total: 4 },
    });
  });
  await shell.whileLeaderIsKilled(async () => {
    const jobs = [
      { id: 'job-1', name: 'Data Preprocessing', type: 'preprocessing', dependsOn: [], config: {} },
    ];
    const execution = { workflowId: 'training-1', jobs, parallelism: 10 };
    await shell.expect(`curl ${POST} ${api}/execute -d '${JSON.stringify(execution)}'`, {
      success: true,
      status: 'running',
      jobCount: 1,
    });
    await shell.expect(`curl ${api}/health`, {
      success: true,
      healthy: true,
      workers: { total: 5 },
    });
  });
}

/** Registers a pipeline that reads a source file and a file parameter, and calls a function. */
async function addTrigger(cluster: Cluster, name: string, on: object): Promise<void> {
  const directory = join(cluster.root, name);
  mkdirSync(directory);
  const run = 'echo "said=$(cat word) $(cat "$EXTRA") ${{ params.text }}" >> "$SKEIN_OUTPUT"';
  const params = { text: { default: 'nothing' }, extra: { type: 'file', default: 'extra' } };
  const say = { run, inputs: { EXTRA: '${{ params.extra }}' } };
  const modules = { say, call: { needs: 'say', uses: './call.ts' } };
  writeFileSync(join(directory, 'word'), name);
  writeFileSync(join(directory, 'extra'), `+${name}`);
  writeFileSync(join(directory, 'call.ts'), `export default () => ({ said: 'function ${name}' });`);
  writeFileSync(
    join(directory, 'pipeline.json'),
    JSON.stringify({ name, on, source: 'word', params, modules }),
  );
  const { code, stderr } = await runCli(cluster, [
    'trigger',
    'add',
    directory,
    '--data-dir',
    cluster.dataDir('n1'),
  ]);
  assert.equal(code, 0, stderr);
}

async function mappedPipelines(cluster: Cluster, shell: Shell): Promise<void> {
  await addTrigger(cluster, 'one', { jobs: ['first'] });
  await addTrigger(cluster, 'two', { jobs: 'second' });
  const said = async (runId: unknown): Promise<unknown> => {
    const { moduleList, phase } = await cluster.final(String(runId));
    assert.equal(phase, 'succeeded', JSON.stringify(moduleList));
    return Object.fromEntries(moduleList.map(({ name, values }) => [name, values['said']]));
  };
  const text = '${{ run.id }} $(id)';
  const job = { scenario: 'first', parameters: { text } };
  const { id } = await shell.json(post('/jobs', job));
  assert.deepEqual(await said(id), { say: `one +one ${text}`, call: 'function one' });
  await shell.expect("curl -s $HTTP/jobs | jq '.jobs[-1]'", { id, ...job, status: 'completed' });

  const jobs = [
    { id: 'a', type: 'first', config: { text, priority: 3 } },
    { id: 'b', type: 'second', dependsOn: ['a'] },
  ];
  const { executionId } = await shell.json(
    post('/api/distributed/execute', { workflowId: 'w', jobs }),
  );
  assert.deepEqual(await said(executionId), {
    'a/say': `one +one ${text}`,
    'a/call': 'function one',
    'b/say': 'two +two nothing',
    'b/call': 'function two',
  });
  await shell.expect(`curl -s $HTTP/api/distributed/execute/${String(executionId)}`, {
    execution: {
      workflowId: 'w',
      status: 'completed',
      progress: { total: 2, completed: 2, failed: 0, running: 0 },
    },
  });

  assert.match(
    await shell.text(post('/jobs', { scenario: 'first', parameters: { txet: 1 } })),
    /unknown parameter .txet.*\nA job's .parameters. or .config. must match/,
  );
  // The name of a trigger maps nothing.
  const unmapped = await shell.json(post('/jobs', { scenario: 'one' }));
  const { moduleList } = await cluster.run(String(unmapped['id']), 'exists', () => true);
  assert.deepEqual(
    moduleList.map(({ name }) => name),
    ['job'],
  );
  await runCli(cluster, ['trigger', 'pause', 'two']);
  assert.match(await shell.text(post('/jobs', { scenario: 'second' })), /two, which is paused/);
  await addTrigger(cluster, 'three', { jobs: 'first' });
  assert.match(await shell.text(post('/jobs', job)), /mapped to two triggers, one and three/);
}

async function largeResult(cluster: Cluster, shell: Shell): Promise<void> {
  const agent = await shell.text("curl -s $HTTP/nodes/register -d '{}' | jq -r .id");
  const id = await shell.text(`curl -s "$HTTP/jobs/next?node_id=${agent}" | jq -r .id`);
  const analysis = { frames: 'x'.repeat(20_000) };
  const result = {
    job_id: id,
    node_id: agent,
    status: 'completed',
    metrics: { fps: 1 },
    analyzer_output: analysis,
  };
  const send = `curl -s $HTTP/results -d '${JSON.stringify(result)}'`;
  await shell.expect(send, { status: 'success' });
  await shell.whileLeaderIsKilled(async () => {
    await shell.expect(send, { status: 'success' });
    const { values, files } = (await cluster.final(id)).moduleList[0]!;
    assert.deepEqual(values, { metrics: { fps: 1 } });
    const cid = files['analyzer_output_file']?.cid;
    assert.deepEqual(await shell.json(`curl -s $HTTP/api/v1/blobs/${cid}/content`), analysis);
  });
}

function post(path: string, body: object): string {
  return `curl -s $HTTP${path} -d '${JSON.stringify(body)}'`;
}

async function repeatedRequests(shell: Shell): Promise<void> {
  const agent = (await shell.json(post('/nodes/register', {})))['id'];
  const job = {
    scenario: '4K / ${{ run.id }}',
    parameters: { text: '${{ env.X }}', list: [1, null] },
  };
  const next = `curl -s "$HTTP/jobs/next?node_id=${String(agent)}"`;
  const failing = (await shell.json(next))['id'];
  const failure = { job_id: failing, status: 'failed', error: 'no encoder' };
  await shell.expect(post('/results', failure), { status: 'success' });
  const { id } = await shell.json(post('/jobs', job));
  // An agent that lost the reply gets the job again.
  for (let polls = 0; polls < 2; polls++) await shell.expect(next, { id, ...job });
  const result = { job_id: id, node_id: agent, status: 'completed' };
  for (let sent = 0; sent < 2; sent++)
    await shell.expect(post('/results', result), { status: 'success' });
  assert.match(
    await shell.text(`${post('/results', { ...result, status: 'failed' })} -w '%{http_code}'`),
    /409$/,
  );
  await shell.expect('curl -s $HTTP/jobs', {
    jobs: [
      { id: failing, status: 'failed', error: 'no encoder', retry_count: 0 },
      { id, ...job, status: 'completed', node_id: agent },
    ],
  });
}

async function executionOnWorkers(shell: Shell): Promise<void> {
  const api = '/api/distributed';
  await shell.expect(`curl -s -X DELETE $HTTP${api}/workers/worker-1`, {
    success: true,
    workerId: 'worker-1',
  });
  const agent = (
    await shell.json(post('/nodes/register', { labels: { gpu: '' }, ram_bytes: 2 ** 40 }))
  )['id'];
  for (const workerId of ['cpu', 'gpu']) {
    const worker = { workerId, hostname: 'h', capabilities: [workerId], maxConcurrency: 2 };
    await shell.json(post(`${api}/workers/register`, { ...worker, metadata: { memoryGB: 16 } }));
  }
  const work = async (workerId: string, fields: object): Promise<void> => {
    const claim = await shell.json(post('/api/v1/claims', { workerId }));
    assert.partialDeepStrictEqual(claim, fields);
    await shell.json(post(`/api/v1/claims/${String(claim['claimId'])}:complete`, {}));
  };
  // Agents take no job of an execution, such as this one from an earlier step.
  assert.equal(
    await shell.text(`curl -s "$HTTP/jobs/next?node_id=${String(agent)}"`),
    '{"job":null}',
  );
  await work('cpu', { type: 'preprocessing' });
  const config = { requireGpu: true, minMemoryGB: 8, priority: 9, text: '${{ run.id }}' };
  const jobs = [
    { id: 'test', type: 'validation', dependsOn: ['train'] },
    { id: 'train', name: 'Train the model', type: 'training', config },
  ];
  const executed = shell.json(post(`${api}/execute`, { workflowId: 'My workflow', jobs }));
  assert.equal(await shell.text(post('/api/v1/claims', { workerId: 'cpu', waitMs: 1000 })), '');
  await work('gpu', { type: 'training', with: config });
  await work('cpu', { type: 'validation' });
  const progress = { total: 2, completed: 2, failed: 0, running: 0 };
  await shell.expect(`curl -s $HTTP${api}/execute/${String((await executed)['executionId'])}`, {
    execution: { workflowId: 'My workflow', status: 'completed', progress },
  });
}

scenario(
  'scripts that use the compatibility APIs succeed even if the leader is killed',
  { skip },
  async (cluster, step) => {
    const first = await cluster.launch('n0', { args, bootstrap: [] });
    await until('the first node', () => first.event('leader-elected'));
    for (const name of ['n1', 'n2']) await cluster.launch(name, { args });
    await cluster.ready();
    const shell = new Shell(cluster);
    await step('an agent registers, takes a job and reports it', () => sevenSteps(shell));
    await step('the job queue API', () => jobQueueLines(shell));
    await step('the distributed orchestration API', () => orchestrationLines(shell));
    await step('a large result becomes an artifact', () => largeResult(cluster, shell));
    await step('failures and repeated requests', () => repeatedRequests(shell));
    await step('an execution is assigned to matching workers', () => executionOnWorkers(shell));
  },
);

scenario(
  'a compatibility API can start a pipeline together with its source files',
  { size: 2, skip, env: { SKEIN_LOCAL_TRUST: '1' } },
  (cluster) => mappedPipelines(cluster, new Shell(cluster)),
);
