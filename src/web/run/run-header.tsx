/** The header of a run's page: its name, status, actions and facts. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { grouped, groupedCount } from '../../core/text/count.ts';
import { roughDuration, shortDuration } from '../../core/text/duration.ts';
import { pullRequestText } from '../../core/text/repository.ts';
import { shortSize } from '../../core/text/size.ts';
import type { RunSummaryJson, RunTableJson } from '../../http/views/runs.ts';
import { now, status } from '../api/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { durationText, queuedMs, type RunTimes } from '../overview/run-facts.ts';
import { pipelinePath } from '../pages.ts';
import { Badge, Bar, Fact, Link, Params, Crumb, stateOfRun } from '../ui/components.tsx';
import { clock, when } from '../ui/format.ts';
import { Icon, type IconName, type Status } from '../ui/icon.tsx';
import { RunActions } from './run-actions.tsx';
import type { RunModel } from './run-model.ts';
import { shownParams } from './run-params.ts';
import { changes, hasLiveTimes, lacksLeader } from './run-store.ts';
import { runTitle } from '../../core/text/run-title.ts';
import { useWaits } from '../api/use-waits.ts';
import type { WaitingGroupJson } from '../../http/views/queue.ts';
import { nameList } from '../nodes/node-status.ts';
import { PauseBanners } from '../overview/task-pauses.tsx';
import { Banner } from '../ui/layout.tsx';

const PARAMS_SHOWN = 4;
const ESTIMATE_EVERY_MS = 3000;
/** A shorter wait in the queue is not mentioned. */
const QUEUED_MS_MIN = 1000;

export function RunHeader({
  model,
  table,
  children,
}: {
  model: RunModel;
  table: RunTableJson;
  children: ComponentChildren;
}) {
  // Subscribe to changes explicitly, because the model is mutated in place.
  void changes.value;
  const { run, artifacts, cleansUp = false } = table;
  const params = shownParams(table);
  const { counts, size } = model;
  const { finishedAt, submittedAt } = run;
  const isAsking = model.openWaits.some(({ kind }) => kind === 'approval');
  const wait = useWaits([{ ...run, modules: { claimed: counts.running } }]).get(run.runId);
  const state = wait?.blocked === true ? 'blocked' : liveState(run, counts.running, wait);
  const isStalled = wait?.code === 'no-leader';
  useLayoutEffect(() => {
    lacksLeader.value = isStalled;
    return () => void (lacksLeader.value = false);
  }, [isStalled]);
  const hasTimer = hasLiveTimes.value && state !== 'delayed' && state !== 'blocked';
  const finished = counts.done + counts.failed + counts.cancelled + counts.skipped;
  const isToday = when(submittedAt, now.value) === clock(submittedAt);
  const tookMs = now.value - model.submittedAt;
  return (
    <header class="run-head">
      <div class="page-head">
        <RunTitle run={run} />
        <Badge state={run.paused === null ? (isAsking ? 'approval' : state) : 'paused'} />
        <RunActions run={run} cleansUp={cleansUp} />
      </div>
      <dl class="facts">
        <OriginFacts run={run} />
        {Object.keys(params).length === 0 ? null : (
          <Fact name="Parameters" class="wide">
            <Params params={params} max={PARAMS_SHOWN} />
          </Fact>
        )}
        <Fact name="Submitted">
          {isToday ? `Today ${clock(submittedAt, true)}` : when(submittedAt, now.value)}
        </Fact>
        {finishedAt === null ? (
          <>
            <Fact name="Elapsed">
              {hasTimer && shortDuration(Math.max(1, Math.floor(tookMs / 1000)) * 1000)}
            </Fact>
            {run.phase === 'running' && hasTimer && !isAsking ? <Estimate run={run.runId} /> : null}
            <Fact name="Progress">
              <Bar class="short" counts={counts} />
              {grouped(finished)} of {grouped(size)} done
            </Fact>
          </>
        ) : (
          <DurationFact run={run} />
        )}
        {finishedAt === null || artifacts.count === 0 ? null : (
          <Fact name="Artifacts" class="desktop-only">
            <Icon name="box" />
            <Link class="link" to={`/runs/${run.runId}?tab=artifacts`}>
              {groupedCount(artifacts.count, 'file')}
            </Link>
            <span class="muted">{shortSize(artifacts.size)}</span>
          </Fact>
        )}
        {run.kept && (
          <Fact name="Kept">
            <Icon name="lock" />
            <bdi class="clip" title={run.kept.reason}>
              {run.kept.reason || `Since ${when(run.kept.at, now.value)}`}
            </bdi>
          </Fact>
        )}
        {run.rerunOf === '' ? null : (
          <Fact name="Rerun of">
            <Link class="link" to={`/runs/${run.rerunOf}`}>
              {run.rerunOf.split('-')[0]}
            </Link>
          </Fact>
        )}
      </dl>
      {isStalled && <StalledBanner />}
      {run.state !== undefined && finishedAt === null && <PauseBanners pipeline={run.name} />}
      {children}
    </header>
  );
}

