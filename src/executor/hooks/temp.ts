/** Creates the directory that expressions know as `paths.temp`. At the fixed path, it is TMPDIR. */
import { mkdir } from 'node:fs/promises';
import { hasFixedPath } from '../shared/messages.ts';
import { executionPaths } from '../workdir/working-directory.ts';
import type { HookFactory } from './hook.ts';

export const tempHook: HookFactory = (head) =>
  head.readsPaths === true || hasFixedPath(head)
    ? {
        async beforeStart({ path }) {
          await mkdir(executionPaths(path).temp, { recursive: true });
          return {};
        },
      }
    : undefined;
