/** Creates the directory that expressions know as `paths.temp`. */
import { mkdir } from 'node:fs/promises';
import { executionPaths } from '../workdir/working-directory.ts';
import type { HookFactory } from './hook.ts';

export const tempHook: HookFactory = ({ readsPaths }) =>
  readsPaths === true
    ? {
        async beforeStart({ path }) {
          await mkdir(executionPaths(path).temp, { recursive: true });
          return {};
        },
      }
    : undefined;
