/**
 * Backs up a random cluster, restores it, and compares what the API shows and every file. The
 * routes come from the OpenAPI document, so a new one is compared unless it is listed here.
 * `BACKUP_SEEDS=50` tries more clusters.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { Prng } from '../../../sim/kernel/prng.ts';
import type { AcceptedJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const SEEDS = Number(process.env['BACKUP_SEEDS'] ?? 1);
const BACKUPS_MAX = 3;
const API = '/api/v1';
/**
 * The routes that describe the nodes or transfers in progress, event streams, searches, single rows,
 * and the ZIP archive of a run, which is dated. `stored` compares the files.
 */
const SKIPPED =
  /^\/api\/v1\/(?:activity|blobs|caches|claims|cluster\/disk-usage|health|join|key|nodes|openapi|session|status|uploads)|\/(?:events|files|progress|hits|\{key\})$/;
/** The fields that depend on the nodes or the time, and the event number, which jumps in a new cell. */
const LOCAL_FIELDS = new Set(['holders', 'nodes', 'platform', 'slots', 'sequence', 'selection']);

type Fields = Readonly<Record<string, unknown>>;

async function cli(cluster: Cluster, node: string, ...args: string[]): Promise<string> {
  const result = await runCli(cluster, [...args, '--data-dir', cluster.dataDir(node)]);
  assert.equal(result.code, 0, result.stdout + result.stderr);
  return result.stdout;
}

/** Returns modules of every kind that leaves something, with content that no other module has. */
function modulesOf(random: Prng): Fields[] {
  const lines = (): string => `seq -f '${random.int(1, 1e9)} %g' ${random.int(4000, 9000)}`;
  return [
    { run: `${lines()} > a`, outputs: { file: 'a' } },
    { run: `mkdir -p d/e; ${lines()} > d/a; chmod 700 d/a; ln -s a d/b`, outputs: { tree: 'd' } },
    { run: lines() },
    { run: `${lines()}; exit 1` },
    { run: `echo "v=$(${lines()} | tr -d '\\n')" >> "$SKEIN_OUTPUT"`, foreach: [1, 2, 3] },
  ];
}

async function populate(cluster: Cluster, random: Prng): Promise<void> {
  const send = async <T>(method: string, path: string, body: Fields = {}): Promise<T> => {
    const answer = await cluster.node('n0').ask(method, API + path, body);
    assert.ok(answer.status < 300, `${path}: ${JSON.stringify(answer.body)}`);
    return answer.body as T;
  };
  const submit = async (modules: Fields): Promise<string> =>
    (await send<AcceptedJson>('POST', '/runs', { pipeline: JSON.stringify({ modules }) })).runId;
  const project = (name: string, fields: Fields): string => {
    const directory = join(cluster.root, name);
    mkdirSync(directory);
    for (let at = random.int(1, 4); at > 0; at--)
      writeFileSync(join(directory, `${at}.bin`), random.bytes(random.int(1, 200_000)));
    const pipeline = { name, source: '.', modules: { sum: { run: 'cksum *.bin' } }, ...fields };
    writeFileSync(join(directory, 'pipeline.yaml'), JSON.stringify(pipeline));
    return join(directory, 'pipeline.yaml');
  };
  // No route shows a checkpoint, so this module runs until the other work has finished.
  const run = `echo ${random.int(1, 1e9)} > a; mv a "$SKEIN_CHECKPOINT_DIR"; sleep 600`;
  const training = await submit({ train: { run, checkpoint: 'state every 1s' } });
  for (const node of cluster.alive)
    await until('a copy of the checkpoint', async () => (await stored([node])).size >= 2);
  for (let at = random.int(1, 3); at > 0; at--) {
    await send('PUT', `/secrets/S${at}`, { value: `value-${random.int(1e8, 1e9)}` });
    await send('POST', '/tokens', { name: `t${at}`, role: random.pick(['viewer', 'admin']) });
    const url = `http://127.0.0.1:${await cluster.port('receiver')}/${at}`;
    await send('POST', '/receivers', { name: `r${at}`, url, on: ['failure'], pipeline: 'none' });
  }
  await cli(cluster, 'n0', 'trigger', 'add', project('leap', { on: { schedule: '0 0 29 2 *' } }));
  if (random.chance(0.5)) await send('POST', '/triggers/leap:pause');
  await cli(cluster, 'n0', 'run', project('sources', {}));
  for (const last of modulesOf(random)) {
    const first = random.pick(modulesOf(random).slice(0, 3));
    await cluster.final(await submit({ first, last: { ...last, needs: ['first'] } }));
  }
  await send('POST', `/runs/${training}:cancel`);
  await cluster.final(training);
  await until('the end of the cancelled process', async () => {
    const path = `${API}/runs/${training}/modules/train/explain`;
    const { summary } = await cluster.node('n0').get<{ summary: string }>(path);
    return !summary.includes('still running');
  });
  const waiting = await submit({ gate: { wait: { event: 'go' } } });
  await send('POST', `/runs/${waiting}:${random.pick(['pause', 'cancel'])}`);
  if (random.chance(0.5)) await send('POST', '/queue:pause');
}

