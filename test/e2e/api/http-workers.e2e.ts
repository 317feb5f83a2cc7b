/** The example workers and plain curl, against three real nodes. */
import assert from 'node:assert/strict';
import { spawnSync, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import type { ModuleJson } from '../../../src/http/views/runs.ts';
import type { ClaimJson, WorkerJson } from '../../../src/features/http-workers/http/schemas.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';
import { Workspace } from '../support/workspace.ts';

const example = join(import.meta.dirname, '../../../examples/http-worker');
const missing = ['bash', 'curl', 'jq', 'python3'].find(
  (program) => spawnSync(program, ['--version']).error !== undefined,
);

const pipelines = {
  'slow.yaml': 'modules: { slow: { worker: shout, with: { text: late } } }',
  'bad.yaml': `
params: { json: { default: '{' } }
modules: { bad: { worker: shout, with: '\${{ fromJSON(params.json) }}' } }`,
  'files.yaml': `
params: { pages: { type: files, default: pages } }
modules:
  copy:
    worker: copy
    foreach: \${{ params.pages }}
    with: { from: '\${{ item }}' }
    outputs:
      copy: out/\${{ item.stem }}.bin
      logs: logs/*.log
      none: { path: none, optional: true }`,
  'pages/a b#1.txt': '{ not JSON',
  // The work of worker.sh is `sleep 0`. With this program, it lasts until the file `gate` exists.
  'gated/sleep': `#!/bin/sh
while [ "$1" = 0 ] && [ ! -e gate ]; do /bin/sleep 0.1; done
exec /bin/sleep "$1"`,
  // The work of worker.py is to watch its clock, which stands still until the file `clock` exists.
  'gated/sitecustomize.py': `import os, time
real = time.monotonic
time.monotonic = lambda: real() if os.path.exists("clock") else 0`,
};

interface Worker {
  readonly child: ChildProcess;
  readonly printed: (pattern: RegExp) => Promise<unknown>;
}

/** A user with a shell, and a token for workers. */
class User {
  readonly workspace: Workspace;
  readonly #cluster: Cluster;
  readonly #workers: ChildProcess[] = [];
  token = '';

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.workspace = new Workspace(cluster, pipelines);
    this.workspace.env['PATH'] += `:${process.env['PATH']}`;
  }

  async shell(command: string): Promise<string> {
    const { code, stdout, stderr } = await this.workspace.run(command);
    assert.equal(code, 0, `${command}\n${stdout}${stderr}`);
    return stdout.trim();
  }

  async submit(args: string): Promise<string> {
    const accepted = await this.shell(`skein run ${args} --detach -o json`);
    return (JSON.parse(accepted) as { runId: string }).runId;
  }

  async startWorker(file: string, env: string, nodes: readonly TestNode[]): Promise<Worker> {
    const urls = await Promise.all(nodes.map(urlOf));
    const { child } = this.workspace.start(
      `exec env SKEIN_HTTP_TOKEN=${this.token} ${env} ${join(example, file)} ${urls.join(' ')}`,
    );
    this.#workers.push(child);
    let output = '';
    child.stdout!.on('data', (text: string) => (output += text));
    const printed = (pattern: RegExp): Promise<unknown> =>
      until(`${file} prints ${pattern}`, () => pattern.test(output));
    return { child, printed };
  }

  worker(id: string, what: string, wanted: (worker: WorkerJson) => boolean): Promise<boolean> {
    return until(`${id} ${what}`, async () => {
      const { status, body } = await this.#cluster.alive[0]!.ask('GET', `/api/v1/workers/${id}`);
      return status === 200 && wanted(body as WorkerJson);
    });
  }

  async curl(node: TestNode, path: string, args = ''): Promise<{ status: number; body: string }> {
    const options = `-sS -w '%{http_code}' -H 'Authorization: Bearer ${this.token}' ${args}`;
    const text = await this.shell(`curl ${options} '${await urlOf(node)}/api/v1/${path}'`);
    return { status: Number(text.slice(-3)), body: text.slice(0, -3) };
  }

  stopWorkers(): void {
    for (const child of this.#workers) child.kill('SIGKILL');
  }
}

async function urlOf(node: TestNode): Promise<string> {
  return (await node.status()).httpUrl;
}

function moduleOf(cluster: Cluster, run: string, name: string): Promise<ModuleJson> {
  return cluster.alive[0]!.get<ModuleJson>(`/api/v1/runs/${run}/modules/${name}`);
}

const isBusy = ({ state }: WorkerJson): boolean => state === 'busy';

async function filesWithCurl(cluster: Cluster, user: User): Promise<void> {
  const [a, b, c] = cluster.alive as [TestNode, TestNode, TestNode];
  const send = (node: TestNode, path: string, body: unknown, args = '') =>
    user.curl(node, path, `-d '${JSON.stringify(body)}' ${args}`);
  assert.equal((await send(a, 'workers', { workerId: 'curl', types: ['copy'] })).status, 200);
  assert.equal((await send(a, 'claims', { workerId: 'curl', waitMs: 0 })).status, 204);
  await assert.rejects(send(a, 'claims', { workerId: 'curl' }, '-m 0.5'), /timed out/);
  await user.worker('curl', 'no longer polls', ({ polling }) => !polling);

  const run = await user.submit('files.yaml');
  const poll = (node: TestNode) =>
    send(node, 'claims', { workerId: 'curl' }, "-H 'Idempotency-Key: one'");
  const first = await poll(a);
  assert.deepEqual(await poll(b), first);
  const claim = JSON.parse(first.body) as ClaimJson;
  const path = 'SKEIN_ITEM_PATH/a b#1.txt';
  assert.deepEqual(
    [claim.with, claim.item, claim.inputs],
    [{ from: path }, { index: 0, value: path }, [{ path, size: 10, executable: false }]],
  );
  const base = `claims/${claim.claimId}`;
  const input = `${base}/inputs/SKEIN_ITEM_PATH/a%20b%231.txt`;
  assert.equal((await user.curl(c, input, '-o page')).status, 200);
  assert.equal((await user.curl(c, `${base}/inputs/other`)).status, 404);
  assert.equal((await user.curl(a, `${base}/outputs/out/other.bin`, '-T page')).status, 400);
  await user.shell(': > empty');
  const asJson = "-T page -H 'Content-Type: application/json'";
  const files = [
    await user.curl(a, `${base}/outputs/out/a%20b%231.bin`, asJson),
    await user.curl(b, `${base}/outputs/logs/empty.log`, '-T empty'),
  ].map(({ body }) => JSON.parse(body) as unknown);
  const lacking = await send(c, `${base}:complete`, { files: files.slice(1) });
  assert.match(`${lacking.status} ${lacking.body}`, /^400 .*the output copy requires/);

  const recorded = { status: 200, body: '{"recorded":"succeeded"}' };
  for (const node of [c, c, a])
    assert.deepEqual(await send(node, `${base}:complete`, { files }), recorded);
  assert.equal((await send(b, `${base}:fail`, { message: 'no' })).status, 409);
  assert.equal((await user.curl(c, input)).status, 409);
  await user.shell(`skein runs wait ${run} && skein runs download ${run} --out got`);
  assert.equal(user.workspace.read(user.workspace.find('got/**/a b#1.bin')[0]!), '{ not JSON');
  assert.equal(user.workspace.find('got/**/logs/empty.log').length, 1);
  assert.equal(await user.shell('skein worker remove curl'), 'Removed the worker curl');
}

async function silentWorker(cluster: Cluster, user: User): Promise<void> {
  await user.shell('chmod +x gated/sleep');
  const env = 'WORKER_ID=silent SILENCE_MS=5000 PATH="$PWD/gated:$PATH"';
  const silent = await user.startWorker('worker.sh', env, cluster.alive);
  const run = await user.submit('slow.yaml');
  await user.worker('silent', 'holds the claim', isBusy);
  silent.child.kill('SIGSTOP');
  await user.shell(': > gate');
  await user.startWorker('worker.sh', 'WORKER_ID=other', cluster.alive);
  assert.equal((await cluster.final(run)).phase, 'succeeded');
  assert.match(await user.shell(`skein runs view ${run}`), /slow +succeeded .*worker:other/);
  assert.match(await user.shell('skein worker list'), /other +idle +shout +0\/1[^]*silent +silent/);
  assert.match(await user.shell('skein status'), /Workers: +1 of 2 HTTP workers online/);
  silent.child.kill('SIGCONT');
  await silent.printed(/slow: 409 /);
  await user.shell('skein worker remove silent');

  const local = await user.workspace.run('skein run --local slow.yaml');
  assert.match(local.stderr, /--local cannot run module slow/);
  const bad = await user.submit('bad.yaml');
  assert.equal((await cluster.final(bad)).phase, 'failed');
  assert.match((await moduleOf(cluster, bad, 'bad')).error!.message, /`with`.*JSON/);
  await user.shell('skein worker remove other');
}

async function lostNodes(cluster: Cluster, user: User): Promise<void> {
  const leader = await cluster.leader();
  const [polled, third] = cluster.others(leader) as [TestNode, TestNode];
  const env = 'WORKER_ID=py PYTHONPATH=gated';
  const python = await user.startWorker('worker.py', env, [polled, leader, third]);
  const shell = await user.startWorker('worker.sh', 'WORKER_ID=sh', [polled, leader, third]);

  const cancelled = await user.submit(`${example} -p seconds=600`);
  await user.worker('py', 'holds the claim', isBusy);
  await user.shell(`skein runs cancel ${cancelled}`);
  await python.printed(/count: cancelled/);

  const run = await user.submit(`${example} -p seconds=2`);
  await user.worker('py', 'holds the claim', isBusy);
  await cluster.kill(polled);
  await cluster.launch(polled.name);
  await cluster.ready();
  await cluster.kill(await cluster.leader());
  await user.shell(': > clock');
  assert.equal((await cluster.final(run)).phase, 'succeeded');
  await python.printed(/cancelled.*\ncount: succeeded\n$/);
  await shell.printed(/^shout: 200 .*\n$/);
  const logs = await user.shell(`skein logs ${run} report`);
  assert.match(logs, /THE is the most frequent of 9 words\n.*"fox": 1/);
  const executions = await cluster.alive[0]!.get<{ executions: unknown[] }>(
    `/api/v1/runs/${run}/modules/count/executions`,
  );
  assert.equal(executions.executions.length, 1);
}

scenario(
  'HTTP workers run modules through any node and tolerate node failures',
  { size: 3, skip: missing && `needs ${missing}` },
  async (cluster, step) => {
    const user = new User(cluster);
    user.token = await user.shell('skein token create workers --role worker');
    try {
      await step('curl moves files through any node', () => filesWithCurl(cluster, user));
      await step("a silent worker's claim is requeued", () => silentWorker(cluster, user));
      await step('a claim outlives the polled node and the leader', () => lostNodes(cluster, user));
    } finally {
      user.stopWorkers();
    }
  },
);
