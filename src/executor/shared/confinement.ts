/** The restrictions that the operator has chosen for the modules of a node. They are plain JSON. */

export interface ModuleUser {
  readonly name: string;
  /** It is neither 0 nor the node's own ID. */
  readonly uid: number;
  readonly gid: number;
  /** All groups of the user, including `gid`. */
  readonly groups: readonly number[];
  /** The home directory in the user database. It need not exist. */
  readonly home: string;
}

export interface Confinement {
  /** Whether `requires` sets limits (`--enforce-limits`). */
  readonly enforcesLimits: boolean;
  /** The user who runs the modules (`--module-user`). Without one, the node's user runs them. */
  readonly user?: ModuleUser;
  /** The values of `--allow-container-option`, as `--NAME` or `--NAME=VALUE`. */
  readonly allowedOptions: readonly string[];
  /** The values of `--allow-container-volume`: a host path or a volume name, then optionally `:ro` or `:rw`. */
  readonly allowedVolumes: readonly string[];
}
