/** Connects the command line to this process's streams, signals and exit code. */
import { processIo } from './io.ts';
import { main } from './main.ts';
import { WRAPPED_VARIABLE } from './reexecute.ts';

/** @param onAssembled Called when a node is about to join its cluster. */
export async function runProcess(argv: readonly string[], onAssembled?: () => void): Promise<void> {
  const isWrapped = followWrapper();
  let startsNode = false;
  let isHeard = true;
  // A closed pipe is not an error, as in `skein runs list | head`.
  const onError = (error: NodeJS.ErrnoException): void => {
    isHeard = false;
    // If this process is a node, ignore the write error. A node must keep running its modules even
    // if nothing reads its log or the disk is full.
    if (startsNode) return;
    // `exec` must still deliver its files and its exit code, and reports a failed write itself.
    if (argv[0] === 'exec') return;
    if (error.code === 'EPIPE') process.exit(0);
    throw error;
  };
  process.stdout.on('error', onError);
  process.stderr.on('error', onError);
  const startNode = async () => {
    startsNode = true;
    return (await import('./launch-node.ts')).nodeLauncher(onAssembled);
  };
  process.exitCode = await main({ argv, io: processIo(isWrapped), startNode });
  // Exit explicitly, because keep-alive sockets or watchers could keep the process running.
  if (process.stdout.writableLength === 0 || !isHeard) process.exit();
  process.stdout.once('drain', () => process.exit());
}

/** Runs the node of `--local` until its command ends. It is here to share the built file of `up`. */
export async function runPrivateNode(onAssembled?: () => void): Promise<void> {
  await (await import('./local/private-node.ts')).servePrivately(onAssembled);
}

/**
 * Returns whether reexecute.ts started this process as its child. If so, this process is set to
 * exit when the parent does, because the parent forwards its signals.
 */
function followWrapper(): boolean {
  const isWrapped =
    process.env[WRAPPED_VARIABLE] !== undefined &&
    process.channel !== undefined &&
    process.channel !== null;
  // Child processes must not inherit the variable.
  delete process.env[WRAPPED_VARIABLE];
  if (!isWrapped) return false;
  process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'));
  process.channel?.unref();
  return true;
}
