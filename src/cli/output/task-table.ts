/** Formats the jobs of each task, and the tasks that are paused. */
import { formatCount, grouped } from '../../core/text/count.ts';
import { shellQuote } from '../../core/text/shell-quote.ts';
import type { TaskCountsJson, TaskListJson } from '../../http/views/queue.ts';
import { oneLine, pausedText } from './format.ts';
import type { Paint } from './render.ts';
import { table, type Column } from './table.ts';
import type { Row } from './work-rows.ts';

/** `skein status` lists this many tasks. */
const TASKS_SHOWN_MAX = 10;

const columns: Column<TaskCountsJson>[] = [
  { head: 'TASK', cell: ({ name, paused }) => oneLine(name) + (paused ? ' (paused)' : '') },
  { head: 'EXECUTING', cell: ({ executing }) => grouped(executing) },
  { head: 'READY', cell: ({ ready }) => grouped(ready) },
  { head: 'DELAYED', cell: ({ delayed }) => grouped(delayed) },
  { head: 'FAILED', cell: ({ failed }) => grouped(failed) },
];

export function taskTable(tasks: readonly TaskCountsJson[]): string {
  return table(tasks, columns, false);
}

/** Lists the tasks that have the most unfinished and failed jobs. */
export function busyTaskRows(tasks: readonly TaskCountsJson[]): Row[] {
  const busy = tasks.filter((task) => jobsOf(task) > 0).sort((a, b) => jobsOf(b) - jobsOf(a));
  if (busy.length === 0) return [];
  const hidden = busy.splice(TASKS_SHOWN_MAX).length;
  const more = hidden === 0 ? '' : `… and ${formatCount(hidden, 'more task')}: skein queue`;
  return [['Jobs', ...taskTable(busy).split('\n'), more]];
}

function jobsOf({ executing, ready, delayed, failed }: TaskCountsJson): number {
  return executing + ready + delayed + failed;
}

export function backlogRows(warnings: TaskListJson['warnings'], paint: Paint): Row[] {
  return warnings
    .slice(0, TASKS_SHOWN_MAX)
    .map(({ text, advice }) => ['Backlog', paint('yellow', oneLine(text)), oneLine(advice)]);
}

export function pausedTaskRows(tasks: readonly TaskCountsJson[], now: number, paint: Paint): Row[] {
  const rows = tasks.flatMap(({ name, paused }): Row[] => {
    if (paused === null) return [];
    const text = oneLine(`${name} is paused ${pausedText(paused, now)}`);
    const advice = oneLine(`Resume it: skein queue resume ${shellQuote(name)}`);
    return [['Task', paint('yellow', text), advice]];
  });
  const hidden = rows.splice(TASKS_SHOWN_MAX).length;
  if (hidden > 0) rows.push(['Task', `${formatCount(hidden, 'more task')} paused: skein queue`]);
  return rows;
}
