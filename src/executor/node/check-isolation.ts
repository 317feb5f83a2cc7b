/** Checks, before a node starts, that its module user can work and cannot become the node. */
import { chmodSync, chownSync, existsSync, mkdirSync, realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { isSea } from 'node:sea';
import { errorMessage, usageError } from '../../errors.ts';
import { programPath } from '../../programs.ts';
import type { ModuleUser } from '../shared/confinement.ts';
import { environmentOfUser, supervisorEnvironment } from '../shared/environment.ts';
import { runHelper } from '../workdir/isolation/helper.ts';

const STICKY = 0o1000;
const PROBE_MS = 120_000;

export interface IsolationCheck {
  readonly user: ModuleUser;
  /** The executor's directory, which is created. */
  readonly workDir: string;
  /** The files and directories that modules must not reach. They need not exist. */
  readonly privatePaths: readonly string[];
}

/** Returns a work directory outside the data directory, which is closed to the module user. */
export function isolatedWorkDirectory(dataDir: string): string {
  return `${resolve(dataDir)}-work`;
}

/** @throws SkeinError OPTION_INVALID, and file-system errors. */
export async function checkIsolation({
  user,
  workDir,
  privatePaths,
}: IsolationCheck): Promise<void> {
  const who = `the module user ${user.name}`;
  if (user.uid === 0 || user.uid === process.getuid?.())
    throw usageError(`${who} is root or the node's own user`, 'Create a user for modules only.');
  if (isSea() && (process.env['SKEIN_PROGRAM_DIR'] ?? '') === '')
    throw usageError(
      'the single executable keeps its scripts in a private directory, which the module user cannot read',
      'Set SKEIN_PROGRAM_DIR to a directory that every user can read, as `skein service install --isolate` does.',
    );
  mkdirSync(workDir, { recursive: true, mode: 0o700 });
  if (statSync(workDir).uid !== process.getuid?.())
    throw usageError(`the work directory ${workDir} belongs to another user`, 'Delete it.');
  chownSync(workDir, -1, user.gid);
  chmodSync(workDir, 0o750);
  const [work, host] = [realpathSync(workDir), programPath('host')];
  const secret = privatePaths.filter((path) => existsSync(path));
  const trusted = [process.execPath, programPath('supervisor'), workDir, ...privatePaths]
    .flatMap((path) => [resolve(path), ...(existsSync(path) ? [realpathSync(path)] : [])])
    .flatMap(withParents)
    .filter((path) => existsSync(path));
  const may = await probe(user, [...new Set([work, host, ...secret, ...trusted])]);
  const exposed = secret.find((path) => may(path, 'r') || may(path, 'x'));
  if (exposed !== undefined)
    throw usageError(`${who} can read ${exposed}`, `Run \`chmod go= ${exposed}\`.`);
  const writable = trusted.find((path) => {
    const { uid, mode } = statSync(path);
    return uid === user.uid || (may(path, 'w') && (mode & STICKY) === 0);
  });
  if (writable !== undefined)
    throw usageError(
      `${who} can change ${writable}, and so replace files of the node`,
      'Give it another owner, and remove the write permission of that user.',
    );
  if (!may(host, 'r')) throw usageError(`${who} cannot read ${host}`, INSTALL_HINT);
  if (!may(work, 'x'))
    throw usageError(
      `${who} cannot enter the work directory ${work}`,
      'Set --scratch-dir to a directory whose parents every user can enter.',
    );
}

const INSTALL_HINT =
  'Install Node.js and Skein where every user can read them, such as /usr/local.';

function withParents(path: string): string[] {
  return dirname(path) === path ? [path] : [path, ...withParents(dirname(path))];
}

/** Asks the kernel, in a process of the module user, so that groups and ACLs count too. */
async function probe(
  user: ModuleUser,
  paths: readonly string[],
): Promise<(path: string, permission: 'r' | 'w' | 'x') => boolean> {
  const env = environmentOfUser(supervisorEnvironment(process.env), user);
  try {
    const printed = await runHelper({ kind: 'probe', paths }, { user, env }, PROBE_MS);
    const permissions = JSON.parse(printed) as readonly string[];
    return (path, permission) => permissions[paths.indexOf(path)]!.includes(permission);
  } catch (error) {
    throw usageError(
      `the module user ${user.name} cannot run ${process.execPath} with Skein's scripts: ${errorMessage(error)}`,
      INSTALL_HINT,
    );
  }
}
