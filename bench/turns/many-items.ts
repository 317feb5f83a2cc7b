/** The operations on one run with a long `foreach`, whose values one module gathers. */
import type { SubmitAnswer } from '../../src/runtime/api.ts';
import { foreachSpec } from '../foreach-run.ts';
import { post, read, send } from '../requests.ts';
import type { TurnMeter } from './meter.ts';

/** The requests of the command line and the web UI, by their path after that of the run. */
const views = {
  view: '',
  'view through the leader': '?consistency=strong',
  results: '/results',
  table: '/table',
  explanation: '/explain',
  progress: '/progress',
  artifacts: '/artifacts',
  'one item': '/modules/each[1]',
};

export async function manyItems(meter: TurnMeter, items: number): Promise<void> {
  const runId = await runItems(meter, items);
  await viewRun(meter, runId, 'finished');
  await resumeRun(meter, runId, items);
  await repeatRun(meter, runId);
}

/** Completes the run, and returns its ID. */
export async function runItems(meter: TurnMeter, items: number): Promise<string> {
  await post(await meter.url('queue:pause'));
  const { runId } = await meter.measure('submit and expand', () =>
    meter.entry.request<SubmitAnswer>({ op: 'submit', spec: foreachSpec(items, 'literal') }),
  );
  await meter.measure('execute, gather and end', async () => {
    await post(await meter.url('queue:resume'));
    await meter.ended(runId);
  });
  return runId;
}

export async function viewRun(meter: TurnMeter, runId: string, kind: string): Promise<void> {
  for (const [name, path] of Object.entries(views))
    await meter.measure(`${kind}: ${name}`, async () =>
      read(await meter.url(`runs/${runId}${path}`)),
    );
}

/** Submits the pipeline again, as `--resume` does, and deletes the new run. */
export async function resumeRun(meter: TurnMeter, run: string, items: number): Promise<void> {
  const first = foreachSpec(items, 'literal');
  const modules = first.modules.map(({ foreach }, module) => ({
    module,
    earlier: module,
    forced: false,
    ...(foreach && { items: Array.from({ length: items }, (_, item) => item + 1) }),
  }));
  const spec = { ...first, resumes: { run, modules } };
  const resumed = await meter.measure('resume, reusing everything', async () => {
    const { runId } = await meter.entry.request<SubmitAnswer>({ op: 'submit', spec });
    await meter.ended(runId);
    return runId;
  });
  await send('DELETE', await meter.url(`runs/${resumed}`));
}

export async function repeatRun(meter: TurnMeter, runId: string): Promise<void> {
  const rerun = async (options: object): Promise<string> => {
    const text = await post(await meter.url(`runs/${runId}:rerun`), options);
    const answer = JSON.parse(text) as { readonly runId?: string };
    if (answer.runId === undefined) throw new Error(`the rerun was refused: ${text}`);
    return answer.runId;
  };
  await meter.measure('rerun, reusing the items', async () =>
    meter.ended(await rerun({ modules: ['gather'] })),
  );
  await meter.measure('restart with two runs', () => meter.restart(meter.entry));
  // The items of this rerun stay ready.
  await post(await meter.url('queue:pause'));
  const live = await meter.measure('rerun everything', () => rerun({}));
  await viewRun(meter, live, 'live');
  await meter.measure('new leader', async () => meter.restart(await meter.cluster.leader()));
  await meter.measure('cancel', async () => {
    await post(await meter.url(`runs/${live}:cancel`));
    await meter.ended(live, 'cancelled');
  });
  await meter.measure('delete', async () => {
    const text = await send('DELETE', await meter.url(`runs/${runId}`));
    if (!('runId' in JSON.parse(text))) throw new Error(`the run was not deleted: ${text}`);
  });
}
