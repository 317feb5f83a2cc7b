/**
 * Source files: the files next to a pipeline that are copied into its modules' working directories.
 * They travel as ordinary submitted files: each source directory is a parameter, which modules take
 * as an input. Only the executor treats this input specially, by placing it in the working
 * directory itself.
 */
import type { Json } from '../../../../records/json.ts';
import type { RunSpec } from '../types.ts';

/** The environment variable of the source input. Users cannot give an input this name. */
export const SOURCE_VARIABLE = 'SKEIN_SOURCE_DIR';

/** The prefix of source parameters. User-defined parameter names cannot contain a slash. */
export const SOURCE_PREFIX = 'source/';

/**
 * Returns the parameter name for a source directory.
 * @param folder A path relative to the source root, or '' for the root.
 */
export function sourceParam(folder: string): string {
  return `${SOURCE_PREFIX}${folder}`;
}

export function isSourceParam(name: string): boolean {
  return name.startsWith(SOURCE_PREFIX);
}

const declared = new WeakMap<Params, Params>();

type Params = Readonly<Record<string, Json>>;

/**
 * Returns the parameters without the source parameters. The result is memoised, and is `params`
 * itself if there are none.
 */
export function declaredParams(params: Params): Params {
  const known = declared.get(params);
  if (known !== undefined) return known;
  const own = Object.entries(params).filter(([name]) => !isSourceParam(name));
  const some = own.length === Object.keys(params).length ? params : Object.fromEntries(own);
  declared.set(params, some);
  return some;
}

/** Removes the original pipeline file from a spec. */
export function withoutOrigin(spec: RunSpec): RunSpec {
  if (spec.origin === undefined) return spec;
  const { origin, ...rest } = spec;
  const bundles = Object.entries(spec.bundles).filter(
    ([name]) => name !== origin.bundle && name !== origin.authored,
  );
  return { ...rest, bundles: Object.fromEntries(bundles) };
}
