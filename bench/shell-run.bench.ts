/**
 * Measures a whole `skein run` process with many `run: "true"` modules against a running
 * `dist/node.js`. It alternates with `xargs`, which starts either the shell that Skein starts or
 * the program `true` without a shell.
 */
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { script } from '../test/e2e/support/test-node.ts';
import { spread, spreadText, type Spread } from './figures.ts';
import { cpuByDepth } from './shell-cpu.ts';
import { NETWORK, stop, untilReady } from './startup.bench.ts';

const SLOTS = 4;
const XARGS = [`-P${SLOTS}`, '-n1'];
/** The commands that `xargs` runs. It appends a number, which both ignore. */
const PEERS = [
  ['bash', '--noprofile', '--norc', '-eo', 'pipefail', '-c', 'true'],
  ['true'],
] as const;

export interface ShellRunFigures {
  readonly commands: number;
  readonly skeinMs: Spread;
  /** The CPU milliseconds per command, by process. It is empty without /proc. */
  readonly cpuMs: Readonly<Record<string, number>>;
  readonly peers: readonly {
    readonly command: string;
    readonly ms: Spread;
    /** Skein's speed relative to this command, as the median of the rounds. */
    readonly ratio: number;
  }[];
}

/** @param program The `node.js` file of another build to measure. */
export async function measureShellRun(
  commands: number,
  rounds: number,
  program = script,
): Promise<ShellRunFigures> {
  const home = mkdtempSync(join(tmpdir(), 'skein-shell-run-'));
  const options = { cwd: join(home, 'project'), env: { HOME: home, PATH: process.env['PATH'] } };
  const numbers = Array.from({ length: commands }, (_, index) => index);
  mkdirSync(options.cwd);
  writeFileSync(
    join(options.cwd, 'many.yaml'),
    `modules:\n${numbers.map((index) => `  m${index}: { run: "true" }\n`).join('')}`,
  );
  const time = (command: string, args: readonly string[], input = ''): number => {
    const startedAt = performance.now();
    const { status, stderr } = spawnSync(command, args, { ...options, input });
    if (status !== 0) throw new Error(`shell-run: ${command} failed: ${String(stderr)}`);
    return performance.now() - startedAt;
  };
  const round = () => {
    const before = cpuByDepth();
    const skein = time(process.execPath, [program, 'run', 'many.yaml']);
    const cpu = cpuByDepth().map((ms, depth) => (ms - before[depth]!) / commands);
    const peers = PEERS.map((peer) => time('xargs', [...XARGS, ...peer], numbers.join('\n')));
    return { skein, cpu, peers };
  };
  const node = spawn(process.execPath, [program, ...NETWORK, '--slots', String(SLOTS)], {
    ...options,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  try {
    await untilReady(node);
    round();
    const times = Array.from({ length: rounds }, round);
    const processes = ['skein run', 'node', 'supervisor', 'launchers and shells'];
    return {
      commands,
      skeinMs: spread(times.map(({ skein }) => skein)),
      cpuMs: Object.fromEntries(
        times[0]!.cpu.map((_, depth) => [
          processes[depth],
          spread(times.map(({ cpu }) => cpu[depth]!)).p50,
        ]),
      ),
      peers: PEERS.map((peer, index) => ({
        command: ['xargs', ...XARGS, ...peer].join(' '),
        ms: spread(times.map(({ peers }) => peers[index]!)),
        ratio: spread(times.map(({ skein, peers }) => peers[index]! / skein)).p50,
      })),
    };
  } finally {
    await stop(node);
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  }
}

export function describeShellRun({ commands, skeinMs, cpuMs, peers }: ShellRunFigures): string {
  const cpu = Object.entries(cpuMs).map(([name, ms]) => `${name} ${ms.toFixed(2)}`);
  return [
    `shell-run: ${commands} modules with run: "true", one node with ${SLOTS} slots`,
    `  skein run\n    ${spreadText(skeinMs, 'ms')}`,
    ...(cpu.length === 0 ? [] : [`    CPU ms per command: ${cpu.join(', ')}`]),
    ...peers.map(
      ({ command, ms, ratio }) =>
        `  ${command}\n    ${spreadText(ms, 'ms')}; Skein is ${ratio} times as fast`,
    ),
  ].join('\n');
}
