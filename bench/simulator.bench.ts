/**
 * Measures the simulator in a real browser: the time to form its cluster, and the cost of one frame
 * of 16 virtual ms. It reports the worker thread's CPU time, which other processes do not affect.
 *
 *     node bench/simulator.bench.ts
 */
import { globSync, readFileSync } from 'node:fs';
import { chromium, type Page } from 'playwright-core';
import type { Request } from '../sim/browser/messages.ts';
import type { Step } from '../sim/browser/pipelines.ts';
import { livePage } from '../sim/html/live.ts';
import { findChromium } from '../test/sim/html/support/chromium.ts';

const FORMED_BUDGET_MS = 1000;
const FRAME_BUDGET_MS = 4;
const FRAME_MS = 16;
/** Chromium's name for a Web Worker thread. */
const THREAD = 'DedicatedWorker';

export interface SimulatorSize {
  readonly machines: number;
  readonly steps: number;
}

export interface SimulatorFigures extends SimulatorSize {
  readonly formedMs: number;
  /** The CPU time per frame: the median, 95th and 99th percentile. */
  readonly frameMs: readonly [number, number, number];
}

/**
 * A page script that starts the worker and defines `ask`, which sends one request and awaits the
 * reply.
 */
const START = `
  const { program } = JSON.parse(document.querySelector('#simulator').textContent);
  const worker = new Worker(URL.createObjectURL(new Blob([program], { type: 'text/javascript' })));
  globalThis.ask = (request) => new Promise((resolve, reject) => {
    worker.onmessage = ({ data }) => ('view' in data ? resolve(1) : reject(new Error(data.error)));
    worker.onerror = () => reject(new Error('the simulator worker failed'));
    worker.postMessage(request);
  });`;

/** Returns the browser's worker threads, each with its CPU time in milliseconds. */
function threadsOf(browser: number): Map<string, number> {
  const parentOf = (pid: string): string => {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]!;
  };
  const isBelow = (pid: string): boolean =>
    pid === String(browser) || (Number(pid) > 1 && isBelow(parentOf(pid)));
  const found = new Map<string, number>();
  for (const file of globSync('/proc/[0-9]*/task/*/comm')) {
    try {
      if (!readFileSync(file, 'utf8').startsWith(THREAD) || !isBelow(file.split('/')[2]!)) continue;
      const folder = file.slice(0, -'/comm'.length);
      found.set(folder, cpuOf(folder));
    } catch {
      // The thread has exited in the meantime.
    }
  }
  return found;
}

function cpuOf(thread: string): number {
  return Number(readFileSync(`${thread}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
}

async function measure(
  page: Page,
  browser: number,
  size: SimulatorSize,
  frames: number,
): Promise<SimulatorFigures> {
  const ask = (request: Request): Promise<unknown> =>
    page.evaluate(`ask(${JSON.stringify(request)})`);
  const before = threadsOf(browser);
  await page.setContent(livePage().replace(/<script>[^]*<\/script>/, ''));
  await page.evaluate(START);
  const machines = Array.from({ length: size.machines }, (_, at) => ({
    name: `m${at + 1}`,
    slots: 4,
  }));
  const work = Array.from({ length: size.steps }, (_, at): Step => ({
    name: `encode-${at}`,
    durationMs: 3000,
  }));
  await ask({
    type: 'open',
    story: { seed: '1', machines, deeds: [] },
    works: { work: { steps: work } },
  });
  const [thread, formedMs] = [...threadsOf(browser)].find(([folder]) => !before.has(folder))!;
  await ask({ type: 'act', action: { type: 'submit', work: 'work' } });
  const costs: number[] = [];
  for (let frame = 0; frame < frames; frame++) {
    const had = cpuOf(thread);
    await ask({ type: 'advance', virtualMs: FRAME_MS });
    costs.push(cpuOf(thread) - had);
  }
  const sorted = costs.toSorted((a, b) => a - b);
  const rank = (share: number): number =>
    Math.round(10 * sorted[Math.floor(share * sorted.length)]!) / 10;
  return {
    ...size,
    formedMs: Math.round(formedMs),
    frameMs: [rank(0.5), rank(0.95), rank(0.99)],
  };
}

/**
 * Returns undefined if Chromium is not installed or the system is not Linux. The measurement needs
 * Linux's per-thread CPU times.
 */
export async function measureSimulator(
  sizes: readonly SimulatorSize[],
  frames: number,
): Promise<SimulatorFigures[] | undefined> {
  const executablePath = findChromium();
  if (executablePath === undefined || process.platform !== 'linux') return undefined;
  const server = await chromium.launchServer({ executablePath });
  try {
    const browser = await chromium.connect(server.wsEndpoint());
    const figures: SimulatorFigures[] = [];
    for (const size of sizes) {
      const page = await browser.newPage();
      figures.push(await measure(page, server.process().pid!, size, frames));
      await page.close();
    }
    return figures;
  } finally {
    await server.close();
  }
}

export function describeSimulator(figures: readonly SimulatorFigures[] | undefined): string {
  if (figures === undefined) return 'simulator in a browser: needs Linux and Chromium';
  return figures
    .map(
      ({ machines, steps, formedMs, frameMs: [p50, p95, p99] }) =>
        `simulator in a browser, ${machines} nodes, ${steps} modules, in CPU ms: cluster formed after ${formedMs} (budget ${FORMED_BUDGET_MS}); per frame p50 ${p50}, p95 ${p95} (budget ${FRAME_BUDGET_MS}), p99 ${p99}`,
    )
    .join('\n');
}

export const SIMULATOR_SIZES: readonly SimulatorSize[] = [
  { machines: 5, steps: 30 },
  { machines: 15, steps: 2000 },
];

if (import.meta.main)
  process.stdout.write(`${describeSimulator(await measureSimulator(SIMULATOR_SIZES, 1200))}\n`);
