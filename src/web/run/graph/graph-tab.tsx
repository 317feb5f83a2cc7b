/** The Graph tab of a run: what needs an answer, the graph, failures, the queue and summaries. */
import { groupedCount } from '../../../core/text/count.ts';
import { InlineCodeText } from '../../ui/components.tsx';
import { Icon, statuses, StatusIcon } from '../../ui/icon.tsx';
import { Banner } from '../../ui/layout.tsx';
import { lazy } from '../../ui/lazy.tsx';
import type { TabProps } from '../run-model.ts';
import { changes } from '../run-store.ts';
import { Graph } from './graph.tsx';
import { QueuedModules } from './queued-modules.tsx';
import { now } from '../../api/cluster.ts';
import { withLocalTimes } from '../../ui/format.ts';

const FailuresPart = lazy(() => import('./failures.tsx'));
const SummariesPart = lazy(() => import('./summaries.tsx'));
const WaitsPart = lazy(() => import('./waits.tsx'));

export function GraphTab({ model, table: { run, cleansUp, summaries }, chosen }: TabProps) {
  // Subscribe to changes explicitly, because the model is mutated in place.
  void changes.value;
  const { failed, ready } = model.counts;
  const isLive = run.finishedAt === null;
  const hasWaits = model.openWaits.length > 0;
  // The cards for waits and failures say more than the run's reason.
  const isExplained = hasWaits || (run.phase === 'failed' && model.failures.size > 0);
  const status = run.phase === 'running' ? 'info' : run.phase;
  return (
    <>
      {cleansUp && isLive ? (
        <Banner state="info" title="Cleaning up">
          This run was cancelled. It ends when its cleanup modules have finished.
        </Banner>
      ) : run.reason === '' || run.reason === run.phase || isExplained ? null : (
        <Banner state={status} title={statuses[status][2]}>
          <InlineCodeText text={isLive ? withLocalTimes(run.reason, now.peek()) : run.reason} />
        </Banner>
      )}
      {hasWaits ? <WaitsPart>{({ Waits }) => <Waits model={model} run={run} />}</WaitsPart> : null}
      {model.failures.size === 0 ? null : (
        <button
          type="button"
          class="banner bad jump"
          onClick={() => document.querySelector('.failure')?.scrollIntoView()}
        >
          <StatusIcon state="failed" label="" />
          <span class="clip">
            <b class="toned">{groupedCount(failed, 'module')} failed.</b> Jump to the log
          </span>
          <Icon name="down" />
        </button>
      )}
      <Graph model={model} chosen={chosen} />
      {model.failures.size === 0 ? null : (
        <FailuresPart>{({ Failures }) => <Failures model={model} />}</FailuresPart>
      )}
      {isLive && ready > 0 ? <QueuedModules model={model} /> : null}
      {summaries === undefined ? null : (
        <SummariesPart>
          {({ Summaries }) => <Summaries model={model} summaries={summaries} />}
        </SummariesPart>
      )}
    </>
  );
}
