/** The Queue page: why modules and runs are queued, and who holds each mutex and limit. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { grouped, groupedCount, pluralize } from '../../core/text/count.ts';
import { roughDuration } from '../../core/text/duration.ts';
import type { QueueExplanationJson, QueueJson } from '../../http/views/queue.ts';
import { get, errorText } from '../api/api.ts';
import { now } from '../api/cluster.ts';
import { reloadAll, useLoaded } from '../api/use-query.ts';
import { write } from '../api/writes.tsx';
import { nameList } from '../nodes/node-status.ts';
import { Slots } from '../nodes/slots.tsx';
import { Button } from '../ui/button.tsx';
import { InlineCodeText, Link } from '../ui/components.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { ago } from '../ui/format.ts';
import { Icon, StatusIcon } from '../ui/icon.tsx';
import { Banner, Card, Empty, Page, PageHeader } from '../ui/layout.tsx';
import { groupText, waitingText, type WaitingRun } from './queue-text.ts';
import { RunLink } from './run-link.tsx';
import { runTitle } from '../../core/text/run-title.ts';
import { Tasks } from './tasks.tsx';

const POLL_MS = 2000;
const RUNS_SHOWN = 5;

export function Queue() {
  const load = () => Promise.all([get('queue', {}), get('queue/explain', {})]);
  const { value, error } = useLoaded(load, { everyMs: POLL_MS, restFactor: 10 });
  const isPausing = useSignal(false);
  const [queue, waits] = value ?? [];
  return (
    <Page class="queue-page">
      <PageHeader title="Queue" note={queue && `${groupedCount(queue.runs, 'run')} in progress`}>
        {queue?.paused === null ? (
          <Button icon="pause" role="admin" onClick={() => (isPausing.value = true)}>
            Pause queue…
          </Button>
        ) : null}
      </PageHeader>
      {error === '' ? null : (
        <Banner state="warning" title="The queue could not be updated">
          {error}
        </Banner>
      )}
      {queue?.paused && <PausedBanner paused={queue.paused} />}
      {queue && waits ? (
        <>
          <Totals queue={queue} />
          <div class="columns">
            <div class="stack">
              <Tasks />
              <QueuedModules waits={waits} oldest={queue.oldest} />
              <WaitingRuns queue={queue} />
              <PausedRuns queue={queue} />
            </div>
            <div class="stack">
              <Limits queue={queue} />
              <Priorities queue={queue} />
            </div>
          </div>
        </>
      ) : (
        error === '' && <p class="muted">Loading…</p>
      )}
      {isPausing.value ? <PauseDialog onClose={() => (isPausing.value = false)} /> : null}
    </Page>
  );
}

function PauseDialog({ onClose }: { onClose: () => void }) {
  const reason = useSignal('');
  const error = useSignal('');
  const pause = async (event: Event): Promise<void> => {
    event.preventDefault();
    const text = reason.value.trim();
    try {
      await write('queue:pause', { body: text === '' ? {} : { reason: text } });
      reloadAll();
      onClose();
    } catch (failure) {
      error.value = errorText(failure);
    }
  };
  return (
    <Dialog title="Pause the queue" onClose={onClose}>
      <form class="stack" onSubmit={pause}>
        <p class="soft">Running modules continue, but no new ones start.</p>
        <label class="form-row">
          Reason (visible to others)
          <span class="field">
            <input
              maxLength={1024}
              onInput={(event) => (reason.value = event.currentTarget.value)}
            />
          </span>
        </label>
        {error.value === '' ? null : (
          <p role="alert" class="reason">
            {error.value}
          </p>
        )}
        <div class="actions">
          <Button onClick={onClose}>Go back</Button>
          <Button class="primary" type="submit">
            Pause
          </Button>
        </div>
      </form>
    </Dialog>
  );
}

function PausedBanner({ paused }: { paused: NonNullable<QueueJson['paused']> }) {
  return (
    <Banner
      state="paused"
      title={`The queue was paused ${ago(paused.at, now.value)}`}
      actions={
        <Button
          class="small"
          icon="play"
          role="admin"
          done="Resumed the queue."
          onClick={() => write('queue:resume', {}).then(reloadAll)}
        >
          Resume
        </Button>
      }
    >
      {paused.reason === '' ? 'Running modules continue, but no new ones start.' : paused.reason}
    </Banner>
  );
}

function Totals({ queue: { modules, slots, delayedJobs = 0 } }: { queue: QueueJson }) {
  const { claimed, ready, waiting, delayed } = modules;
  const totals = [
    ['Running', claimed, pluralize(claimed, 'module')],
    ['Queued', ready, delayed > 0 ? `${grouped(delayed)} waiting to retry` : 'ready to start'],
    ['Pending', waiting, 'waiting for other modules'],
    ...(delayedJobs > 0 ? [['Delayed', delayedJobs, pluralize(delayedJobs, 'job')] as const] : []),
    ['Free slots', Math.round(slots.free * 100) / 100, `of ${grouped(slots.total)}`],
  ] as const;
  return (
    <dl class="card queue-totals">
      {totals.map(([title, count, note]) => (
        <div key={title}>
          <dt class="muted small">{title}</dt>
          <dd>
            <b>{grouped(count)}</b> <span class="muted">{note}</span>
          </dd>
        </div>
      ))}
    </dl>
  );
}

function More({ count, children }: { count: number; children: ComponentChildren }) {
  return count > 0 ? (
    <p class="card-foot">
      and {grouped(count)} more {children}
    </p>
  ) : null;
}

function QueuedModules({
  waits: { groups, runs, explainedRuns },
  oldest,
}: {
  waits: QueueExplanationJson;
  oldest: QueueJson['oldest'];
}) {
  return (
    <Card title="Queued modules" note={groups.length > 0 && 'Grouped by reason'}>
      {groups.length === 0 ? (
        <Empty icon="queue" title="No modules are queued">
          A module appears here, with the reason, when it is ready but cannot start yet.
        </Empty>
      ) : (
        <ul class="list roomy" aria-label="Queued modules">
          {groups.map((group, index) => (
            // The summary contains a growing duration, so it cannot be the key.
            <Reason key={index} group={group} />
          ))}
        </ul>
      )}
      <More count={runs - explainedRuns}>runs with queued modules</More>
      {oldest && (
        <p class="card-foot">
          <span>
            Queued the longest:{' '}
            <Link
              class="link"
              to={`/runs/${oldest.shortId}?module=${encodeURIComponent(oldest.module)}`}
            >
              {oldest.title ?? oldest.module}
            </Link>
            {oldest.since && `, for ${roughDuration(now.value - Date.parse(oldest.since))}`}
          </span>
        </p>
      )}
    </Card>
  );
}

function Reason({ group }: { group: QueueExplanationJson['groups'][number] }) {
  const { stuck, count, runs, runsCount } = group;
  const [title, note] = groupText(group);
  const shown = runs.slice(0, RUNS_SHOWN);
  return (
    <li>
      <StatusIcon state={stuck ? 'warning' : 'queued'} />
      <div class="grow">
        <div class="row">
          <b class="grow">
            <InlineCodeText text={title} />
          </b>
          <span class="soft num">{groupedCount(count, 'module')}</span>
        </div>
        {note !== '' && (
          <span class="note">
            <InlineCodeText text={note} />
          </span>
        )}
        {shown.map((run) => (
          <div key={`${run.runId} ${run.modules[0]}`} class="queue-entry row">
            <RunLink run={run} query="?state=ready" />
            <span class="muted small grow clip">
              {nameList(run.titles ?? run.modules, run.count)}
            </span>
          </div>
        ))}
        {runsCount > shown.length ? (
          <div class="queue-entry muted">
            and {groupedCount(runsCount - shown.length, 'more run')}
          </div>
        ) : null}
      </div>
    </li>
  );
}

function WaitingRuns({ queue: { waitingRuns = [], waitingRunsCount = 0 } }: { queue: QueueJson }) {
  if (waitingRuns.length === 0) return null;
  return (
    <Card title="Waiting runs" count={waitingRunsCount}>
      <ul class="list roomy">
        {waitingRuns.map((run) => (
          <Waiting key={run.runId} run={run} />
        ))}
      </ul>
      <More count={waitingRunsCount - waitingRuns.length}>waiting</More>
    </Card>
  );
}

function Waiting({ run }: { run: WaitingRun }) {
  const isApproval = run.wait?.kind === 'approval';
  const query = run.wait ? `?module=${encodeURIComponent(run.wait.module)}` : '';
  return (
    <li>
      <StatusIcon
        state={isApproval ? 'approval' : run.wait?.kind === 'duration' ? 'delayed' : 'queued'}
      />
      <div class="grow">
        <RunLink run={run} query={query} />
        <span class="note">{waitingText(run, now.value)}</span>
      </div>
      {isApproval && (
        <Button class="small" to={`/runs/${run.shortId}`}>
          Review
        </Button>
      )}
    </li>
  );
}

function PausedRuns({ queue }: { queue: QueueJson }) {
  const { pausedRuns, pausedRunsCount } = queue;
  if (pausedRuns.length === 0) return null;
  return (
    <Card title="Paused runs" count={pausedRunsCount}>
      <ul class="list roomy" aria-label="Paused runs">
        {pausedRuns.map((run) => (
          <li key={run.runId}>
            <StatusIcon state="paused" />
            <div class="grow">
              <RunLink run={run} />
              <span class="note">
                Paused {ago(run.paused?.at ?? null, now.value)}
                {run.paused?.reason ? `: ${run.paused.reason}` : ''}
              </span>
            </div>
            <Button
              class="small"
              role="runner"
              done={`Resumed ${runTitle(run)}.`}
              onClick={() => write('runs/{run}:resume', { run: run.runId }).then(reloadAll)}
            >
              Resume
            </Button>
          </li>
        ))}
      </ul>
      <More count={pausedRunsCount - pausedRuns.length}>paused</More>
    </Card>
  );
}

function Limits({ queue: { limits, limitsCount } }: { queue: QueueJson }) {
  return (
    <Card title="Mutexes and limits">
      {limits.length === 0 ? (
        <p class="card-body muted">No module holds a mutex or a limit.</p>
      ) : (
        <ul class="list roomy" aria-label="Mutexes and limits">
          {limits.map((limit) => (
            <Limit key={limit.key} limit={limit} />
          ))}
        </ul>
      )}
      <More count={limitsCount - limits.length}>in use</More>
    </Card>
  );
}

function Limit({ limit: { key, max, held, holders } }: { limit: QueueJson['limits'][number] }) {
  return (
    <li>
      <Icon name="lock" class="muted" />
      <div class="grow">
        <div class="row">
          <b class="grow">{key}</b>
          {max > 1 ? (
            <Slots used={held} total={max} />
          ) : (
            <span class="tag">{max === 1 ? 'Mutex' : `${held} held`}</span>
          )}
        </div>
        {holders.map(({ runId, module, title, node, since, text }) =>
          runId === '' ? (
            <div key={`${runId} ${module} ${node}`} class="queue-entry muted">
              {text}
            </div>
          ) : (
            <div key={`${runId} ${module} ${node}`} class="queue-entry row">
              <Link class="link clip" to={`/runs/${runId}?module=${encodeURIComponent(module)}`}>
                {title ?? module}
              </Link>
              <span class="id num">{runId.split('-')[0]}</span>
              <span class="muted small push clip" title={text}>
                {node}
                {since && ` · ${roughDuration(now.value - Date.parse(since))}`}
              </span>
            </div>
          ),
        )}
        {held > holders.length ? (
          <div class="queue-entry muted">and {grouped(held - holders.length)} more</div>
        ) : null}
      </div>
    </li>
  );
}

function Priorities({ queue: { priorities } }: { queue: QueueJson }) {
  if (priorities.length < 2) return null;
  return (
    <Card title="Modules by priority">
      <table class="table dense">
        <thead>
          <tr>
            <th>Priority</th>
            <th class="num">Running</th>
            <th class="num">Queued</th>
            <th class="num">Pending</th>
          </tr>
        </thead>
        <tbody>
          {priorities.map(({ priority, claimed, ready, waiting }) => (
            <tr key={priority}>
              <td>{priority}</td>
              <td class="num">{grouped(claimed)}</td>
              <td class="num">{grouped(ready)}</td>
              <td class="num">{grouped(waiting)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Card>
  );
}
