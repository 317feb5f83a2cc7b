/** How the command line reaches the node of a data directory, and that it is that node and not somebody else's. */
import { lstatSync, openSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { SOCKET_NAME, socketPathOf } from '../paths.ts';
import { socketProblem } from './ownership.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export interface LocalSocket {
  readonly path: string;
  /** Why nothing may be sent there, or ''. */
  readonly problem: string;
}

/** Folders with long paths, open until this process ends. */
const descriptors = new Map<string, number>();

/**
 * Long paths fit no socket address. Linux reaches the socket in the data directory through a descriptor of that folder;
 * elsewhere it is in a folder with a known name, which has to be private.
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
