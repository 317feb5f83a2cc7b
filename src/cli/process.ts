/** Connects the command line to this process's streams, signals and exit code. */
import { processIo, type CliIo } from './io.ts';
import { WRAPPED_VARIABLE } from './reexecute.ts';

export interface ProcessExtras extends Pick<CliIo, 'takeNodeProcess'> {
  /** Called when a node is about to join its cluster. */
  readonly onAssembled?: () => void;
}

export async function runProcess(
  argv: readonly string[],
  { onAssembled, takeNodeProcess }: ProcessExtras,
): Promise<void> {
  // The private node needs nothing of the command line.
  const { main } = await import('./main.ts');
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
  const io = { ...processIo(isWrapped), takeNodeProcess };
  process.exitCode = await main({ argv, io, startNode });
  // Exit explicitly, because keep-alive sockets or watchers could keep the process running.
  if (process.stdout.writableLength === 0 || !isHeard) process.exit();
  process.stdout.once('drain', () => process.exit());
}

/** Runs the node of `--local` until its command ends. It is here to share the built file of `up`. */
export async function runPrivateNode(): Promise<void> {
  await (await import('./local/private-node.ts')).servePrivately();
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
