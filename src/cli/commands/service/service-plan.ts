/** Decides what the service runs: the program, the account, the data directory and the environment. */
import { userInfo } from 'node:os';
import { delimiter, isAbsolute, resolve } from 'node:path';
import { isSea } from 'node:sea';
import { SkeinError } from '../../../errors.ts';
import { defaultDataDir } from '../../../io/paths.ts';
import type { ServiceDefinition } from '../../../io/service/definition.ts';
import { control, type Environment } from '../../../io/service/manager.ts';
import { resolveOptions } from '../../../options.ts';
import { isPathOption, loadConfig } from '../../../options/config-file.ts';
import { definitions } from '../../../options/definitions.ts';
import type { CliIo } from '../../io.ts';

/** The variables through which the service finds the same files as the user's shell. */
const DIRECTORY_VARIABLES = ['HOME', 'XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'XDG_CACHE_HOME'];

export interface PlanFlags {
  readonly runAs?: string;
  readonly dataDir?: string;
}

export interface ServicePlan extends ServiceDefinition {
  readonly dataDir: string;
}

/** @throws SkeinError OPTION_INVALID */
export async function planService(
  { env: given, cwd }: Pick<CliIo, 'env' | 'cwd'>,
  flags: PlanFlags,
  isSystem: boolean,
): Promise<ServicePlan> {
  if (!isSystem && flags.runAs !== undefined)
    throw new SkeinError('OPTION_INVALID', '--run-as requires --system');
  const user = isSystem ? (flags.runAs ?? (given['SUDO_USER'] || userInfo().username)) : undefined;
  const isOwn = user === undefined || user === userInfo().username;
  const directories = isOwn
    ? variablesOf(given, DIRECTORY_VARIABLES)
    : { HOME: await homeOf(user, given) };
  const environment = { ...directories, ...pathOf(given), ...optionsOf(given, cwd) };
  // Reject invalid options now, instead of in a service that fails at every start.
  const options = resolveOptions({}, environment, loadConfig(environment));
  // With an explicit directory, the service never becomes a second node beside a running one.
  const dataDir = resolve(
    cwd,
    flags.dataDir ?? (options.dataDir || defaultDataDir(environment, 0)),
  );
  const program = isSea() ? [process.execPath] : [process.execPath, resolve(process.argv[1] ?? '')];
  const command = [...program, 'up', '--data-dir', dataDir];
  return { command, environment, dataDir, ...(user === undefined ? {} : { user }) };
}

function variablesOf(env: Environment, names: readonly string[]): Record<string, string> {
  return Object.fromEntries(names.flatMap((name) => (env[name] ? [[name, env[name]]] : [])));
}

/** Returns `PATH` without duplicates and relative entries. */
function pathOf(env: Environment): Record<string, string> {
  const entries = new Set((env['PATH'] ?? '').split(delimiter).filter((path) => isAbsolute(path)));
  return entries.size === 0 ? {} : { PATH: [...entries].join(delimiter) };
}

/** Returns the node options that are set in the environment, with absolute paths. */
function optionsOf(env: Environment, cwd: string): Record<string, string> {
  const options: Record<string, string> = {};
  for (const definition of definitions) {
    const { flag, env: name } = definition;
    const text = env[name];
    if (text === undefined || text === '') continue;
    if (flag === '')
      throw new SkeinError(
        'OPTION_INVALID',
        `${name} is set, but a service cannot keep it secret: other users can read its settings`,
        {
          hint: `Write the value to a file that only you can read, and set ${name}_FILE to that file instead.`,
        },
      );
    if (flag === 'fence' || flag === 'notify-stalled')
      throw new SkeinError(
        'OPTION_INVALID',
        `${name} is set, but it may contain a password, and other users can read a service's settings`,
        {
          hint: `Save it with \`skein config set ${flag} ${definition.value}\`, and unset ${name}.`,
        },
      );
    options[name] = isPathOption(definition) ? resolve(cwd, text) : text;
  }
  return options;
}

async function homeOf(user: string, env: Environment): Promise<string> {
  const entry = /^\w[\w.@-]*$/.test(user)
    ? await control(['getent', 'passwd', user], env).catch(() => '')
    : '';
  const home = entry.split(':')[5];
  if (home !== undefined) return home;
  throw new SkeinError('OPTION_INVALID', `There is no user ${JSON.stringify(user)} on this host`, {
    hint: 'Create the user first, for example with: useradd --system --create-home skein',
  });
}
