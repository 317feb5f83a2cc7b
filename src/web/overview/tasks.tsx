/** The jobs of each task, with a button that pauses or resumes the task. */
import { grouped } from '../../core/text/count.ts';
import type { TaskCountsJson } from '../../http/views/queue.ts';
import { capitalized } from '../../core/text/phrase.ts';
import { reloadAll } from '../api/use-query.ts';
import { write } from '../api/writes.tsx';
import { Button } from '../ui/button.tsx';
import { Link } from '../ui/components.tsx';
import { Banner, Card } from '../ui/layout.tsx';
import { usePauses, useTasks, type TaskPause } from './task-pauses.tsx';

export function Tasks() {
  const { tasks = [], warnings = [] } = useTasks() ?? {};
  const pauses = usePauses(tasks);
  if (tasks.length === 0) return null;
  return (
    <Card title="Jobs by task">
      {warnings.map(({ text, advice }) => (
        <Banner key={text} state="warning" title={text.charAt(0).toUpperCase() + text.slice(1)}>
          {advice}
        </Banner>
      ))}
      <table class="table task-counts" aria-label="Jobs by task">
        <thead>
          <tr>
            <th>Task</th>
            <th class="num">Executing</th>
            <th class="num">Ready</th>
            <th class="num">Delayed</th>
            <th class="num">Failed</th>
            <th>
              <span class="hidden-label">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {tasks.map((task) => (
            <Task key={task.name} task={task} pauses={pauses.filter((one) => one.task === task)} />
          ))}
        </tbody>
      </table>
    </Card>
  );
}

function Task({ task, pauses }: { task: TaskCountsJson; pauses: readonly TaskPause[] }) {
  const { name, pipeline, paused } = task;
  const runs = `/runs?name=${encodeURIComponent(pipeline)}`;
  const operation = paused ? 'queue/tasks/{task}:resume' : 'queue/tasks/{task}:pause';
  return (
    <>
      <tr>
        <td>
          <Link class="link" to={runs}>
            {name}
          </Link>
        </td>
        {(['executing', 'ready', 'delayed', 'failed'] as const).map((state) => (
          <td key={state} class="num">
            {task[state] === 0 ? (
              0
            ) : (
              <Link class="link" to={`${runs}&phase=${state}`}>
                {grouped(task[state])}
              </Link>
            )}
          </td>
        ))}
        <td class="num">
          <Button
            class="small square"
            icon={paused ? 'play' : 'pause'}
            label={`${paused ? 'Resume' : 'Pause'} the jobs of ${name}`}
            role="admin"
            done={`${paused ? 'Resumed' : 'Paused'} the jobs of ${name}.`}
            onClick={() => write(operation, { task: name }).then(reloadAll)}
          />
        </td>
      </tr>
      {pauses.map(({ kind, text }) => (
        <tr key={kind} class="task-pause">
          <td colSpan={6} class="muted small">
            <b>{capitalized(kind)} paused.</b> {text}
          </td>
        </tr>
      ))}
    </>
  );
}
