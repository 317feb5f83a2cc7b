/**
 * Finds processes by a marker in their environment, which a node's supervisor, modules and their
 * children inherit. It reads /proc, so it does not rely on Skein's own process tracking.
 */
import { readdirSync, readFileSync } from 'node:fs';

export const MARK = 'E2E_MARK';

/** The reason to skip end-to-end tests, or false if they can run. */
export const skip: string | false = process.platform === 'linux' ? false : 'needs /proc';

export interface MarkedProcess {
  readonly pid: number;
  readonly command: string;
}

/**
 * Returns the live processes whose marker is `mark` or starts with `mark/`. Zombies have no
 * environment and are not listed.
 */
export function markedProcesses(mark: string): MarkedProcess[] {
  const found: MarkedProcess[] = [];
  for (const name of readdirSync('/proc')) {
    if (!/^\d+$/.test(name) || Number(name) === process.pid) continue;
    try {
      const variable = readFileSync(`/proc/${name}/environ`, 'latin1')
        .split('\0')
        .find((text) => text.startsWith(`${MARK}=`));
      const value = variable?.slice(MARK.length + 1);
      if (value === undefined || (value !== mark && !value.startsWith(`${mark}/`))) continue;
      const command = readFileSync(`/proc/${name}/cmdline`, 'latin1').replaceAll('\0', ' ').trim();
      found.push({ pid: Number(name), command });
    } catch {
      // The process has exited, or belongs to another user.
    }
  }
  return found;
}
