/** Ties the command line to this process: streams, signals, exit code. */
import { weighBuffersWithHeap } from '../io/buffer-weight.ts';
import { processIo } from './io.ts';
import { main } from './main.ts';
import { WRAPPED_VARIABLE } from './reexecute.ts';

export async function runProcess(argv: readonly string[]): Promise<void> {
  const isWrapped = followWrapper();
  let startsNode = false;
  let isHeard = true;
  // `skein runs list | head`: the reader has seen enough.
  const onError = (error: NodeJS.ErrnoException): void => {
    isHeard = false;
    // Its log has no reader any more, or no room; what it executes has nothing to do with that.
    if (startsNode) return;
    if (error.code === 'EPIPE') process.exit(0);
    throw error;
  };
  process.stdout.on('error', onError);
  process.stderr.on('error', onError);
  const startNode = async () => {
    startsNode = true;
    weighBuffersWithHeap();
    return (await import('../io/start.ts')).startNode;
  };
  process.exitCode = await main({ argv, io: processIo(isWrapped), startNode });
  // What a verb may have left open (sockets kept alive, watchers) must not hold the process.
  if (process.stdout.writableLength === 0 || !isHeard) process.exit();
  process.stdout.once('drain', () => process.exit());
}

/** When the wrapper that an old Node.js became is killed, nobody would pass signals on any more: end with it. */
function followWrapper(): boolean {
  const isWrapped =
    process.env[WRAPPED_VARIABLE] !== undefined &&
    process.channel !== undefined &&
    process.channel !== null;
  // Not for the processes that this one starts.
  delete process.env[WRAPPED_VARIABLE];
  if (!isWrapped) return false;
  process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'));
  process.channel?.unref();
  return true;
}
