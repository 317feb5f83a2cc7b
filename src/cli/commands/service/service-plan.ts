/** Decides what the service runs: the program, the account, the data directory and the environment. */
import { userInfo } from 'node:os';
import { delimiter, isAbsolute, resolve } from 'node:path';
import { isSea } from 'node:sea';
import { SkeinError, usageError } from '../../../errors.ts';
import { firstDataDir, isDataRootShared } from '../../../io/data-dir/host-dirs.ts';
import { isOnSharedFileSystem } from '../../../io/data-dir/lock-host.ts';
import { CLONE_EXIT_CODES, SCRATCH_DIR, type ServiceDefinition } from '../../service/definition.ts';
import { control, type Environment } from '../../service/manager.ts';
import { resolveOptions, type NodeOptions } from '../../../options.ts';
import { isPathOption, loadConfig } from '../../../options/config-file.ts';
import { definitions } from '../../../options/definitions.ts';
import type { CliIo } from '../../io.ts';
import { stablePath } from '../../service/stable-path.ts';
import type { InstallFlags } from './flags.ts';
import { planIsolation, type Isolation } from './service-isolation.ts';

/** The variables through which the service finds the same files as the user's shell. */
const DIRECTORY_VARIABLES = ['HOME', 'XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'XDG_CACHE_HOME'];
const PROXY_VARIABLES = [
  'http_proxy',
  'HTTP_PROXY',
  'https_proxy',
  'HTTPS_PROXY',
  'no_proxy',
  'NO_PROXY',
  'NODE_USE_ENV_PROXY',
];
/** Variables that change what a node or its modules do, but often apply only to one shell. */
const NOTABLE_VARIABLE =
  /^(?:\w+_VISIBLE_DEVICES|(?:CUDA|DOCKER|CONTAINERS?|OTEL|SSL_CERT|GIT_SSL)_\w+|\w+_CA_(?:CERTS|BUNDLE)|NODE_(?:OPTIONS|USE_SYSTEM_CA)|(?:DY)?LD_LIBRARY_PATH|PYTHONPATH|VIRTUAL_ENV|CONDA_PREFIX|JAVA_HOME|GIT_SSH_COMMAND|SSH_AUTH_SOCK|ALL_PROXY|all_proxy)$/;

export interface ServicePlan extends ServiceDefinition {
  readonly dataDir: string;
  /** Whether other hosts use the same home directory. */
  readonly isHomeShared: boolean;
  readonly isolation: Isolation | undefined;
  readonly warnings: readonly string[];
}

/**
 * @param installed The text of the installed unit, or ''.
 * @throws SkeinError OPTION_INVALID
 */
export async function planService(
  { env: given, cwd }: Pick<CliIo, 'env' | 'cwd'>,
  flags: InstallFlags,
  isSystem: boolean,
  installed = '',
): Promise<ServicePlan> {
  if (!isSystem && flags.runAs !== undefined)
    throw new SkeinError('OPTION_INVALID', '--run-as requires --system');
  const user = isSystem ? (flags.runAs ?? (given['SUDO_USER'] || userInfo().username)) : undefined;
  const isOwn = user === undefined || user === userInfo().username;
  const directories = isOwn
    ? variablesOf(given, DIRECTORY_VARIABLES)
    : { HOME: await homeOf(user, given) };
  const secretNames = PROXY_VARIABLES.filter((name) => given[name]?.includes('@') === true);
  const proxies = variablesOf(
    given,
    PROXY_VARIABLES.filter((name) => !secretNames.includes(name)),
  );
  const environment = { ...directories, ...pathOf(given), ...proxies, ...optionsOf(given, cwd) };
  // Reject invalid options now, instead of in a service that fails at every start.
  const options = resolveOptions({}, environment, loadConfig(environment));
  const isolation = planIsolation(flags, options, environment, isSystem ? installed : '');
  const named = flags.dataDir ?? (options.dataDir || undefined);
  const dataDir = resolve(cwd, named ?? firstDataDir(environment));
  const isHomeShared = isDataRootShared(environment);
  // With either flag, the service never becomes a second node beside a running one.
  const place = isHomeShared && named === undefined ? ['--first-node'] : ['--data-dir', dataDir];
  const program = isSea() ? [process.execPath] : [process.execPath, resolve(process.argv[1] ?? '')];
  const cloneExitCode = CLONE_EXIT_CODES[process.platform === 'darwin' ? 'launchd' : 'systemd'];
  return {
    command: [...program.map(stablePath), 'up', ...(isolation?.flags ?? []), ...place],
    environment: {
      ...environment,
      SKEIN_CLONE_EXIT_CODE: String(cloneExitCode),
      ...(isolation && isSea() && { SKEIN_PROGRAM_DIR: SCRATCH_DIR }),
    },
    ...(secretNames.length > 0 && { secrets: variablesOf(given, secretNames) }),
    ...(user !== undefined && { user }),
    isolates: isolation !== undefined,
    isolation,
    dataDir,
    isHomeShared,
    warnings: [
      ...(isolation === undefined && options.moduleUser !== undefined && user !== 'root'
        ? [
            'the option module-user is set, but without --system --isolate the node lacks the capabilities for it, and will refuse to start',
          ]
        : []),
      ...droppedWarnings(given, isSystem),
      ...(isHomeShared ? sharedWarnings(options, named === undefined ? '' : dataDir) : []),
    ],
  };
}

function droppedWarnings(env: Environment, isSystem: boolean): string[] {
  const names = Object.keys(env).filter(
    (name) => env[name] !== undefined && NOTABLE_VARIABLE.test(name),
  );
  if (names.length === 0) return [];
  const remedy =
    process.platform === 'darwin'
      ? 'run `launchctl setenv NAME VALUE` and install the service again'
      : `add Environment=NAME=VALUE with \`systemctl ${isSystem ? '' : '--user '}edit skein\``;
  return [
    `the service does not get these variables of your shell: ${names.sort().join(', ')}. If it needs one, ${remedy}`,
  ];
}

/** Warns about options that suit only one of the hosts that share them. */
function sharedWarnings({ name, announce }: NodeOptions, namedDir: string): string[] {
  const start = 'the home directory is shared, and';
  return [
    ...(namedDir !== '' && isOnSharedFileSystem(namedDir)
      ? [
          `${start} only one host can use ${namedDir}. For a node on each host, remove the data-dir option, or point it at a local disk`,
        ]
      : []),
    ...(name !== '' || announce.length > 0
      ? [
          `${start} hosts must not share the options name and announce. For a node on each host, remove them`,
        ]
      : []),
  ];
}

function variablesOf(env: Environment, names: readonly string[]): Record<string, string> {
  return Object.fromEntries(names.flatMap((name) => (env[name] ? [[name, env[name]]] : [])));
}

/** Returns `PATH` without duplicates and relative entries. */
function pathOf(env: Environment): Record<string, string> {
  const entries = new Set(
    (env['PATH'] ?? '')
      .split(delimiter)
      .filter((path) => isAbsolute(path))
      .map(stablePath),
  );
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
      throw usageError(
        `${name} is set, but a service cannot keep it secret: other users can read its settings`,
        `Write the value to a file that only you can read, and set ${name}_FILE to that file instead.`,
      );
    if (['discover', 'fence', 'notify-stalled', 'heartbeat-url'].includes(flag))
      throw usageError(
        `${name} is set, but it may contain a password, and other users can read a service's settings`,
        `Save it with \`skein config set ${flag} ${definition.value}\`, and unset ${name}.`,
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
  throw usageError(
    `There is no user ${JSON.stringify(user)} on this host`,
    'Create the user first, for example with: useradd --system --create-home skein',
  );
}
