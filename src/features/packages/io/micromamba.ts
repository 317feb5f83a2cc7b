/** Runs micromamba and the code of packages, as the module user if there is one. */
import { hash } from 'node:crypto';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { tryOr } from '../../../errors.ts';
import { asUser } from '../../../executor/process/module-spawner.ts';
import { runAtLowPriority } from '../../../executor/process/priority.ts';
import type { ModuleUser } from '../../../executor/shared/confinement.ts';
import type { PackageEnvironment } from '../../../ports/packages.ts';
import { failureText, type ProgramResult } from '../../../process/run-program.ts';
import type { PackageRecord } from './lock.ts';

type Variables = Readonly<Record<string, string>>;

const COMMAND_MS_MAX = 10 * 60_000;
const INSTALL_MS_MAX = 2 * 60 * 60_000;
/** These describe the environment in which the node was started, or would change the platform. */
const IGNORED_VARIABLE =
  /^(?:CONDA_(?:PREFIX(?:_\d+)?|SHLVL|DEFAULT_ENV|PROMPT_MODIFIER|SUBDIR)|MAMBA_PLATFORM)$/;
const SHELL_VARIABLE = /^(?:_|PS1|(?:OLD)?PWD|SHLVL|PATH|SKEIN_.*)$/;
/** Prints the variables before and after the activation, with an empty entry between them. */
const ACTIVATE = String.raw`/usr/bin/env -0 && printf '\0' &&
script=$("$0" shell activate --shell bash --prefix "$1") || exit
set --; eval "$script" >&2; /usr/bin/env -0`;

/**
 * micromamba fails unless it can list a new environment in `~/.conda`. If it cannot, this gives it a
 * home directory, `$0`, with links to the real one's entries.
 */
const WITH_WRITABLE_HOME = `if ! { mkdir -p ~/.conda && touch ~/.conda/environments.txt; } 2>/dev/null; then
  mkdir -p "$0/.conda"
  { ln -s ~/.[!.]* ~/* "$0"; ln -s ~/.conda/.condarc ~/.conda/condarc* "$0/.conda"; } 2>/dev/null
  export HOME="$0"
fi
exec "$@"`;

/** micromamba's advice about its own cache and issue tracker does not help a pipeline's author. */
const BOILERPLATE = /^Multiple errors occurred:\s*|\s*If you run into this error repeatedly[^]*/g;

/** An error in micromamba's log, whose further lines are indented. */
const LOGGED_ERROR = /^error +libmamba (.*(?:\n .*)*)/gm;

/** No set of packages satisfies the request. */
export class Unsolvable extends Error {}

interface Report {
  readonly actions?: { readonly LINK?: readonly PackageRecord[] };
  readonly channels?: readonly string[];
  readonly pkgs_dirs?: readonly string[];
  readonly solver_problems?: readonly string[];
  readonly log_history?: ReadonlyArray<{ readonly level: string; readonly message: string }>;
}

export class Micromamba {
  readonly #env: Record<string, string>;
  readonly #user: ModuleUser | undefined;
  readonly #signal: AbortSignal;
  readonly #file: string;
  readonly #scratch: string;
  readonly #nice: number;

  /**
   * @param scratch The directory for downloads.
   * @param nice The value of `--module-nice`.
   */
  constructor(
    file: string,
    env: Variables,
    user: ModuleUser | undefined,
    signal: AbortSignal,
    scratch: string,
    nice = 0,
  ) {
    this.#env = Object.fromEntries(Object.entries(env).filter(([n]) => !IGNORED_VARIABLE.test(n)));
    this.#user = user;
    this.#signal = signal;
    this.#file = file;
    this.#scratch = scratch;
    this.#nice = nice;
  }

