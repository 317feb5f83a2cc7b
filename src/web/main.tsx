/** The entry point of the web UI. */
import { render } from 'preact';
import { isLockedOut, isUnresponsive, watchCluster } from './api/cluster.ts';
import { overlay } from './ui/keys.ts';
import { lazy } from './ui/lazy.tsx';
import { logInByLink } from './api/login-link.ts';
import { Login, loginError } from './login.tsx';
import { Overview } from './overview/overview.tsx';
import { path } from './route.ts';
import { Run } from './run/run.tsx';
import { Header } from './ui/header.tsx';
import { PartitionWarning } from './api/writes.tsx';
// Several lazily loaded chunks depend on these files. Importing them here puts them into the
// initial download, which saves a second request after each chunk.
import './ui/canvas.ts';
import './nodes/node-heading.tsx';

const NewRunPart = lazy(() => import('./new-run/new-run.tsx'));
const MachinesPart = lazy(() => import('./nodes/nodes.tsx'));
const ApiPart = lazy(() => import('./api-page.tsx'));
const OverlayPart = lazy(() => import('./ui/finder.tsx'));
const QueuePart = lazy(() => import('./overview/queue.tsx'));
const RunsPart = lazy(() => import('./overview/runs.tsx'));
const SimulatorPart = lazy(() => import('./simulator/simulator-page.tsx'));

function Page() {
  return (
    <div class={isUnresponsive.value ? 'old' : ''}>
      <Header />
      <PartitionWarning />
      {isLockedOut.value ? <Login /> : <View />}
      {overlay.value === '' ? null : <OverlayPart>{({ Overlay }) => <Overlay />}</OverlayPart>}
    </div>
  );
}

function View() {
  const [, room = '', id = ''] = path.value.split('/');
  if (room === 'runs' && id !== '') return <Run key={id} id={decodeURIComponent(id)} />;
  if (room === 'runs') return <RunsPart>{({ Runs }) => <Runs />}</RunsPart>;
  if (room === 'queue') return <QueuePart>{({ Queue }) => <Queue />}</QueuePart>;
  if (room === 'api') return <ApiPart>{({ ApiPage }) => <ApiPage />}</ApiPart>;
  if (room === 'new') return <NewRunPart>{({ NewRun }) => <NewRun />}</NewRunPart>;
  if (room === 'machines')
    return <MachinesPart>{({ NodesPage: Machines }) => <Machines />}</MachinesPart>;
  if (room === 'simulator')
    return <SimulatorPart>{({ SimulatorPage }) => <SimulatorPage />}</SimulatorPart>;
  return <Overview />;
}

loginError.value = await logInByLink();
watchCluster();
render(<Page />, document.body);
