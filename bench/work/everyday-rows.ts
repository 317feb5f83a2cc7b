/** The rows of the `work` benchmark that count the CPU time of everyday commands on one node. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Cluster } from '../../test/e2e/support/cluster.ts';
import { TICK_MS } from '../shell-cpu.ts';
import { measureBatch, type Batch } from './batch.ts';
import type { CostRow, Costs, Round } from './cost-rows.ts';
import { watchCpu } from './cpu.ts';
import { TINY_GZIP } from './inputs.ts';
import { runOnItems, withCluster, type Testbed } from './testbed.ts';

const SLOTS = 2;
/** The first two calls of a command also compile its code. */
const CALLS = 3;
/** The clock of CPU time is coarse, so a baseline of a few milliseconds is repeated. */
const BASELINE_REPEATS = 20;
const FILES_PER_DIRECTORY = 50;

/** A directory in which commands run beside one node. */
class Project {
  readonly testbed: Testbed;
  readonly cluster: Cluster;
  readonly #cwd: string;

  constructor(testbed: Testbed, cluster: Cluster) {
    this.testbed = testbed;
    this.cluster = cluster;
    this.#cwd = mkdtempSync(join(testbed.home, 'project-'));
    this.write('items', '');
  }

  scaled(count: number): number {
    return Math.ceil(count * this.testbed.scale);
  }

