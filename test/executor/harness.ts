/** Helpers for the executor tests: an executor on real processes, and builders for executions. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { createHash } from 'node:crypto';
import type { ModuleAction, ModuleSpec, Outcome } from '../../src/core/cell/spec/types.ts';
import type { RunId } from '../../src/core/lib/ids.ts';
import { createExecutor } from '../../src/executor/node/executor.ts';
import type { ExecutorInit } from '../../src/executor/node/executor-init.ts';
import type { ProcessExecutor } from '../../src/executor/node/executor.ts';
import {
  LAUNCHER_NAME,
  launcherProgram,
} from '../../src/executor/drivers/command/launcher-program.ts';
import { readProcesses } from '../../src/executor/process/process-table.ts';
import { findPerl } from '../../src/executor/process/start-program.ts';
import { textOf } from '../../src/io/process-limits.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Execution } from '../../src/ports/executor.ts';
import type { Note } from '../../src/ports/observer.ts';
import type { StepSpec } from '../../src/records/steps.ts';
import { supervisorProgram } from '../support/built.ts';

export const realClock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  slept: () => 0,
  setTimer(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  defer: (callback) => queueMicrotask(callback),
  settle: (callback) => void setImmediate(callback),
};

export interface ExecutionOptions extends Partial<Omit<Execution, 'spec'>> {
  readonly spec?: Partial<ModuleSpec>;
}

let fences = 0;

export function execution(action: ModuleAction, options: ExecutionOptions = {}): Execution {
  const spec: ModuleSpec = {
    name: 'build',
    needs: [],
    action,
    env: {},
    requires: { cpu: 1, memory: 0, labels: [], tools: {}, os: [], arch: [] },
    timeoutMs: 0,
    retry: { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 },
    effectful: false,
    durationMs: 0,
    ...options.spec,
  };
  return {
    runId: 'r1-c0ffee' as RunId,
    run: 7,
    runName: 'demo',
    module: 0,
    fence: ++fences,
    generation: 0,
    attempt: 1,
    params: {},
    env: {},
    needs: {},
    inputs: [],
    checkpoint: [],
    idempotencyKey: 'key-1',
    bundle: () => undefined,
    ...options,
    spec,
  };
}

export function command(text: string, options?: ExecutionOptions): Execution {
  return execution({ type: 'run', command: text }, options);
}

/** @param list The steps. A string is a command with default settings. */
export function steps(
  list: readonly (string | Partial<StepSpec>)[],
  options?: ExecutionOptions,
): Execution {
  const specs = list.map((step, index) => ({
    id: '',
    name: `step ${index + 1}`,
    command: '',
    expressions: {},
    env: {},
    condition: '',
    continueOnError: '',
    timeoutMinutes: '',
    ...(typeof step === 'string' ? { command: step } : step),
  }));
  return execution({ type: 'steps', steps: specs, outputValues: {}, services: '' }, options);
}

export function registered(name: string, options?: ExecutionOptions): Execution {
  return execution({ type: 'registered', function: name }, options);
}

/** @param source The text of an ES module. */
export function bundled(source: string, name: string, options?: ExecutionOptions): Execution {
  const hash = createHash('sha256').update(source).digest('hex');
  return execution(
    { type: 'bundle', bundle: hash, export: name, sourceName: './steps.ts' },
    { bundle: (asked) => (asked === hash ? source : undefined), ...options },
  );
}

export interface Bench {
  readonly executor: ProcessExecutor;
  readonly workDir: string;
  readonly notes: Note[];
  readonly run: (execution: Execution) => Promise<Outcome>;
}

/** Creates an executor that is stopped, and whose directory is deleted, after the test. */
export function bench(t: TestContext, options: Partial<ExecutorInit> = {}): Bench {
  // Hooks run in order, and the executor must stop writing before its directory is removed.
  t.after(() => new Promise<void>((resolve) => executor.stop(resolve)));
  const workDir = options.workDir ?? temporaryFolder(t);
  const notes: Note[] = [];
  const executor = createExecutor({
    workDir,
    nodeName: 'node-a',
    nodeId: 'peer-a',
    clock: realClock,
    observer: { notify: (note) => notes.push(note) },
    supervisorProgram,
    ...options,
  });
  return { executor, workDir, notes, run: (execution) => runOn(executor, execution) };
}

export function temporaryFolder(t: TestContext, parent = tmpdir()): string {
  const folder = mkdtempSync(join(parent, 'skein-executor-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export function runOn(executor: ProcessExecutor, execution: Execution): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    let calls = 0;
    executor.start(execution, (outcome) => {
      if (++calls > 1) reject(new Error('done was called twice'));
      resolve(outcome);
    });
  });
}

/** Whether a process exists and is not a zombie. */
export function lives(pid: number): boolean {
  try {
    process.kill(pid, 0);
  } catch {
    return false;
  }
  if (process.platform === 'darwin') {
    const { stdout } = spawnSync('ps', ['-o', 'stat=', '-p', String(pid)], { encoding: 'utf8' });
    return /^\s*[^Z\s]/.test(stdout);
  }
  try {
    return !/^\d+ \(.*\) [ZX] /s.test(readStat(pid));
  } catch {
    return process.platform !== 'linux';
  }
}

/** Polls a condition, and returns false after a time that only a real fault reaches. */
export async function until(condition: () => boolean, waitMs = 60_000): Promise<boolean> {
  const end = performance.now() + waitMs;
  while (!condition()) {
    if (performance.now() > end) return false;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  return true;
}

function readStat(pid: number): string {
  return readFileSync(`/proc/${pid}/stat`, 'latin1');
}

/** Whether a supervisor's directory holds no files of any execution. */
export function onlyPipesIn(folder: string): boolean {
  return readdirSync(folder).every((name) => name === 'here' || name.startsWith('pipe'));
}

export const hasLaunchers =
  launcherProgram() !== undefined && findPerl(process.env['PATH'] ?? '') !== undefined;

/** Returns the children of these processes that are launchers, or a launcher's pre-forked child. */
export function launchersOf(...parents: readonly (number | undefined)[]): number[] {
  return readProcesses()
    .filter(({ ppid }) => parents.includes(ppid))
    .map(({ pid }) => pid)
    .filter((pid) => textOf(`/proc/${pid}/cmdline`) === `${LAUNCHER_NAME}\0`);
}

/** Runs commands until `count` launchers are ready, and returns their pre-forked children. */
export async function withLaunchers(executor: ProcessExecutor, count: number): Promise<number[]> {
  let waiting: number[] = [];
  const isSettled = (): boolean => {
    const launchers = launchersOf(executor.supervisorPid);
    const parents = new Set(readProcesses().map(({ ppid }) => ppid));
    waiting = launchersOf(...launchers);
    return (
      launchers.every((pid) => parents.has(pid)) &&
      waiting.every((pid) => textOf(`/proc/${pid}/stat`).includes(') S '))
    );
  };
  for (let round = 0; round < 100 && (await until(isSettled)); round++) {
    if (waiting.length >= count) {
      // A sleeping child has sent `ready`. The supervisor has read those messages by the time it
      // refuses this command.
      await runOn(executor, command('\0'));
      return waiting;
    }
    await Promise.all(Array.from({ length: count }, () => runOn(executor, command('sleep 0.02'))));
  }
  throw new Error('no launcher got ready');
}
