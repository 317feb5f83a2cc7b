/** Finds micromamba. Its installer sets up only interactive shells, so it may not be on PATH. */
import { delimiter, dirname, join } from 'node:path';
import type { ModuleUser } from '../shared/confinement.ts';
import type { OnProbeError } from './probe-error.ts';
import { findTool, parseVersion, runProbe } from './tools.ts';

export const MICROMAMBA_ADVICE =
  "Install it with your package manager, such as `brew install micromamba`, or put the program from the mamba project's releases on the node's PATH.";

export function findMicromamba({ MAMBA_EXE, PATH, HOME }: NodeJS.ProcessEnv): string | undefined {
  if (process.platform === 'win32') return undefined;
  const usual = HOME ? [join(HOME, '.local', 'bin'), join(HOME, 'bin')] : [];
  return findTool('micromamba', [MAMBA_EXE && dirname(MAMBA_EXE), PATH, ...usual].join(delimiter));
}

/** The programs that have worked, each with the ID of its user. */
const working = new Set<string>();

/** Whether modules' packages can be installed. Version 1 has no default channel. */
export async function hasMicromamba(
  path: string,
  onError: OnProbeError,
  user?: ModuleUser,
): Promise<boolean> {
  const file = findMicromamba({ ...process.env, PATH: path });
  if (file === undefined) return false;
  const key = `${file} ${user?.uid}`;
  if (working.has(key)) return true;
  const answer = await runProbe(file, ['--version'], undefined, onError, user);
  if (answer === undefined) return false;
  if (Number.parseInt(parseVersion(answer)) >= 2) working.add(key);
  else onError(`${file} is older than version 2 (run micromamba self-update)`);
  return working.has(key);
}
