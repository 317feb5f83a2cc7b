/**
 * Starts the process of a private node. It loads its code, and does nothing else until it receives a
 * `StartRequest`. So it can be started before the command line has loaded its own code.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { programPath } from '../../programs.ts';
import { WRAPPED_VARIABLE } from '../reexecute.ts';

/**
 * The node keeps nearly all that it allocates while it starts, so collections would be wasted. Unlike
 * most flags of V8, this one leaves cached code valid.
 */
const YOUNG_GENERATION = '--min-semi-space-size=16';

export interface NodeProcess {
  readonly child: ChildProcess;
  /** Resolves with the reason once the process has ended, or could not be started. */
  readonly ended: Promise<string>;
}

export function spawnNode(env: NodeJS.ProcessEnv): NodeProcess {
  // The node has its own session, so that Ctrl-C reaches only the command line.
  const child = spawn(process.execPath, [YOUNG_GENERATION, programPath('local-node')], {
    env,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    detached: true,
    windowsHide: true,
  });
  const ended = new Promise<string>((resolve) => {
    child.once('error', ({ message }) => resolve(message));
    child.once('exit', (code, signal) => resolve(`it exited with ${signal ?? code}`));
  });
  return { child, ended };
}

/** Returns a function that hands the process over once. It is killed if nobody takes it. */
export function spawnNodeAhead(): () => NodeProcess | undefined {
  let waiting: NodeProcess | undefined = spawnNode({
    ...process.env,
    [WRAPPED_VARIABLE]: undefined,
  });
  process.once('exit', () => waiting?.child.kill('SIGKILL'));
  return () => {
    const taken = waiting;
    waiting = undefined;
    return taken;
  };
}
