/** The entry point of the web UI. */
import { render } from 'preact';
import { isLockedOut, isUnresponsive, watchCluster } from './api/cluster.ts';
import { watchQueuedCount } from './api/queued-count.ts';
import { overlay } from './ui/keys.ts';
import { lazy } from './ui/lazy.tsx';
import { logInByLink } from './api/login-link.ts';
import { Login, loginError } from './login.tsx';
import { Overview } from './overview/overview.tsx';
import { path, query } from './route.ts';
import { Run } from './run/run.tsx';
import { hasScope, loadViewer } from './api/viewer.ts';
import { Sidebar, TabBar, TopBar } from './shell/navigation.tsx';
import { Sprite } from './ui/icon.tsx';
import { Empty, Page, PageHeader, PageNotice } from './ui/layout.tsx';
import { StaleBanner } from './shell/health-banner.tsx';
import { Toasts } from './ui/toasts.tsx';

const NewRunPart = lazy(() => import('./new-run/new-run.tsx'));
const MachinesPart = lazy(() => import('./nodes/nodes.tsx'));
const ApiPart = lazy(() => import('./api-page.tsx'));
const OverlayPart = lazy(() => import('./shell/finder.tsx'));
const QueuePart = lazy(() => import('./overview/queue.tsx'));
const RunsPart = lazy(() => import('./overview/runs.tsx'));
const AllRunsPart = lazy(() => import('./history/all-runs.tsx'));
const PipelinePart = lazy(() => import('./history/pipeline-page.tsx'));
const PipelinesPart = lazy(() => import('./overview/pipelines-page.tsx'));
const TriggersPart = lazy(() => import('./schedules/schedules.tsx'));
const SettingsPart = lazy(() => import('./settings/settings.tsx'));
const AuditPart = lazy(() => import('./settings/audit.tsx'));
const SimulatorPart = lazy(() => import('./simulator/simulator-page.tsx'));

const staleBanner = <StaleBanner />;

function App() {
  if (isLockedOut.value)
    return (
      <>
        <Login />
        <Sprite />
      </>
    );
  return (
    <div class={isUnresponsive.value ? 'app stale' : 'app'}>
      <Sidebar />
      <TopBar />
      <PageNotice.Provider value={staleBanner}>
        <View />
      </PageNotice.Provider>
      <TabBar />
      <Toasts />
      <Sprite />
      {overlay.value === '' ? null : <OverlayPart>{({ Overlay }) => <Overlay />}</OverlayPart>}
    </div>
  );
}

function View() {
  const [, room = '', id = ''] = path.value.split('/');
  if (room === 'runs' && id !== '') return <Run key={id} id={decodeURIComponent(id)} />;
  if (room === 'runs' && query('expired') !== '')
    return <AllRunsPart>{({ AllRuns }) => <AllRuns />}</AllRunsPart>;
  if (room === 'pipelines' && id !== '')
    return (
      <PipelinePart>
        {({ PipelinePage }) => <PipelinePage key={id} name={decodeURIComponent(id)} />}
      </PipelinePart>
    );
  if (room === 'pipelines')
    return <PipelinesPart>{({ PipelinesPage }) => <PipelinesPage />}</PipelinesPart>;
  if (room === 'runs') return <RunsPart>{({ Runs }) => <Runs />}</RunsPart>;
  if (hasScope() && (room === 'queue' || room === 'machines'))
    return <OutOfScope title={room === 'queue' ? 'Queue' : 'Nodes'} />;
  if (room === 'queue') return <QueuePart>{({ Queue }) => <Queue />}</QueuePart>;
  if (room === 'triggers' || room === 'schedules')
    return <TriggersPart>{({ TriggersPage }) => <TriggersPage />}</TriggersPart>;
  if (room === 'settings') return <SettingsPart>{({ Settings }) => <Settings />}</SettingsPart>;
  if (room === 'audit') return <AuditPart>{({ AuditLog }) => <AuditLog />}</AuditPart>;
  if (room === 'api') return <ApiPart>{({ ApiPage }) => <ApiPage />}</ApiPart>;
  if (room === 'new') return <NewRunPart>{({ NewRun }) => <NewRun />}</NewRunPart>;
  if (room === 'machines')
    return <MachinesPart>{({ NodesPage: Machines }) => <Machines />}</MachinesPart>;
  if (room === 'simulator')
    return <SimulatorPart>{({ SimulatorPage }) => <SimulatorPage />}</SimulatorPart>;
  return <Overview />;
}

function OutOfScope({ title }: { title: string }) {
  return (
    <Page>
      <PageHeader title={title} />
      <Empty title="Not available with this token">
        It reads only its own triggers and their runs.
      </Empty>
    </Page>
  );
}

loginError.value = await logInByLink();
watchCluster();
watchQueuedCount();
void loadViewer();
render(<App />, document.body);
