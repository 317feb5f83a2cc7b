/** The "My cluster" menu, which starts a simulation from the real cluster's nodes and runs. */
import { useEffect, useRef } from 'preact/hooks';
import { ApiError, get, nodeNow } from '../api/api.ts';
import { nodes, runs } from '../api/cluster.ts';
import { Badge, stateOfRun } from '../ui/components.tsx';
import { query, setQuery } from '../route.ts';
import { openOwnScenario } from './open-scenario.ts';
import { copyCluster, type RealRun } from './cluster-copy.ts';
import type { RunConverter } from './engine.ts';
import { Menu } from './menu.tsx';
import type { Player } from './player.ts';
import { runTitle } from '../../core/text/run-title.ts';

const RUNS_MAX = 8;

export function MyClusterMenu({ player, converter }: { player: Player; converter: RunConverter }) {
  const box = useRef<HTMLDetailsElement>(null);
  const [run, victim] = [query('run'), query('kill')];
  const begin = async (chosen: readonly string[], dies: string): Promise<void> => {
    box.current!.open = false;
    try {
      const [{ nodes }, ...real] = await Promise.all([
        get('nodes', {}),
        ...chosen.map((id) => realRun(id, converter)),
      ]);
      await openOwnScenario(player, copyCluster(nodes, real, dies, nodeNow()));
      player.isPlaying.value = true;
    } catch (error) {
      player.errorMessage.value = error instanceof Error ? error.message : String(error);
    }
  };
  useEffect(() => {
    if (run === '' && victim === '') return;
    setQuery({ run: '', kill: '' });
    void (run === '' ? liveRuns() : Promise.resolve([run])).then((chosen) => begin(chosen, victim));
  }, [run, victim]);
  const known = (runs.value ?? []).slice(0, RUNS_MAX);
  return (
    <Menu label="My cluster" box={box}>
      <ul>
        <li>
          <button
            type="button"
            class="link"
            onClick={() => void liveRuns().then((live) => begin(live, ''))}
          >
            {nodes.value.map(({ name }) => name).join(', ')}
          </button>
          <p class="soft">Your nodes in their current state, with all unfinished runs.</p>
        </li>
        {known.map((one) => (
          <li key={one.runId}>
            <button type="button" class="link" onClick={() => void begin([one.runId], '')}>
              {runTitle(one)} #{one.shortId}
            </button>{' '}
            <Badge state={stateOfRun(one)} />
          </li>
        ))}
      </ul>
    </Menu>
  );
}

async function realRun(run: string, converter: RunConverter): Promise<RealRun> {
  const [table, spec] = await Promise.all([
    get('runs/{run}/table', { run }),
    get('runs/{run}/spec', { run }).catch((error: unknown) => {
      if (error instanceof ApiError && error.code === 'RUN_SPEC_GONE') return undefined;
      throw error;
    }),
  ]);
  if (spec === undefined) return { table };
  const { submittedAt, finishedAt } = table.run;
  const ageMs = finishedAt === null ? nodeNow() - Date.parse(submittedAt!) : 0;
  return { table, copied: await converter.settingsOf(spec, ageMs) };
}

async function liveRuns(): Promise<string[]> {
  const { runs } = await get('runs', { limit: 50 });
  return runs.filter(({ finishedAt }) => finishedAt === null).map(({ runId }) => runId);
}
