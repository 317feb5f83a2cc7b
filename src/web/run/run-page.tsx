/** The page of a run: its header, its tabs, and the drawer of the selected module. */
import type { ComponentChildren } from 'preact';
import { path, query } from '../route.ts';
import { Page, Tabs } from '../ui/layout.tsx';
import { lazy } from '../ui/lazy.tsx';
import { GraphTab } from './graph/graph-tab.tsx';
import { RunHeader } from './run-header.tsx';
import type { TabProps } from './run-model.ts';
import { currentModel, openRun } from './run-store.ts';

const ModulesPart = lazy(() => import('./module-list.tsx'));

const TimelinePart = lazy(() => import('./timeline/timeline-view.tsx'));

const ResultsPart = lazy(() => import('./results/results-view.tsx'));

const DrawerPart = lazy(() => import('./drawer/drawer.tsx'));
const LogsPart = lazy(() => import('../logs/run-logs.tsx'));
const ArtifactsPart = lazy(() => import('./artifacts/run-artifacts.tsx'));

const ParametersPart = lazy(() => import('./parameters.tsx'));

interface Tab {
  /** The value of the query parameter `tab`. */
  readonly id: string;
  readonly label: string;
  readonly View: (props: TabProps) => ComponentChildren;
  readonly count?: (props: TabProps) => number | undefined;
  /** Whether the run has this tab. The default is true. */
  readonly isOffered?: (props: TabProps) => boolean;
}

const tabs: readonly Tab[] = [
  { id: 'graph', label: 'Graph', View: GraphTab },
  {
    id: 'results',
    label: 'Results',
    isOffered: ({ model }) => model.hasResults,
    View: ({ model, table: { run } }) => (
      <ResultsPart>
        {({ ResultsView }) => (
          <ResultsView model={model} name={run.name} isLive={run.finishedAt === null} />
        )}
      </ResultsPart>
    ),
  },
  {
    id: 'modules',
    label: 'Modules',
    count: ({ model }) => model.size,
    View: ({ model, chosen }) => (
      <ModulesPart>{({ ModuleList }) => <ModuleList model={model} chosen={chosen} />}</ModulesPart>
    ),
  },
  {
    id: 'timeline',
    label: 'Timeline',
    View: ({ model, table }) => (
      <TimelinePart>
        {({ TimelineView }) => <TimelineView model={model} finishedAt={table.run.finishedAt} />}
      </TimelinePart>
    ),
  },
  {
    id: 'logs',
    label: 'Logs',
    View: ({ model }) => <LogsPart>{({ RunLogs }) => <RunLogs model={model} />}</LogsPart>,
  },
  {
    id: 'artifacts',
    label: 'Artifacts',
    count: ({ table }) => (table.run.finishedAt && table.artifacts.count) || undefined,
    View: ({ model }) => (
      <ArtifactsPart>{({ RunArtifacts }) => <RunArtifacts model={model} />}</ArtifactsPart>
    ),
  },
  {
    id: 'parameters',
    label: 'Parameters',
    View: ({ table }) => (
      <ParametersPart>{({ Parameters }) => <Parameters table={table} />}</ParametersPart>
    ),
  },
];

/** @param children The content of the page while the run is loading. */
export function RunPage({ children }: { children: ComponentChildren }) {
  const model = currentModel();
  const chosen = query('module');
  if (model === undefined) return children;
  const props = { model, table: openRun.value!.table, chosen };
  const current = tabs.find((tab) => tab.id === currentTab()) ?? tabs[0]!;
  const links = tabs
    .filter((tab) => tab === current || tab.isOffered?.(props) !== false)
    .map((tab) => ({ id: tab.id, label: tab.label, to: linkTo(tab), count: tab.count?.(props) }));
  return (
    <>
      <Page class="run-page">
        <RunHeader model={model} table={props.table}>
          <Tabs label="Views of the run" tabs={links} current={current.id} />
        </RunHeader>
        <current.View {...props} />
      </Page>
      {chosen === '' ? null : (
        <DrawerPart>{({ Drawer }) => <Drawer model={model} name={chosen} />}</DrawerPart>
      )}
    </>
  );
}

function currentTab(): string {
  const isFiltered = ['find', 'state', 'order'].some((name) => query(name) !== '');
  return query('tab') || (isFiltered ? 'modules' : 'graph');
}

/** Returns the URL of a tab. It keeps the selection and the filters. */
function linkTo({ id }: Tab): string {
  const search = new URLSearchParams(location.search);
  search.set('tab', id);
  return `${path.value}?${search.toString()}`;
}
