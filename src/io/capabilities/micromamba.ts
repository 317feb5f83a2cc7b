/** Finds micromamba. Its installer sets up only interactive shells, so it may not be on PATH. */
import { basename, delimiter, dirname, join } from 'node:path';
import { findTool } from './tools.ts';

export const MICROMAMBA_ADVICE =
  "Install it with your package manager, such as `brew install micromamba`, or put the program from the mamba project's releases on the node's PATH.";

export function findMicromamba(env: NodeJS.ProcessEnv): string | undefined {
  if (process.platform === 'win32') return undefined;
  const { MAMBA_EXE: named = '', PATH: path = '', HOME: home } = env;
  const usual = home ? [join(home, '.local', 'bin'), join(home, 'bin')] : [];
  return (
    findTool(basename(named), dirname(named)) ??
    findTool('micromamba', [path, ...usual].join(delimiter))
  );
}
