/** The driver of JavaScript and TypeScript functions. */
import { join } from 'node:path';
import { programPath } from '../../../programs.ts';
import { HOST_IDLE_MS, HOST_SHUTDOWN_MS } from '../../shared/limits.ts';
import { npmDirectoryPath } from '../../workdir/working-directory.ts';
import { pooledDriver } from './pooled-driver.ts';
import type { Language } from './language.ts';
import { processVariablesOf } from './process-variables.ts';

const javaScript: Language = {
  extension: '.mjs',
  idleMs: HOST_IDLE_MS,
  shutdownMs: HOST_SHUTDOWN_MS,
  warmCount: 0,
  variantOf: ({ processVariables }) => processVariables?.digest ?? '',
  programOf: ({ memory = 0, npm }, bundleFile, { env, workDir }) => ({
    file: process.execPath,
    args: [
      '--enable-source-maps',
      // By default, the heap may fill only part of the memory limit, and Node.js aborts beyond that.
      ...(memory > 0 ? [`--max-old-space-size=${Math.ceil(memory / 2 ** 20)}`] : []),
      programPath('host'),
      bundleFile,
      ...(npm === undefined ? [] : [join(npmDirectoryPath(workDir), npm.id)]),
    ],
    env,
    channel: 'overlapped',
  }),
};

export const functionDriver = pooledDriver<'bundle'>(javaScript, processVariablesOf);
