/** The real `Packages` port, which resolves and installs conda packages with micromamba. */
import { lstatSync, mkdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { packagePinName } from '../../../core/cell/images/package-pins.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { errorMessage } from '../../../errors.ts';
import { scopeOf } from '../../../executor/node/supervisor-link.ts';
import type { ModuleUser } from '../../../executor/shared/confinement.ts';
import { baseEnvironment, environmentOfUser } from '../../../executor/shared/environment.ts';
import { MARKER_VARIABLE } from '../../../executor/shared/messages.ts';
import { credentialsIn } from '../../../executor/shared/node-credentials.ts';
import { maskOf } from '../../../executor/shared/secret-mask.ts';
import type { Observer } from '../../../ports/observer.ts';
import type {
  LocalPackages,
  OverlayKind,
  OverlaySetting,
  PackageEnvironment,
  PackageFailure,
  PackageLock,
  PackageRequest,
  Packages,
  ResolvedPackages,
} from '../../../ports/packages.ts';
import { syncFileSystem } from '../../../io/blobs/sync-file-system.ts';
import { findMicromamba, MICROMAMBA_ADVICE } from '../../../executor/capabilities/micromamba.ts';
import { removeTree } from '../../../io/disk/remove-tree.ts';
import { lockOf, readLock, withoutCredentials, withWarning, type PackageRecord } from './lock.ts';
import { Micromamba, Unsolvable } from './micromamba.ts';
import { nodeSettings } from './node-settings.ts';
import { LAYER_SETUP_ARGUMENTS, LAYER_VERSION, renewLayer } from './python-layer.ts';
import { PackageStore } from './store.ts';
import { seal } from './trees.ts';
import { watchInstallation } from './install-progress.ts';
import { chooseOverlay } from './overlay-probe.ts';

const PLATFORMS: Readonly<Record<string, string>> = {
  'linux-x64': 'linux-64',
  'linux-arm64': 'linux-aarch64',
  'linux-ppc64': 'linux-ppc64le',
  'darwin-x64': 'osx-64',
  'darwin-arm64': 'osx-arm64',
};
const HOST = `${process.platform}-${process.arch}`;
/** The oldest systems on which Node.js runs, and therefore the least that any node offers. */
const OLDEST_HOST = {
  ...(process.platform === 'linux'
    ? { CONDA_OVERRIDE_GLIBC: '2.28', CONDA_OVERRIDE_LINUX: '4.18' }
    : { CONDA_OVERRIDE_OSX: '11.0' }),
  ...(process.arch === 'x64' && { CONDA_OVERRIDE_ARCHSPEC: 'x86_64' }),
};
const EXACT_OPTIONS = [
  '--no-pin',
  '--no-channel-priority',
  '--no-always-softlink',
  '--no-allow-softlinks',
];
/** A module's `micromamba install` stops at this unbalanced pin, and quotes it in its error. */
const REFUSING_PIN = '[Other modules share this environment, so add the package to `packages`';
/** How long a module whose packages are installed waits for a solve. */
const SOLVE_PATIENCE_MS = 60_000;
const REASON_LENGTH_MAX = 4000;
const WARNING_LENGTH_MAX = 400;
const DEFAULTS_ADVICE =
  "The channel `defaults` is Anaconda's. If the nodes cannot use it, replace it with `conda-forge`.";
const KEY_DIGITS = 32;
const PREFIX_NAME = 'env';
const DOWNLOADS_NAME = 'pkgs';
/** Renews stale bytecode, and ignores the files that do not compile. */
const COMPILE_ALL =
  'import compileall, os; compileall.compile_dir(os.path.dirname(os.__file__), quiet=2)';

export interface CondaPackagesInit {
  /** The executor's directory, which modules and sandboxes can read. */
  readonly workDir: string;
  readonly env: NodeJS.ProcessEnv;
  readonly user: ModuleUser | undefined;
  /** The value of `--module-nice`, which also applies to solves and builds. */
  readonly nice?: number;
  /** The value of `--package-overlays`. */
  readonly overlays?: OverlaySetting;
  readonly observer: Observer;
  readonly stopped: AbortSignal;
}

interface Built {
  readonly about: string;
  readonly environment: PackageEnvironment;
}

/** Call it after the executor has killed the processes of an earlier node. */
export function openPackages(init: CondaPackagesInit): Packages & { storage: PackageStore } {
  mkdirSync(init.workDir, { recursive: true, mode: 0o700 });
  const packages = new CondaPackages({ ...init, workDir: realpathSync(init.workDir) });
  packages.storage.load();
  return packages;
}

class CondaPackages implements Packages {
  readonly platform = PLATFORMS[HOST] ?? HOST;
  readonly storage: PackageStore;
  readonly #init: CondaPackagesInit;
  readonly #solves = new Map<string, Promise<ResolvedPackages>>();
  /** Solves take turns, because each may need a gigabyte of memory and download the same index. */
  #lastSolve: Promise<unknown> = Promise.resolve();
  #overlay: Promise<OverlayKind | undefined> | undefined;
  /** The progress of each build, by the ID of its lock. */
  readonly #progress = new Map<string, string>();

  constructor(init: CondaPackagesInit) {
    this.#init = init;
    const warn = (message: string): void =>
      init.observer.notify({ level: 'warn', event: 'packages-damaged', message });
    this.storage = new PackageStore(join(init.workDir, 'packages'), init.user, warn, init.stopped);
  }

  resolve(request: PackageRequest, done: (result: ResolvedPackages) => void): void {
    const key = packagePinName(request);
    const start = (): Promise<ResolvedPackages> =>
      (this.#lastSolve = this.#lastSolve
        .then(() => this.#withIndex((index) => this.#solve(request, index)))
        .catch((error) => this.#afterFailedSolve(request, error))
        .finally(() => this.#solves.delete(key)));
    const first = Promise.withResolvers<ResolvedPackages>();
    // The solve continues, so that a slow download still serves the next run.
    const timer = setTimeout(() => {
      const error = new Error(`micromamba gave no answer within ${SOLVE_PATIENCE_MS / 1000} s`);
      const earlier = this.#afterFailedSolve(request, error);
      if (earlier.type === 'resolved') first.resolve(earlier);
    }, SOLVE_PATIENCE_MS).unref();
    void getOrCreate(this.#solves, key, start).then(first.resolve);
    void first.promise.finally(() => clearTimeout(timer)).then(done);
  }

  ensure(lock: PackageLock, done: (result: LocalPackages) => void): void {
    const key = `packages-${lock.id.replace('sha256:', '').slice(0, KEY_DIGITS)}`;
    const build = (directory: string): Promise<Built> => this.#buildWithProgress(lock, directory);
    const apply = ({ prefix }: PackageEnvironment): Promise<void> => renewLayer(prefix);
    const acquire = async (): Promise<LocalPackages> => {
      const request = packagePinName(readLock(lock).request);
      const overlay = await this.#overlayKind();
      const lease = await this.storage.acquire(key, build, { version: LAYER_VERSION, apply });
      this.storage.remember(key, request, lock);
      const isExposed = overlay === undefined && this.#init.user === undefined;
      const environment = {
        ...lease.environment!,
        ...(overlay !== undefined && { overlay }),
        ...(isExposed && { exposed: lease.installTargets }),
      };
      return { type: 'ready', environment, release: lease.release };
    };
    acquire().then(
      done,
      // The solver has accepted this lock before, so another node may be able to install it.
      (error) => done({ ...failure(error, 'install the packages'), type: 'unavailable' }),
    );
  }

  progressOf(lockId: string): string | undefined {
    return this.#progress.get(lockId);
  }

  async #overlayKind(): Promise<OverlayKind | undefined> {
    const { overlays = 'auto', user, workDir } = this.#init;
    // A module user can only read an environment.
    if (user !== undefined) return undefined;
    try {
      return await (this.#overlay ??= chooseOverlay(overlays, join(workDir, 'packages')));
    } catch (cause) {
      this.#overlay = undefined;
      throw new Error(
        `--package-overlays always does not work on this node: ${errorMessage(cause)}`,
        { cause },
      );
    }
  }

  async #buildWithProgress(lock: PackageLock, directory: string): Promise<Built> {
    const installation = {
      builds: new Set(readLock(lock).builds),
      prefix: join(directory, PREFIX_NAME),
      downloads: join(directory, DOWNLOADS_NAME),
    };
    const stop = watchInstallation(installation, (text) => this.#progress.set(lock.id, text));
    try {
      return await this.#build(lock, directory);
    } finally {
      stop();
      this.#progress.delete(lock.id);
    }
  }

  /** An installed environment stays usable while its channels cannot be reached. */
  #afterFailedSolve(request: PackageRequest, error: unknown): ResolvedPackages {
    const { type, reason } = failure(error, 'resolve the packages');
    const lock = this.storage.installedLock(packagePinName(request));
    if (type === 'failed' || lock === undefined) {
      const advice = request.channels.includes('defaults') ? `\n${DEFAULTS_ADVICE}` : '';
      return { type, reason: reason + advice };
    }
    const message = `the versions of an earlier run are used, because the node ${reason}`;
    this.#init.observer.notify({ level: 'warn', event: 'packages-offline', message });
    return { type: 'resolved', lock: withWarning(lock, message.slice(0, WARNING_LENGTH_MAX)) };
  }

  /** Prefers builds that every node can run, so that the result does not depend on the node. */
  async #solve(request: PackageRequest, index: string): Promise<ResolvedPackages> {
    const mamba = await this.#micromamba(index);
    const options = ['--dry-run', `--prefix=${join(index, 'unused')}`];
    const { specs, channels, usesGpus } = request;
    const portable = { ...OLDEST_HOST, ...(usesGpus !== true && { CONDA_OVERRIDE_CUDA: '' }) };
    const records = await mamba.create(options, specs, channels, portable).catch((error) => {
      if (!(error instanceof Unsolvable)) throw error;
      return mamba.create(options, specs, channels);
    });
    if (records.length === 0) throw new Unsolvable('micromamba found nothing to install');
    return { type: 'resolved', lock: lockOf(request, records) };
  }

  /**
   * The downloads of a build are its own, and are deleted afterwards. Environments therefore share
   * no hard links, through which a change would spread.
   */
  async #build(lock: PackageLock, directory: string): Promise<Built> {
    const { request, exactSpecs, origins } = readLock(lock);
    const about = `${this.platform}: ${request.specs.join(', ')}`;
    const message = `installing packages for ${about}`;
    this.#init.observer.notify({ level: 'info', event: 'packages-installing', message });
    const [prefix, downloads] = [join(directory, PREFIX_NAME), join(directory, DOWNLOADS_NAME)];
    const mamba = await this.#micromamba(downloads);
    // Copies get new times, which makes Python's bytecode stale, so links are preferred.
    const copy = (await mamba.hasSharedCache()) ? ['--always-copy'] : [];
    const install = (channels: readonly string[]): Promise<readonly PackageRecord[]> =>
      mamba.create([`--prefix=${prefix}`, ...EXACT_OPTIONS, ...copy], exactSpecs, channels);
    const installed = await this.#withIndex(async (index) => {
      await mamba.output(['mkdir', '-p', downloads, join(index, 'cache')]);
      await mamba.output(['ln', '-s', join(index, 'cache'), downloads]);
      return install(request.channels);
    }).catch(async () => {
      // This node's index may be out of date, or its channels may lack a package.
      await mamba.output(['rm', '-rf', prefix, join(downloads, 'cache')]);
      return install(request.channels).catch((error) => {
        if (!(error instanceof Unsolvable)) throw error;
        return install([...new Set([...request.channels, ...origins])]);
      });
    });
    if (lockOf(request, installed).id !== lock.id)
      throw new Error("this node's settings make micromamba install other packages than the run's");
    const python = join(prefix, 'bin', 'python');
    const hasPython = lstatSync(python, { throwIfNoEntry: false }) !== undefined;
    if (hasPython) await mamba.output([python, ...LAYER_SETUP_ARGUMENTS]);
    // What a module compiles is deleted with its overlay, so every module would compile it again.
    if (hasPython && copy.length > 0 && (await this.#overlayKind()) !== undefined)
      await mamba.output([python, '-E', '-s', '-c', COMPILE_ALL]);
    const activation = await mamba.activation(prefix);
    await mamba.output(['sh', '-c', 'echo "$0" > "$1/conda-meta/pinned"', REFUSING_PIN, prefix]);
    await seal(directory, this.#init.user);
    await removeTree(downloads);
    await syncFileSystem(directory);
    return { about, environment: { prefix, hasPython, ...activation } };
  }

  async #withIndex<T>(use: (directory: string) => Promise<T>): Promise<T> {
    const empty = { about: 'the package lists of conda channels', environment: undefined };
    const index = await this.storage.acquire('packages-index', () => Promise.resolve(empty));
    try {
      // micromamba stores a list under the channel's name, whichever mirror it came from.
      const digest = await (await this.#micromamba(index.directory)).mirrorsDigest();
      return await use(join(index.directory, digest.slice(0, KEY_DIGITS)));
    } finally {
      index.release();
    }
  }

  async #micromamba(scratch: string): Promise<Micromamba> {
    const { env, user, nice, workDir, stopped } = this.#init;
    const file = findMicromamba(env);
    if (file === undefined) throw new Error(`micromamba was not found. ${MICROMAMBA_ADVICE}`);
    // If the node is killed, its next start ends the processes that have this mark.
    const marked = { ...baseEnvironment(env), [MARKER_VARIABLE]: `${scopeOf(workDir)}/packages` };
    const variables = environmentOfUser(marked, user);
    const mamba = new Micromamba(file, variables, user, stopped, scratch, nice);
    if (user !== undefined) await mamba.addSettings(nodeSettings(env));
    return mamba;
  }
}

function failure(error: unknown, action: string): PackageFailure {
  const text = withoutCredentials(`could not ${action}: ${errorMessage(error)}`);
  // The message may quote a package's install script, which inherits the node's environment.
  const reason = maskOf([], credentialsIn(process.env))?.message(text) ?? text;
  const type = error instanceof Unsolvable ? 'failed' : 'unavailable';
  return { type, reason: reason.slice(0, REASON_LENGTH_MAX) };
}
