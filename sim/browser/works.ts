/** What somebody may submit to an empty cluster: small pipelines in which something is to be seen when a machine dies. */
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { commandOf } from '../workload/behaviour.ts';

const MINUTE_MS = 60_000;

/** A module, as far as it matters to a simulation: nothing is executed, so that it takes time is all that it does. */
export interface Step {
  readonly name: string;
  /** Positions of others. */
  readonly needs?: readonly number[];
  readonly durationMs: number;
  readonly effectful?: boolean;
  /** Slots that it takes. @default 1 */
  readonly cpu?: number;
  /** Positions of the machines that have what it requires. @default all */
  readonly only?: readonly number[];
  /** It is executed when the story begins, which makes its run one that is under way (standing-runs.ts). */
  readonly running?: {
    /** Position of the machine. */
    readonly on: number;
    /** For how long. */
    readonly ranMs: number;
  };
}

export type Works = Readonly<Record<string, readonly Step[]>>;

/** @param beginMs virtual ms at which the story begins, for steps that are running then. */
export function specOf(name: string, steps: readonly Step[], beginMs = 0): RunSpec {
  const modules = steps.map((step) => moduleOf(step, beginMs));
  return { name, params: {}, env: {}, bundles: {}, modules };
}

/** What a machine has so that steps which require it are executed there. */
export function labelsOf(machine: number, works: Works): Record<string, string> {
  const all = Object.values(works).flatMap((steps) =>
    steps.flatMap(({ only }) => (only?.includes(machine) === true ? [labelOf(only)] : [])),
  );
  return Object.fromEntries(all.map((label) => [label, '']));
}

function labelOf(only: readonly number[]): string {
  return `only-${only.join('-')}`;
}

function moduleOf(
  { name, needs = [], durationMs, effectful = false, cpu = 1, only, running }: Step,
  beginMs: number,
): ModuleSpec {
  // It is still running when the story begins, whatever was expected.
  const since =
    running === undefined
      ? {}
      : { sinceMs: beginMs - Math.min(running.ranMs, Math.max(0, durationMs - 1)) };
  return {
    name,
    needs,
    action: { type: 'run', command: commandOf({ kind: 'ok', durationMs, ...since }) },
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
  };
}

/** One step, the same for many pieces, and one that needs them all. */
function fanned(first: Step, piece: Step, pieces: number, last: readonly Step[]): Step[] {
  const middle = Array.from({ length: pieces }, (_, at) => ({
    ...piece,
    name: `${piece.name}-${at + 1}`,
    needs: [0],
  }));
  const all = middle.map((_, at) => at + 1);
  return [
    first,
    ...middle,
    ...last.map((step, at) => ({ ...step, needs: at === 0 ? all : [pieces + at] })),
  ];
}

export const WORKS: Works = {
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
