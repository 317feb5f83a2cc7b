/**
 * Tracks which process owns each namespace and mount. Names include the creating process, so that
 * concurrent test runs do not collide and a later run can remove exactly what a killed run left
 * behind.
 */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { attempt } from './shell.ts';

const PREFIX = 'skein-lan';
const NAME = new RegExp(`^${PREFIX}-(\\d+)-(\\d+)(?:-|$)`);
/** The directory in which `ip netns` keeps its names. */
const NAMESPACES = '/run/netns';

/**
 * Returns the start time of a process, which distinguishes reused process IDs, or undefined if it
 * does not exist.
 */
function startOf(pid: number): string | undefined {
  try {
    // The program name is in parentheses and may contain anything. The start time is the 20th field
    // after it.
    return readFileSync(`/proc/${pid}/stat`, 'utf8')
      .replace(/^.*\) /s, '')
      .split(' ')[19];
  } catch {
    return undefined;
  }
}

/** Returns the prefix of all names that this process creates. */
export function ownPrefix(): string {
  return `${PREFIX}-${process.pid}-${startOf(process.pid) ?? '0'}`;
}

function isAbandoned(name: string): boolean {
  const [, pid = '', start] = NAME.exec(name) ?? [];
  return pid !== '' && startOf(Number(pid)) !== start;
}

function namespaces(): string[] {
  try {
    return readdirSync(NAMESPACES);
  } catch {
    return [];
  }
}

/** Returns the tmpfs mounts of all LANs, with their source names. */
function mounts(): { readonly name: string; readonly path: string }[] {
  const lines = readFileSync('/proc/mounts', 'utf8').split('\n');
  return lines
    .map((line) => line.split(' '))
    .flatMap(([name = '', path = '']) =>
      name.startsWith(PREFIX) ? [{ name, path: path.replaceAll('\\040', ' ') }] : [],
    );
}

function endProcesses(namespace: string): void {
  for (const pid of attempt('ip', ['netns', 'pids', namespace])
    .stdout.split('\n')
    .filter(Boolean)) {
    try {
      process.kill(Number(pid), 'SIGKILL');
    } catch {
      // The process has already exited.
    }
  }
}

/**
 * Kills the processes in the matching namespaces, then deletes the namespaces (with their
 * interfaces and rules) and the matching mounts and directories.
 */
function remove(isMeant: (name: string) => boolean): string[] {
  const meant = namespaces().filter(isMeant);
  for (const name of meant) endProcesses(name);
  for (const name of meant) attempt('ip', ['netns', 'delete', name]);
  const mounted = mounts().filter(({ name }) => isMeant(name));
  for (const { path } of mounted)
    if (attempt('umount', ['-l', path]).code === 0) rmSync(path, { recursive: true, force: true });
  return [...meant, ...mounted.map(({ path }) => path)];
}

/**
 * Removes the namespaces and mounts that this process created under `prefix`.
 * @param prefix A name prefix that starts with `ownPrefix()`.
 */
export function removeOwn(prefix: string): void {
  remove((name) => name === prefix || name.startsWith(`${prefix}-`));
}

/**
 * Removes the namespaces and mounts of processes that no longer exist.
 * @returns Their names.
 */
export function removeAbandoned(): string[] {
  return remove(isAbandoned);
}