  write(name: string, text: string): void {
    mkdirSync(dirname(join(this.#cwd, name)), { recursive: true });
    writeFileSync(join(this.#cwd, name), text);
  }

  /** Fills a directory with files of random text. */
  scatter(directory: string, count: number, bytes: number): void {
    for (let at = 0; at < count; at++) {
      const name = `${directory}/${Math.floor(at / FILES_PER_DIRECTORY)}/${at}.c`;
      this.write(name, randomBytes(bytes / 2).toString('hex'));
    }
  }

  run(command: string): Promise<string> {
    const { env, alive } = this.cluster;
    const SKEIN_DATA_DIR = alive[0]!.dataDir;
    return runOnItems(command, this.#cwd, { ...this.testbed.env, ...env, SKEIN_DATA_DIR });
  }

  /** Returns the ms of CPU of a command and the node, in the cheapest of a few calls. */
  async cost(command: string): Promise<number> {
    const costs: number[] = [];
    while (costs.length < CALLS) {
      const cpuSince = watchCpu([this.cluster.alive[0]!.pid]);
      await this.run(command);
      costs.push(Object.values(cpuSince()).reduce((sum, ms) => sum + ms));
    }
    return Math.min(...costs);
  }

  /** Returns the ms of CPU of a command that does not use the node. */
  async baseline(command: string): Promise<number> {
    const cpuSince = watchCpu([]);
    await this.run(`for _ in $(seq ${BASELINE_REPEATS}); do ${command} || exit; done > /dev/null`);
    return Math.max(TICK_MS, cpuSince()['client']!) / BASELINE_REPEATS;
  }
}

function onOneNode(measure: (project: Project) => Promise<Costs>): CostRow['measure'] {
  const experiment = (testbed: Testbed): Promise<Costs> =>
    withCluster(testbed, SLOTS, async (cluster) => {
      await cluster.start(1);
      return measure(new Project(testbed, cluster));
    });
  return (round: Round) => round.resultOf(experiment);
}

async function cachedRun(project: Project): Promise<Costs> {
  const names = Array.from({ length: 20 }, (_, at) => `p${at}`);
  const moduleOf = (name: string, source: readonly string[]): [string, object] => [
    name,
    { source, run: `echo ${name} > sum`, outputs: { sum: 'sum' }, cache: true },
  ];
  const pipelineOf = (modules: readonly [string, object][]): string =>
    JSON.stringify({ source: ['lib', 'own'], modules: Object.fromEntries(modules) });
  project.scatter('lib', project.scaled(400), 8000);
  for (const name of names) project.write(`own/${name}`, name);
  project.write('one.yaml', pipelineOf([moduleOf('whole', ['lib', 'own'])]));
  project.write(
    'all.yaml',
    pipelineOf(names.map((name) => moduleOf(name, ['lib', `own/${name}`]))),
  );
  project.write(
    'Makefile',
    `all: ${names.join(' ')}\np%: own/p% $(wildcard lib/*/*)\n\ttouch $@\n`,
  );
  await project.run('make && skein run one.yaml && skein run all.yaml');
  const all = await project.cost('skein run all.yaml');
  return {
    'times the CPU of one cached module with all the files':
      all / (await project.cost('skein run one.yaml')),
    'ms of CPU': all,
    'ms of CPU with make': await project.baseline('make'),
  };
}

async function readingLogs(project: Project): Promise<Costs> {
  const [lines, items] = [project.scaled(4_000_000), project.scaled(400)];
  const foreach = Array.from({ length: items }, (_, at) => at + 1);
  const modules = {
    long: { run: `seq ${lines}` },
    single: { run: `seq ${items}` },
    items: { run: 'echo ${{ item }}', foreach },
  };
  for (const [name, print] of Object.entries(modules)) {
    project.write(`${name}.yaml`, JSON.stringify({ name, modules: { print } }));
    await project.run(`skein run ${name}.yaml`);
  }
  const expected = await project.run(`seq ${lines} > long.log; tail -n 10 long.log`);
  assert.equal(await project.run('skein logs long print --tail 10'), expected);
  const single = await project.cost('skein logs single');
  const tail = await project.cost('skein logs long print --tail 10');
  return {
    'times the CPU of printing a short log, for the last ten lines of a long one': tail / single,
    'times that CPU for the same lines from many items':
      (await project.cost('skein logs items')) / single,
    'ms of CPU for the last ten lines': tail,
    'ms of CPU with tail': await project.baseline('tail -n 10 long.log'),
  };
}

async function backup(project: Project): Promise<Costs> {
  const command = 'skein backup --force cluster.backup';
  const empty = await project.cost(command);
  project.scatter('files', project.scaled(4000), 2000);
  project.write('count.yaml', '{ source: [files], modules: { count: { run: ls files } } }');
  await project.run('skein run count.yaml');
  const added = Math.max(0, (await project.cost(command)) - empty);
  const byHand = await project.baseline(
    'tar cf files.tar files && find files -type f -exec sha256sum {} +',
  );
  return {
    'times the CPU of tar and sha256sum': added / byHand,
    'ms of CPU that the files add': added,
    'ms of CPU without files': empty,
  };
}

/** Compares a batch on a warm node with a peer's. Both include the start of their command. */
function beside(
  peer: string,
  own: Batch,
  peerCommand: string,
  callsPerItem = 1,
): CostRow['measure'] {
  return onOneNode(async ({ testbed, cluster }) => {
    await measureBatch(testbed, own, cluster);
    const { totalMs, items } = await measureBatch(testbed, own, cluster);
    const { totalMs: peerMs } = await measureBatch(testbed, { ...own, command: peerCommand });
    return {
      [`times the CPU of ${peer}`]: totalMs / peerMs,
      'ms of CPU for each': totalMs / items / callsPerItem,
      [`ms of CPU for each with ${peer}`]: peerMs / items / callsPerItem,
    };
  });
}

export const EVERYDAY_ROWS: readonly CostRow[] = [
  {
    title: 'A cached run of twenty modules that share their source files',
    needs: ['make'],
    measure: onOneNode(cachedRun),
  },
  { title: 'logs: a long log, and many short ones', needs: [], measure: onOneNode(readingLogs) },
  { title: 'backup: files of 2 KB', needs: ['tar', 'sha256sum'], measure: onOneNode(backup) },
  {
    title: 'exec on one node: items with a file of 100 bytes, gzip',
    needs: ['gzip', 'parallel', 'python3', 'ss'],
    measure: beside(
      'GNU parallel',
      { command: 'skein exec -- gzip -k {}', items: 1000, files: TINY_GZIP },
      `parallel --will-cite -j ${SLOTS} gzip -k`,
    ),
  },
  {
    title: 'executor.submit on one node: separate empty calls',
    needs: ['cloudpickle', 'ss'],
    // `rounds` makes every call twice.
    measure: beside(
      'ProcessPoolExecutor',
      { command: `rounds skein ${SLOTS} empty`, items: 500 },
      `rounds pool ${SLOTS} empty`,
      2,
    ),
  },
];
