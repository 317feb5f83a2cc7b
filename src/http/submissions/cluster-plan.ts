/**
 * Predicts the schedule of a run on the cluster's current nodes, assuming that they are otherwise
 * idle.
 */
import { consumedFiles } from '../../core/cell/state/files/copies.ts';
import { filesOf, filesOfParam } from '../../core/cell/spec/files/files.ts';
import { requiresOf } from '../../core/cell/spec/lists/foreach-spec.ts';
import { anyRequires, lacking, requirementOf } from '../../core/cell/spec/matching.ts';
import type { Capabilities, ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import type { SimulatedFile } from '../../core/plan/preview/simulated-files.ts';
import { expectedDurations } from '../../core/plan/durations.ts';
import { knownSpeed } from '../../core/plan/estimates.ts';
import {
  dryRunModules,
  type DryRunResult,
  type DryRunModule,
  type Worker,
} from '../../core/plan/preview/dry-run.ts';
import { predictedSkips } from '../../core/plan/preview/predicted-skips.ts';
import { assumedTools, withoutTools } from '../../executor/capabilities/assumed-tools.ts';
import type { RunJson } from '../views/runs.ts';
import type { FilesRef } from '../../core/cell/spec/run-types.ts';

interface PlayedNode {
  readonly name: string;
  readonly nodeId: string;
  readonly state: string;
  readonly capabilities: Capabilities;
  readonly receiveBytesPerSecond?: number;
}

type Known = 'declared' | 'earlier' | 'average';

export interface ClusterPlan {
  readonly nodes: readonly {
    readonly node: string;
    readonly nodeId: string;
    readonly slots: number;
    readonly memory: number;
    readonly bytesPerSecond: number;
  }[];
  /** The run that supplied durations and file sizes, or null if there is none. */
  readonly earlierRun: string | null;
  /** The predicted total duration, or null if some modules cannot be placed. */
  readonly makespanMs: number | null;
  readonly unplaced: readonly string[];
  /** Tools that no node has looked for yet. They are assumed to be on every node. */
  readonly assumedTools: readonly string[];
  readonly modules: readonly PlannedModule[];
}

export interface PlannedModule {
  readonly module: string;
  /** The predicted node, or null if the module cannot be placed or is skipped. */
  readonly node: string | null;
  readonly startMs: number | null;
  /** The total size of the inputs whose sizes are known. */
  readonly inputBytes: number;
  /** The number of input artifacts whose size is not known from an earlier run. */
  readonly unknownInputs: number;
  readonly bytesToMove: number;
  readonly moveMs: number;
  readonly predictedMs: number;
  /**
   * The source of `predictedMs`: the pipeline file, the earlier run, or the average of the other
   * modules.
   */
  readonly predicted: Known;
  /** Whether the module is skipped if nothing fails. */
  readonly skipped?: boolean;
}

/** @param earlier A run of the same pipeline, which supplies file sizes and durations. */
export function planOnCluster(
  spec: RunSpec,
  known: readonly PlayedNode[],
  earlier: RunJson | undefined,
): ClusterPlan {
  const { policy } = spec;
  const nodes = known.filter(
    ({ state, capabilities }) => state === 'alive' && capabilities.slots > 0,
  );
  const skipped = predictedSkips(spec.modules);
  const assumed = assumedTools(spec.modules, nodes);
  const modules = spec.modules.map((module) => withoutTools(module, assumed));
  const predicted = modules.map((module): Known =>
    module.durationMs > 0 ? 'declared' : durationIn(earlier, module) > 0 ? 'earlier' : 'average',
  );
  const durations = expectedDurations(
    modules.map((module) => ({
      needs: module.needs,
      durationMs: module.durationMs > 0 ? module.durationMs : durationIn(earlier, module),
    })),
  );
  for (const at of skipped) durations[at] = 0;
  const played = modules.map((module, at) =>
    skipped.has(at) ? passedOver(module) : asHardestItem(module, nodes),
  );
  const { files, unknown } = filesOfRun(spec, earlier, skipped);
  const workers = nodes.map(
    ({ capabilities: { slots, memory, ...has }, receiveBytesPerSecond = 0 }): Worker => ({
      slots,
      memory,
      has,
      bytesPerSecond: knownSpeed(receiveBytesPerSecond),
    }),
  );
  const { startsMs, workerOf, movedBytes, moveMs, makespanMs, unplaced } =
    workers.length === 0
      ? nowhere(modules.length)
      : dryRunModules(played, durations, workers, { policy, files });
  const inputBytes = new Float64Array(modules.length);
  for (const { bytes, takers } of files) for (const taker of takers) inputBytes[taker]! += bytes;
  return {
    nodes: nodes.map(({ name, nodeId, capabilities, receiveBytesPerSecond = 0 }) => ({
      node: name,
      nodeId,
      slots: capabilities.slots,
      memory: capabilities.memory,
      bytesPerSecond: knownSpeed(receiveBytesPerSecond),
    })),
    earlierRun: earlier?.runId ?? null,
    makespanMs: unplaced.length === 0 ? Math.round(makespanMs) : null,
    unplaced: unplaced.map((at) => modules[at]!.name),
    assumedTools: [...assumed],
    modules: modules.map(({ name }, at): PlannedModule => {
      const node = skipped.has(at) ? null : (nodes[workerOf[at]!]?.name ?? null);
      return {
        module: name,
        node,
        startMs: node === null ? null : Math.round(startsMs[at]!),
        inputBytes: inputBytes[at]!,
        unknownInputs: unknown[at]!,
        bytesToMove: movedBytes[at]!,
        moveMs: Math.round(moveMs[at]!),
        predictedMs: Math.round(durations[at]!),
        predicted: predicted[at]!,
        ...(skipped.has(at) ? { skipped: true } : {}),
      };
    }),
  };
}

/** Returns a stand-in for a skipped module, which needs no resources and fits any node. */
function passedOver({ needs }: ModuleSpec): DryRunModule {
  return { needs, requires: { ...anyRequires, cpu: 0 } };
}

/**
 * Returns a single module that stands in for all items of a `foreach` in the prediction. If no node
 * meets the requirements of some item, the stand-in gets those requirements, so that it is reported
 * as unplaced.
 */
function asHardestItem(module: ModuleSpec, nodes: readonly PlayedNode[]): DryRunModule {
  if (module.foreach === undefined) return module;
  const unfit = requiresOf(module).find((requires) => {
    const requirement = requirementOf({ ...module, requires });
    return nodes.every(({ capabilities }) => lacking(requirement, capabilities).length > 0);
  });
  return unfit === undefined ? module : { ...module, requires: unfit };
}

/** Returns the result for a cluster in which no node accepts modules. */
function nowhere(count: number): DryRunResult {
  const zeros = new Float64Array(count);
  return {
    startsMs: zeros,
    workerOf: new Int32Array(count).fill(-1),
    movedBytes: zeros,
    moveMs: zeros,
    makespanMs: 0,
    unplaced: Array.from(zeros.keys()),
  };
}

/** Returns a module's items in an earlier run, or the module itself if it has none. */
function viewsOf(run: RunJson | undefined, { name }: ModuleSpec): RunJson['moduleList'] {
  const items = run?.moduleList.filter(({ item }) => item?.of === name) ?? [];
  return items.length > 0
    ? items
    : (run?.moduleList.filter((module) => module.name === name && module.item === null) ?? []);
}

/**
 * Returns a module's duration in an earlier run. For a `foreach` this is the duration of its
 * longest item.
 */
function durationIn(run: RunJson | undefined, module: ModuleSpec): number {
  return viewsOf(run, module).reduce((longest, { durationMs }) => Math.max(longest, durationMs), 0);
}

/** Returns the artifacts passed between modules and the files submitted with the run. */
function filesOfRun(
  { modules, params }: RunSpec,
  earlier: RunJson | undefined,
  skipped: ReadonlySet<number>,
): { readonly files: readonly SimulatedFile[]; readonly unknown: readonly number[] } {
  const files = new Map<string, { from: number; bytes: number; takers: number[] }>();
  const unknown = modules.map(() => 0);
  const sizes = modules.map((module) => {
    const views = viewsOf(earlier, module);
    return (output: string): number | undefined =>
      views.some(({ files: left }) => Object.hasOwn(left, output))
        ? views.reduce(
            (sum, { files: left }) => sum + (Object.hasOwn(left, output) ? left[output]!.size : 0),
            0,
          )
        : undefined;
  });
  const take = (from: number, name: string, bytes: number, taker: number): void => {
    const known = files.get(`${from} ${name}`);
    if (known === undefined) files.set(`${from} ${name}`, { from, bytes, takers: [taker] });
    else if (!known.takers.includes(taker)) known.takers.push(taker);
  };
  for (const [taker, module] of modules.entries()) {
    if (skipped.has(taker)) continue;
    for (const { module: from, output } of consumedFiles(module)) {
      if (skipped.has(from)) continue;
      const bytes = sizes[from]!(output);
      if (bytes === undefined) unknown[taker]!++;
      else take(from, output, bytes, taker);
    }
    for (const name of new Set([
      ...filesOf(module).inputs.flatMap((input) => ('param' in input ? [input.param] : [])),
      ...(module.foreach?.source.type === 'param' ? [module.foreach.source.param] : []),
    ])) {
      take(-1, name, fetchedBytes(filesOfParam(params, name)), taker);
    }
  }
  return { files: [...files.values()].filter(({ bytes }) => bytes > 0), unknown };
}

function fetchedBytes(files: FilesRef | undefined): number {
  return files === undefined || files.share !== undefined ? 0 : files.size;
}
