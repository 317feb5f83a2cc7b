/** The programs that claim modules over HTTP. Nothing is shown if none is registered. */
import { groupedCount } from '../../core/text/count.ts';
import type { WorkerJson } from '../../features/http-workers/http/schemas.ts';
import { now } from '../api/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { change } from '../api/writes.tsx';
import { Button } from '../ui/button.tsx';
import { Link, Params } from '../ui/components.tsx';
import { ago } from '../ui/format.ts';
import { StatusIcon } from '../ui/icon.tsx';
import { Card } from '../ui/layout.tsx';
import { Slots } from './slots.tsx';

const POLL_MS = 5000;
const WORKERS_SHOWN = 100;

const states = {
  idle: ['online', 'Idle'],
  busy: ['running', 'Busy'],
  silent: ['warning', 'Not responding'],
} as const;

export function HttpWorkers() {
  const { value } = useQuery('workers', {}, { everyMs: POLL_MS, restFactor: 10 });
  if (value === undefined || value.count === 0) return null;
  return (
    <Card title="HTTP workers" count={value.count}>
      <div class="scroll">
        <table class="table tall node-table" aria-label="HTTP workers">
          <thead>
            <tr>
              <th>Worker</th>
              <th class="optional">Types</th>
              <th class="optional">Labels</th>
              <th class="desktop-only">Slots</th>
              <th class="optional">Running</th>
              <th class="narrow">
                <span class="hidden-label">Actions</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {value.workers.slice(0, WORKERS_SHOWN).map((worker) => (
              <Row key={worker.workerId} worker={worker} />
            ))}
          </tbody>
        </table>
      </div>
      {value.count > WORKERS_SHOWN ? (
        <p class="card-foot">and {groupedCount(value.count - WORKERS_SHOWN, 'more worker')}</p>
      ) : null}
    </Card>
  );
}

function Row({ worker }: { worker: WorkerJson }) {
  const { workerId, types, labels, slots, claims, lastSeenAt } = worker;
  const [state, text] = states[worker.state];
  const [first] = claims;
  return (
    <tr>
      <td>
        <span class="row roomy">
          <StatusIcon state={state} label="" />
          <span class="grow">
            <b class="node-name clip">{workerId}</b>
            <span class="sub">
              {text}
              {lastSeenAt === null ? '' : ` · Seen ${ago(lastSeenAt, now.value)}`}
            </span>
          </span>
        </span>
      </td>
      <td class="optional">{types.length === 0 ? 'All' : types.join(', ')}</td>
      <td class="optional">
        <Params params={labels} max={3} />
      </td>
      <td class="desktop-only">
        <Slots used={claims.length} total={slots} />
      </td>
      <td class="optional">
        {first && (
          <Link class="link" to={`/runs/${first.runId}?module=${encodeURIComponent(first.module)}`}>
            {first.title ?? first.module}
          </Link>
        )}
        {claims.length > 1 ? <span class="sub">and {claims.length - 1} more</span> : null}
      </td>
      <td class="narrow">
        <Button
          class="small square quiet danger"
          icon="trash"
          label={`Remove ${workerId}`}
          role="admin"
          confirm={{
            title: `Remove ${workerId}?`,
            text: 'Its running modules are requeued. It can register again.',
            action: 'Remove',
          }}
          done={`Removed ${workerId}.`}
          onClick={() => change('DELETE', 'workers/{worker}', { worker: workerId })}
        />
      </td>
    </tr>
  );
}
