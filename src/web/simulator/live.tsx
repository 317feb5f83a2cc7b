/**
 * The entry point of the standalone simulator, a single HTML file that works from disk or from any
 * web host.
 */
import { render } from 'preact';
import { startSimulator } from '../simulator.ts';
import { SimulatorView } from './simulator.tsx';

/** The data embedded by `save.tsx`: the worker script and the scenario to replay. */
const saved = document.querySelector('#simulator')!.textContent;
const { program, story } = JSON.parse(saved) as {
  readonly program: string;
  readonly story: string;
};
const address = URL.createObjectURL(new Blob([program], { type: 'text/javascript' }));
if (location.hash === '') history.replaceState(null, '', `#${story}`);
render(
  <div class="app">
    <SimulatorView start={() => startSimulator(address)} />
  </div>,
  document.body,
);
