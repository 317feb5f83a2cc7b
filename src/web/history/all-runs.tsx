/** The Runs page with expired runs included. */
import { Button } from '../ui/button.tsx';
import { query } from '../route.ts';
import { Choice, optionsOf } from '../ui/filters.tsx';
import { Page, PageHeader } from '../ui/layout.tsx';
import { HistoryFilters, HistoryTable, HistoryWarnings, NoRuns } from './history-table.tsx';
import { useRunHistory } from './use-history.ts';

export function AllRuns() {
  const history = useRunHistory({});
  const runs = history.value?.runs ?? [];
  const names = runs.map(({ name }) => name);
  return (
    <Page class="run-list">
      <PageHeader title="Runs" note="Including expired runs, which have only a summary">
        <Button to={`/runs?find=${encodeURIComponent(query('find'))}`}>Hide expired</Button>
        <Button class="primary" icon="plus" role="runner" to="/new">
          New run
        </Button>
      </PageHeader>
      <HistoryFilters>
        <Choice
          name="name"
          label="Pipeline"
          any="All pipelines"
          options={optionsOf('name', names)}
        />
      </HistoryFilters>
      <HistoryWarnings history={history} />
      {runs.length === 0 ? (
        <NoRuns history={history} />
      ) : (
        <HistoryTable page={history.value!} hasNames />
      )}
    </Page>
  );
}
