/**
 * Runs docker-compose.yml on a Docker engine of its own, with the commands of docs/cluster/docker.md.
 * The tests share one cluster, and each continues where the previous one ended.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { promisify } from 'node:util';
import type { NodeListJson } from '../../../src/http/views/cluster.ts';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { HAND_OVER_NOW_MS } from '../../../src/runtime/blobs/limits.ts';
import { pages, repository } from '../../docs/support/pages.ts';
import { boxEngine, skipUnlessBox, testInBox } from '../../hosts/support/engine-box.ts';
import { npmEnvironment } from '../../support/environment.ts';
import { never, PATIENCE_MS, until } from '../support/until.ts';

const NODES = ['node1', 'node2', 'node3', 'node4'];
const execute = promisify(execFile);
/** The user's home and working directory, which also holds the base images. Only the box has one. */
const home = process.env['TEST_COMPOSE_HOME'] ?? '';

/** `make` has random outputs, and `train` ends only once it has been requeued with its checkpoint. */
const SCALE_DOWN_PIPELINE = `
modules:
  make:
    strategy: { matrix: { part: [1, 2, 3, 4, 5, 6, 7, 8] } }
    run: head -c 3000000 /dev/urandom > part; echo "made $(sha256sum < part)"
    outputs: { part: part }
  train:
    strategy: { matrix: { model: [1, 2, 3, 4, 5, 6, 7, 8] } }
    needs: make
    checkpoint: state every 1h
    run: |
      test -f state/saved && exit
      trap 'mkdir -p state; echo 1 > state/saved; exit 0' TERM
      sleep 3600 & wait
  collect:
    needs: [make, train]
    inputs: { PARTS: "\${{ needs.make.outputs.part }}" }
    run: for part in "$PARTS"/*/part; do sha256sum < "$part"; done > sums.txt
    outputs: { sums: sums.txt }
`;

/** Runs commands as the user, and returns their output. Exported variables last between calls. */
async function shell(commands: string): Promise<string> {
  const script = `touch exports; . ./exports\n${commands}\nexport -p > exports.$$; mv exports.$$ exports`;
  const env = {
    PATH: `${home}/bin:${dirname(process.execPath)}:${process.env['PATH']}`,
    HOME: home,
    DOCKER_HOST: 'unix:///run/docker.sock',
    COMPOSE_PROJECT_NAME: 'skein',
    COMPOSE_FILE: `${repository}/docker-compose.yml:${home}/override.json`,
    BASE_IMAGE: 'localhost/base:test',
    BUILD_IMAGE: 'localhost/build:test',
  };
  const running = execute('bash', ['--norc', '-ec', script], {
    cwd: home,
    env,
    maxBuffer: 2 ** 26,
  });
  running.child.stdin?.end();
  return (await running).stdout.trim();
}

/** Returns the block of the guide that contains this text. */
function fromGuide(part: string): string {
  const guide = pages.find(({ file }) => file === 'docs/cluster/docker.md');
  const block = guide?.blocks.find(({ text }) => text.includes(part));
  assert.ok(block, `the guide has no block with ${part}`);
  return block.text;
}

async function api<T>(path: string, body?: unknown): Promise<T> {
  const token = readFileSync(join(home, 'skein-compose.token'), 'utf8').trim();
  const response = await fetch(`http://127.0.0.1:8080/api/v1/${path}`, {
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    ...(body !== undefined && { method: 'POST', body: JSON.stringify(body) }),
  });
  if (!response.ok) assert.fail(`${path}: ${await response.text()}`);
  return (await response.json()) as T;
}

async function nodeNames(): Promise<string[]> {
  return (await api<NodeListJson>('nodes')).nodes.map(({ name }) => name).toSorted();
}

/** Returns the modules whose names have this prefix. A matrix is represented by its items. */
async function modulesOf(runId: string, prefix: string): Promise<RunJson['moduleList']> {
  const { moduleList } = await api<RunJson>(`runs/${runId}`);
  return moduleList.filter(({ name, items }) => name.startsWith(prefix) && items === null);
}

