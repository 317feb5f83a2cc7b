/**
 * Converts a user's run for the simulator. The graph, retries, timeouts and CPU are kept, but
 * modules only take time.
 */
import { isOwnTool } from '../../src/core/cell/spec/builtin-tools.ts';
import { filesOfParam } from '../../src/core/cell/spec/files/files.ts';
import type { Json, ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { commandOf } from '../workload/behaviour.ts';
import { checkDurations, durationOf, type Durations } from './durations.ts';

export interface Simulated {
  readonly spec: RunSpec;
  /** Notes for the user about what the simulation ignores. */
  readonly remarks: readonly string[];
}

/** @throws Error if a module fits on no simulated node, or a duration names an unknown module. */
export function simulatedRun(spec: RunSpec, durations: Durations, slots: number): Simulated {
  checkDurations(durations, spec.modules);
  const wide = spec.modules.filter(({ requires }) => requires.cpu > slots);
  const [widest] = wide.toSorted((a, b) => b.requires.cpu - a.requires.cpu);
  if (widest !== undefined)
    throw new Error(
      `module ${widest.name} requires ${widest.requires.cpu} cpu, but each simulated node has only ${slots}; use --slots ${Math.ceil(widest.requires.cpu)}`,
    );
  const demanding = spec.modules.filter(
    ({ requires }) =>
      requires.memory > 0 ||
      requires.labels.length +
        requires.os.length +
        requires.arch.length +
        Object.keys(requires.tools).filter((tool) => !isOwnTool(tool)).length >
        0,
  );
  const remarks: string[] = [];
  if (demanding.length > 0)
    remarks.push(
      `every simulated node meets the tool, label, os, arch and memory requirements of ${demanding.length === 1 ? `module ${demanding[0]?.name}` : `${demanding.length} modules`}`,
    );
  const lists = spec.modules.filter(
    (module) => module.foreach !== undefined && itemsOf(module, spec) === undefined,
  );
  if (lists.length > 0)
    remarks.push(
      `${lists.map(({ name }) => name).join(', ')}: simulated as one execution, because the foreach items come from another module's output`,
    );
  const undeclared = spec.modules.filter(
    ({ name, durationMs }) => durationMs === 0 && !durations.byModule.has(name),
  );
  if (undeclared.length > 0)
    remarks.push(
      `${undeclared.length === spec.modules.length ? 'no module declares' : `${undeclared.length} of ${spec.modules.length} modules do not declare`} a duration; using ${durations.otherwiseMs / 1000} s for each (set it with --duration)`,
    );
  return {
    spec: {
      name: spec.name,
      params: {},
      env: {},
      bundles: {},
      modules: spec.modules.map((module) => simulatedModule(module, spec, durations)),
    },
    remarks,
  };
}

/** Returns a module's `foreach` items, or undefined if another module produces the list. */
function itemsOf({ foreach }: ModuleSpec, { params }: RunSpec): readonly Json[] | undefined {
  if (foreach?.source.type === 'list') return foreach.source.values;
  const files =
    foreach?.source.type === 'param' ? filesOfParam(params, foreach.source.param) : undefined;
  return files && Array.from({ length: files.count }, (_, index) => index);
}

function simulatedModule(module: ModuleSpec, spec: RunSpec, durations: Durations): ModuleSpec {
  const requires = { cpu: module.requires.cpu, memory: 0, labels: [], tools: {}, os: [], arch: [] };
  const { files: _files, foreach, ...rest } = module;
  const values = itemsOf(module, spec);
  const items =
    foreach === undefined || values === undefined
      ? {}
      : { foreach: { ...foreach, source: { type: 'list', values } } as const };
  return {
    ...rest,
    ...items,
    env: {},
    requires,
    action: {
      type: 'run',
      command: commandOf({ kind: 'ok', durationMs: durationOf(durations, module) }),
    },
  };
}
