/** The overview's list of problems, each with an action. A busy cluster is not a problem. */
import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { isNotice } from '../../core/lib/node-condition.ts';
import { groupedCount, isOrAre } from '../../core/text/count.ts';
import { roughDuration } from '../../core/text/duration.ts';
import { shortSize } from '../../core/text/size.ts';
import type { ActiveRunsJson } from '../../http/views/queue.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { nodes, now, status } from '../api/cluster.ts';
import { write, rebuild, rerun } from '../api/writes.tsx';
import { Button } from '../ui/button.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { ago, when } from '../ui/format.ts';
import { StatusIcon, type Status } from '../ui/icon.tsx';
import { Card } from '../ui/layout.tsx';
import { DAY_MS } from './figures.tsx';
import { causeOf, openFailures } from './run-facts.ts';
import { RunLink } from './run-link.tsx';
import type { AnswerOf } from '../api/api.ts';
import { useQuery } from '../api/use-query.ts';
import { neighbourText } from '../../core/text/neighbours.ts';
import { failingText } from '../../core/text/waits.ts';
import { ResumeButton, usePauses, useTasks, type TaskPause } from './task-pauses.tsx';

const SHOWN = 5;
const POLL_MS = 5000;
/** The leader examines every unfinished run, so a long queue is polled less often. */
const REST_FACTOR = 50;
/** A disk with less than this fraction free is reported, because modules may soon fail. */
const DISK_FREE_MIN = 0.05;
const DISMISSED_KEY = 'skein.dismissedFailures';
const DISMISSED_MAX = 200;

type Triggers = AnswerOf<'GET', 'triggers'>['triggers'];

interface Problem {
  readonly key: string;
  readonly state?: Status;
  readonly text: ComponentChildren;
  readonly actions: ComponentChildren;
}

/** The IDs of the failed runs that were dismissed in this browser. */
const dismissed = signal(storedDismissals());
const isExpanded = signal(false);

function storedDismissals(): readonly string[] {
  try {
    return localStorage.getItem(DISMISSED_KEY)?.split(' ') ?? [];
  } catch {
    return [];
  }
}

function dismiss(runId: string): void {
  dismissed.value = [...new Set([...storedDismissals(), ...dismissed.value, runId])].slice(
    -DISMISSED_MAX,
  );
  try {
    localStorage.setItem(DISMISSED_KEY, dismissed.value.join(' '));
  } catch {
    // Without storage, the dismissal lasts until the page is reloaded.
  }
}

export function NeedsAttention({
  runs,
  triggers,
}: {
  runs: readonly RunSummaryJson[];
  triggers: Triggers;
}) {
  const active = useQuery('queue/runs', {}, { everyMs: POLL_MS, restFactor: REST_FACTOR }).value;
  const ofSchedules = new Set(triggers.map(({ failing }) => failing?.runId));
  const problems = [
    ...pausedQueue(),
    ...usePauses(useTasks()?.tasks).map(pausedTask),
    ...triggerProblems(),
    ...conditions(),
    ...fullDisks(),
    ...blockedRuns(active),
    ...neighbours(),
    ...failingSchedules(triggers),
    ...failures(runs).filter(({ key }) => !ofSchedules.has(key)),
  ];
  if (problems.length === 0) return null;
  return (
    <Card
      title="Needs attention"
      count={problems.length}
      class="attention"
      actions={
        problems.length > SHOWN && (
          <Button class="small quiet" onClick={() => (isExpanded.value = !isExpanded.value)}>
            {isExpanded.value ? 'Show fewer' : 'Show all'}
          </Button>
        )
      }
    >
      <ul class="list" aria-label="Needs attention">
        {problems
          .slice(0, isExpanded.value ? undefined : SHOWN)
          .map(({ key, state = 'warning', text, actions }) => (
            <li key={key}>
              <StatusIcon state={state} />
              <p class="grow">{text}</p>
              <div class="actions">{actions}</div>
            </li>
          ))}
      </ul>
    </Card>
  );
}

function pausedQueue(): Problem[] {
  const paused = status.value?.queuePaused;
  if (!paused) return [];
  return [
    {
      key: 'queue',
      state: 'paused',
      text: `The queue is paused${paused.reason && `: ${paused.reason}`}. No new modules will start.`,
      actions: (
        <Button
          class="small"
          role="admin"
          done="Resumed the queue"
          onClick={() => write('queue:resume', {})}
        >
          Resume
        </Button>
      ),
    },
  ];
}

function pausedTask(pause: TaskPause): Problem {
  return {
    key: pause.title,
    state: 'paused',
    text: (
      <>
        {pause.title}. <span class="soft">{pause.text}</span>
      </>
    ),
    actions: <ResumeButton pause={pause} />,
  };
}

function triggerProblems(): Problem[] {
  return (status.value?.triggerProblems ?? []).map(({ trigger, code, message, since }) => ({
    key: `trigger ${trigger} ${code}`,
    text: (
      <>
        <b>{trigger}</b>: <InlineCodeText text={message} />{' '}
        <span class="muted small">since {when(since, now.value)}</span>
      </>
    ),
    actions: (
      <Button class="small" to={`/triggers?trigger=${encodeURIComponent(trigger)}`}>
        View trigger
      </Button>
    ),
  }));
}

