/** The table of triggers, with the controls to pause and run each one. */
import { useSignal } from '@preact/signals';
import { grouped, groupedCount } from '../../core/text/count.ts';
import { roughDuration } from '../../core/text/duration.ts';
import type {
  TriggerJson,
  TriggerSummaryJson,
} from '../../features/triggers/http/trigger-views.ts';
import { ApiError, errorText } from '../api/api.ts';
import { now } from '../api/cluster.ts';
import { reloadAll } from '../api/use-query.ts';
import { whyNot } from '../api/viewer.ts';
import { write, change } from '../api/writes.tsx';
import { isUnmodifiedClick, query, setQuery } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { when, zoneSuffix } from '../ui/format.ts';
import { dayAndTime } from '../ui/day-and-time.ts';
import { Icon, statuses, StatusIcon } from '../ui/icon.tsx';
import { toast } from '../ui/toasts.tsx';
import { cronText } from './cron-text.ts';
import { outcomeOf, triggerParam, settingsOf, useHistory, type Outcome } from './history.tsx';
import { paramTexts } from './param-texts.ts';
import type { TriggerKind } from './trigger-kinds.tsx';
import { capitalized } from '../../core/text/phrase.ts';
import type { TaskCountsJson } from '../../http/views/queue.ts';
import { pausesOf, useTasks } from '../overview/task-pauses.tsx';
import { JobDialog } from './job-dialog.tsx';

const BARS = 16;

export function TriggerTable({
  kind,
  triggers,
  selected,
}: {
  kind: TriggerKind;
  triggers: readonly TriggerSummaryJson[];
  selected: TriggerSummaryJson | undefined;
}) {
  const tasks = useTasks()?.tasks;
  return (
    <table class="table triggers">
      <thead>
        <tr>
          <th class="narrow">
            <span class="hidden-label">Enabled</span>
          </th>
          <th>Name</th>
          <th>{kind.columns[0]}</th>
          <th>{kind.columns[1]}</th>
          <th>Last run</th>
          <th class="wide-only">Last {BARS}</th>
          <th class="narrow">
            <span class="hidden-label">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {triggers.map((trigger) => (
          <Row
            key={trigger.id}
            kind={kind}
            trigger={trigger}
            task={tasks?.find(({ name }) => name === trigger.name)}
            isSelected={trigger === selected}
          />
        ))}
      </tbody>
    </table>
  );
}

interface CellProps {
  readonly kind: TriggerKind;
  readonly trigger: TriggerSummaryJson;
}

function Row({
  kind,
  trigger,
  task,
  isSelected,
}: CellProps & { task: TaskCountsJson | undefined; isSelected: boolean }) {
  const { detail, outcomes: all } = useHistory(trigger);
  // The user chose to skip these times, and the row already says that the trigger is paused.
  const outcomes = all?.filter(({ occasion }) => occasion.outcome !== 'paused');
  const { name, id, sameName, lastRun } = trigger;
  const key = sameName.length === 0 ? name : id;
  const params = Object.entries(paramTexts(detail)).map((pair) => pair.join('='));
  const { files } = settingsOf(trigger);
  const lacksFile = files !== undefined && detail !== undefined && !detail.params[files.param];
  const select = (event: MouseEvent): void => {
    if (!isUnmodifiedClick(event) || (event.target as Element).closest('button, dialog')) return;
    event.preventDefault();
    setQuery({ trigger: key });
    const details = document.querySelector('.trigger-details .card-head');
    details?.scrollIntoView({ block: 'nearest' });
  };
  return (
    <tr class={isSelected ? 'selected' : ''} onClick={select}>
      <td class="narrow">
        <PauseSwitch trigger={trigger} task={task} />
      </td>
      <td>
        <a href={`?tab=${kind.id}&trigger=${encodeURIComponent(key)}`} aria-current={isSelected}>
          <b>{name}</b>
        </a>
        <span class="sub clip">{params.join(' ')}</span>
        {trigger.problems?.[0] && (
          <span class="row small toned warn" title={trigger.problems[0].message}>
            <StatusIcon state="warning" label="" />
            Needs attention
          </span>
        )}
      </td>
      <td>
        <Cause kind={kind} trigger={trigger} />
      </td>
      <td>
        {task ? (
          <TaskState task={task} trigger={trigger} />
        ) : (
          <Next kind={kind} trigger={trigger} />
        )}
      </td>
      <td>{outcomes && <Last outcome={outcomes[0] ?? (lastRun && outcomeOf(lastRun))} />}</td>
      <td class="wide-only">{outcomes && <Bars outcomes={outcomes.slice(0, BARS)} />}</td>
      <td class="narrow">
        <Actions trigger={trigger} detail={detail} lacksFile={lacksFile} />
      </td>
    </tr>
  );
}

