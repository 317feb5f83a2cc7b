/** The port through which a worker obtains environments of conda packages. */

export interface PackageRequest {
  /** Conda match specifications, such as `python=3.12`. */
  readonly specs: readonly string[];
  /** Channels that precede the node's own. `nodefaults` leaves the node's own out. */
  readonly channels: readonly string[];
  /** Whether the module uses GPUs, so that builds for this node's CUDA driver are preferred. */
  readonly usesGpus?: boolean;
}

/** The result of a solve. It has no credentials, and works on other nodes of its platform. */
export interface PackageLock {
  /** `sha256:` and a hash of the packages' file names and checksums, without their channels. */
  readonly id: string;
  /**
   * A line `CHANNEL/SUBDIR/NAME-VERSION-BUILD.conda#CHECKSUM` for each package (or `.tar.bz2`).
   * Lines that begin with `#` record the request, or a `# warning` for users.
   */
  readonly text: string;
}

export interface PackageFailure {
  /**
   * - `failed`: the packages cannot be resolved or installed, so the module fails.
   * - `unavailable`: another node or a later try may succeed, so the module is requeued a few times.
   */
  readonly type: 'failed' | 'unavailable';
  /** A message for users, which may have several lines. */
  readonly reason: string;
}

export type ResolvedPackages =
  | { readonly type: 'resolved'; readonly lock: PackageLock }
  | PackageFailure;

/** The values of `--package-overlays`. */
export type OverlaySetting = 'auto' | 'always' | 'never';

/** Whether an overlay is mounted with the node's own rights, or in a user namespace. */
export type OverlayKind = 'privileged' | 'unprivileged';

/** What the executor needs to activate an environment. */
export interface PackageEnvironment {
  /** The environment's directory. */
  readonly prefix: string;
  /** Whether it has Python, whose interpreter is then `bin/python`. */
  readonly hasPython?: boolean;
  /** The directories that activation puts at the start of PATH. */
  readonly path?: readonly string[];
  /** The other environment variables that activation sets. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Set if each execution gets a private overlay of the directory. */
  readonly overlay?: OverlayKind;
  /** The directories to which installers add entries. It is set if nothing protects them. */
  readonly exposed?: readonly string[];
}

export type LocalPackages =
  | {
      readonly type: 'ready';
      readonly environment: PackageEnvironment;
      /** Allows the environment's eviction. Call it when the execution has ended or will not start. */
      readonly release: () => void;
    }
  | PackageFailure;

/** An environment, or the downloaded index of the channels. Times are wall-clock ms. */
export interface StoredPackages {
  readonly key: string;
  readonly about: string;
  readonly size: number;
  readonly keptAt: number;
  readonly usedAt: number;
  readonly isEvictable: boolean;
}

/** The disk space that packages take, which counts towards the quota of the node's caches. */
export interface PackageStorage {
  list(): readonly StoredPackages[];
  /** Unlists an entry at once, and deletes its files when they are no longer in use. */
  remove(key: string): void;
  /** Called when the entries have grown, or when one may have become evictable. */
  onChange: () => void;
}

/** Each method calls `done` once and asynchronously. Concurrent equal calls share their work. */
export interface Packages {
  /** The node's conda platform, such as `linux-64`. */
  readonly platform: string;
  readonly storage?: PackageStorage;
  /** Finds the builds that satisfy a request now, or installed ones if the channels do not answer. */
  resolve(request: PackageRequest, done: (result: ResolvedPackages) => void): void;
  /** Installs exactly these builds, unless this node already has them. */
  ensure(lock: PackageLock, done: (result: LocalPackages) => void): void;
  /** Describes for users how far the installation of a lock is, if one is in progress. */
  progressOf?(lockId: string): string | undefined;
}
