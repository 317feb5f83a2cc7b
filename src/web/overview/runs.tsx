/** The Runs page: a table of all runs, with filters that are kept in the URL. */
import { useSignal } from '@preact/signals';
import { grouped, groupedCount } from '../../core/text/count.ts';
import type { RunListJson } from '../../http/views/run-lists.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { nodeNow, nonEmpty, type Fields } from '../api/api.ts';
import { useWaits } from '../api/use-waits.ts';
import { query } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { Bar, countsOf, statusOfState } from '../ui/components.tsx';
import { Choice, optionsOf, periods, SearchField, setFilter } from '../ui/filters.tsx';
import { statuses } from '../ui/icon.tsx';
import { Card, Empty, Page, PageHeader } from '../ui/layout.tsx';
import { causeOf, commitText, paramsOf, waitNote } from './run-facts.ts';
import { Pipelines, usePipelines } from './pipelines.tsx';
import { RunLink, statusOf } from './run-link.tsx';
import {
  isFiltered,
  noFilter,
  PAGE_SIZE,
  Pager,
  RunRow,
  RunTable,
  triggerKinds,
} from './run-table-parts.tsx';
import { useRunList } from './use-run-list.tsx';
import type { WaitingGroupJson } from '../../http/views/queue.ts';
import { finishedCount } from '../../core/lib/module-counts.ts';
import { userParamSummary } from '../../core/text/generated-runs.ts';
import { runStates } from '../../core/text/run-states.ts';
import { ListAction, SelectionActions, type ListFilter } from './list-action.tsx';
import { SelectAll, SelectRun, useSelection, type Selection } from './run-selection.tsx';
import { PauseBanners } from './task-pauses.tsx';

const foldedFilters = ['find', 'name', 'trigger', 'since'];

export function Runs() {
  const [name, cursor] = [query('name'), query('cursor')];
  const filter = {
    find: query('find').trim(),
    findGit: 'true',
    name,
    state: query('phase'),
    trigger: query('trigger'),
  };
  // The values come from the address bar, and the node validates them.
  const fields = { ...filter, cursor, limit: PAGE_SIZE } as Fields<'GET', 'runs'>;
  const periodMs = periods.get(query('since'))?.[1] ?? 0;
  const { list, error, isOutdated } = useRunList(fields, { periodMs });
  const listFilter = (): ListFilter => {
    const since = periodMs > 0 ? new Date(nodeNow() - periodMs).toISOString() : '';
    return nonEmpty({ ...filter, since }) as ListFilter;
  };
  const selection = useSelection(list?.runs ?? [], JSON.stringify([fields, periodMs]));
  const groups = usePipelines().list?.groups ?? [];
  // A phone shows only the status filter, until the user opens the others.
  const isUnfolded = useSignal(false);
  const foldedInUse = foldedFilters.filter((key) => query(key) !== '').length;
  const hasHistory = query('pipelines') === 'all';
  const charted = groups.filter((group) => hasHistory || group.name === name);
  const includeExpired = (
    <Button onClick={() => setFilter({ expired: 'yes', trigger: '', phase: '' })}>
      Include expired
    </Button>
  );
  const clear = <Button onClick={() => setFilter(noFilter)}>Clear filters</Button>;
  return (
    <Page class={isUnfolded.value ? 'run-list' : 'run-list folded'}>
      <PageHeader title="Runs">
        <div class="row run-search">
          <SearchField label="Search runs" hint="Name, ID, input, error, key=value" />
          {includeExpired}
        </div>
        <button
          type="button"
          class="button filter-toggle"
          aria-expanded={isUnfolded.value}
          onClick={() => (isUnfolded.value = !isUnfolded.value)}
        >
          Filters{foldedInUse > 0 && ` (${foldedInUse})`}
        </button>
        <ListAction
          filter={listFilter}
          count={isOutdated || selection.runs.length > 0 ? 0 : (list?.count ?? 0)}
        />
        <SelectionActions
          runs={selection.runs}
          selection={list?.selection ?? ''}
          onDone={selection.clear}
        />
        <Button class="primary" icon="plus" role="runner" to="/new">
          New run
        </Button>
      </PageHeader>
      <PauseBanners pipeline={name} />
      <Filters
        counts={list && (list.states ?? list.phases)}
        names={groups.map((group) => group.name)}
      />
      {charted.length > 0 && <Pipelines groups={charted} />}
      {list === undefined && error === undefined ? (
        <p aria-busy="true" />
      ) : (
        <Card>
          {list === undefined ? (
            <Empty icon="warning" title="The runs could not be loaded">
              <p>{error}</p>
              {isFiltered() && clear}
            </Empty>
          ) : list.runs.length > 0 ? (
            <Table list={list} selection={selection} />
          ) : isFiltered() ? (
            <Empty icon="search" title="No matching runs">
              {clear} {includeExpired}
            </Empty>
          ) : (
            <Empty icon="runs" title="No runs yet">
              Start one with <code>skein run FILE</code> or New run.
            </Empty>
          )}
        </Card>
      )}
    </Page>
  );
}

