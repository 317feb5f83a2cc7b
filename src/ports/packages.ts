/** The port through which a worker obtains environments of conda packages. */

export interface PackageRequest {
  /** Conda match specifications, such as `python=3.12`. */
  readonly specs: readonly string[];
  /** Channels that precede the node's own. `nodefaults` leaves the node's own out. */
  readonly channels: readonly string[];
}

/** The result of a solve. It has no credentials, and works on other nodes of its platform. */
export interface PackageLock {
  /** `sha256:` and a hash of the packages' file names and checksums, without their channels. */
  readonly id: string;
  /**
   * A line `CHANNEL/SUBDIR/NAME-VERSION-BUILD.conda#CHECKSUM` for each package (or `.tar.bz2`), and
   * a line such as `__glibc >=2.28` for each requirement on the host.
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

/** What the executor needs to activate an environment. */
export interface PackageEnvironment {
  /** The environment's directory. */
  readonly prefix: string;
  /** The directories that activation puts at the start of PATH. */
  readonly path?: readonly string[];
  /** The other environment variables that activation sets. */
  readonly variables?: Readonly<Record<string, string>>;
}

export type LocalPackages =
  | {
      readonly type: 'ready';
      readonly environment: PackageEnvironment;
      /** Allows the environment's eviction. Call it when the execution has ended or will not start. */
      readonly release: () => void;
    }
  | PackageFailure;

/** Each method calls `done` once and asynchronously. Concurrent equal calls share their work. */
export interface Packages {
  /** The node's conda platform, such as `linux-64`. */
  readonly platform: string;
  /** Finds the builds that satisfy a request now. */
  resolve(request: PackageRequest, done: (result: ResolvedPackages) => void): void;
  /** Installs exactly these builds, unless this node already has them. */
  ensure(lock: PackageLock, done: (result: LocalPackages) => void): void;
}
