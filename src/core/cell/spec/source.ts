/**
 * The files beside a pipeline that are in the work folders of its modules. They travel as files that came with the run: each
 * folder that modules take is a parameter, which they have as an input. So earlier versions store and forward such a run,
 * and keep to its results; only what executes it has to know that this input is not put beside the work folder but into it.
 */
import type { Json } from '../../../records/json.ts';
import type { RunSpec } from './types.ts';

/** The variable of that input. Users cannot give an input such a name. */
export const SOURCE_VARIABLE = 'SKEIN_SOURCE_DIR';

/** No parameter that users name has a slash. */
const PREFIX = 'source/';

/** @param folder below the sources, '' for all of them. */
export function sourceParam(folder: string): string {
  return `${PREFIX}${folder}`;
}

export function isSourceParam(name: string): boolean {
  return name.startsWith(PREFIX);
}

const declared = new WeakMap<Params, Params>();

type Params = Readonly<Record<string, Json>>;

/** Parameters as the pipeline declares them: the same object each time, and where nothing came with the run this one. */
export function declaredParams(params: Params): Params {
  const known = declared.get(params);
  if (known !== undefined) return known;
  const own = Object.entries(params).filter(([name]) => !isSourceParam(name));
  const some = own.length === Object.keys(params).length ? params : Object.fromEntries(own);
  declared.set(params, some);
  return some;
}

/** Without the pipeline file that it was made of: for nodes that do not know it. */
export function withoutOrigin(spec: RunSpec): RunSpec {
  if (spec.origin === undefined) return spec;
  const { origin, ...rest } = spec;
  const bundles = Object.entries(spec.bundles).filter(([name]) => name !== origin.bundle);
  return { ...rest, bundles: Object.fromEntries(bundles) };
}
