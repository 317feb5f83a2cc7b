/**
 * Keeps what a module with `home: temporary` installs away from the node and from other modules, and
 * puts the installed programs first on PATH.
 */
import { existsSync } from 'node:fs';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { delimiter, isAbsolute, join } from 'node:path';
import { asModuleSees } from '../shared/fixed-path.ts';
import type { JobHead } from '../shared/messages.ts';
import { temporaryHomeOf, type ExecutionDirectory } from '../workdir/working-directory.ts';
import type { HookFactory, Variables } from './hook.ts';
import { writeWrappers } from './install-wrappers.ts';
import { activation } from './packages.ts';

/** The directories in the home directory where installers put programs. */
const PROGRAM_DIRECTORIES = [
  '.local/bin',
  '.local/share/pnpm',
  '.yarn/bin',
  '.gem/bin',
  '.cargo/bin',
  'go/bin',
  '.dotnet/tools',
  '.config/composer/vendor/bin',
  '.composer/vendor/bin',
  '.deno/bin',
  '.bun/bin',
];

/**
 * The variables that move an installer's target, with their values in the home directory. They are
 * replaced only if the node has them, so that they do not override a script's own settings.
 */
const TARGETS = {
  BUN_INSTALL: '.bun',
  CARGO_INSTALL_ROOT: '.cargo',
  DENO_INSTALL_ROOT: '.deno',
  DOTNET_CLI_HOME: '.',
  GOBIN: 'go/bin',
  GOPATH: 'go',
  NPM_CONFIG_PREFIX: '.local',
  npm_config_prefix: '.local',
  PIPX_BIN_DIR: '.local/bin',
  PIPX_HOME: '.local/share/pipx',
  PYTHONUSERBASE: '.local',
  UV_TOOL_BIN_DIR: '.local/bin',
  UV_TOOL_DIR: '.local/share/uv/tools',
};

interface ShellHead extends JobHead {
  readonly temporaryHome?: boolean;
  readonly container?: unknown;
  readonly env?: Variables;
}

export const installsHook: HookFactory = (head, _id, { init }) => {
  const { temporaryHome, container, env: own = {} } = head as ShellHead;
  if (temporaryHome !== true || container !== undefined) return undefined;
  return {
    async beforeStart(folder) {
      const seen = (text: string): string => asModuleSees(text, folder.fixedRoot);
      const home = seen(temporaryHomeOf(folder));
      const inherited = { ...init?.env, ...activation(head, folder.path, init?.env ?? {}) };
      const path = inherited['PATH'] ?? '';
      const directory = join(folder.path, 'installs');
      await mkdir(directory, { mode: 0o700 });
      // The gemrc of some Rubies, such as conda's, would override GEM_HOME.
      const gemrc = join(directory, 'gemrc');
      await writeFile(gemrc, 'gemhome:\n');
      // Yarn 1 reads this file from any parent directory. Later versions reject its variables.
      await writeFile(join(folder.path, '.yarnrc'), yarnSettings(home));
      const composer = await composerHome(directory, inherited);
      // The Python of `packages` already installs into a directory of the execution.
      const wrapsPython = head.environment?.hasPython !== true;
      const wrappers = await writeWrappers(directory, {
        directory: seen(directory),
        home,
        path,
        wrapsPython,
      });
      const first = PROGRAM_DIRECTORIES.map((each) => join(home, each));
      if (composer) first.push(join(composer.COMPOSER_HOME, 'vendor/bin'));
      const added = {
        ...composer,
        ...targetsIn(home, inherited),
        GEMRC: [inherited['GEMRC'], gemrc].filter(Boolean).join(delimiter),
        PATH: [...first, wrappers, path].filter(Boolean).join(delimiter),
      };
      return Object.fromEntries(
        Object.entries(added).filter(([name]) => !Object.hasOwn(own, name)),
      );
    },
  };
};

/** Whether a value leads into the temporary home directory, and so must not replace an image's own. */
export function isInstallVariable(value: string, folder: ExecutionDirectory): boolean {
  return value.startsWith(asModuleSees(temporaryHomeOf(folder), folder.fixedRoot));
}

function yarnSettings(home: string): string {
  const inHome = (path: string): string => JSON.stringify(join(home, path));
  return `prefix ${inHome('.yarn')}\nglobal-folder ${inHome('.config/yarn/global')}\n`;
}

/** Replaces the node's `COMPOSER_HOME` with one that shares only its settings, logins and downloads. */
async function composerHome(
  directory: string,
  { COMPOSER_HOME = '' }: Variables,
): Promise<{ readonly COMPOSER_HOME: string } | undefined> {
  if (!isAbsolute(COMPOSER_HOME) || process.platform === 'win32') return undefined;
  const own = join(directory, 'composer');
  await mkdir(own);
  for (const name of ['auth.json', 'config.json', 'cache'])
    if (existsSync(join(COMPOSER_HOME, name)))
      await symlink(join(COMPOSER_HOME, name), join(own, name));
  return { COMPOSER_HOME: own };
}

function targetsIn(home: string, inherited: Variables): Variables {
  const { CARGO_HOME, GEM_HOME, GEM_PATH = '', GOPATH, GOMODCACHE, VIRTUAL_ENV } = inherited;
  const moved = Object.entries(TARGETS).filter(([name]) => name in inherited);
  return {
    ...Object.fromEntries(moved.map(([name, path]) => [name, join(home, path)])),
    GEM_HOME: join(home, '.gem'),
    PNPM_HOME: join(home, '.local/share/pnpm'),
    // The node's gems, downloaded Go modules and Cargo settings stay available.
    ...(GEM_HOME && { GEM_PATH: [join(home, '.gem'), GEM_HOME, GEM_PATH].join(delimiter) }),
    ...(GOPATH && { GOMODCACHE: GOMODCACHE ?? join(GOPATH.split(delimiter)[0]!, 'pkg/mod') }),
    ...(CARGO_HOME && { CARGO_INSTALL_ROOT: join(home, '.cargo') }),
    // uv and Poetry would install into the node's virtual environment.
    ...(VIRTUAL_ENV && { VIRTUAL_ENV: '' }),
    // Windows has no wrapper for npm, which puts programs directly into the prefix there.
    ...(process.platform === 'win32' && { NPM_CONFIG_PREFIX: join(home, '.local/bin') }),
  };
}
