/**
 * Measures how long `dist/node.js` takes to start: three commands as whole processes beside
 * `node -e 0` and GNU parallel, and a single node until it is ready. The compile cache is warm, except
 * in the first start.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { script } from '../test/e2e/support/test-node.ts';
import { spread } from './figures.ts';
import { lackOf } from './work/testbed.ts';

export const NETWORK = [
  '--no-mdns',
  '--http-port',
  '0',
  '--p2p-port',
  '0',
  '--p2p-host',
  '127.0.0.1',
];
const READY_MS_MAX = 15_000;
const POLL_MS = 10;
const RESTARTS = 3;

/** All times are medians in milliseconds, except the first start, which is measured once. */
export interface StartupFigures {
  readonly rounds: number;
  readonly bareMs: number;
  readonly statusMs: number;
  readonly runMs: number;
  readonly execLocalMs: number;
  /** It is undefined if GNU parallel is not installed. */
  readonly parallelMs: number | undefined;
  readonly firstStartMs: number;
  readonly restartMs: number;
}

/** @param program The `node.js` file of another build to measure. */
export async function measureStartup(rounds: number, program = script): Promise<StartupFigures> {
  const home = mkdtempSync(join(tmpdir(), 'skein-startup-'));
  const options = { cwd: home, env: { HOME: home, PATH: process.env['PATH'] } };
  writeFileSync(join(home, 'one.yaml'), 'modules:\n  one: { run: "true" }\n');
  let node: ChildProcess | undefined;
  const start = async (): Promise<number> => {
    await stop(node);
    const startedAt = performance.now();
    node = spawn(process.execPath, [program, ...NETWORK], {
      ...options,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await untilReady(node);
    return performance.now() - startedAt;
  };
  const time = (args: readonly string[], file = process.execPath): number => {
    const startedAt = performance.now();
    const { status, stderr } = spawnSync(file, args, options);
    if (status !== 0) throw new Error(`startup: ${args.join(' ')} failed: ${String(stderr)}`);
    return performance.now() - startedAt;
  };
  const hasParallel = lackOf('parallel', options.env) === undefined;
  const round = () => ({
    bare: time(['-e', '0']),
    status: time([program, 'status']),
    run: time([program, 'run', 'one.yaml']),
    execLocal: time([program, 'exec', '--local', '--', 'true']),
    parallel: hasParallel ? time(['--will-cite', 'true', ':::', 'item'], 'parallel') : 0,
  });
  try {
    const firstStartMs = Math.round(await start());
    round();
    const times = Array.from({ length: rounds }, round);
    const restarts: number[] = [];
    while (restarts.length < RESTARTS) restarts.push(await start());
    return {
      rounds,
      bareMs: spread(times.map(({ bare }) => bare)).p50,
      statusMs: spread(times.map(({ status }) => status)).p50,
      runMs: spread(times.map(({ run }) => run)).p50,
      execLocalMs: spread(times.map(({ execLocal }) => execLocal)).p50,
      parallelMs: hasParallel ? spread(times.map(({ parallel }) => parallel)).p50 : undefined,
      firstStartMs,
      restartMs: spread(restarts).p50,
    };
  } finally {
    await stop(node);
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Waits until the node has logged its address and its readiness probe succeeds. */
export async function untilReady(node: ChildProcess): Promise<void> {
  let url = '';
  createInterface(node.stdout!).on('line', (text) => {
    const { event, httpUrl = '' } = JSON.parse(text) as { event?: string; httpUrl?: string };
    if (event === 'node-started') url = httpUrl;
  });
  const deadline = performance.now() + READY_MS_MAX;
  const isReady = async (): Promise<boolean> =>
    url !== '' && (await fetch(new URL('/readyz', url), { method: 'HEAD' })).ok;
  while (!(await isReady())) {
    if (node.exitCode !== null || performance.now() > deadline)
      throw new Error('startup: the node did not become ready');
    await sleep(POLL_MS);
  }
}

export async function stop(node: ChildProcess | undefined): Promise<void> {
  if (node?.kill('SIGTERM') === true) await once(node, 'exit');
}

export function describeStartup(figures: StartupFigures): string {
  const { rounds, bareMs, statusMs, runMs, execLocalMs, parallelMs, firstStartMs, restartMs } =
    figures;
  const beside = (ms: number): string => `${Math.round(ms)} ms, ${(ms / bareMs).toFixed(1)} times`;
  return [
    `startup: medians of ${rounds} alternating rounds and ${RESTARTS} restarts`,
    `  node -e 0     ${Math.round(bareMs)} ms`,
    `  skein status  ${beside(statusMs)}`,
    `  skein run     ${beside(runMs)}`,
    `  exec --local  ${beside(execLocalMs)}`,
    `  GNU parallel  ${parallelMs === undefined ? 'is not installed' : beside(parallelMs)}`,
    `  first start   ${firstStartMs} ms until ready`,
    `  restart       ${restartMs} ms until ready`,
  ].join('\n');
}