async function untilPhase(runId: string, prefix: string, wanted: string): Promise<void> {
  const check = async (): Promise<true> => {
    const phases = (await modulesOf(runId, prefix)).map(({ phase }) => phase);
    assert.deepEqual([...new Set(phases)], [wanted]);
    return true;
  };
  await until(`${prefix} is ${wanted}`, check, 2 * PATIENCE_MS);
}

/** From the next `up`, exactly these nodes lack the disk space for an artifact of `make`. */
function limitDiskSpace(nodes: readonly string[]): void {
  const service = { environment: { SKEIN_BLOB_QUOTA: '2MiB' } };
  const services = Object.fromEntries(nodes.map((node) => [node, service]));
  writeFileSync(join(home, 'override.json'), JSON.stringify({ services }));
}

async function startCluster(): Promise<void> {
  limitDiskSpace(NODES);
  await shell(`
    mkdir -p bin .docker/cli-plugins
    ln -s "$(type -p docker-compose)" .docker/cli-plugins
    ln -s '${repository}/dist/node.js' bin/skein
    docker import -c 'ENV PATH=/usr/local/bin:/usr/bin:/bin' base.tar $BASE_IMAGE
    docker import -c 'ENV PATH=/usr/local/bin:/usr/bin:/bin' build.tar $BUILD_IMAGE
    docker compose build node1`);
  await shell(fromGuide('examples/four-modules'));
  assert.match(await shell(fromGuide('cat /key/http.token')), /^\S{16,}$/);
  assert.deepEqual(
    (await shell("docker ps --format '{{.Names}}' | sort")).split('\n'),
    NODES.map((node) => `skein-${node}-1`),
  );
  const logs = await shell('docker compose logs');
  const token = await shell(fromGuide('cat /key/http.token'));
  const key = await shell('docker compose exec node1 cat /key/cluster.key');
  assert.match(logs, /INFO +this node is now the leader/);
  assert.doesNotMatch(logs, /"level":/);
  assert.ok(!logs.includes(token) && !logs.includes(key), 'the log has the token or the key');
}

async function runOwnPipeline(): Promise<void> {
  await shell(fromGuide('export SKEIN_API'));
  writeFileSync(join(home, 'sort.yaml'), fromGuide('# sort.yaml'));
  assert.match(await shell(fromGuide('skein run sort.yaml')), /Anna\nBen\nCarla$/);
}

async function failOver(): Promise<void> {
  const [kill, start] = fromGuide('compose kill').split('\n') as [string, string];
  const others = NODES.slice(1);
  for (const node of others) await api(`nodes/${node}:drain`, {});
  const pipeline = 'modules: { work: { run: test "$SKEIN_NODE" != node1 || sleep 3600 } }';
  const { runId } = await api<RunJson>('runs', { pipeline });
  await untilPhase(runId, 'work', 'running');
  for (const node of others) await api(`nodes/${node}:undrain`, {});
  await shell(kill);
  await shell(`docker compose exec node2 skein runs wait ${runId} --timeout 60s`);
  const address = await shell(fromGuide('compose port'));
  assert.match(await (await fetch(`http://${address}/`)).text(), /<title>Skein/);
  await shell(`skein runs view ${runId} --api http://${address}`);
  await shell(start);
  await untilPhase(runId, 'work', 'succeeded');
  assert.equal((await modulesOf(runId, 'work'))[0]?.losses, 1);
}

async function scaleUp(): Promise<void> {
  const listPermanent = `docker compose ps --quiet ${NODES.join(' ')}`;
  const containers = await shell(listPermanent);
  await assert.rejects(shell('docker compose up --detach --scale node4=2'), /container name/);
  await shell(fromGuide('--scale worker=8'));
  await until('twelve nodes', async () => new Set(await nodeNames()).size === 12);
  assert.equal(await shell(listPermanent), containers, 'a permanent node was replaced');
}