/** A task that nothing starts by itself has only its jobs to pause. */
function PauseSwitch({
  trigger,
  task,
}: {
  trigger: TriggerSummaryJson;
  task: TaskCountsJson | undefined;
}) {
  const { name, paused } = trigger;
  const { schedule, webhook, files } = settingsOf(trigger);
  const isForJobs = task && paused === null && schedule.length === 0 && !webhook && !files;
  const isOn = (isForJobs ? task.paused : paused) === null;
  const subject = task ? `the ${isForJobs ? 'jobs' : 'schedule'} of ${name}` : name;
  const refusal = whyNot(isForJobs ? 'admin' : 'runner');
  const toggle = (): void => {
    const verb = isOn ? 'pause' : 'resume';
    const note =
      isOn && task?.paused === null && !isForJobs ? '. Jobs that you send still run.' : '';
    const sent = isForJobs
      ? write(`queue/tasks/{task}:${verb}`, { task: name })
      : write(`triggers/{trigger}:${verb}`, triggerParam(trigger));
    void sent
      .then(
        () => toast(`${isOn ? 'Paused' : 'Resumed'} ${subject}${note}`),
        (error: unknown) => toast(errorText(error), 'failed'),
      )
      .finally(reloadAll);
  };
  return (
    <button
      type="button"
      class="switch"
      role="switch"
      aria-checked={isOn}
      aria-label={`${subject} enabled`}
      disabled={refusal !== ''}
      title={refusal || `${isOn ? 'Pause' : 'Resume'} ${subject}`}
      onClick={toggle}
    />
  );
}

/** Shows the pauses of a task, and counts its jobs as the Queue page does. */
function TaskState({ task, trigger }: { task: TaskCountsJson; trigger: TriggerSummaryJson }) {
  const counts = (['executing', 'ready', 'delayed', 'failed'] as const)
    .filter((state) => task[state] > 0)
    .map((state) => `${grouped(task[state])} ${state}`);
  const [next] = trigger.next;
  return (
    <>
      {pausesOf(task, trigger).map(({ kind, text }) => (
        <span key={kind} class="row toned warn" title={text}>
          <StatusIcon state="paused" label="" />
          {capitalized(kind)} paused
        </span>
      ))}
      {next !== undefined && <NextTime trigger={trigger} next={next} />}
      <span class="sub">{counts.join(' · ') || 'No waiting jobs'}</span>
    </>
  );
}

function NextTime({ trigger, next }: { trigger: TriggerSummaryJson; next: string }) {
  const zones = settingsOf(trigger).schedule.map(({ timezone }) => timezone);
  return (
    <>
      <span class="next-run">
        {dayAndTime(next, now.value)}
        {zoneSuffix(next, zones)}
      </span>
      <span class="sub">in {roughDuration(Date.parse(next) - now.value)}</span>
    </>
  );
}

function Cause({ kind, trigger }: CellProps) {
  const { schedule, webhook, files, jobs, repository } = settingsOf(trigger);
  if (kind.id === 'repositories')
    return (
      <>
        <code title={repository!.url}>{repository!.forge?.project ?? repository!.url}</code>
        <span class="sub">{repository!.file}</span>
      </>
    );
  if (kind.id === 'webhooks')
    return (
      <>
        <code>/hooks/{trigger.name}</code>
        <span class="sub">{[webhook!.provider, ...webhook!.events].join(' · ')}</span>
      </>
    );
  if (kind.id === 'folders')
    return (
      <>
        <code>{files!.path}</code>
        <span class="sub">{files!.glob.join(' ')}</span>
      </>
    );
  if (kind.id === 'other') return <>{jobs?.length ? `Jobs: ${jobs.join(', ')}` : 'Only by hand'}</>;
  const { cron, timezone } = schedule[0]!;
  return (
    <>
      {cronText(cron) ?? 'Custom schedule'}
      {schedule.length > 1 ? <span class="muted"> and {schedule.length - 1} more</span> : null}
      <span class="sub">
        <code>{cron}</code> · {timezone}
      </span>
    </>
  );
}