/** The table of a run is not fetched for every event, so the state of a job may have changed. */
function liveState(
  run: RunSummaryJson,
  running: number,
  wait: WaitingGroupJson | undefined,
): Status {
  if (run.finishedAt !== null || run.state === undefined) return stateOfRun(run);
  return running > 0
    ? 'executing'
    : stateOfRun(wait?.runs.find(({ runId }) => runId === run.runId) ?? run);
}

function StalledBanner() {
  const missing = status.value?.health.offline.map(({ name }) => name) ?? [];
  return (
    <Banner state="blocked" title="This run cannot advance">
      It waits for a majority of the nodes
      {missing.length > 0 && `, and ${nameList(missing)} cannot be reached`}. Its modules are shown
      as they were last known.
    </Banner>
  );
}

export function RunTitle({ run }: { run: Pick<RunSummaryJson, 'name' | 'command' | 'shortId'> }) {
  return (
    <>
      <Crumb to="/runs">Runs</Crumb>
      <h1>
        <Link class="pipeline-link" to={pipelinePath(run.name)}>
          <bdi title={run.command}>{runTitle(run)}</bdi>
        </Link>{' '}
        <span class="id">{run.shortId}</span>
      </h1>
    </>
  );
}

type Origin = Pick<RunSummaryJson, 'trigger' | 'startedBy' | 'git'>;

export function OriginFacts({ run }: { run: Origin }) {
  const { git } = run;
  return (
    <>
      <Trigger run={run} />
      {git?.pullRequest && (
        <Fact name="Pull request">
          <bdi class="clip">{pullRequestText(git.pullRequest)}</bdi>
        </Fact>
      )}
      {git === undefined ? null : (
        <Fact name="Commit">
          <Icon name="commit" />
          <code title={git.commit}>{git.commit.slice(0, 7)}</code>
          <bdi class="clip">{git.message ?? (git.tag || git.branch)}</bdi>
          {git.dirty ? <span class="tag">modified</span> : null}
        </Fact>
      )}
    </>
  );
}

const triggerKinds: Readonly<Record<string, readonly [IconName, string] | undefined>> = {
  schedule: ['calendar', 'Schedule'],
  webhook: ['hook', 'Webhook'],
  files: ['folder', 'Watched directory'],
  manual: ['terminal', 'Manual'],
  push: ['commit', 'Push'],
  tag: ['commit', 'Tag'],
  'pull-request': ['commit', 'Pull request'],
};

function Trigger({ run: { trigger, startedBy, git } }: { run: Origin }) {
  if (trigger === undefined && startedBy === undefined) return null;
  const [icon, word] =
    trigger === undefined
      ? (['terminal', 'Manual'] as const)
      : (triggerKinds[git?.event ?? trigger.kind] ?? ['hook', 'Trigger']);
  return (
    <Fact name="Trigger">
      <Icon name={icon} />
      {word} <bdi class="muted clip">{trigger?.name ?? startedBy}</bdi>
    </Fact>
  );
}

function Estimate({ run }: { run: string }) {
  const leftMs =
    useQuery('runs/{run}/progress', { run }, { everyMs: ESTIMATE_EVERY_MS }).value?.etaMs ?? 0;
  if (leftMs < 1000) return null;
  return (
    <Fact name="Estimated finish">
      {when(now.peek() + leftMs, now.peek())}{' '}
      <span class="muted clip">in about {roughDuration(leftMs)}</span>
    </Fact>
  );
}

/** Shows how long a finished run took, and how long it waited before that. */
export function DurationFact({ run }: { run: RunTimes }) {
  const waitedMs = queuedMs(run);
  return (
    <Fact name="Duration">
      {durationText(run, 0)}
      {waitedMs >= QUEUED_MS_MIN && (
        <span class="muted">after {shortDuration(waitedMs)} in the queue</span>
      )}
    </Fact>
  );
}
