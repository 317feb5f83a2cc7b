/**
 * Example pipelines for the browser simulator, small but long enough to show the effect of a node
 * failure.
 */
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { commandOf } from '../workload/behaviour.ts';

export type { RunSpec };

const MINUTE_MS = 60_000;

/** A simulated module. Nothing is executed; the module only takes time. */
export interface Step {
  readonly name: string;
  /** Indexes of the steps that this step depends on. */
  readonly needs?: readonly number[];
  readonly durationMs: number;
  readonly effectful?: boolean;
  /**
   * Number of CPU slots that the step occupies.
   * @default 1
   */
  readonly cpu?: number;
  /**
   * Indexes of the nodes that meet the step's requirements.
   * @default all nodes
   */
  readonly only?: readonly number[];
  /** Set if the module is already running when the simulation starts (see initial-runs.ts). */
  readonly running?: {
    /** Index of the node that runs the step. */
    readonly on: number;
    /** How long the step has been running, in ms. */
    readonly ranMs: number;
  };
  /** The other fields of a user's module. A step that has them takes exactly `durationMs`. */
  readonly settings?: Partial<Omit<ModuleSpec, 'name' | 'needs' | 'action'>>;
}

export interface SimPipeline {
  readonly steps: readonly Step[];
  /** The other fields of a user's run, such as its deadline. */
  readonly settings?: Partial<Omit<RunSpec, 'name' | 'modules'>>;
}

export type SimPipelines = Readonly<Record<string, SimPipeline>>;

/**
 * Builds a run spec from simulated steps.
 * @param beginMs Virtual time at which the simulation starts for the user. The start times of steps
 * that are already running are relative to it.
 */
export function specOf(name: string, { steps, settings }: SimPipeline, beginMs = 0): RunSpec {
  const modules = steps.map((step) => moduleOf(step, beginMs));
  return { params: {}, env: {}, bundles: {}, ...settings, name, modules };
}

/**
 * Returns the labels to give the node with index `machine`, so that it can run the steps whose
 * `only` list includes it.
 */
export function labelsOf(machine: number, works: SimPipelines): Record<string, string> {
  const all = Object.values(works).flatMap(({ steps }) =>
    steps.flatMap(({ only }) => (only?.includes(machine) === true ? [labelOf(only)] : [])),
  );
  return Object.fromEntries(all.map((label) => [label, '']));
}

function labelOf(only: readonly number[]): string {
  return `only-${only.join('-')}`;
}

function moduleOf(
  { name, needs = [], durationMs, effectful = false, cpu = 1, only, running, settings }: Step,
  beginMs: number,
): ModuleSpec {
  // A step marked as running must not finish before the simulation starts, even if it has already
  // run longer than its duration.
  const since =
    running === undefined
      ? {}
      : { sinceMs: beginMs - Math.min(running.ranMs, Math.max(0, durationMs - 1)) };
  const kind = settings === undefined ? 'ok' : 'exact';
  return {
    env: {},
    requires: {
      cpu,
      memory: 0,
      labels: only === undefined ? [] : [labelOf(only)],
      tools: {},
      os: [],
      arch: [],
    },
    timeoutMs: 10 * MINUTE_MS,
    retry: { attempts: 3, backoffMs: 200, factor: 2, jitter: true, capMs: 5000 },
    effectful,
    durationMs: 0,
    ...settings,
    ...(settings?.wait && { wait: { ...settings.wait, durationMs } }),
    name,
    needs,
    action: { type: 'run', command: commandOf({ kind, durationMs, ...since }) },
  };
}

/**
 * Builds a fan-out pipeline: `first`, then `pieces` parallel copies of `piece`, then the steps in
 * `last`.
 */
function fanned(first: Step, piece: Step, pieces: number, last: readonly Step[]): SimPipeline {
  const middle = Array.from({ length: pieces }, (_, at) => ({
    ...piece,
    name: `${piece.name}-${at + 1}`,
    needs: [0],
  }));
  const all = middle.map((_, at) => at + 1);
  const steps = [
    first,
    ...middle,
    ...last.map((step, at) => ({ ...step, needs: at === 0 ? all : [pieces + at] })),
  ];
  return { steps };
}

export const EXAMPLE_PIPELINES: SimPipelines = {
  thumbnails: fanned(
    { name: 'fetch', durationMs: 1000 },
    { name: 'shrink', durationMs: 3000 },
    12,
    [{ name: 'report', durationMs: 1000 }],
  ),
  film: fanned({ name: 'cut', durationMs: 2000 }, { name: 'encode', durationMs: 8000 }, 24, [
    { name: 'join', durationMs: 3000 },
  ]),
  letters: fanned(
    { name: 'write', durationMs: 1000 },
    { name: 'send', durationMs: 2000, effectful: true },
    8,
    [{ name: 'tick-off', durationMs: 500 }],
  ),
};
