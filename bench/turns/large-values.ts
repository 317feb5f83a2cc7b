/** The operations on runs whose modules return values close to the limit of 1 MiB. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { post, read, send } from '../requests.ts';
import type { TurnMeter } from './meter.ts';

const CLI = fileURLToPath(new URL('../../dist/node.js', import.meta.url));
/** The leader looks for values to pack every two seconds. */
const PACKED_AFTER_MS = 4000;

/** Each value is about as large as a table of `params.rows` rows. */
const javascript = `
const list = (length, make) => ({ data: Array.from({ length }, (_, i) => make(i)) });
export const integers = ({ params }) => list(6 * params.rows, (i) => i);
export const floats = ({ params }) => list(1.92 * params.rows, Math.random);
export const samples = ({ params }) => list(0.28 * params.rows, Math.random);
export const table = ({ params }) => list(params.rows, (i) => ({ s: 's' + i, id: i, x: i / 8 }));
export const chunks = ({ params }) => list(20, () => table({ params: { rows: params.rows / 20 } }));
export const count = ({ needs }) => ({ count: needs.make.outputs.data.flat().length });
export const size = ({ item }) => ({ size: JSON.stringify(item).length });
`;
const python = `
def table(ctx):
    return {"data": [{"s": f"s{i}", "id": i, "x": i / 8} for i in range(ctx.params["rows"])]}

def count(ctx):
    return {"count": len(ctx.needs["make"]["outputs"]["data"])}
`;

const js = (name: string): object => ({ uses: `./values.mjs#${name}` });
const py = (name: string): object => ({ uses: `./values.py#${name}` });
const times = (length: number): object => ({ foreach: Array.from({ length }, (_, at) => at) });
const DATA = '${{ needs.make.outputs.data }}';
const printing = { run: 'echo "data=$(seq -s , $((6 * ${{ params.rows }})))" >> "$SKEIN_OUTPUT"' };
const measuring = { env: { DATA }, run: 'echo "size=${#DATA}" >> "$SKEIN_OUTPUT"' };

/** The module that makes the values, and the one that uses them. */
const pipelines: Readonly<Record<string, readonly [object, object]>> = {
  'a list of integers': [js('integers'), js('count')],
  'a list of floats': [js('floats'), js('count')],
  'a table': [js('table'), js('count')],
  'foreach over a large list': [js('chunks'), { foreach: DATA, ...js('size') }],
  'foreach over 8 tables': [
    { ...times(8), ...js('table') },
    { foreach: DATA, ...js('size') },
  ],
  '8 texts from commands': [{ ...times(8), ...printing }, measuring],
  '8 tables to a command': [{ ...times(8), ...js('table') }, measuring],
  '8 tables to a cached module': [
    { ...times(8), ...js('table') },
    { ...js('count'), cache: true },
  ],
};

export async function largeValues(meter: TurnMeter, rows: number): Promise<void> {
  writeFileSync(join(meter.cluster.root, 'values.mjs'), javascript);
  writeFileSync(join(meter.cluster.root, 'values.py'), python);
  const submit = (make: object, use: object): Promise<string> => submitPair(meter, rows, make, use);
  const run = (name: string, make: object, use: object): Promise<string> =>
    meter.measure(name, async () => {
      const runId = await submit(make, use);
      await meter.ended(runId);
      return runId;
    });
  for (const [name, [make, use]] of Object.entries(pipelines)) await run(name, make, use);
  await meter.measure('a table to and from an HTTP worker', async () =>
    echoAsWorker(meter, await submit(js('table'), { worker: 'echo', with: { data: DATA } })),
  );
  await view(
    meter,
    'Python',
    await run('8 tables in Python', { ...times(8), ...py('table') }, py('count')),
  );
  const gathered = await run(
    '100 lists of floats',
    { ...times(100), ...js('samples') },
    js('count'),
  );
  await meter.measure('pack', () => sleep(PACKED_AFTER_MS));
  await view(meter, 'packed', gathered);
  await meter.measure('unpack and rerun', async () => {
    const text = await post(await meter.url(`runs/${gathered}:rerun`), { modules: ['use'] });
    await meter.ended((JSON.parse(text) as { readonly runId: string }).runId);
  });
  // No worker takes the last module, so the values stay in the state.
  const live = await meter.measure('32 tables in a live run', async () => {
    const runId = await submit({ ...times(32), ...js('table') }, { worker: 'absent' });
    await succeeded(meter, runId, 'make');
    return runId;
  });
  await view(meter, 'live', live);
  await meter.measure('restart', () => meter.restart(meter.entry));
  await meter.measure('new leader', async () => meter.restart(await meter.cluster.leader()));
}

async function submitPair(
  meter: TurnMeter,
  rows: number,
  make: object,
  use: object,
): Promise<string> {
  const file = join(meter.cluster.root, 'values.json');
  const params = { rows: { type: 'integer', default: rows } };
  writeFileSync(
    file,
    JSON.stringify({ params, modules: { make, use: { needs: 'make', ...use } } }),
  );
  const command = [CLI, 'run', file, '--detach', '--data-dir', meter.entry.init.dataDir];
  return (await promisify(execFile)(process.execPath, command)).stdout.trim();
}

async function view(meter: TurnMeter, kind: string, runId: string): Promise<void> {
  for (const path of ['', '?consistency=strong', '/results', '/modules/make[1]'])
    await meter.measure(`${kind}: view${path}`, async () =>
      read(await meter.url(`runs/${runId}${path}`)),
    );
}

async function succeeded(meter: TurnMeter, runId: string, name: string): Promise<void> {
  const url = await meter.url(`runs/${runId}/modules/${name}`);
  while ((JSON.parse(await send('GET', url)) as { phase: string }).phase !== 'succeeded')
    await sleep(200);
}

/** Claims one module, and returns its `with` as its output values. */
async function echoAsWorker(meter: TurnMeter, runId: string): Promise<void> {
  const call = async <T>(path: string, body: object): Promise<T | undefined> => {
    const text = await post(await meter.url(path), body);
    return text === '' ? undefined : (JSON.parse(text) as T);
  };
  const workerId = 'echo';
  await call('workers', { workerId, types: ['echo'] });
  let claim: { readonly claimId: string; readonly with: object } | undefined;
  while (claim === undefined) claim = await call('claims', { workerId });
  await call(`claims/${claim.claimId}:complete`, { values: claim.with });
  await meter.ended(runId);
}
