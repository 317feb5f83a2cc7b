/** The operations on a cluster that retains many small runs. */
import { read } from '../requests.ts';
import type { TurnMeter } from './meter.ts';

const MODULES_PER_RUN = 3;
const RUNS_AT_ONCE = 50;

/** The requests of the command line and the web UI that consider every run. */
const views = {
  list: 'runs',
  'list by pipeline': 'runs?group=name',
  'list by branch': 'runs?branch=main',
  search: 'runs?find=nothing',
  queue: 'queue',
  status: 'status',
};

export async function manyRuns(meter: TurnMeter, runs: number): Promise<void> {
  await meter.measure('submit, execute and end', () =>
    meter.entry.request({ op: 'many', runs, modules: MODULES_PER_RUN, atOnce: RUNS_AT_ONCE }),
  );
  await viewRuns(meter);
}

export async function viewRuns(meter: TurnMeter): Promise<void> {
  for (const [name, path] of Object.entries(views))
    await meter.measure(name, async () => read(await meter.url(path)));
  await meter.measure('restart', () => meter.restart(meter.entry));
  await meter.measure('new leader', async () => meter.restart(await meter.cluster.leader()));
}
