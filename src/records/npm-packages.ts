/** The npm packages that a function gets as files (`pipeline/files/bundles/npm/DESIGN.md`). */
import * as limits from './limits.ts';
import { struct, text, textMap, values, type Infer, trailing } from './shape.ts';

/** Stored bundles expect the packages in this directory, which is beside their own. */
export const NPM_DIRECTORY = 'npm';

const name = text(limits.NAME_LENGTH_MAX, 1);
const names = values(name, limits.ENTRIES_PER_RECORD_MAX);

const nativePlatform = struct({
  /** The packages that have native code. */
  packages: names,
  os: name,
  arch: name,
  /** The ranges of the built-in tools that stand for the C library and the ABI of Node.js. */
  tools: textMap(name, limits.ENTRIES_PER_RECORD_MAX),
});

export const npmPackages = struct({
  /** The bundle that loads the packages from their files. It runs instead of the action's. */
  bundle: name,
  /** The parts of the archive, which are blobs among the run's bundles. */
  parts: names,
  /** The packages, without their dependencies. */
  names,
  /** What the module's `requires` include for the sake of native code. */
  native: trailing(nativePlatform),
});

export type NativePlatform = Infer<typeof nativePlatform>;
export type NpmPackages = Infer<typeof npmPackages>;

/** Whether a module has no bundle that runs without the packages' files. */
export function requiresNpmPackages(module: {
  readonly action: { readonly type: string; readonly bundle?: string };
  readonly npmPackages?: NpmPackages;
}): boolean {
  return module.npmPackages !== undefined && module.npmPackages.bundle === module.action.bundle;
}