async function scaleDown(t: TestContext): Promise<void> {
  // After a failure, the workers would hold up the next test for their whole grace period.
  t.after(() => shell('docker compose kill worker || true'));
  for (const node of NODES) await api(`nodes/${node}:drain`, {});
  const { runId } = await api<RunJson>('runs', { pipeline: SCALE_DOWN_PIPELINE });
  await untilPhase(runId, 'train', 'running');
  const made = await modulesOf(runId, 'make');
  const holders = made.flatMap((module) => module.holders.map(({ node }) => node));
  assert.ok(holders.length >= 8 && !holders.some((node) => NODES.includes(node)), holders.join());

  const signal = await shell("docker inspect --format '{{.Config.StopSignal}}' skein-worker-1");
  // The workers must stay for longer than a permanent node would, until a node has disk space.
  const addDiskSpaceLate = async (): Promise<void> => {
    await untilPhase(runId, 'train', 'ready');
    // A user who repeats the command sends the stop signal again. A worker whose files have two
    // other copies may leave at any moment, so it is enough that some receive it.
    await shell(`docker kill --signal ${signal} $(docker compose ps --quiet worker) | grep .`);
    const haveLeft = async (): Promise<boolean> => (await nodeNames()).length === NODES.length;
    await never('the workers left with the only copies', haveLeft, 2 * HAND_OVER_NOW_MS);
    limitDiskSpace(NODES.slice(1));
    await shell('docker compose up --detach --wait node1');
  };
  await Promise.all([shell(fromGuide('--scale worker=0')), addDiskSpaceLate()]);

  await shell(`skein runs wait ${runId} --timeout 60s`);
  assert.deepEqual(
    (await modulesOf(runId, 'make')).map(({ fence }) => fence),
    made.map(({ fence }) => fence),
    'a finished module ran again',
  );
  for (const { name, attempt, losses } of await modulesOf(runId, ''))
    assert.deepEqual({ name, attempt, losses }, { name, attempt: 1, losses: 0 });
  const logged = (await shell(`skein logs ${runId}`)).match(/(?<=made )\w{64}/g) ?? [];
  const sums = await shell(
    `skein runs download ${runId} --final --out scaled >&2; cat scaled/sums.txt`,
  );
  assert.equal(logged.length, 8);
  assert.deepEqual(sums.match(/\w{64}/g)?.toSorted(), logged.toSorted());
  await until('no worker is listed', async () => (await nodeNames()).join() === NODES.join());
  assert.deepEqual(
    (await shell('docker volume ls --quiet | sort')).split('\n'),
    ['key', ...NODES].map((volume) => `skein_${volume}`),
  );
}

async function restartCluster(): Promise<void> {
  await shell('docker compose down; docker compose up --detach --wait');
  await shell('skein runs download latest --final --out restarted; diff -r scaled restarted');
  await shell('docker compose down --volumes');
  assert.equal(await shell('docker ps --all --quiet; docker volume ls --quiet'), '');
}

/** The box has no network, so the base images are made outside it. */
async function runInBox(t: TestContext): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'skein-compose-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const script = join(repository, 'test/hosts/support/base-images.sh');
  await execute('bash', [script, process.execPath, directory], { env: npmEnvironment() });
  const env = { ...process.env, TEST_COMPOSE_HOME: directory };
  // After a failure, Compose may still be waiting for the workers.
  await testInBox('docker', import.meta.filename, ['--test-force-exit'], env);
}

if (boxEngine === undefined) {
  const skip = skipUnlessBox('docker', 'docker-compose', 'npm');
  test('a cluster under Docker Compose works as the guide says, and scales', { skip }, runInBox);
} else {
  test('four nodes start and run the example', startCluster);
  test("the user's own pipeline gets its files, and the results come back", runOwnPipeline);
  test('a run survives a killed node, which then rejoins', failOver);
  test('eight workers join, and the permanent nodes keep running', scaleUp);
  test('scaling down during a run keeps the results that only the workers have', scaleDown);
  test('`down` keeps the results, and `down --volumes` leaves nothing', restartCluster);
}
