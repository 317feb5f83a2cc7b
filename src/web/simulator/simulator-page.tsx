/**
 * The Simulator page of the web UI. Unlike the standalone simulator, it can copy the real cluster,
 * and has a node that compiles pipeline files.
 */
import { useMemo } from 'preact/hooks';
import { call, errorText } from '../api/api.ts';
import { query } from '../route.ts';
import { startSimulator } from '../simulator.ts';
import { MyClusterMenu } from './my-cluster-menu.tsx';
import type { RunConverter } from './engine.ts';
import type { OwnScenario } from './open-scenario.ts';
import type { ClusterSize } from './scenarios.ts';
import { pipelineScenario } from './own-pipeline.ts';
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

async function loadPipeline(
  converter: RunConverter,
  file: File,
  size: ClusterSize,
): Promise<OwnScenario> {
  const pipeline = await file.text().catch((error: unknown) => {
    // A browser refuses to read a file that has changed since the user chose it.
    throw new Error(`${file.name} cannot be read. Choose it again.`, { cause: error });
  });
  // This route compiles a pipeline without registering or running anything.
  const { spec, placeholders = [] } = await call('POST', 'triggers:compile', {
    body: { pipeline, file: file.name },
  }).catch((error: unknown) => {
    throw new Error(errorText(error), { cause: error });
  });
  const scenario = pipelineScenario(await converter.pipelineOf(spec), size);
  const supplied = placeholders.map(
    (name) => `Note: the parameter ${name} has a placeholder instead of its trigger's value.`,
  );
  return { ...scenario, remarks: [...scenario.remarks, ...supplied] };
}

export function SimulatorPage() {
  const isLeftToDoor = useMemo(() => query('run') !== '' || query('kill') !== '', []);
  const simulator = useMemo(() => startSimulator(), []);
  return (
    <SimulatorView
      start={() => simulator}
      isLeftToDoor={isLeftToDoor}
      loadPipeline={(file, size) => loadPipeline(simulator, file, size)}
      door={(player) => (
        <>
          <MyClusterMenu player={player} converter={simulator} />
          <Save />
        </>
      )}
    />
  );
}
