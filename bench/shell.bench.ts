/**
 * Measures `run: "true"` commands per second on one node, alternating with GNU make and GNU
 * parallel at the same concurrency and with the same shell. Unlike those tools, Skein records each
 * command in a synced log, and gives it a working directory and a process group that can be
 * cancelled.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { BenchCluster } from './cluster.ts';
import { spread, spreadText, type Spread } from './figures.ts';
import { cpuByDepth } from './shell-cpu.ts';
import { spec } from './specs.ts';

const AT_ONCE_PER_CORE = 2;
const SHELL = '/bin/bash';
const FLAGS = '--noprofile --norc -eo pipefail';

export interface ShellFigures {
  readonly commands: number;
  readonly atOnce: number;
  /** Commands per second for each tool that is installed. */
  readonly rates: Readonly<Record<string, Spread>>;
  /**
   * The CPU milliseconds per command for each tool, with Skein split by process. It is empty
   * without /proc.
   */
  readonly cpuMs: Readonly<Record<string, number>>;
  readonly missing: readonly string[];
}

interface Peer {
  readonly name: string;
  readonly command: string;
  arguments(commands: number, atOnce: number, folder: string): readonly string[];
}

const peers: readonly Peer[] = [
  {
    name: 'make',
    command: 'make',
    arguments(commands, atOnce, folder) {
      const targets = Array.from({ length: commands }, (_, i) => `t${i}`);
      const file = join(folder, 'Makefile');
      writeFileSync(
        file,
        `SHELL := ${SHELL}\n.SHELLFLAGS := ${FLAGS} -c\n.PHONY: all ${targets.join(' ')}\nall: ${targets.join(' ')}\n${targets.join(' ')}:\n\t@true\n`,
      );
      return ['-s', `-j${atOnce}`, '-f', file];
    },
  },
  {
    name: 'parallel',
    command: 'parallel',
    arguments(commands, atOnce, folder) {
      const file = join(folder, 'numbers');
      writeFileSync(file, Array.from({ length: commands }, (_, i) => `${i}\n`).join(''));
      return ['--will-cite', `-j${atOnce}`, '-a', file, `${SHELL} ${FLAGS} -c true #`];
    },
  },
];

function installed({ command }: Peer): boolean {
  return spawnSync(command, ['--version'], { stdio: 'ignore' }).status === 0;
}

/** Runs the commands with another tool, and returns the elapsed milliseconds. */
function timed(peer: Peer, commands: number, atOnce: number, folder: string): number {
  const given = peer.arguments(commands, atOnce, folder);
  const began = performance.now();
  const { status, stderr } = spawnSync(peer.command, given, {
    stdio: ['ignore', 'ignore', 'pipe'],
    encoding: 'utf8',
    env: { ...process.env, SHELL },
  });
  if (status !== 0) throw new Error(`${peer.command} exited with code ${status}: ${stderr}`);
  return performance.now() - began;
}

export async function measureShell(commands: number, rounds: number): Promise<ShellFigures> {
  const atOnce = AT_ONCE_PER_CORE * availableParallelism();
  const present = peers.filter(installed);
  const folder = mkdtempSync(join(tmpdir(), 'skein-shell-'));
  const cluster = new BenchCluster();
  const rates: Record<string, number[]> = {};
  const note = (name: string, ms: number): void =>
    void (rates[name] ??= []).push((commands * 1000) / ms);
  const cpuMs: Record<string, number> = {};
  /**
   * Adds the CPU time used since `before` to the totals. `depths` maps each name in the report to
   * its index in the result of `cpuByDepth`.
   */
  const noteCpu = (before: readonly number[], depths: Readonly<Record<string, number>>): void => {
    const now = cpuByDepth();
    for (const [name, depth] of now.length === 0 ? [] : Object.entries(depths))
      cpuMs[name] = (cpuMs[name] ?? 0) + (now[depth]! - before[depth]!) / (commands * rounds);
  };
  try {
    await cluster.start([atOnce]);
    const node = await cluster.leader();
    const run = spec(commands, { type: 'run', command: 'true' });
    await node.request({
      op: 'run',
      spec: spec(atOnce, { type: 'run', command: 'true' }),
      rounds: 1,
    });
    for (let round = 0; round < rounds; round += 1) {
      const before = cpuByDepth();
      const [ms] = await node.request<number[]>({ op: 'run', spec: run, rounds: 1 });
      note('skein', ms!);
      noteCpu(before, { node: 1, supervisor: 2, 'launchers and shells': 3 });
      for (const peer of present) {
        const beforePeer = cpuByDepth();
        note(peer.name, timed(peer, commands, atOnce, folder));
        noteCpu(beforePeer, { [peer.name]: 0 });
      }
    }
  } finally {
    await cluster.stop();
    rmSync(folder, { recursive: true, force: true });
  }
  return {
    commands,
    atOnce,
    rates: Object.fromEntries(
      Object.entries(rates).map(([name, values]) => [name, spread(values)]),
    ),
    cpuMs,
    missing: peers.filter((peer) => !present.includes(peer)).map(({ name }) => name),
  };
}

export function describeShell({ commands, atOnce, rates, cpuMs, missing }: ShellFigures): string {
  const cpu = Object.entries(cpuMs).map(([name, ms]) => `${name} ${ms.toFixed(2)}`);
  return [
    `shell: ${commands} times run: "true" (${SHELL} ${FLAGS}), one node, ${atOnce} at once`,
    ...Object.entries(rates).map(
      ([name, rate]) => `  ${name.padEnd(9)} ${spreadText(rate, 'commands/s')}`,
    ),
    ...(cpu.length === 0 ? [] : [`  CPU ms per command: ${cpu.join(', ')}`]),
    ...(missing.length === 0
      ? []
      : [
          `  skipped, because not installed: ${missing.join(', ')} (apt-get install ${missing.join(' ')})`,
        ]),
  ].join('\n');
}
