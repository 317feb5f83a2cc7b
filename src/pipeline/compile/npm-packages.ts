/** Gives a function's module the npm packages that are sent as files, and their requirements. */
import { NPM_PACKAGES_TOOL } from '../../core/cell/spec/builtin-tools.ts';
import { nativePlatformText } from '../../core/cell/spec/native-platform.ts';
import { withRequires } from '../../core/cell/spec/python-number-types.ts';
import type { ModuleSpec, Requires, RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { requiresNpmPackages, type NativePlatform } from '../../records/npm-packages.ts';
import type { Bundle } from '../files/bundles/bundler-output.ts';
import type { AttachedBundle } from '../files/bundles/submit-bundles.ts';
import { quote } from '../text/problems.ts';

/**
 * @param bundles The bundles, by their path as written in `uses`.
 * @throws SkeinError PIPELINE_INVALID if the module requires a platform that its packages do not fit.
 */
export function withNpmPackages(
  module: ModuleSpec,
  bundles: ReadonlyMap<string, AttachedBundle>,
): ModuleSpec {
  const { action } = module;
  if (action.type !== 'bundle') return module;
  const { name, packages } = bundles.get(action.sourceName) ?? {};
  if (packages === undefined) return module;
  const { native, ...portable } = packages.spec;
  const { bundle } = portable;
  if (name !== bundle && !packages.requiredBy.includes(action.export))
    return { ...module, npmPackages: portable };
  const linked = { ...module, action: { ...action, bundle }, npmPackages: packages.spec };
  return withRequires(linked, (requires) => ({
    ...requires,
    ...(native && narrowedTo(native, requires, module.name)),
    tools: { ...requires.tools, ...native?.tools, [NPM_PACKAGES_TOOL]: '*' },
  }));
}

function narrowedTo(
  native: NativePlatform,
  requires: Requires,
  module: string,
): Pick<Requires, 'os' | 'arch'> {
  for (const key of ['os', 'arch'] as const)
    if (requires[key].length > 0 && !requires[key].includes(native[key]))
      throw new SkeinError(
        'PIPELINE_INVALID',
        `module ${quote(module)} requires ${key} ${requires[key].join(' or ')}, but the native code of ${native.packages.join(', ')} is installed for ${native.os}/${native.arch}`,
        { hint: 'Install the packages on a machine like those nodes, and submit from there.' },
      );
  return { os: [native.os], arch: [native.arch] };
}

/** Recovers the bundles of a compiled run, by their path as written in `uses`. */
export function attachedBundlesOf({ modules, bundles }: RunSpec): Record<string, AttachedBundle> {
  const calls = modules.flatMap(({ action, npmPackages }) =>
    'bundle' in action && bundles[action.bundle] !== undefined
      ? [{ action, ...(npmPackages && { npmPackages }) }]
      : [],
  );
  const byFile = Map.groupBy(calls, ({ action }) => action.sourceName);
  return Object.fromEntries(
    Array.from(byFile, ([file, all]): [string, AttachedBundle] => {
      const linked = all.filter(requiresNpmPackages);
      const name = (all.findLast((call) => !requiresNpmPackages(call)) ?? all[0]!).action.bundle;
      const spec = (linked[0] ?? all[0]!).npmPackages;
      const packages = spec && {
        spec,
        requiredBy: [...new Set(linked.map(({ action }) => action.export))],
        carried: Object.fromEntries(
          [spec.bundle, ...spec.parts].map((each) => [each, bundles[each]!]),
        ),
      };
      return [file, { name, carried: bundles[name]!, ...(packages && { packages }) }];
    }),
  );
}

/** Returns each warning once, although several files may import the same package. */
export function sentFileWarnings(bundles: ReadonlyMap<string, Bundle> | undefined): Set<string> {
  return new Set(
    [...(bundles?.values() ?? [])].flatMap(({ packages }) => packages?.warnings ?? []),
  );
}

/** Says where native code can run, and which files the cache does not cover. */
export function npmPackageWarnings({ modules }: RunSpec): Set<string> {
  const warnings = new Set<string>();
  for (const module of modules) {
    if (module.npmPackages === undefined) continue;
    const { names, native } = module.npmPackages;
    if (native !== undefined)
      warnings.add(
        `functions that use the native code of ${native.packages.join(', ')} run only on nodes with ${nativePlatformText(native)}`,
      );
    if (module.cache === true && !requiresNpmPackages(module))
      warnings.add(
        `cached results cover the code of ${names.join(', ')}, but no files that it reads; to cover those, add "skein": { "external": ${JSON.stringify(names)} } to package.json`,
      );
  }
  return warnings;
}
