/**
 * Compresses a custom workload into a URL fragment, so that a shared link replays the same
 * simulation.
 */
import type { Step, SimPipelines } from '../../../sim/browser/pipelines.ts';

/**
 * Limit on the decompressed size, because the URL is untrusted. A few thousand modules fit well
 * within it.
 */
const UNPACKED_BYTES_MAX = 2_000_000;
/**
 * The maximum length of the encoded workload, in characters. Longer URLs get truncated by the apps
 * in which people share them.
 */
const PACKED_LENGTH_MAX = 12_000;
const MACHINES_MAX = 25;

/** A simulated module encoded as a tuple, which takes half as much JSON as an object. */
type Row = readonly [
  name: string,
  needs: readonly number[],
  durationMs: number,
  rest?: Omit<Step, 'name' | 'needs' | 'durationMs'>,
];

/**
 * Encodes workloads for a URL. Returns '' if there are none, or undefined if they are too large.
 */
export async function packWorkloads(works: SimPipelines): Promise<string | undefined> {
  if (Object.keys(works).length === 0) return '';
  const rows = Object.entries(works).map(([name, { steps, settings }]) => [
    name,
    steps.map(({ name, needs = [], durationMs, ...rest }): Row =>
      Object.keys(rest).length === 0 ? [name, needs, durationMs] : [name, needs, durationMs, rest],
    ),
    ...(settings === undefined ? [] : [settings]),
  ]);
  const packed = new Blob([JSON.stringify(rows)])
    .stream()
    .pipeThrough(new CompressionStream('deflate-raw'));
  const bytes = new Uint8Array(await new Response(packed).arrayBuffer());
  if (bytes.length > (PACKED_LENGTH_MAX * 3) / 4) return undefined;
  return btoa(String.fromCharCode(...bytes))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '');
}

/**
 * Decodes the output of `packWorkloads`.
 * @throws Error with a user-facing message if the text is invalid.
 */
export async function unpackWorkloads(text: string): Promise<SimPipelines> {
  const rows: unknown = await read(text).catch(() => undefined);
  if (!Array.isArray(rows)) throw new Error('the workload in the URL is damaged');
  return Object.fromEntries(
    rows.map((row: unknown) => {
      const [name, steps, settings] = Array.isArray(row) ? (row as unknown[]) : [];
      if (typeof name !== 'string' || !Array.isArray(steps) || !isSettings(settings))
        throw new Error('the workload in the URL is damaged');
      return [name, { steps: steps.map(stepOf), ...(settings && { settings }) }];
    }),
  );
}

async function read(text: string): Promise<unknown> {
  const bytes = Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), (letter) =>
    letter.codePointAt(0)!,
  );
  const reader = new Blob([bytes])
    .stream()
    .pipeThrough(new DecompressionStream('deflate-raw'))
    .getReader();
  const decoder = new TextDecoder();
  let [json, size] = ['', 0];
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return JSON.parse(json + decoder.decode()) as unknown;
    size += value.length;
    if (size > UNPACKED_BYTES_MAX) {
      await reader.cancel();
      return undefined;
    }
    json += decoder.decode(value, { stream: true });
  }
}

/** The simulator checks the fields of the settings, as a node does for a submission. */
function isSettings(value: unknown): value is object | undefined {
  return value === undefined || (typeof value === 'object' && value !== null);
}

function stepOf(row: unknown, at: number, { length }: readonly unknown[]): Step {
  const [name, needs, durationMs, rest = {}] = (Array.isArray(row) ? row : []) as unknown[];
  const { cpu, effectful, only, running, settings } = (rest ?? {}) as Readonly<
    Record<string, unknown>
  >;
  const { on, ranMs } = (running ?? {}) as Readonly<Record<string, unknown>>;
  const isBelow =
    (limit: number) =>
    (value: unknown): value is number =>
      Number.isInteger(value) && (value as number) >= 0 && (value as number) < limit;
  const isDuration = (value: unknown): value is number =>
    typeof value === 'number' && value >= 0 && value <= Number.MAX_SAFE_INTEGER;
  if (
    typeof name !== 'string' ||
    !Array.isArray(needs) ||
    !needs.every(isBelow(length)) ||
    needs.includes(at) ||
    !isSettings(settings) ||
    !isDuration(durationMs) ||
    !(cpu === undefined || (typeof cpu === 'number' && cpu >= 0)) ||
    !(only === undefined || (Array.isArray(only) && only.every(isBelow(MACHINES_MAX)))) ||
    !(running === undefined || (isBelow(MACHINES_MAX)(on) && isDuration(ranMs)))
  )
    throw new Error(`the workload in the URL is damaged at module ${at + 1}`);
  return {
    name,
    needs,
    durationMs,
    ...(effectful === true && { effectful }),
    ...(cpu !== undefined && { cpu }),
    ...(only !== undefined && { only }),
    ...(running !== undefined && { running: { on: on as number, ranMs: ranMs as number } }),
    ...(settings && { settings }),
  };
}
