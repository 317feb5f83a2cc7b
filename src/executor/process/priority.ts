/**
 * Lowers the CPU priority of modules, and of the helper programs that work for them, so that they
 * cannot starve the node and the supervisor. Throughout, `nice` is the value of `--module-nice`: the
 * amount by which their nice value exceeds the node's. With 0, nothing is changed.
 */
import { accessSync, constants, readdirSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { delimiter, isAbsolute, join } from 'node:path';
import { tryOr } from '../../errors.ts';
import { MODULE_NICE_MAX } from '../../options/module-nice.ts';
import { runProgram, type Program, type ProgramResult } from '../../process/run-program.ts';
import { lowerAutogroup } from './autogroups.ts';

type Argv = readonly [string, ...string[]];

/** Windows has priority classes, and any value from this one to 18 means "below normal". */
const BELOW_NORMAL = 10;

export interface LowPriorityStart {
  readonly argv: Argv;
  /** Whether the process can create children before its priority is lowered. */
  readonly isLate: boolean;
  /** Call it as soon as the process exists. */
  readonly onSpawn: (pid: number) => void;
}

/** Returns the nice value of a module's processes, or undefined if they inherit the node's. */
export function niceValueOf(nice: number): number | undefined {
  if (nice === 0) return undefined;
  const value = Math.min(getPriority() + nice, MODULE_NICE_MAX);
  return process.platform === 'win32' ? Math.max(value, BELOW_NORMAL) : value;
}

/**
 * Prepares a program that Node.js spawns directly. On Linux, each thread has its own nice value, so
 * setting it after `spawn` would miss the first threads and children. `nice` sets it and then
 * becomes the program. Elsewhere, and without `nice`, it is set directly after `spawn`.
 * @param path The PATH on which `spawn` searches for the program.
 */
export function lowPriorityStart(argv: Argv, nice: number, path = ''): LowPriorityStart {
  // If the program is missing, `spawn` itself must report that.
  const canWrap =
    nice > 0 && process.platform === 'linux' && findProgram(argv[0], path) !== undefined;
  const wrapper = canWrap ? findNice() : undefined;
  if (wrapper === undefined) return lateLowPriorityStart(argv, nice);
  return {
    argv: [wrapper, '-n', `${nice}`, ...argv],
    isLate: false,
    onSpawn: (pid) => lowerAutogroup(pid, nice),
  };
}

/** Like `lowPriorityStart`, but always sets the priority after `spawn`, which saves an `exec`. */
export function lateLowPriorityStart(argv: Argv, nice: number): LowPriorityStart {
  const onSpawn = (pid: number): void => {
    lowerProcess(pid, nice);
    lowerAutogroup(pid, nice);
  };
  return { argv, isLate: nice > 0, onSpawn };
}

/** Lowers the priority of a running process, unless it is low enough or has exited. */
export function lowerProcess(pid: number, nice: number): void {
  const value = niceValueOf(nice);
  if (value === undefined) return;
  const threads =
    process.platform === 'linux'
      ? tryOr(() => readdirSync(`/proc/${pid}/task`).map(Number), [pid])
      : [pid];
  for (const id of threads) tryOr(() => getPriority(id) < value && setPriority(id, value), null);
}

/** Runs a helper program that does heavy work for modules, at their priority. */
export function runAtLowPriority(program: Program, nice = 0): Promise<ProgramResult> {
  const { PATH } = program.env ?? process.env;
  const { argv, onSpawn } = lowPriorityStart(program.argv, nice, PATH);
  return runProgram({ ...program, argv, onSpawn });
}

/** The program has the node's rights, so it is never taken from a module's PATH. */
function findNice(): string | undefined {
  return findProgram('nice', ['/usr/bin', '/bin', process.env['PATH']].join(delimiter));
}

function findProgram(name: string, path: string): string | undefined {
  const files = name.includes('/') ? [name] : path.split(delimiter).map((each) => join(each, name));
  return files.find(
    (file) =>
      isAbsolute(file) && tryOr(() => accessSync(file, constants.X_OK) === undefined, false),
  );
}
