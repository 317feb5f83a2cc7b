/** Times a workload on Skein and then on its peers, with new input files, and checks every result. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../../test/e2e/support/cluster.ts';
import { rangeText, spread, type Spread } from '../figures.ts';
import { watchCpu, type CpuMs } from './cpu.ts';
import { INPUTS, verifyOutputs, writeInputs } from './inputs.ts';
import { lackOf, NODES, runOnItems, withCluster, type Testbed } from './testbed.ts';
import type { Entry, TimedRow } from './timed-rows.ts';

/** The share of a row's items that Skein runs first, unless its command warms up itself. */
const WARM_UP_SHARE = 0.25;

export interface TimingOptions {
  readonly rounds: number;
  /** Whether to leave out the peers. */
  readonly isAlone?: boolean | undefined;
}

interface Timing {
  readonly name: string;
  readonly seconds: Spread;
  /** Skein's time divided by this one in the same round. */
  readonly ratio: Spread;
  readonly itemsPerSecond: number;
  readonly busyPercent: number | undefined;
}

export interface TimedFigures {
  readonly items: number;
  /** Skein comes first. */
  readonly timings: readonly Timing[];
  readonly cpuMsPerItem: CpuMs;
  /** What was left out, and why. */
  readonly skipped: readonly string[];
}

/** What the rounds of one row share. */
interface Setting {
  readonly row: TimedRow;
  readonly scale: number;
  readonly cluster: Cluster;
  readonly env: NodeJS.ProcessEnv;
}

export function timeRow(
  testbed: Testbed,
  row: TimedRow,
  options: TimingOptions,
): Promise<TimedFigures> {
  return withCluster(testbed, row.slots, (cluster) => {
    const env = { ...testbed.env, ...cluster.env, SLOTS: String(NODES * row.slots) };
    return timeRounds({ row, scale: testbed.scale, cluster, env }, options);
  });
}

async function timeRounds(
  setting: Setting,
  { rounds, isAlone = false }: TimingOptions,
): Promise<TimedFigures> {
  const { row, cluster, env, scale } = setting;
  const items = Math.ceil(row.items * scale);
  const skipped: string[] = [];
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
  return { items, timings, cpuMsPerItem, skipped };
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
  const stdout = await runOnItems(entry.command, cwd, env);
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

export function describeTimings({ items, timings, cpuMsPerItem, skipped }: TimedFigures): string[] {
  const line = ({ name, seconds, ratio, itemsPerSecond, busyPercent }: Timing): string =>
    [
      `${name.padEnd(14)}${rangeText(seconds)} s`,
      `${itemsPerSecond} items/s`,
      ...(busyPercent === undefined ? [] : [`slots ${busyPercent} % busy`]),
      ...(name === 'Skein' ? [] : [`Skein takes ${rangeText(ratio)} times as long`]),
    ].join(', ');
  const cpu = Object.entries(cpuMsPerItem).map(([group, ms]) => `${group} ${ms}`);
  return [
    `${items} items`,
    ...timings.map(line),
    ...(cpu.length === 0 ? [] : [`Skein's CPU ms per item: ${cpu.join(', ')}`]),
    ...skipped.map((reason) => `skipped: ${reason}`),
  ];
}
