/**
 * Finds processes by a marker in their environment, which a node's supervisor, modules and their
 * children inherit. It does not rely on Skein's own process tracking.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

export const MARK = 'E2E_MARK';

/** The reason to skip what reads /proc, or false if it can run. */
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
  const matches: Matcher = (value) => value === mark || value?.startsWith(`${mark}/`) === true;
  return process.platform === 'linux' ? fromProc(matches) : fromPs(matches);
}

type Matcher = (value: string | undefined) => boolean;

/** With `e`, ps appends the environment to each command. */
function fromPs(matches: Matcher): MarkedProcess[] {
  const options = { encoding: 'utf8', maxBuffer: Infinity } as const;
  return execFileSync('ps', ['axeww', '-o', 'pid=,command='], options)
    .split('\n')
    .filter((line) => matches(new RegExp(` ${MARK}=(\\S+)`).exec(line)?.[1]))
    .map((line) => ({
      pid: Number.parseInt(line, 10),
      command: line.replace(/^\s*\d+ /, '').replace(/ \w+=.*/, ''),
    }))
    .filter(({ pid }) => pid !== process.pid);
}

function fromProc(matches: Matcher): MarkedProcess[] {
  const found: MarkedProcess[] = [];
  for (const name of readdirSync('/proc')) {
    if (!/^\d+$/.test(name) || Number(name) === process.pid) continue;
    try {
      const variable = readFileSync(`/proc/${name}/environ`, 'latin1')
        .split('\0')
        .find((text) => text.startsWith(`${MARK}=`));
      if (!matches(variable?.slice(MARK.length + 1))) continue;
      const command = readFileSync(`/proc/${name}/cmdline`, 'latin1').replaceAll('\0', ' ').trim();
      found.push({ pid: Number(name), command });
    } catch {
      // The process has exited, or belongs to another user.
    }
  }
  return found;
}