function Drain({ nodeId, name }: { nodeId: string; name: string }) {
  return (
    <Button
      class="small"
      role="admin"
      done={`Draining ${name}`}
      confirm={{
        title: `Drain ${name}?`,
        text: 'It finishes its running modules and takes no new ones.',
        action: 'Drain',
      }}
      onClick={() => write('nodes/{node}:drain', { node: nodeId })}
    >
      Drain
    </Button>
  );
}

/** These leave the cluster healthy, but no option has asked for them. */
const SHOWN_NOTICES: ReadonlySet<string> = new Set(['older-state', 'bootstrap-failed']);

function conditions(): Problem[] {
  return (status.value?.troubles ?? [])
    .filter((condition) => !isNotice(condition) || SHOWN_NOTICES.has(condition.code))
    .map(({ nodeId, name, code, text, forMs }) => ({
      key: `${nodeId} ${code}`,
      text: (
        <>
          <b>{name}</b>: <InlineCodeText text={text} />{' '}
          <span class="muted small">for {roughDuration(forMs)}</span>
        </>
      ),
      actions: conditionActions(code, nodeId, name),
    }));
}

function conditionActions(code: string, nodeId: string, name: string): Problem['actions'] {
  if (code === 'bootstrap-failed') return <InlineCodeText text="Run `skein doctor` on its host" />;
  if (code === 'older-state') return <span class="muted small">Nothing to repair</span>;
  return <Drain nodeId={nodeId} name={name} />;
}

function fullDisks(): Problem[] {
  return nodes.value
    .filter(
      ({ state, diskFree = Infinity, diskTotal = 0 }) =>
        state !== 'dead' && diskFree < DISK_FREE_MIN * diskTotal,
    )
    .map(({ nodeId, name, diskFree = 0, self }) => ({
      key: `${nodeId} disk`,
      text: (
        <>
          The disk on <b>{name}</b> is nearly full ({shortSize(diskFree)} free).
        </>
      ),
      actions: self ? (
        <Button
          class="small"
          role="admin"
          done="Deleted the unused files"
          confirm={{
            title: `Delete unused files on ${name}?`,
            text: 'Files that retained runs use are kept.',
            action: 'Delete',
          }}
          onClick={() => write('blobs:gc', { body: {} })}
        >
          Delete unused files
        </Button>
      ) : (
        <Drain nodeId={nodeId} name={name} />
      ),
    }));
}

function blockedRuns(active: ActiveRunsJson | undefined): Problem[] {
  return (active?.waiting ?? [])
    .filter(({ blocked }) => blocked)
    .map(({ text, count, runs: [first] }) => ({
      key: text,
      text: (
        <>
          <RunLink run={first!} /> {count > 1 && `and ${groupedCount(count - 1, 'more run')} `}
          <span class="soft">
            {isOrAre(count)} blocked: <InlineCodeText text={text} />
          </span>
        </>
      ),
      actions: (
        <Button class="small" to="/machines">
          View nodes
        </Button>
      ),
    }));
}

function neighbours(): Problem[] {
  return (status.value?.neighbours ?? []).map(neighbourText).map(({ summary, advice }) => ({
    key: summary,
    text: <InlineCodeText text={`${summary}. ${advice}`} />,
    actions: (
      <Button class="small" to="/machines?add=yes">
        Add a node
      </Button>
    ),
  }));
}

function failingSchedules(triggers: Triggers): Problem[] {
  return triggers.flatMap(({ name, failing }): Problem | [] => {
    if (failing === undefined || dismissed.value.includes(failing.runId)) return [];
    return {
      key: failing.runId,
      state: 'failed',
      text: (
        <>
          <b>{name}</b>: {failingText(failing)}
        </>
      ),
      actions: (
        <>
          <Button class="small" to={`/runs/${failing.runId}`}>
            View run
          </Button>
          <Button class="small quiet" onClick={() => dismiss(failing.runId)}>
            Dismiss
          </Button>
        </>
      ),
    };
  });
}

function failures(runs: readonly RunSummaryJson[]): Problem[] {
  return openFailures(runs, dismissed.value)
    .filter(({ finishedAt }) => now.value - Date.parse(finishedAt!) < DAY_MS)
    .map((run) => ({
      key: run.runId,
      state: 'failed',
      text: (
        <>
          <RunLink run={run} /> <span class="soft">{causeOf(run)}</span>{' '}
          <span class="muted small num">{ago(run.finishedAt, now.value)}</span>
        </>
      ),
      actions: (
        <>
          <Button
            class="small"
            role="runner"
            onClick={() =>
              run.rebuildRef
                ? rebuild(run.trigger!.name, run.rebuildRef)
                : rerun(run.runId, { failedOnly: true })
            }
          >
            {run.rebuildRef ? 'Run latest commit' : 'Rerun failed'}
          </Button>
          <Button class="small quiet" onClick={() => dismiss(run.runId)}>
            Dismiss
          </Button>
        </>
      ),
    }));
}