/** Returns every path that a route stands for. */
async function pathsOf(node: TestNode, route: string): Promise<string[]> {
  const [, list, name, rest] = /^(.*?)\/\{(\w+)\}(.*)$/.exec(route) ?? [];
  if (list === undefined) return [route];
  const paths: string[] = [];
  for (const item of (await node.get<Record<string, Fields[]>>(list))[`${name}s`]!) {
    const id = encodeURIComponent(String(item[name === 'run' ? 'runId' : 'name']));
    if (id !== 'nodes') paths.push(...(await pathsOf(node, `${list}/${id}${rest}`)));
  }
  return paths;
}

function comparable(key: string, value: unknown): unknown {
  if (LOCAL_FIELDS.has(key)) return undefined;
  if (typeof value === 'string') return value.replaceAll(/paused for [^;]*/g, 'paused');
  // A backup may or may not contain its own audit entry.
  const { entries } = (value ?? {}) as { entries?: Fields[] };
  return Array.isArray(entries)
    ? entries.filter(({ action }) => !String(action).startsWith('cluster.backup'))
    : value;
}

async function shown(node: TestNode): Promise<Map<string, unknown>> {
  const { paths } = await node.get<{ paths: Record<string, Fields> }>(`${API}/openapi.json`);
  const answers = new Map<string, unknown>();
  for (const [route, methods] of Object.entries(paths)) {
    if (!('get' in methods) || !route.startsWith(API) || SKIPPED.test(route)) continue;
    for (const path of await pathsOf(node, route)) {
      const text = JSON.stringify(await node.ask('GET', path));
      answers.set(path, JSON.parse(text, comparable));
    }
  }
  return answers;
}

/** Returns a digest of every file that these nodes store, whatever refers to it. */
async function stored(nodes: readonly TestNode[]): Promise<Map<string, string>> {
  const digests = new Map<string, string>();
  for (const node of nodes)
    for (const { cid } of (await node.get<{ blobs: { cid: string }[] }>(`${API}/blobs`)).blobs) {
      const content = JSON.stringify(await node.get(`${API}/blobs/${cid}/content`));
      digests.set(cid, createHash('sha256').update(content).digest('hex'));
    }
  return digests;
}

/**
 * Returns what the API showed at the instant of the backup. A late entry, such as an audit entry or
 * the end of a cancelled execution, may still change that, and then the backup is repeated.
 */
async function backUp(cluster: Cluster, file: string): Promise<Map<string, unknown>> {
  let before = await shown(cluster.node('n0'));
  for (let attempt = 1; ; attempt++) {
    await cli(cluster, 'n0', 'backup', '--force', file);
    const after = await shown(cluster.node('n0'));
    if (attempt === BACKUPS_MAX) assert.deepEqual(after, before);
    if (isDeepStrictEqual(after, before)) return after;
    before = after;
  }
}

for (let seed = 1; seed <= SEEDS; seed++)
  scenario(
    `a restored cluster equals the original (seed ${seed})`,
    // With short timeouts, a busy host loses nodes, whose abandoned files are rightly not backed up.
    { size: 1 + (seed % 2), profile: 'default' },
    async (cluster) => {
      await populate(cluster, new Prng(`backup ${seed}`));
      const files = await stored(cluster.alive);
      const file = join(cluster.root, 'cluster.backup');
      const answers = await backUp(cluster, file);
      assert.ok(answers.size > 100 && files.size > 10);
      await cluster.kill(...cluster.alive);
      await cli(cluster, 'restored', 'restore', file);
      const node = await cluster.launch('restored', { bootstrap: [] });
      await cluster.ready([node]);
      const restored = await shown(node);
      const restoredFiles = await stored([node]);
      for (const [cid, digest] of files)
        assert.equal(restoredFiles.get(cid), digest, `file ${cid}`);
      assert.deepEqual([...restored.keys()], [...answers.keys()]);
      for (const [path, answer] of answers)
        assert.deepEqual([path, restored.get(path)], [path, answer]);
    },
  );
