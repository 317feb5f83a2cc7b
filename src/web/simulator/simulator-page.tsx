/**
 * The Simulator page of the web UI. Unlike the standalone simulator, it can copy the real cluster.
 */
import { useMemo } from 'preact/hooks';
import { query } from '../route.ts';
import { startSimulator } from '../simulator.ts';
import { MyClusterMenu } from './my-cluster-menu.tsx';
import { Save } from './save.tsx';
import { SimulatorView } from './simulator.tsx';

/** The URL of the simulator's style sheet, set by the build. */
declare const SIMULATOR_STYLE: string;

// Wait for the style sheet, so that the page is never rendered unstyled.
await new Promise((done) => {
  const sheet = document.createElement('link');
  sheet.rel = 'stylesheet';
  sheet.href = SIMULATOR_STYLE;
  sheet.addEventListener('load', done);
  sheet.addEventListener('error', done);
  document.head.append(sheet);
});

export function SimulatorPage() {
  const isLeftToDoor = useMemo(() => query('run') !== '' || query('kill') !== '', []);
  return (
    <SimulatorView
      start={startSimulator}
      isLeftToDoor={isLeftToDoor}
      door={(player) => (
        <>
          <MyClusterMenu player={player} />
          <Save />
        </>
      )}
    />
  );
}
