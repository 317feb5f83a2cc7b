/** Counts the CPU time and the bytes of one command on a list of new items, and checks its results. */
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../../test/e2e/support/cluster.ts';
import { watchCpu } from './cpu.ts';
import { INPUTS, verifyOutputs, writeInputs, type FileKind } from './inputs.ts';
import { runOnItems, type Testbed } from './testbed.ts';
import { Traffic } from './traffic.ts';

const REAPER = ['python3', '-S', join(import.meta.dirname, 'reap.py')];

export interface Batch {
  /** A shell command, which reads one item per line from standard input. */
  readonly command: string;
  /** The number of items at scale 1. */
  readonly items: number;
  /** The kind of each item's file. Without it, the items are numbers. */
  readonly files?: FileKind;
}

export interface BatchCost {
  readonly items: number;
  /** The CPU time of the command, the nodes and all their descendants. */
  readonly totalMs: number;
  readonly clientMs: number;
  /** The CPU time of the nodes, without their children. */
  readonly nodesMs: number;
  /** The part of `nodesMs` that belongs to the node to which the command connects. */
  readonly entryNodeMs: number;
  readonly supervisorsMs: number;
  readonly inputBytes: number;
  readonly outputBytes: number;
  readonly bytesBetweenNodes: number;
}

export async function measureBatch(
  testbed: Testbed,
  batch: Batch,
  cluster?: Cluster,
): Promise<BatchCost> {
  const { command, files } = batch;
  const count = Math.ceil(batch.items * testbed.scale);
  const cwd = mkdtempSync(join(testbed.home, 'batch-'));
  const inputs = files ? writeInputs(files, cwd, count) : [];
  const items = files
    ? inputs.map((name) => `${INPUTS}/${name}`)
    : Array.from({ length: count }, (_, index) => String(index));
  writeFileSync(join(cwd, 'items'), `${items.join('\n')}\n`);

  const pids = cluster?.alive.map(({ pid }) => pid) ?? [];
  const env = { ...testbed.env, ...cluster?.env, SKEIN_DATA_DIR: cluster?.alive[0]?.dataDir };
  const traffic = cluster && new Traffic(pids);
  const cpuSince = watchCpu(pids);
  const entryCpuSince = watchCpu(pids.slice(0, 1));
  await runOnItems(command, cwd, env, cluster ? [] : REAPER);
  // This is read first, because the processes that count the traffic would add to it.
  const { client = 0 } = cpuSince();
  await traffic?.quiet();
  const { nodes = 0, supervisors = 0, modules = 0 } = cpuSince();
  const { nodes: entryNodeMs = 0 } = entryCpuSince();

  const sizeOf = (names: readonly string[]): number =>
    names.reduce((sum, name) => sum + statSync(join(cwd, INPUTS, name)).size, 0);
  const cost = {
    items: count,
    totalMs: client + nodes + supervisors + modules,
    clientMs: client,
    nodesMs: nodes,
    entryNodeMs,
    supervisorsMs: supervisors,
    inputBytes: sizeOf(inputs),
    outputBytes: files ? sizeOf(inputs.map((name) => files.outputOf(name))) : 0,
    bytesBetweenNodes: traffic?.bytes() ?? 0,
  };
  if (files) verifyOutputs(files, cwd, inputs, INPUTS);
  rmSync(cwd, { recursive: true });
  return cost;
}
