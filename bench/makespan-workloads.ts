/** Loads the recorded workflows that the makespan benchmark schedules. */
import { existsSync, readFileSync } from 'node:fs';
import type { Scheduled } from '../src/core/plan/preview/schedule.ts';
import { importWorkflow } from '../src/import/import-recorded.ts';

export const FIXTURES = new URL('../../shared/fixtures/', import.meta.url);
export const NODES = 3;
const TASKS_MIN = 20;

interface Reference {
  readonly tasks: number;
  readonly ref: Readonly<Record<string, { readonly lb: number; readonly hlfet: number }>>;
}

/**
 * A recorded workflow with its exact durations, which a pipeline file would round to milliseconds.
 */
export interface Workload {
  readonly graph: string;
  readonly modules: readonly Scheduled[];
  readonly durationsMs: Float64Array;
  readonly reference: Reference;
  readonly file: URL;
}

/**
 * Returns every recorded workflow with enough tasks to fill the slots, or none if the fixtures are
 * missing.
 */
export function workloads(): Workload[] {
  if (!existsSync(FIXTURES)) return [];
  const read = (name: string): string => readFileSync(new URL(name, FIXTURES), 'utf8');
  const references = Object.entries(
    JSON.parse(read('reference-visible.json')) as Record<string, Reference>,
  );
  return references
    .filter(([, { tasks }]) => tasks >= TASKS_MIN)
    .map(([graph, reference]): Workload => {
      const { tasks } = importWorkflow(read(graph), { file: graph }).workflow;
      return {
        graph: graph.replace(/^.*\//, '').replace(/(\.wfformat)?\.json$/, ''),
        modules: tasks.map(({ parents }) => ({
          needs: parents,
          durationMs: 0,
          requires: { cpu: 1, memory: 0 },
        })),
        durationsMs: Float64Array.from(tasks, ({ runtimeSeconds = 0 }) => runtimeSeconds * 1000),
        reference,
        file: new URL(graph, FIXTURES),
      };
    });
}

/** Distributes slots evenly over the nodes. For example, 16 becomes 6, 5 and 5. */
export function spreadSlots(slots: number): number[] {
  return Array.from({ length: NODES }, (_, n) => Math.ceil((slots - n) / NODES));
}
