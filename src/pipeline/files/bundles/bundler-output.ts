/** What the bundler returns. The published types reach this file, so it must not mention esbuild's. */
import type { PackageLayout } from './npm/package-layout.ts';
import type { NativePlatform } from '../../../records/npm-packages.ts';

export interface Bundle {
  /** The SHA-256 of `source`, in hex. */
  readonly hash: string;
  readonly source: string;
  readonly bytes: number;
  /** The sorted names that the file exports. */
  readonly exports: readonly string[];
  readonly packages?: BundlePackages;
}

/** The npm packages that are sent as their installed files (see npm/DESIGN.md). */
export interface BundlePackages extends ChosenPackages {
  /** The same functions, with these packages left out. */
  readonly linked: Bundle;
}

export interface ChosenPackages {
  readonly layout: PackageLayout;
  readonly names: readonly string[];
  /** The functions that cannot run without the files. */
  readonly requiredBy: readonly string[];
  /** The platform that those functions need. */
  readonly native: NativePlatform | undefined;
  /** What the user must know before the files are uploaded. */
  readonly warnings?: readonly string[];
}
