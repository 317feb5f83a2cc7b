/** Finds out whether this node can run sandboxes. */
import { findTool, runProbe } from './tools.ts';

/**
 * Returns whether bubblewrap is installed and works. It fails where user namespaces are not
 * allowed, as in most containers.
 */
export async function canSandbox(path: string): Promise<boolean> {
  const program = process.platform === 'linux' ? findTool('bwrap', path) : undefined;
  if (program === undefined) return false;
  return (await runProbe(program, ['--ro-bind', '/', '/', '/bin/sh', '-c', ':'])) !== undefined;
}