  /** Makes later calls also read this text as a `.condarc`, unless it is empty. */
  async addSettings(text: string): Promise<void> {
    if (text === '') return;
    const write = 'mkdir -p "$0" && printf %s "$1" > "$0/$$" && mv "$0/$$" "$0/.condarc"';
    await this.output(['sh', '-c', write, this.#scratch, text]);
    this.#env['CONDARC'] = join(this.#scratch, '.condarc');
  }

  /** Returns the packages that were installed, or with `--dry-run` those that would be. */
  async create(
    options: readonly string[],
    specs: readonly string[],
    channels: readonly string[],
    defaults: Variables = {},
  ): Promise<readonly PackageRecord[]> {
    const option = specs.find((spec) => !/^\w[^\n]*$/.test(spec));
    if (option !== undefined) throw new Unsolvable(`"${option}" does not name a package`);
    const args = ['create', '--yes', ...(await this.#channelOptions(channels)), ...options];
    const timeoutMs = options.includes('--dry-run') ? COMMAND_MS_MAX : INSTALL_MS_MAX;
    return (await this.#report([...args, ...specs], defaults, timeoutMs)).actions?.LINK ?? [];
  }

  async #channelOptions(channels: readonly string[]): Promise<string[]> {
    const options = channels.filter((one) => one !== 'nodefaults').map((one) => `--channel=${one}`);
    if (options.length === 0) return [];
    if (options.length < channels.length) return [...options, '--override-channels'];
    // micromamba appends the configured channels by itself, but not its default one.
    const own = (await this.#report(['config', 'list', 'channels'])).channels ?? ['conda-forge'];
    return own.join() === 'conda-forge' ? [...options, '--channel=conda-forge'] : options;
  }

  /** Returns a digest of the settings that turn a channel's name into a URL. */
  async mirrorsDigest(): Promise<string> {
    const settings = Object.entries(await this.#report(['config', 'list']));
    return hash('sha256', JSON.stringify(settings.filter(([key]) => key.includes('channel'))));
  }

  /** Whether the settings name a package cache besides the directory for downloads. */
  async hasSharedCache(): Promise<boolean> {
    const { pkgs_dirs: caches = [] } = await this.#report(['config', 'list', 'pkgs_dirs']);
    return caches.length > 1;
  }

  /** Runs the activation scripts of an environment, and returns what they have changed. */
  async activation(prefix: string): Promise<Pick<PackageEnvironment, 'path' | 'variables'>> {
    const output = await this.output(['bash', '--norc', '-c', ACTIVATE, this.#file, prefix]);
    const [before, after] = output.split('\0\0').map(variablesIn);
    if (!after?.has('CONDA_PREFIX')) throw new Error('an activation script has ended the shell');
    const usual = new Set(before!.get('PATH')?.split(':'));
    const path = after.get('PATH')?.split(':') ?? [];
    const changed = [...after].filter(([name, value]) => before!.get(name) !== value);
    return {
      path: path.filter((entry) => !usual.has(entry) && !entry.endsWith('/condabin')),
      variables: Object.fromEntries(changed.filter(([name]) => !SHELL_VARIABLE.test(name))),
    };
  }

  /** Runs another program with the same rights, and throws if it fails. */
  async output(argv: readonly [string, ...string[]]): Promise<string> {
    const result = await this.#run(argv, {}, COMMAND_MS_MAX);
    if (!result.ok) throw new Error(failureText(result));
    return result.stdout;
  }

  async #report(args: string[], defaults = {}, timeoutMs = COMMAND_MS_MAX): Promise<Report> {
    const start = ['sh', '-c', WITH_WRITABLE_HOME, join(this.#scratch, 'home')] as const;
    const argv = [...start, this.#file, ...args] as const;
    const result = await this.#run([...argv, '--json'], defaults, timeoutMs);
    // The scripts of packages may print before the report.
    const json = result.stdout.slice(result.stdout.lastIndexOf('\n{\n') + 1);
    const report = tryOr(() => JSON.parse(json) as Report | null, undefined);
    if (result.ok && report !== undefined) return report ?? {};
    const errors = (report?.log_history ?? [])
      .filter(({ level }) => level === 'error' || level === 'critical')
      .map(({ message }) => message.replaceAll(BOILERPLATE, ''));
    if (!report?.solver_problems) throw new Error(errors.join('\n') || failureText(result));
    throw new Unsolvable(errors[0] ?? (await this.#explain(argv, defaults)) ?? failureText(result));
  }

  /** Repeats a failed solve without `--json`, with which older versions omit the explanation. */
  async #explain(
    argv: readonly [string, ...string[]],
    defaults: Variables,
  ): Promise<string | undefined> {
    const dryRun = argv.includes('--dry-run') ? [] : ['--dry-run'];
    const result = await this.#run([...argv, ...dryRun], defaults, COMMAND_MS_MAX);
    if (result.ok) return undefined;
    const log = stripVTControlCharacters(failureText(result));
    const [, lastError] = [...log.matchAll(LOGGED_ERROR)].at(-1) ?? [];
    return lastError?.replaceAll(/^ {4}/gm, '') ?? log;
  }

  #run(
    argv: readonly [string, ...string[]],
    defaults: Variables,
    timeoutMs: number,
  ): Promise<ProgramResult> {
    const env = {
      ...defaults,
      ...this.#env,
      CONDA_PKGS_DIRS: this.#scratch,
      // The home directory may be missing or read-only.
      XDG_CACHE_HOME: join(this.#scratch, 'xdg'),
      ...(this.#user && { MAMBA_ROOT_PREFIX: join(this.#scratch, 'root') }),
    };
    const signal = this.#signal;
    const program = { argv: asUser(this.#user, argv), env, cwd: '/', timeoutMs, signal };
    return runAtLowPriority(program, this.#nice);
  }
}

function variablesIn(output: string): Map<string, string> {
  return new Map([...output.matchAll(/([^=\0]+)=([^\0]*)/g)].map((one) => [one[1]!, one[2]!]));
}
