/** The page of a run that has expired. Only its summary is left. */
import type { ComponentChildren } from 'preact';
import { groupedCount } from '../../core/text/count.ts';
import { shortDuration } from '../../core/text/duration.ts';
import type { HistoryRunJson } from '../../features/history/http/views.ts';
import { now } from '../api/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { failureText } from '../overview/run-facts.ts';
import { DurationFact, OriginFacts, RunTitle } from '../run/run-header.tsx';
import { stateOf } from '../run/run-model.ts';
import { Badge, Fact, Params, stateOfRun } from '../ui/components.tsx';
import { when } from '../ui/format.ts';
import { statuses, StatusIcon } from '../ui/icon.tsx';
import { Banner, Card, Page } from '../ui/layout.tsx';
import { HistoryWarnings } from './history-table.tsx';
import { itemsText } from './module-grid.tsx';
import { userParams } from '../../core/text/generated-runs.ts';

/** @param children The content of the page if the ID does not name exactly one expired run. */
export function ExpiredRun({ id, children }: { id: string; children: ComponentChildren }) {
  const history = useQuery('history', { run: id.includes('-') ? id : `${id}-`, limit: 2 });
  const [run, other] = history.value?.runs ?? [];
  if (history.value === undefined && history.error === '') return <p aria-busy="true" />;
  if (run === undefined || other !== undefined || run.hasDetails)
    return (
      <Page>
        {children}
        <HistoryWarnings history={history} />
      </Page>
    );
  return (
    <Page class="run-page">
      <header class="run-head">
        <div class="page-head">
          <RunTitle run={run} />
          <Badge state={stateOfRun(run)} />
        </div>
        <dl class="facts">
          <OriginFacts run={run} />
          <Fact name="File">{run.file !== undefined && <bdi class="clip">{run.file}</bdi>}</Fact>
          {Object.keys(userParams(run)).length > 0 && (
            <Fact name="Parameters" class="wide">
              <Params params={run.params} />
              {run.paramsOmitted > 0 && <span class="muted">and {run.paramsOmitted} more</span>}
            </Fact>
          )}
          <Fact name="Submitted">
            <time title={run.submittedAt ?? ''}>{when(run.submittedAt, now.value)}</time>
          </Fact>
          <DurationFact run={run} />
        </dl>
      </header>
      <Banner state="info" title="This run has expired">
        Its logs and artifacts were deleted, and this summary remains.
      </Banner>
      {run.phase === 'failed' && (
        <Banner state="failed" title="Cause of failure">
          {run.failure ? failureText(run.failure) : run.reason}
        </Banner>
      )}
      <Modules run={run} />
    </Page>
  );
}

function Modules({ run: { moduleList, modulesOmitted } }: { run: HistoryRunJson }) {
  return (
    <Card title="Modules" count={moduleList.length + modulesOmitted}>
      <ul class="list" aria-label="Modules">
        {moduleList.map((module) => {
          const { name, phase, durationMs } = module;
          const state = phase === 'cached' ? phase : stateOf(phase);
          return (
            <li key={name}>
              <StatusIcon state={state} label="" />
              <b class="clip" dir="auto">
                {name}
              </b>
              <span class="muted clip grow">{itemsText(module) || statuses[state][2]}</span>
              <span class="muted num">{durationMs > 0 && shortDuration(durationMs)}</span>
            </li>
          );
        })}
      </ul>
      {modulesOmitted > 0 && (
        <p class="card-foot">and {groupedCount(modulesOmitted, 'more module')}</p>
      )}
    </Card>
  );
}
