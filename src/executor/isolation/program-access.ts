/** Checks, before a service is installed, that its module user will be able to run functions. */
import { isSea } from 'node:sea';
import { SkeinError } from '../../errors.ts';
import { asUser } from '../process/module-spawner.ts';
import type { ModuleUser } from '../shared/confinement.ts';
import { runProgram } from '../../process/run-program.ts';
import { programPath } from '../../programs.ts';

const CHECK_MS = 30_000;

/** Functions run in Node.js with a script of Skein, so the module user must reach both. */
export async function checkProgram(user: ModuleUser): Promise<void> {
  // A running module could read the environment, which may hold the cluster key.
  const env = { PATH: process.env['PATH'] };
  // The single executable unpacks its scripts again when the service starts.
  for (const file of [process.execPath, ...(isSea() ? [] : [programPath('host')])]) {
    const argv = asUser(user, ['test', '-r', file]);
    if (!(await runProgram({ argv, env, cwd: '/', timeoutMs: CHECK_MS })).ok)
      throw new SkeinError('SERVICE_FAILED', `The module user ${user.name} cannot read ${file}`, {
        hint: 'The service was not changed. Install Node.js and Skein where every user can read them, such as /usr/local.',
      });
  }
}
