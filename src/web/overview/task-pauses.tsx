/** Shows the two pauses of a task: that of its jobs, and that of its schedule. */
import type { TriggerSummaryJson } from '../../features/triggers/http/trigger-views.ts';
import type { TaskCountsJson } from '../../http/views/queue.ts';
import { now } from '../api/cluster.ts';
import { reloadAll, useQuery } from '../api/use-query.ts';
import { hasScope, viewer } from '../api/viewer.ts';
import { write } from '../api/writes.tsx';
import { nameList } from '../nodes/node-status.ts';
import { Button } from '../ui/button.tsx';
import { ago } from '../ui/format.ts';
import { Banner } from '../ui/layout.tsx';

const POLL_MS = 3000;
/** More pauses share one banner. */
const BANNERS_MAX = 2;

export interface TaskPause {
  readonly task: TaskCountsJson;
  readonly kind: 'jobs' | 'schedule';
  readonly title: string;
  /** Says since when and why, and what the pause holds. */
  readonly text: string;
}

/** A token with a scope may not read the tasks. */
export function useTasks() {
  const isAllowed = viewer.value !== undefined && !hasScope();
  return useQuery('queue/tasks', isAllowed && {}, { everyMs: POLL_MS, restFactor: 10 }).value;
}

export function usePauses(tasks: readonly TaskCountsJson[] = []): TaskPause[] {
  const { triggers = [] } =
    useQuery('triggers', tasks.length > 0 && {}, { everyMs: POLL_MS }).value ?? {};
  return tasks.flatMap((task) =>
    pausesOf(
      task,
      triggers.find(({ name }) => name === task.name),
    ),
  );
}

export function pausesOf(
  task: TaskCountsJson,
  trigger: TriggerSummaryJson | undefined,
): TaskPause[] {
  const { name } = task;
  const kinds = [
    [
      'jobs',
      task.paused,
      `The jobs of ${name} are paused`,
      'New jobs are accepted, but none starts.',
    ],
    [
      'schedule',
      trigger?.paused,
      `The schedule of ${name} is paused`,
      `It creates no jobs.${task.paused ? '' : ' Jobs that you send are not held.'}`,
    ],
  ] as const;
  return kinds.flatMap(([kind, pause, title, holds]) => {
    if (!pause) return [];
    const since = `Paused ${ago(pause.at, now.value)}${pause.reason && `: ${pause.reason}`}`;
    return { task, kind, title, text: `${holds} ${since}` };
  });
}

export function ResumeButton({ pause: { task, kind } }: { pause: TaskPause }) {
  const resume = () =>
    kind === 'jobs'
      ? write('queue/tasks/{task}:resume', { task: task.name })
      : write('triggers/{trigger}:resume', { trigger: task.name });
  return (
    <Button
      class="small"
      role={kind === 'jobs' ? 'admin' : 'runner'}
      done={`Resumed the ${kind} of ${task.name}.`}
      onClick={() => resume().then(reloadAll)}
    >
      Resume {kind}
    </Button>
  );
}

/** @param pipeline The name of the runs on the page. If it is '', all tasks are shown. */
export function PauseBanners({ pipeline }: { pipeline: string }) {
  const tasks = useTasks()?.tasks.filter((task) => pipeline === '' || task.pipeline === pipeline);
  const pauses = usePauses(tasks);
  if (pauses.length > BANNERS_MAX) {
    const names = [...new Set(pauses.map(({ task }) => task.name))];
    return (
      <Banner
        state="paused"
        title="Several tasks are paused"
        actions={
          <Button class="small" to="/queue">
            View queue
          </Button>
        }
      >
        The jobs or schedules of {nameList(names)} are paused.
      </Banner>
    );
  }
  return pauses.map((pause) => (
    <Banner
      key={pause.title}
      state="paused"
      title={pause.title}
      actions={<ResumeButton pause={pause} />}
    >
      {pause.text}
    </Banner>
  ));
}