function Filters({ counts, names }: { counts: RunListJson['states']; names: readonly string[] }) {
  const phase = query('phase');
  const segment = (value: string, text: string, count: number) => (
    <button
      key={value}
      type="button"
      aria-pressed={phase === value}
      onClick={() => setFilter({ phase: value })}
    >
      {text} {counts && <span class="muted">{grouped(count)}</span>}
    </button>
  );
  return (
    <div class="row wrap" role="group" aria-label="Run filters">
      <div class="segmented">
        {segment(
          '',
          'All',
          Object.values(counts ?? {}).reduce((sum, count) => sum + count, 0),
        )}
        {runStates
          .filter((one) => (counts?.[one] ?? 0) > 0 || one === phase)
          .map((one) => segment(one, statuses[statusOfState(one)][2], counts?.[one] ?? 0))}
      </div>
      <div class="row push run-choices">
        <Choice
          name="name"
          label="Pipeline"
          any="All pipelines"
          options={optionsOf('name', names)}
        />
        <Choice name="trigger" label="Trigger" any="All triggers" options={[...triggerKinds]} />
        <Choice name="since" label="Time range" any="Any time" options={[...periods]} />
      </div>
    </div>
  );
}

function Table({ list, selection }: { list: RunListJson; selection: Selection }) {
  const { runs, count, nextCursor } = list;
  const waits = useWaits(runs);
  return (
    <>
      <RunTable hasModules checkbox={<SelectAll selection={selection} />}>
        {runs.map((run) => (
          <Row key={run.runId} run={run} wait={waits.get(run.runId)} selection={selection} />
        ))}
      </RunTable>
      <footer class="card-foot">
        {runs.length < count && `Showing ${runs.length} of `}
        {groupedCount(count, 'run')}
        {runs.length < count && <Pager nextCursor={nextCursor} />}
      </footer>
    </>
  );
}

function Row(props: {
  run: RunSummaryJson;
  wait: WaitingGroupJson | undefined;
  selection: Selection;
}) {
  const { run, wait, selection } = props;
  return (
    <RunRow
      run={run}
      state={statusOf(run, wait)}
      note={waitNote(wait) || causeOf(run) || commitText(run)}
      params={paramsOf(run)}
      paramsTitle={userParamSummary(run)}
      checkbox={<SelectRun run={run} selection={selection} />}
      modules={
        <span class="row">
          <Bar counts={countsOf(run)} class="short" />
          <span class="soft small">
            {grouped(finishedCount(run.modules))}/{grouped(run.modules.total)}
          </span>
        </span>
      }
    >
      <RunLink run={run} />
      {run.kept && <span class="tag">Kept</span>}
    </RunRow>
  );
}
