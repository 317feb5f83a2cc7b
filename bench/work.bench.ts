/**
 * Measures real work, such as commands that take a file and return one, on three nodes of
 * `dist/node.js`. Each round runs a whole `skein` process and then its peers, on new input files,
 * and checks every result. The workloads are in work/rows.ts.
 *
 * `BENCH_PYTHON` names an interpreter that has ray and cloudpickle. The default is `python3`.
 */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { Cluster } from '../test/e2e/support/cluster.ts';
import { spread, type Spread } from './figures.ts';
import { privateEnvironment } from './python.bench.ts';
import { watchCpu, type CpuMs } from './work/cpu.ts';
import { INPUTS, verifyOutputs, writeInputs } from './work/inputs.ts';
import { NODES, ROWS, type Entry, type Row, type Tool } from './work/rows.ts';
import { slowSyncEnvironment } from './work/slow-sync.ts';

const run = promisify(execFile);

/** The share of a row's items that Skein runs first, unless its command warms up itself. */
const WARM_UP_SHARE = 0.25;
const OUTPUT_BYTES_MAX = 2 ** 26;

const SHELL_FUNCTIONS = `
skein() { "$BENCH_NODE" "$BENCH_PROGRAM" "$@"; }
rounds() { python3 "$BENCH_ROUNDS" "$@"; }
`;

export interface WorkOptions {
  readonly rounds: number;
  /** The numbers of the rows to run. @default all */
  readonly rows?: readonly number[] | undefined;
  /** The factor by which the number of items is multiplied. @default 1 */
  readonly scale?: number | undefined;
  /** The milliseconds that are added to each sync of the nodes. @default 0 */
  readonly syncDelayMs?: number | undefined;
  /** Whether to leave out the peers. */
  readonly isAlone?: boolean | undefined;
  /** The built checkout to measure. @default this one */
  readonly checkout?: string | undefined;
}

interface Timing {
  readonly name: string;
  readonly seconds: Spread;
  /** Skein's time divided by this one in the same round. */
  readonly ratio: Spread;
  readonly itemsPerSecond: number;
  readonly busyPercent: number | undefined;
}

interface RowFigures {
  readonly row: number;
  readonly title: string;
  readonly items: number;
  /** Skein comes first. */
  readonly timings: readonly Timing[];
  readonly cpuMsPerItem: CpuMs;
  /** What was left out, and why. */
  readonly skipped: readonly string[];
}

export interface WorkFigures {
  readonly syncDelayMs: number;
  readonly rows: readonly RowFigures[];
}

/** What the rounds of one row share. */
interface Setting {
  readonly row: Row;
  readonly cluster: Cluster;
  readonly env: NodeJS.ProcessEnv;
}

/** @throws PeerMissing */
export async function measureWork(options: WorkOptions): Promise<WorkFigures> {
  const { rows = ROWS.map((_, index) => index + 1), syncDelayMs = 0 } = options;
  const checkout = resolve(options.checkout ?? dirname(import.meta.dirname));
  const program = join(checkout, 'dist/node.js');
  const home = mkdtempSync(join(tmpdir(), 'skein-work-'));
  try {
    // The nodes must find the same interpreter as the client.
    const PATH = [...pythonDirectory(), process.env['PATH']].join(delimiter);
    const slow = syncDelayMs === 0 ? {} : slowSyncEnvironment(home, syncDelayMs);
    const env = {
      ...privateEnvironment(home),
      PATH,
      PYTHONPATH: join(checkout, 'clients/python/src'),
      BENCH_NODE: process.execPath,
      BENCH_PROGRAM: program,
      BENCH_ROUNDS: join(import.meta.dirname, 'peers/work_rounds.py'),
    };
    const figures: RowFigures[] = [];
    for (const number of rows) {
      const row = ROWS[number - 1];
      if (row === undefined) throw new Error(`work: the rows are 1 to ${ROWS.length}`);
      const nodeEnv = { PATH, HOME: home, ...slow };
      const cluster = new Cluster({ profile: 'default', slots: row.slots, program, env: nodeEnv });
      try {
        const SLOTS = String(NODES * row.slots);
        const setting = { row, cluster, env: { ...env, ...cluster.env, SLOTS } };
        figures.push({ row: number, ...(await measureRow(setting, options)) });
      } finally {
        await cluster.end();
      }
    }
    return { syncDelayMs, rows: figures };
  } finally {
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  }
}

function pythonDirectory(): string[] {
  const python = process.env['BENCH_PYTHON'] ?? 'python3';
  const { status, stdout } = spawnSync(python, ['-c', 'import sys; print(sys.executable)']);
  return status === 0 ? [dirname(String(stdout).trim())] : [];
}

/** Returns why a tool cannot be used, or undefined if it can. */
function lackOf(tool: Tool | undefined, env: NodeJS.ProcessEnv): string | undefined {
  const succeeds = (command: string): boolean =>
    spawnSync('sh', ['-c', command], { env }).status === 0;
  if (tool === undefined) return undefined;
  if (tool === 'ray' || tool === 'cloudpickle')
    return succeeds(`python3 -c 'import ${tool}'`)
      ? undefined
      : `Python cannot import ${tool}; set BENCH_PYTHON to an interpreter that can`;
  // The package moreutils has another program named `parallel`.
  const probe = tool === 'parallel' ? 'parallel --version | grep GNU' : `command -v ${tool}`;
  return succeeds(probe) ? undefined : `${tool} is not installed`;
}

