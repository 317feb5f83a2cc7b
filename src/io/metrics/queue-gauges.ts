/** Derives the gauges of unfinished runs, and of the jobs of each task. */
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { TRIGGERS_MAX } from '../../records/automation/trigger-limits.ts';
import type { PipelineCounts, TaskCounts } from '../../runtime/api.ts';
import type { GaugeValues, Sample } from './trigger-gauges.ts';

const jobStates = ['executing', 'ready', 'delayed', 'failed'] as const;

/** @param labelOf May give several pipelines the same label, whose runs are then added up. */
export function activeSamples(
  pipelines: readonly PipelineCounts[],
  labelOf: (name: string) => string,
): Sample[] {
  return (['pending', 'executing'] as const).flatMap((state) => {
    const sums = new Map<string, { count: number }>();
    for (const { name, [state]: count } of pipelines)
      if (count > 0) getOrCreate(sums, labelOf(name), () => ({ count: 0 })).count += count;
    return Array.from(sums, ([name, { count }]): Sample => [
      { cicd_pipeline_name: name, cicd_pipeline_run_state: state },
      count,
    ]);
  });
}

export function taskGauges(all: readonly TaskCounts[]): GaugeValues[] {
  // Only tasks that are submitted without a trigger can exceed this bound on the series.
  const tasks = all.slice(0, 2 * TRIGGERS_MAX);
  return [
    {
      name: 'skein_task_jobs',
      help: 'Jobs of the task that are `executing`, `ready`, `delayed` or `failed`',
      labelNames: ['task', 'state'],
      samples: tasks.flatMap((task) =>
        jobStates.map((state): Sample => [{ task: task.name, state }, task[state]]),
      ),
    },
    {
      name: 'skein_task_paused',
      help: 'Whether the task is paused',
      labelNames: ['task'],
      samples: tasks.map(({ name, paused }) => [{ task: name }, Number(paused !== null)]),
    },
  ];
}
