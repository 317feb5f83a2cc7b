/** The history and the configuration of the selected trigger. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { formatDuration, roughDuration, shortDuration } from '../../core/text/duration.ts';
import { queueLines, repositoryFacts } from '../../core/text/repository.ts';
import type {
  OccasionJson,
  TriggerJson,
  TriggerSummaryJson,
} from '../../features/triggers/http/trigger-views.ts';
import { now } from '../api/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { pipelinePath } from '../pages.ts';
import { query, setQuery } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText, Link, Params } from '../ui/components.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { when, zoneSuffix } from '../ui/format.ts';
import { dayAndTime } from '../ui/day-and-time.ts';
import { Icon, statuses } from '../ui/icon.tsx';
import { Banner, Card, Empty } from '../ui/layout.tsx';
import { triggerParam, settingsOf, useHistory, type Outcome } from './history.tsx';
import { paramTexts } from './param-texts.ts';
import type { TriggerKind } from './trigger-kinds.tsx';
import { sentence, TriggerProblems } from './trigger-problems.tsx';
import { PauseBanners } from '../overview/task-pauses.tsx';

const PIPELINE_REFRESH_MS = 60_000;
const filters = { '': 'All', skipped: 'Skipped', failed: 'Failed' };
const overlaps = {
  skip: 'Skip the next run',
  queue: 'Queue the next run',
  replace: 'Cancel the earlier run',
  allow: 'Start another run',
};

export function TriggerDetails({
  kind,
  trigger,
}: {
  kind: TriggerKind;
  trigger: TriggerSummaryJson;
}) {
  const { detail, outcomes, error } = useHistory(trigger);
  const filter = query('outcome');
  const shown = outcomes?.filter(({ state }) => filter === '' || state === filter);
  const buttons = Object.entries(filters).map(([id, label]) => (
    <button
      key={id}
      type="button"
      aria-pressed={id === filter}
      onClick={() => setQuery({ outcome: id })}
    >
      {label}
    </button>
  ));
  return (
    <>
      <TriggerProblems trigger={trigger} />
      {detail?.isTask && <PauseBanners pipeline={detail.pipeline} />}
      {trigger.repository?.warnings.map((warning) => (
        <Banner key={warning} state="warning" title={`Warning about ${trigger.name}`}>
          <InlineCodeText text={warning} />
        </Banner>
      ))}
      <div class="columns trigger-details">
        <Card
          title={trigger.name}
          note="History"
          actions={
            <>
              {detail && (
                <Link class="link" to={pipelineLink(detail)}>
                  All runs
                </Link>
              )}
              <div class="segmented small">{buttons}</div>
            </>
          }
        >
          {shown === undefined ? (
            <Empty title={error === '' ? 'Loading…' : 'The history could not be loaded'}>
              {error}
            </Empty>
          ) : shown.length === 0 ? (
            <Empty
              icon="clock"
              title={filter === '' ? 'No runs yet' : `No recent ${filter} runs`}
            />
          ) : (
            <HistoryTable outcomes={shown} />
          )}
        </Card>
        {detail && <Configuration kind={kind} trigger={detail} />}
      </div>
    </>
  );
}

function pipelineLink({ name, pipeline }: TriggerJson): string {
  return `${pipelinePath(pipeline)}${name === pipeline ? '' : `?trigger=${encodeURIComponent(name)}`}`;
}

function causeOf({ kind, id, subject, rerunOf }: OccasionJson): string {
  if (rerunOf) return `rerun of ${rerunOf.split('-')[0]}`;
  if (subject) return kind === 'schedule' || kind === 'manual' ? `${kind}, ${subject}` : subject;
  // The ID of a file's occasion is its path and a digest.
  if (kind === 'files') return id.replace(/#[0-9a-f]{16}$/, '');
  return kind === 'manual' ? 'by hand' : '';
}

function HistoryTable({ outcomes }: { outcomes: readonly Outcome[] }) {
  return (
    <table class="table dense occasions">
      <thead>
        <tr>
          <th>Time</th>
          <th>Outcome</th>
          <th>Run</th>
          <th>Details</th>
        </tr>
      </thead>
      <tbody>
        {outcomes.map(({ occasion, state, tone, word, detail }) => (
          <tr key={`${occasion.kind} ${occasion.id} ${occasion.outcome}`}>
            <td>
              {occasion.since ? `${dayAndTime(occasion.since, now.value)} to ` : ''}
              {dayAndTime(occasion.time, now.value)}{' '}
              <bdi class={occasion.subject ? 'sub' : 'muted'}>{causeOf(occasion)}</bdi>
            </td>
            <td>
              <span class="row">
                <Icon name={statuses[state][0]} class={`state ${tone}`} />
                {word}
              </span>
            </td>
            <td>
              {occasion.runId === undefined ? (
                <span class="muted">–</span>
              ) : (
                <Link class="link" to={`/runs/${occasion.runId}`}>
                  {occasion.runId.split('-')[0]}
                </Link>
              )}
            </td>
            <td class={state === 'succeeded' ? 'muted' : ''}>
              <InlineCodeText text={sentence(detail)} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function factsOf(trigger: TriggerJson): (readonly [string, ComponentChildren])[] {
  const { schedule, overlap, catchUpMs, expectMs, webhook, files, repository } =
    settingsOf(trigger);
  const { paused, next, name, updatedBy } = trigger;
  const params = paramTexts(trigger);
  const isScheduled = schedule.length > 0;
  const usual = isScheduled ? 'skip' : 'allow';
  return [
    ...(repository ? repositoryFacts(repository) : []),
    ['Queued', trigger.repository && queueLines(trigger.repository).join(', ')],
    ['Parameters', Object.keys(params).length > 0 && <Params params={params} />],
    ['Paused by', paused && `${paused.by}${paused.reason && `: ${paused.reason}`}`],
    schedule.length > 1
      ? ['Schedules', schedule.map(({ cron, timezone }) => `${cron} (${timezone})`).join(', ')]
      : ['Time zone', schedule[0]?.timezone],
    [
      'Address',
      (webhook ?? repository?.webhookSecret) && <code>{`${location.origin}/hooks/${name}`}</code>,
    ],
    ['Secret', webhook && <code>{webhook.secret}</code>],
    ['Branches', webhook?.branches.join(', ')],
    ['Tags', webhook?.tags.join(', ')],
    ['A file is complete', files && `After ${shortDuration(files.settledMs)} without changes`],
    ['If still running', !repository && overlaps[overlap === 'default' ? usual : overlap]],
    ['If missed', isScheduled && `Catch up within ${roughDuration(catchUpMs)}`],
    ['Must succeed', expectMs ? `Every ${formatDuration(expectMs)}` : ''],
    ['Last success', when(trigger.lastSuccessAt ?? null, now.value)],
    [
      'Next three',
      next
        .slice(0, 3)
        .map(
          (at) =>
            when(at, now.value) +
            zoneSuffix(
              at,
              schedule.map(({ timezone }) => timezone),
            ),
        )
        .join(', '),
    ],
    ['Updated by', updatedBy],
  ];
}

function Configuration({ kind, trigger }: { kind: TriggerKind; trigger: TriggerJson }) {
  const isOpen = useSignal(false);
  const { name, id, sameName, file, pipeline } = trigger;
  const key = encodeURIComponent(sameName.length === 0 ? name : id);
  const hasPipeline = trigger.on.repository === undefined;
  const edit = (
    <Button class="small" role="runner" to={`/triggers?tab=${kind.id}&edit=${key}`}>
      Edit
    </Button>
  );
  return (
    <Card title="Configuration" actions={hasPipeline ? edit : undefined}>
      <ul class="list configuration">
        {hasPipeline && (
          <li>
            <span class="muted">Pipeline</span>
            <button type="button" class="link" onClick={() => (isOpen.value = true)}>
              {file ?? pipeline}
            </button>
          </li>
        )}
        {factsOf(trigger).map(([label, value]) =>
          value ? (
            <li key={label}>
              <span class="muted">{label}</span>
              <span>{value}</span>
            </li>
          ) : null,
        )}
      </ul>
      {isOpen.value ? (
        <PipelineText trigger={trigger} onClose={() => (isOpen.value = false)} />
      ) : null}
    </Card>
  );
}

function PipelineText({ trigger, onClose }: { trigger: TriggerJson; onClose: () => void }) {
  const { value, error } = useQuery('triggers/{trigger}/pipeline', triggerParam(trigger), {
    everyMs: PIPELINE_REFRESH_MS,
    version: trigger.version,
  });
  return (
    <Dialog title={trigger.pipeline} class="pipeline-text" onClose={onClose}>
      <pre class="snippet">
        {value
          ? (value.authored?.text ?? value.text ?? 'The text of this pipeline was not stored.')
          : error || 'Loading…'}
      </pre>
      <div class="actions">
        <Button onClick={onClose}>Close</Button>
      </div>
    </Dialog>
  );
}
