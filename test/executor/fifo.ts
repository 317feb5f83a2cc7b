import { spawnSync } from 'node:child_process';

/** Creates a named pipe. Returns false if the system has no mkfifo. */
export function mkfifoSync(path: string): boolean {
  return spawnSync('mkfifo', [path]).status === 0;
}
