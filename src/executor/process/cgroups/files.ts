/** Reads and writes the files of a cgroup v2, and kills and removes groups. */
import {
  closeSync,
  constants,
  openSync,
  readdirSync,
  readSync,
  rmdirSync,
  writeSync,
} from 'node:fs';
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { backoffMs } from '../../../core/lib/backoff.ts';
import { tryOr } from '../../../errors.ts';
import { KILL_WAIT_MS } from '../../shared/limits.ts';
import { withSpareDescriptors } from '../spare-descriptors.ts';

/** A killed group is polled at this interval, which doubles up to the maximum. */
const POLL_MS = 1;
const POLL_MAX_MS = 50;

/** The longest file that is read is `memory.stat`, with about 2 KB. */
const scratch = Buffer.allocUnsafeSlow(8 * 1024);

function withFile<Result>(file: string, flags: number, use: (fd: number) => Result): Result {
  return withSpareDescriptors(() => {
    const fd = openSync(file, flags);
    try {
      return use(fd);
    } finally {
      closeSync(fd);
    }
  });
}

/** Returns the content of a group's file, or '' if it cannot be read. */
export function readControl(group: string, name: string): string {
  const read = (fd: number): string => scratch.toString('latin1', 0, readSync(fd, scratch));
  return tryOr(() => withFile(`${group}/${name}`, constants.O_RDONLY, read), '');
}

/** Throws if the file is missing or the kernel rejects the value. */
export function writeControl(group: string, name: string, value: string | number): void {
  withFile(`${group}/${name}`, constants.O_WRONLY | constants.O_TRUNC, (fd) =>
    writeSync(fd, `${value}`),
  );
}

/** Returns the number in the line `NAME NUMBER`, or undefined if there is no such line. */
export function fieldOf(text: string, name: string): number | undefined {
  const at = `\n${text}`.indexOf(`\n${name} `);
  return at < 0 ? undefined : Number.parseInt(text.slice(at + name.length), 10);
}

/** Returns the directories of a group's children whose names start with `prefix`. */
export function childrenOf(group: string, prefix = ''): string[] {
  return tryOr(() => readdirSync(group, { withFileTypes: true }), [])
    .filter((entry) => entry.isDirectory() && entry.name.startsWith(prefix))
    .map(({ name }) => `${group}/${name}`);
}

/** Kills all processes in and below a group. Resolves to false if one survives for KILL_WAIT_MS. */
export async function killGroup(group: string): Promise<boolean> {
  const deadline = performance.now() + KILL_WAIT_MS;
  for (let polls = 0; fieldOf(readControl(group, 'cgroup.events'), 'populated') === 1; polls++) {
    if (performance.now() > deadline) return false;
    tryOr(() => writeControl(group, 'cgroup.kill', 1), null);
    await pause(backoffMs(POLL_MS, POLL_MAX_MS, polls));
  }
  return true;
}

/** Kills and removes a group and any that a module has created in it. Resolves to whether it is gone. */
export async function removeGroup(group: string): Promise<boolean> {
  if (removeEmpty(group)) return true;
  if (!(await killGroup(group))) return false;
  await Promise.all(childrenOf(group).map(removeGroup));
  return removeEmpty(group);
}

function removeEmpty(group: string): boolean {
  try {
    rmdirSync(group);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT';
  }
}
