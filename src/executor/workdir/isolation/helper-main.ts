/** The entry point of the process that `helper.ts` starts. It reads its task from standard input. */
import { accessSync, constants } from 'node:fs';
import { json } from 'node:stream/consumers';
import { moveFiles } from '../move-files.ts';
import type { HelperTask } from './helper.ts';
import { ignoreWarningSignals } from '../../../process/warning-signals.ts';

function permissionsOf(path: string): string {
  const sign = (mode: number, letter: string): string => {
    try {
      accessSync(path, mode);
      return letter;
    } catch {
      return '-';
    }
  };
  return sign(constants.R_OK, 'r') + sign(constants.W_OK, 'w') + sign(constants.X_OK, 'x');
}

ignoreWarningSignals();
const task = (await json(process.stdin)) as HelperTask;
if (task.kind === 'move') await moveFiles(task.moves);
else process.stdout.write(JSON.stringify(task.paths.map(permissionsOf)));
