/**
 * Finds the socket of a data directory for the CLI, and checks that another user does not control
 * it.
 */
import { lstatSync, openSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { SOCKET_NAME, socketPathOf } from '../paths.ts';
import { socketProblem } from './ownership.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export interface LocalSocket {
  readonly path: string;
  /** The reason why the socket must not be used, or ''. */
  readonly problem: string;
}

/** File descriptors of directories with long paths. They stay open until the process exits. */
const descriptors = new Map<string, number>();

/**
 * Returns the socket of a data directory. A long path does not fit in a socket address, so Linux
 * reaches the socket through a file descriptor of the directory. Other systems use a directory with
 * a predictable name, which must be private.
 */
export function localSocketOf(dataDir: string, env: Environment = process.env): LocalSocket {
  const folder = resolve(dataDir);
  const named = socketPathOf(folder, env);
  if (process.platform === 'win32') return { path: named, problem: '' };
  const isInside = dirname(named) === folder;
  if (isInside) return { path: named, problem: socketProblem(named, folder) };
  if (process.platform !== 'linux')
    return { path: named, problem: sharedFolderProblem(dirname(named)) };
  const path = throughDescriptor(folder);
  return path === undefined
    ? { path: named, problem: 'no node is listening there' }
    : { path, problem: socketProblem(path, folder) };
}

function throughDescriptor(folder: string): string | undefined {
  try {
    const descriptor = descriptors.get(folder) ?? openSync(folder, 'r');
    descriptors.set(folder, descriptor);
    return join('/proc/self/fd', String(descriptor), SOCKET_NAME);
  } catch {
    return undefined;
  }
}

function sharedFolderProblem(folder: string): string {
  try {
    const found = lstatSync(folder);
    const isPrivate = found.isDirectory() && (found.mode & 0o077) === 0;
    return isPrivate && found.uid === process.geteuid?.()
      ? ''
      : `${folder} is not a private directory of this user; refusing to connect`;
  } catch {
    return 'no node is listening there';
  }
}