async function measureRow(
  setting: Setting,
  { rounds, scale = 1, isAlone = false }: WorkOptions,
): Promise<Omit<RowFigures, 'row'>> {
  const { row, cluster, env } = setting;
  const items = Math.ceil(row.items * scale);
  const skipped = row.needs.flatMap((tool) => lackOf(tool, env) ?? []);
  if (skipped.length > 0)
    return { title: row.title, items, timings: [], cpuMsPerItem: {}, skipped };
  const entries = Object.entries(row.contenders).filter(([name, { needs }]) => {
    if (isAlone) return name === 'Skein';
    const lack = lackOf(needs, env);
    if (lack !== undefined) skipped.push(`${name}: ${lack}`);
    return lack === undefined;
  });
  await cluster.start(NODES);
  const { Skein } = row.contenders;
  if (!Skein.timesItself) await runOnce(setting, Skein, Math.ceil(items * WARM_UP_SHARE));
  const results = entries.map((): Outcome[] => []);
  for (let round = 0; round < rounds; round++)
    for (const [index, [, entry]] of entries.entries())
      results[index]!.push(await runOnce(setting, entry, items));
  const own = results[0]!;
  const timings = entries.map(([name], index): Timing => {
    const times = results[index]!.map(({ seconds }) => seconds);
    const ms = spread(times.map((seconds) => 1000 * seconds)).p50;
    return {
      name,
      seconds: spread(times),
      ratio: spread(times.map((seconds, round) => own[round]!.seconds / seconds)),
      itemsPerSecond: Math.round((1000 * items) / ms),
      busyPercent: row.sleepMs && Math.round((100 * items * row.sleepMs) / NODES / row.slots / ms),
    };
  });
  // The CPU time of a command that times itself includes its warm-up, which runs every item too.
  const executed = Skein.timesItself ? 2 * items : items;
  const cpuMsPerItem = Object.fromEntries(
    Object.keys(own[0]!.cpuMs).map((group) => [
      group,
      spread(own.map(({ cpuMs }) => cpuMs[group]! / executed)).p50,
    ]),
  );
  return { title: row.title, items, timings, cpuMsPerItem, skipped };
}

interface Outcome {
  readonly seconds: number;
  readonly cpuMs: CpuMs;
}

/** Runs one contender on `count` new items, and checks its results. */
async function runOnce(setting: Setting, entry: Entry, count: number): Promise<Outcome> {
  const { row, cluster, env } = setting;
  const cwd = mkdtempSync(join(cluster.root, 'round-'));
  const names = row.files && writeInputs(row.files, cwd, count);
  const items =
    names?.map((name) => `${INPUTS}/${name}`) ??
    Array.from({ length: count }, (_, index) => String(index));
  for (const [name, text] of Object.entries(row.project?.(items) ?? {}))
    writeFileSync(join(cwd, name), text);
  writeFileSync(join(cwd, 'items'), `${items.join('\n')}\n`);
  // Otherwise the first sync of the round would also write the inputs to disk.
  spawnSync('sync', ['-f', cwd]);
  const cpuSince = watchCpu(cluster.alive.map(({ pid }) => pid));
  const startedAt = performance.now();
  const { stdout } = await run('sh', ['-c', `${SHELL_FUNCTIONS}cat items | ${entry.command}`], {
    cwd,
    env,
    maxBuffer: OUTPUT_BYTES_MAX,
  });
  const elapsed = (performance.now() - startedAt) / 1000;
  const cpuMs = cpuSince();
  if (row.files && names) verifyOutputs(row.files, cwd, names, entry.results ?? INPUTS);
  else if (entry === row.contenders.Skein && row.project) await verifyLastRun(cluster, count);
  rmSync(cwd, { recursive: true });
  const seconds = entry.timesItself ? Number(stdout.trim().split('\n').at(-1)) : elapsed;
  return { seconds, cpuMs };
}

async function verifyLastRun(cluster: Cluster, count: number): Promise<void> {
  const node = cluster.alive[0]!;
  const { runs } = await node.get<{ runs: { runId: string }[] }>('/api/v1/runs?limit=1');
  const { rows } = await node.get<{ rows: { phase: string }[] }>(
    `/api/v1/runs/${runs[0]!.runId}/results`,
  );
  assert.equal(rows.filter(({ phase }) => phase === 'succeeded').length, count);
}

export function describeWork({ syncDelayMs, rows }: WorkFigures): string {
  const disks = syncDelayMs === 0 ? '' : `, whose syncs take ${syncDelayMs} ms longer`;
  return [
    `work: ${NODES} nodes${disks}; minimum / median / maximum`,
    ...rows.flatMap(describeRow),
  ].join('\n');
}

function describeRow({ row, title, items, timings, cpuMsPerItem, skipped }: RowFigures): string[] {
  const range = ({ min, p50, max, count }: Spread): string =>
    count === 1 ? String(p50) : `${min} / ${p50} / ${max}`;
  const line = ({ name, seconds, ratio, itemsPerSecond, busyPercent }: Timing): string =>
    [
      `    ${name.padEnd(14)}${range(seconds)} s`,
      `${itemsPerSecond} items/s`,
      ...(busyPercent === undefined ? [] : [`slots ${busyPercent} % busy`]),
      ...(name === 'Skein' ? [] : [`Skein takes ${range(ratio)} times as long`]),
    ].join(', ');
  const cpu = Object.entries(cpuMsPerItem).map(([group, ms]) => `${group} ${ms}`);
  return [
    `  ${row}. ${title} (${items} items)`,
    ...timings.map(line),
    ...(cpu.length === 0 ? [] : [`    Skein's CPU ms per item: ${cpu.join(', ')}`]),
    ...skipped.map((reason) => `    skipped: ${reason}`),
  ];
}
