/** Loads the recorded workflows that the makespan benchmark schedules. */
import type { Scheduled } from '../src/core/plan/preview/schedule.ts';
import { importWorkflow } from '../src/import/import-recorded.ts';
import {
  fixturePath,
  readFixture,
  recordedWorkflows,
  skipWithoutWorkflows,
} from '../test/fixtures/find.ts';
import type { Figures } from '../test/fixtures/workflow-figures.ts';

export const NODES = 3;
const TASKS_MIN = 20;

/**
 * A recorded workflow with its exact durations, which a pipeline file would round to milliseconds.
 */
export interface Workload {
  readonly graph: string;
  readonly modules: readonly Scheduled[];
  readonly durationsMs: Float64Array;
  readonly reference: Figures;
  readonly file: string;
}

/**
 * Returns every recorded workflow with enough tasks to fill the slots, or none if the fixtures are
 * missing.
 */
export function workloads(): Workload[] {
  if (skipWithoutWorkflows() !== undefined) return [];
  return recordedWorkflows()
    .filter(([, { tasks }]) => tasks >= TASKS_MIN)
    .map(([graph, reference]): Workload => {
      const { tasks } = importWorkflow(readFixture(graph), { file: graph }).workflow;
      return {
        graph: graph.replace(/^.*\//, '').replace(/(\.wfformat)?\.json$/, ''),
        modules: tasks.map(({ parents }) => ({
          needs: parents,
          durationMs: 0,
          requires: { cpu: 1, memory: 0 },
        })),
        durationsMs: Float64Array.from(tasks, ({ runtimeSeconds = 0 }) => runtimeSeconds * 1000),
        reference,
        file: fixturePath(graph),
      };
    });
}

/** Distributes slots evenly over the nodes. For example, 16 becomes 6, 5 and 5. */
export function spreadSlots(slots: number): number[] {
  return Array.from({ length: NODES }, (_, n) => Math.ceil((slots - n) / NODES));
}
