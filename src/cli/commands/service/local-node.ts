/** Finds and stops the nodes on this host. */
import { connect } from 'node:net';
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isNodeTooOld } from '../../../client/old-node.ts';
import { SkeinError } from '../../../errors.ts';
import { localSocketOf } from '../../../io/data-dir/local-socket.ts';
import { firstDataDir } from '../../../io/data-dir/host-dirs.ts';
import { clientFor } from '../../client/connect.ts';
import type { CliIo } from '../../io.ts';

const POLL_MS = 100;

export const DATA_DIR_DEFAULT = 'default: the configured data directory, or the first default one';

/** Returns the absolute path of the data directory that the user's first node uses. */
export function dataDirOf({ env, cwd }: Pick<CliIo, 'env' | 'cwd'>, flag?: string): string {
  return resolve(cwd, flag ?? (env['SKEIN_DATA_DIR'] || firstDataDir(env)));
}

/** Whether a process holds the lock of the data directory. */
export function isRunning(dataDir: string, env: CliIo['env']): Promise<boolean> {
  const { path, problem } = localSocketOf(dataDir, env);
  if (problem !== '') return Promise.resolve(false);
  return new Promise((done) => {
    const socket = connect(path, () => {
      socket.destroy();
      done(true);
    }).on('error', ({ code }: NodeJS.ErrnoException) => done(code === 'EAGAIN'));
  });
}

/** Requests that the node stop, and waits until it has released its data directory. */
export async function stopNode(io: CliIo, dataDir: string, now: boolean): Promise<void> {
  try {
    await clientFor(io, { dataDir }).call('POST /api/v1/node:stop', {
      body: { now },
      oneNode: true,
    });
  } catch (error) {
    if (error instanceof SkeinError && isNodeTooOld(error))
      throw new SkeinError(error.code, error.message, { hint: 'Stop it with Ctrl-C or SIGTERM.' });
    if (await isRunning(dataDir, io.env)) throw error;
  }
  while (await isRunning(dataDir, io.env)) await delay(POLL_MS);
}
