/** Compares a module with its counterpart in a resumed run, by the parts of its cache key. */
import {
  differences,
  resourceParts,
  specParts,
  type CachePart,
} from '../../../core/cell/cache/parts.ts';
import { cacheScope, hashedConversions, usesPackages } from '../../../core/cell/cache/scope.ts';
import { filesOf, filesOfParam } from '../../../core/cell/spec/files/files.ts';
import { requiresOf } from '../../../core/cell/spec/lists/foreach-spec.ts';
import { isSourceParam } from '../../../core/cell/spec/files/source.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { jsonText } from '../../../core/lib/json-text.ts';
import { scriptOf } from '../../../records/actions.ts';
import { isNameTool, isOwnTool } from '../../../core/cell/spec/builtin-tools.ts';
import { shareFilesText } from '../../../core/cell/spec/shares/share-files.ts';
import { hasSameTable } from '../../../core/cell/spec/lists/rows.ts';

export interface ModuleChanges {
  /** Why an earlier success does not stand for the module any more, or ''. */
  readonly change: string;
  /** Whether only source files or defaults have changed, which `--reuse` may have to overrule. */
  readonly isIndirect: boolean;
  /** Whether the module's source files, including the pipeline file, differ from those that its results were made with. */
  readonly hasNewSource: boolean;
  /** What else would be a cache miss, and does not keep a resume from reusing the success. */
  readonly ignored: readonly IgnoredPart[];
  /** Names the parts of the cache key that a result does not record, so they may have changed. */
  readonly unchecked: readonly string[];
}

export interface IgnoredPart {
  readonly kind: 'setting' | 'parameter';
  readonly name: string;
}

/** The settings that users change to get a failed run through. */
const ignoredSettings = ['caches', 'checkpoint', 'requires.cpu', 'requires.memory'];

export interface ChangedParams {
  /** The parameters whose values differ, including source parameters. */
  readonly changed: ReadonlySet<string>;
  /** The source parameters in which a file other than the pipeline file differs. */
  readonly edited: ReadonlySet<string>;
}

export function compareModules(
  now: RunSpec,
  position: number,
  then: RunSpec,
  earlier: number,
  { changed, edited }: ChangedParams,
): ModuleChanges {
  const module = now.modules[position]!;
  const found = differences(partsOf(then, earlier), partsOf(now, position));
  const ofKind = (...kinds: CachePart['kind'][]): CachePart[] =>
    found.filter(({ kind }) => kinds.includes(kind));
  const settings = ofKind('setting').filter(({ name }) => ignoredSettings.includes(name));
  const isRedefined =
    ofKind('command', 'variable', 'outputs', 'setting').length > settings.length ||
    wiringOf(now, module) !== wiringOf(then, then.modules[earlier]!);
  const isRemoved = (name: string): boolean => !Object.hasOwn(now.params, name);
  const isFiles = (name: string): boolean =>
    filesOfParam((isRemoved(name) ? then : now).params, name) !== undefined;
  const params = ofKind('parameter').filter(({ name }) => changed.has(name) || isRemoved(name));
  const inputs = filesOf(module).inputs.flatMap((input) =>
    'param' in input && changed.has(input.param) ? input.param : [],
  );
  const { namesParam } = cacheScope(now, position);
  // A function receives every value, but only the files that it lists in `inputs`.
  const readsValues =
    scriptOf(module.action) === undefined || module.cacheHints?.reads.includes('params') === true;
  const read = [
    ...inputs.filter((name) => !isSourceParam(name)),
    ...params.flatMap(({ name }) =>
      namesParam(name) || (readsValues && !isFiles(name)) ? [name] : [],
    ),
  ];
  const isEdited = inputs.some((name) => edited.has(name));
  let change = isEdited ? 'its source files have changed' : '';
  if (read.length > 0) change = `parameter ${read[0]} has changed`;
  const isDefault = (name: string): boolean => now.given?.includes(name) !== true && !isFiles(name);
  // A share path in `inputs` travels as a source parameter, but its files are data.
  const [share] = inputs.flatMap((name) => filesOfParam(now.params, name)?.share ?? []);
  const isIndirect =
    change !== '' &&
    !isRedefined &&
    share === undefined &&
    module.wait === undefined &&
    read.every(isDefault);
  if (share !== undefined) change = `${shareFilesText(share)} has changed`;
  // An answer was given for the run as a whole.
  if (module.wait !== undefined && changed.size > 0)
    change = 'the parameters or source files have changed';
  else if (module.wait?.approvers !== undefined) change = 'its approvers must answer every run';
  return {
    change: isRedefined ? 'its definition has changed' : change,
    isIndirect,
    hasNewSource: inputs.some(isSourceParam) && ofKind('source', 'pipeline-file').length > 0,
    ignored: [
      ...settings.map(({ name }): IgnoredPart => ({ kind: 'setting', name })),
      ...params.map(({ name }): IgnoredPart => ({ kind: 'parameter', name })),
      ...(platformOf(module) === platformOf(then.modules[earlier]!)
        ? []
        : [{ kind: 'setting', name: 'requires' } as const]),
    ],
    unchecked: [
      ...(module.secrets ?? []).map((name) => `secret ${name}`),
      ...(usesPackages(module) ? ['the packages that uv installs'] : []),
      ...(module.wait === undefined ? ["the nodes' platforms and tool versions"] : []),
    ],
  };
}

/** Describes the requirements that decide the platform in a cache key. */
function platformOf({ requires: { os, arch, tools, gpu } }: ModuleSpec): string {
  const named = Object.entries(tools).filter(([tool]) => !isOwnTool(tool) || isNameTool(tool));
  return jsonText([os, arch, Object.fromEntries(named), gpu?.count ?? 0]);
}

function partsOf(spec: RunSpec, position: number): CachePart[] {
  const module = spec.modules[position]!;
  const resources = requiresOf(module).flatMap((requires) => resourceParts(module, requires));
  // A resumed run has the trigger of the earlier one.
  const parts = specParts(spec, position).filter(
    ({ kind, name }) => kind !== 'setting' || name !== 'trigger',
  );
  return [...parts, ...resources];
}

/**
 * Describes where the parts come from that are known only once the module is ready. The cluster
 * compares their values then. Dependencies are identified by name.
 */
function wiringOf(spec: RunSpec, module: ModuleSpec): string {
  const nameOf = (position: number): string => spec.modules[position]!.name;
  const named = (value: object): object =>
    'module' in value ? { ...value, module: nameOf(value.module as number) } : value;
  const source = module.foreach?.source;
  const list =
    source &&
    ('module' in source
      ? named(source)
      : [source.type, source.type === 'param' ? source.param : '']);
  return jsonText([
    module.needs
      .map((need) =>
        jsonText([
          nameOf(need),
          module.after?.includes(need) === true,
          hasSameTable(module, spec.modules[need]!),
        ]),
      )
      .sort(),
    filesOf(module).inputs.map(named),
    list ?? null,
    module.groups?.by.toSorted() ?? [],
    // The rows of a written table are not known yet, so a conversion may apply to any of them.
    source?.type === 'value'
      ? hashedConversions(module)
          .map((one) => jsonText(one))
          .sort()
      : [],
    module.failedValues ?? null,
    module.wait ?? null,
  ]);
}
