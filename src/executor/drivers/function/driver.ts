/** The driver of JavaScript and TypeScript functions. */
import { programPath } from '../../../programs.ts';
import { HOST_IDLE_MS } from '../../shared/limits.ts';
import { pooledDriver } from './pooled-driver.ts';

export const functionDriver = pooledDriver<'bundle'>({
  extension: '.mjs',
  idleMs: HOST_IDLE_MS,
  warmCount: 0,
  programOf: (_head, bundleFile, { env }) => ({
    file: process.execPath,
    args: ['--enable-source-maps', programPath('host'), bundleFile],
    env,
    channel: 'overlapped',
  }),
});
