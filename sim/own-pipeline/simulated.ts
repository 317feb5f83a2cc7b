/**
 * Converts a user's run for the simulator, in which modules only take time. The run is copied, and
 * only what cannot be simulated is removed, so a new field needs no change here. `remarks.ts` tells
 * the user about each removal that could change the answer.
 */
import { filesOfParam } from '../../src/core/cell/spec/files/files.ts';
import { cellsOf } from '../../src/core/cell/spec/lists/rows.ts';
import { anyRequires } from '../../src/core/cell/spec/matching.ts';
import type { Json, ModuleSpec, Requires, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { ForeachSource } from '../../src/records/module.ts';
import { commandOf } from '../workload/behaviour.ts';
import { durationOf, type Durations } from './durations.ts';

/** The fields of a run that refer to files, receivers, nodes or runs outside the simulation. */
const UNSIMULATED_RUN_FIELDS = [
  'origin',
  'paths',
  'notify',
  'trigger',
  'occasion',
  'job',
  'resumes',
  'repeats',
  'readerNode',
  'isReaderLocal',
  'delivers',
] as const satisfies readonly (keyof RunSpec)[];

/** The fields of a module that need a real command, or something that only a real node has. */
const UNSIMULATED_MODULE_FIELDS = [
  'cache',
  'cacheHints',
  'strictCache',
  'caches',
  'secrets',
  'variableSecrets',
  'container',
  'serviceContainers',
  'packages',
  'npmPackages',
  'hasFinalErrors',
  'sandbox',
  'temporaryHome',
  'fixedPath',
  'invocation',
  'publishes',
] as const satisfies readonly (keyof ModuleSpec)[];

/** The fields that describe the items of a `foreach`. */
export const ITEM_FIELDS = [
  'foreach',
  'rows',
  'groups',
  'itemNames',
  'legacyItemNames',
  'excusedItems',
] as const satisfies readonly (keyof ModuleSpec)[];

export function simulatedRun(spec: RunSpec, durations: Durations): RunSpec {
  const params = Object.entries(spec.params).filter(([name]) => !isFileParam(spec, name));
  return {
    ...without(spec, UNSIMULATED_RUN_FIELDS),
    params: Object.fromEntries(params),
    env: {},
    bundles: {},
    modules: spec.modules.map((module) =>
      simulatedModule(module, spec, durationOf(durations, module)),
    ),
  };
}

/** Returns a copy of an object without some of its keys. */
export function without<T extends object, Key extends keyof T>(
  object: T,
  keys: readonly Key[],
): Omit<T, Key> {
  const kept = Object.entries(object).filter(([key]) => !keys.includes(key as Key));
  return Object.fromEntries(kept) as Omit<T, Key>;
}

/** Whether a module's items come from another module's output, which is never computed. */
export function hasComputedItems({ foreach }: ModuleSpec): boolean {
  return foreach?.source.type === 'files' || foreach?.source.type === 'value';
}

/** Whether a module's `if` reads something that the simulation lacks, such as an output. */
export function hasUnknownCondition(module: ModuleSpec, spec: RunSpec): boolean {
  const { condition, foreach } = module;
  if (condition?.open !== true) return false;
  const missing = [
    'outputs',
    'trigger',
    ...(foreach?.source.type === 'list' ? [] : ['item']),
    ...Object.keys(spec.params).filter((name) => isFileParam(spec, name)),
  ];
  return condition.text.split(/[^\w-]+/).some((word) => missing.includes(word));
}

function isFileParam({ params }: RunSpec, name: string): boolean {
  return filesOfParam(params, name) !== undefined;
}

function simulatedModule(module: ModuleSpec, spec: RunSpec, durationMs: number): ModuleSpec {
  const { condition, files, foreach, wait } = module;
  const kept = without(module, UNSIMULATED_MODULE_FIELDS);
  const source = foreach && simulatedSource(foreach.source, spec);
  return {
    ...(foreach && source
      ? { ...kept, foreach: { ...foreach, source } }
      : without(kept, ITEM_FIELDS)),
    env: {},
    requires: onlyCpu(module.requires),
    // The planner and hedging compare an execution with its declared duration.
    durationMs: module.durationMs === 0 ? 0 : durationMs,
    ...(files && { files: simulatedFiles(files) }),
    ...(condition &&
      hasUnknownCondition(module, spec) && { condition: { ...condition, open: false } }),
    ...(wait === undefined
      ? { action: { type: 'run', command: commandOf({ kind: 'exact', durationMs }) } }
      : { wait: { kind: 'duration', event: '', message: wait.message, durationMs } }),
  };
}

/** Every simulated node meets all other requirements. */
function onlyCpu({ cpu }: Requires): Requires {
  return { ...anyRequires, cpu };
}

/** Returns undefined if the items are unknown. The module then runs once. */
function simulatedSource(source: ForeachSource, { params }: RunSpec): ForeachSource | undefined {
  switch (source.type) {
    case 'list':
      // The rows of a table may refer to submitted files.
      return {
        ...source,
        values: source.values.map(cellsOf),
        ...(source.written && { written: source.written.map(cellsOf) }),
        ...(source.requires && { requires: source.requires.map(onlyCpu) }),
      };
    case 'param': {
      const count = filesOfParam(params, source.param)?.count ?? 1;
      return { type: 'list', values: Array.from({ length: count }, (_, index): Json => index) };
    }
    case 'nodes':
      return source;
    case 'files':
    case 'value':
      return undefined;
  }
}

type Files = NonNullable<ModuleSpec['files']>;

/**
 * Keeps the artifacts that modules pass to each other, because a fault can lose them. Each becomes a
 * few bytes. Submitted files are not in the simulated cluster.
 */
function simulatedFiles({ inputs, outputs }: Files): Files {
  return {
    inputs: inputs.filter((input) => 'module' in input),
    outputs: outputs.map(({ name }) => ({ name, pattern: name })),
  };
}
