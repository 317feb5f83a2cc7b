import { FileSaver, type BeforeRename } from '../../client/download/save-file.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import type { CliIo } from '../io.ts';

/**
 * Runs `work` until it completes or a signal interrupts it, and removes any partly written files.
 */
export async function savingFiles(
  io: CliIo,
  work: (saver: FileSaver) => Promise<ExitCode>,
  makeRoom?: BeforeRename,
): Promise<ExitCode> {
  const over = new AbortController();
  const interrupted = Promise.withResolvers<ExitCode>();
  const interrupt = (): void => {
    interrupted.resolve(exitCodes.interrupted);
    over.abort();
  };
  const offs = (['SIGINT', 'SIGTERM'] as const).map((signal) => io.onSignal(signal, interrupt));
  const saver = new FileSaver(over.signal, makeRoom);
  try {
    return await Promise.race([work(saver), interrupted.promise]);
  } finally {
    // After an error, abort the remaining downloads instead of waiting for them.
    over.abort();
    await saver.settled();
    for (const off of offs) off();
  }
}
