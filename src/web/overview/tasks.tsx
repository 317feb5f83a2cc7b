/** The jobs of each task, with a button that pauses or resumes the task. */
import { grouped } from '../../core/text/count.ts';
import type { TaskCountsJson } from '../../http/views/queue.ts';
import { now } from '../api/cluster.ts';
import { reloadAll, useQuery } from '../api/use-query.ts';
import { write } from '../api/writes.tsx';
import { Button } from '../ui/button.tsx';
import { Link } from '../ui/components.tsx';
import { ago } from '../ui/format.ts';
import { Banner, Card } from '../ui/layout.tsx';

const POLL_MS = 3000;

export function Tasks() {
  const { tasks = [], warnings = [] } =
    useQuery('queue/tasks', {}, { everyMs: POLL_MS }).value ?? {};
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
            <Task key={task.name} task={task} />
          ))}
        </tbody>
      </table>
    </Card>
  );
}

function Task({ task }: { task: TaskCountsJson }) {
  const { name, pipeline, paused, executing, ready, delayed, failed } = task;
  const runs = `/runs?name=${encodeURIComponent(pipeline)}`;
  const operation = paused ? 'queue/tasks/{task}:resume' : 'queue/tasks/{task}:pause';
  return (
    <tr>
      <td>
        <Link class="link" to={runs}>
          {name}
        </Link>
        {paused && (
          <div class="muted small">
            Paused {ago(paused.at, now.value)}
            {paused.reason && `: ${paused.reason}`}
          </div>
        )}
      </td>
      <td class="num">{grouped(executing)}</td>
      <td class="num">{grouped(ready)}</td>
      <td class="num">{grouped(delayed)}</td>
      <td class="num">
        {failed === 0 ? (
          0
        ) : (
          <Link class="link" to={`${runs}&phase=failed`}>
            {grouped(failed)}
          </Link>
        )}
      </td>
      <td class="num">
        <Button
          class="small square"
          icon={paused ? 'play' : 'pause'}
          label={`${paused ? 'Resume' : 'Pause'} the task ${name}`}
          role="admin"
          done={`${paused ? 'Resumed' : 'Paused'} the task ${name}.`}
          onClick={() => write(operation, { task: name }).then(reloadAll)}
        />
      </td>
    </tr>
  );
}