function Next({ kind, trigger }: CellProps) {
  const { paused, next, watch, repository, liveRuns, liveRunsCount = liveRuns.length } = trigger;
  if (paused !== null)
    return (
      <>
        Paused<span class="sub">Since {when(paused.at, now.value)}</span>
      </>
    );
  if (kind.id === 'schedules' && next[0] !== undefined)
    return <NextTime trigger={trigger} next={next[0]} />;
  if (kind.id === 'folders' && watch !== undefined)
    return (
      <>
        {watch.watchers.length === 0 ? 'Not watched' : `Watched by ${watch.watchers.join(', ')}`}
        <span class={watch.problems.length === 0 ? 'sub' : 'sub clip toned warn'}>
          {watch.problems[0] ?? `${groupedCount(watch.seen, 'file')} seen`}
        </span>
      </>
    );
  if (repository?.pollProblem)
    return (
      <>
        Polling fails
        <span class="sub clip toned warn" title={repository.pollProblem}>
          {repository.pollProblem}
        </span>
      </>
    );
  return <>{liveRunsCount === 0 ? 'Ready' : `${groupedCount(liveRunsCount, 'run')} in progress`}</>;
}

function Last({ outcome }: { outcome: Outcome | undefined }) {
  if (outcome === undefined) return <span class="muted">No runs yet</span>;
  const { occasion, state, tone, word, detail } = outcome;
  const text = detail === '' ? word : `${word}${state === 'succeeded' ? ' in' : ':'} ${detail}`;
  return (
    <span class="row">
      <Icon name={statuses[state][0]} class={`state ${tone}`} />
      <span class="grow">
        {dayAndTime(occasion.time, now.value)}
        <span
          class={`sub clip ${tone === 'bad' || tone === 'warn' ? `toned ${tone}` : ''}`}
          title={text}
        >
          {text}
        </span>
      </span>
    </span>
  );
}

/** Draws one bar for each outcome, oldest first. Failures are taller, and skips are hollow. */
function Bars({ outcomes }: { outcomes: readonly Outcome[] }) {
  const counts = [...Map.groupBy(outcomes, ({ word }) => word.toLowerCase())];
  const label = counts.map(([word, all]) => `${all.length} ${word}`).join(', ') || 'No runs';
  return (
    <svg class="history" width={BARS * 8} height="18" role="img" aria-label={label}>
      {Array.from({ length: BARS }, (_, age) => {
        const tone = outcomes[age]?.tone ?? 'unused';
        const height = { bad: 18, warn: 5, unused: 2, ok: 12, run: 12, ask: 12, idle: 8 }[tone];
        return (
          <rect
            key={age}
            class={tone}
            x={(BARS - 1 - age) * 8 + 1}
            y={17.5 - height}
            width="6"
            height={height}
            rx="1.5"
          />
        );
      })}
    </svg>
  );
}

function Actions(props: {
  trigger: TriggerSummaryJson;
  detail: TriggerJson | undefined;
  lacksFile: boolean;
}) {
  const { trigger, detail, lacksFile } = props;
  const { name } = trigger;
  const isAsking = useSignal(false);
  const run = async (): Promise<void> => {
    if (detail?.isTask) return void (isAsking.value = true);
    try {
      const { runId } = await write('triggers/{trigger}:run', triggerParam(trigger));
      toast(`Started run ${runId.split('-')[0]} of ${name}`);
    } catch (error) {
      // A skipped run is no failure, and the node's general hint does not apply to it.
      if (!(error instanceof ApiError) || error.status !== 409) throw error;
      toast(error.message.replace(/^trigger /, ''), 'warning');
    } finally {
      reloadAll();
    }
  };
  const remove = async (): Promise<void> => {
    const { warning } = await change('DELETE', 'triggers/{trigger}', triggerParam(trigger));
    if (warning) toast(warning.message, 'warning');
    if ([name, trigger.id].includes(query('trigger'))) setQuery({ trigger: '' });
  };
  return (
    <span class="row">
      <Button
        class="small"
        role="runner"
        right={{ to: 'start', trigger: name }}
        label={`Run now: ${name}`}
        disabled={lacksFile || detail === undefined}
        {...(lacksFile && { title: 'To start a run, put a file in the directory.' })}
        onClick={run}
      >
        Run now
      </Button>
      <Button
        class="small square quiet danger"
        icon="trash"
        role="runner"
        label={`Remove ${name}`}
        confirm={{
          title: `Remove ${name}?`,
          text: 'It starts no more runs, and its history is deleted. Runs in progress continue.',
          action: 'Remove trigger',
        }}
        done={`Removed ${name}`}
        onClick={remove}
      />
      {isAsking.value && <JobDialog trigger={detail!} onClose={() => (isAsking.value = false)} />}
    </span>
  );
}
