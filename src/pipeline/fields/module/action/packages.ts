/** Reads `packages`: the conda packages with which a command, steps or a Python function run. */
import {
  CHANNELS_MAX,
  packageNameOf,
  PACKAGES_MAX,
  type PackagesSpec,
} from '../../../../records/packages.ts';
import { renamedTemplate } from '../../../expressions/renaming.ts';
import { templateWithWrittenNumbers } from '../../../params/number-params.ts';
import type { Fields } from '../../../text/map-reader.ts';
import type { Span } from '../../../text/problems.ts';
import { checkTemplate } from '../../references.ts';
import * as types from '../../value-types.ts';
import { defineField } from '../field.ts';
import { actionField, isPythonPath, type PipelineAction } from './action.ts';
import { readPackages } from './read-packages.ts';

export interface Packaging {
  /** The module's own packages, or those of the pipeline's `defaults`. */
  readonly packages?: PackagesSpec;
}

export interface PackagesDraft {
  readonly packagesSpan: Span;
}

const specsType = types.list(types.nonEmptyText(), { maxItems: PACKAGES_MAX });

export const packagesKey: types.Key = {
  type: types.anyOf(
    specsType,
    types.matching(/\.ya?ml$/),
    types.map({
      channels: {
        type: types.oneOrList(types.nonEmptyText(), { maxItems: CHANNELS_MAX }),
        description: "The channels to search before the node's own.",
      },
      dependencies: {
        type: specsType,
        description: 'The packages.',
        required: true,
        expressions: true,
      },
    }),
  ),
  description:
    'The conda packages for `run`, `steps` or a Python function: a list such as `[python=3.12, ffmpeg]`, the path of an `environment.yml`, or `{ channels, dependencies }`. It needs a node with micromamba.',
  expressions: true,
};

export const packagesField = defineField({
  keys: {
    packages: { ...packagesKey, reference: 'src/pipeline/fields/module/action/packages.md' },
  },
  dependsOn: [actionField],
  draft: (fields, _problems, { keySpan }): PackagesDraft => ({
    packagesSpan: fields.get('packages')?.span ?? keySpan,
  }),
  read(fields, problems, { pipeline, action }): Packaging {
    const own = readPackages(fields, pipeline.envFiles, problems);
    const packages = own ?? pipeline.packages;
    if (packages === undefined || packages.specs.length === 0) return {};
    const [fault, hint] = conflictOf(fields, action) ?? [];
    if (fault === undefined) return { packages };
    if (own !== undefined)
      problems.add(fields.keySpan('packages'), `${fields.label('packages')} ${fault}`, { hint });
    return {};
  },
  check({ module, packagesSpan }, { scope, text, problems }) {
    for (const spec of module.packages?.specs ?? []) {
      const label = `${scope.label}: \`packages\``;
      checkTemplate(spec, packagesSpan, text, { ...scope, label }, problems);
    }
  },
  rewrite: (module, rename) => withSpecs(module, (spec) => renamedTemplate(spec, rename)),
  templates: ({ packages }) => packages?.specs ?? [],
  compile: (module, { numbers }) =>
    withSpecs(module, (spec) => templateWithWrittenNumbers(spec, numbers)),
  toJson({ packages }) {
    if (packages === undefined) return {};
    const { specs, channels } = packages;
    return { packages: channels.length === 0 ? specs : { channels, dependencies: specs } };
  },
});

function conflictOf(fields: Fields, action: PipelineAction): [string, string] | undefined {
  if (fields.get('container') !== undefined)
    return ['cannot be used with `container`', 'install the packages in the image'];
  if ((fields.get('run') ?? fields.get('steps')) !== undefined) return undefined;
  if (action.type === 'uses' && isPythonPath(action.file)) return undefined;
  return [
    'can only be used with `run`, `steps` or a Python function',
    'start the code with `run`. In a reusable pipeline, set `packages` on the modules',
  ];
}

function withSpecs({ packages }: Packaging, change: (spec: string) => string): Packaging {
  return packages ? { packages: { ...packages, specs: packages.specs.map(change) } } : {};
}

/** Restricts each listed package to its version in `used`, if it has exactly one there. */
export function withVersions(
  listed: PackagesSpec,
  used: readonly { readonly name: string; readonly version: string }[],
): PackagesSpec {
  const byName = Map.groupBy(used, ({ name }) => name);
  const exact = listed.specs.flatMap((spec) => {
    const found = byName.get(packageNameOf(spec) ?? '') ?? [];
    const versions = new Set(found.map(({ name, version }) => `${name}==${version}`));
    return versions.size === 1 ? [...versions] : [];
  });
  return { ...listed, specs: [...listed.specs, ...exact].slice(0, PACKAGES_MAX) };
}
