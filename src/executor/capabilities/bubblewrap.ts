/** Finds out whether this node can run sandboxes. */
import type { ModuleUser } from '../shared/confinement.ts';
import { findTool, runProbe } from './tools.ts';
import type { OnProbeError } from './probe-error.ts';

/**
 * Returns whether bubblewrap is installed and works. It fails where user namespaces are not
 * allowed, as in most containers.
 */
export async function canSandbox(
  path: string,
  onError?: OnProbeError,
  user?: ModuleUser,
): Promise<boolean> {
  const program = process.platform === 'linux' ? findTool('bwrap', path) : undefined;
  if (program === undefined) return false;
  const args = ['--ro-bind', '/', '/', '/bin/sh', '-c', ':'];
  return (await runProbe(program, args, undefined, onError, user)) !== undefined;
}
