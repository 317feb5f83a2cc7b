/** The files and symlinks of the npm packages that are sent with a function. */
import type { PackageFile } from './installed.ts';

/** Paths in a layout are relative to its top, with `/` as the separator. */
export interface PackageLayout {
  /** The path of each package, by its directory on this machine. */
  readonly places: ReadonlyMap<string, string>;
  readonly files: readonly PackageFile[];
  /** The target of each symlink. */
  readonly links: ReadonlyMap<string, string>;
  /** The SHA-256 of all paths and contents, in hex. */
  readonly digest: string;
}

/** A layout with what only the bundler needs. */
export interface BundlerLayout extends PackageLayout {
  /** Returns the path of a sent module, given its real path on this machine. */
  readonly placeOf: (file: string) => string;
  /** Messages that name the private files which are sent, and those which are withheld. */
  readonly warnings: readonly string[];
}
