/** Plans and prepares what `skein service install --isolate` needs on the host. */
import { chmodSync, existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SkeinError, usageError } from '../../../errors.ts';
import { checkModuleUser } from '../../../executor/isolation/confinement.ts';
import { checkProgram } from '../../../executor/isolation/program-access.ts';
import { findUser } from '../../../executor/isolation/users.ts';
import { defaultKeyFile } from '../../../io/key/cluster-key.ts';
import { HTTP_TOKEN_FILE } from '../../../io/key/http-token.ts';
import { SCRATCH_DIR } from '../../service/definition.ts';
import { control, type Environment } from '../../service/manager.ts';
import type { NodeOptions } from '../../../options.ts';
import { configPath } from '../../../options/config-file.ts';
import { parseUser } from '../../../options/isolation.ts';
import { line, type CliIo } from '../../io.ts';
import type { InstallFlags } from './flags.ts';

const MODULE_USER_DEFAULT = 'skein-module';
const CGROUPS = '/sys/fs/cgroup';
const OTHERS = 0o007;

export interface Isolation {
  readonly moduleUser: string;
  /** The flags of `skein up`. */
  readonly flags: readonly string[];
  /** The node's files that other users must not read. They need not exist yet. */
  readonly privateFiles: readonly string[];
}

/** Returns the module user of a unit that was installed with `--isolate`. */
export function moduleUserIn(unit: string): string | undefined {
  return /^ExecStart=.* up --module-user (\S+) /m.exec(unit)?.[1];
}

/**
 * Returns undefined if the service does not isolate modules. A reinstall keeps the isolation
 * unless `--no-isolate` is given, so that an upgrade cannot end it by accident.
 * @param installed The text of the installed unit, or ''.
 * @throws SkeinError OPTION_INVALID
 */
export function planIsolation(
  flags: InstallFlags,
  options: NodeOptions,
  environment: Environment,
  installed: string,
): Isolation | undefined {
  const current = moduleUserIn(installed);
  if (!(flags.isolate ?? current !== undefined)) {
    if (flags.moduleUser !== undefined) throw usageError('--module-user requires --isolate');
    return undefined;
  }
  const moduleUser = parseUser(
    flags.moduleUser ?? current ?? options.moduleUser ?? MODULE_USER_DEFAULT,
    '--module-user',
  );
  const keyFile = options.keyFile || defaultKeyFile(environment);
  return {
    moduleUser,
    flags: [
      '--module-user',
      moduleUser,
      '--enforce-limits',
      '--no-local-trust',
      ...(options.scratchDir === undefined ? ['--scratch-dir', SCRATCH_DIR] : []),
    ],
    privateFiles: [
      keyFile,
      options.httpTokenFile || join(dirname(keyFile), HTTP_TOKEN_FILE),
      configPath(environment),
    ],
  };
}

/**
 * Creates the module user and closes the node's files. It first checks what the node would refuse
 * at its start, so that a working service is not replaced by a failing one.
 * @throws SkeinError SERVICE_FAILED, OPTION_INVALID
 */
export async function prepareIsolation(
  io: CliIo,
  { moduleUser: name, privateFiles }: Isolation,
  service: { readonly user?: string; readonly dataDir: string },
): Promise<void> {
  checkCgroups();
  if ((await findUser(name)) === undefined) await createUser(io, name);
  await checkProgram(await checkModuleUser(name, (await findUser(service.user ?? ''))?.uid));
  for (const path of [service.dataDir, ...privateFiles]) {
    const found = statSync(path, { throwIfNoEntry: false });
    if (found === undefined || found.isCharacterDevice() || (found.mode & OTHERS) === 0) continue;
    chmodSync(path, found.mode & 0o7777 & ~OTHERS);
    line(io.stdout, `Closed ${path} to other users`);
  }
}

function checkCgroups(): void {
  const refusal = (need: string, remedy: string): SkeinError =>
    new SkeinError('SERVICE_FAILED', `--isolate needs ${need}`, {
      hint: `Nothing was changed. ${remedy}`,
    });
  if (!existsSync(`${CGROUPS}/cgroup.controllers`))
    throw refusal(
      'cgroup v2, which this host does not use',
      'Boot with the kernel parameter systemd.unified_cgroup_hierarchy=1.',
    );
  // The root group never has this file, and systemd always has this group.
  if (!existsSync(`${CGROUPS}/init.scope/cgroup.kill`))
    throw refusal('Linux 5.14 or later', 'Upgrade the kernel.');
  const offered = readFileSync(`${CGROUPS}/cgroup.controllers`, 'utf8').split(/\s/);
  const missing = ['memory', 'cpu', 'pids'].find((controller) => !offered.includes(controller));
  if (missing !== undefined)
    throw refusal(
      `the cgroup controller ${missing}`,
      `Boot with the kernel parameter cgroup_enable=${missing}.`,
    );
}

async function createUser({ env, stdout }: CliIo, name: string): Promise<void> {
  const home = `/var/lib/${name}`;
  await control(
    ['useradd', '--system', '--user-group', '--shell=/bin/false', '-m', '-d', home, name],
    // The PATH of the user who ran sudo often lacks these directories.
    { ...env, PATH: ['/usr/sbin', '/sbin', env['PATH']].filter(Boolean).join(':') },
    `Create the user ${name} with its own group and home directory, and run this command again.`,
  );
  line(stdout, `Created the user ${name}, with the home directory ${home}`);
}
