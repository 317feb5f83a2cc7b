/**
 * Measures the web UI in a real browser: its load time, its responsiveness with a large run, and
 * its cost to the node. Results are compared with fixed budgets, because the delay that users
 * notice is the same on every computer.
 *
 *     node bench/page.bench.ts [modules…]
 */
import { chromium, type Browser, type Page } from 'playwright-core';
import type { ModuleAction, RunSpec } from '../src/core/cell/spec/types.ts';
import { findChromium } from '../test/sim/html/support/chromium.ts';
import { BenchCluster, type BenchNode } from './cluster.ts';
import type { Usage } from './node-program.ts';
import { measureGeneral, measureLeaderLoss, type GeneralSizes } from './page-general.ts';
import {
  generalBudgets,
  HUGE_MODULES,
  hugeRunBudgets,
  once,
  PAGE_MS,
  runBudgets,
  SLOWER,
  valueOf,
  Visitor,
  type Measured,
} from './page-visitor.ts';
import { noop, pause, spec } from './specs.ts';
import { within } from './within.ts';

const SLOTS = 100;
/** The number of concurrent modules. At 20 ms each, at most 1,000 finish per second. */
const AT_ONCE = 20;
const STEPS = ['fetch', 'cut', 'draw', 'pack'];
const SCROLLED_FRAMES = 90;
const LONGEST_TASK = 'Math.max(...longTasks)';
/** An expression for the number of finished modules that the page shows. */
const DONE = `Number([...document.querySelectorAll('[aria-label="Module filters"] button')]
  .find(({ textContent }) => textContent.startsWith('Succeeded'))
  ?.textContent.replaceAll(/\\D/g, '') ?? 0)`;
/** Returns the timeout for a run. On an idle host, a run takes about 1 ms per module. */
const runMs = (modules: number): number => PAGE_MS + 10 * modules;
/** These flags keep Chromium from contacting Google's servers. */
const QUIET = ['--disable-background-networking', '--disable-component-update', '--disable-sync'];
const AROUND: GeneralSizes = { logMiB: 64, tabs: 10, kills: 1 };

export interface PageFigures {
  /** The size of the run, or 0 for the measurements that involve no large run. */
  readonly modules: number;
  readonly ms: Visitor['ms']['all'];
  readonly cpuMs: Visitor['cpuMs']['all'];
  readonly strays: number;
}

/**
 * Returns a browser expression that evaluates `step` once per animation frame until `step` is
 * false. The expression resolves to the gaps between the frames.
 */
const frames = (step: string): string => `new Promise((resolve) => {
  const gaps = [];
  let before;
  const frame = (at) => {
    if (before !== undefined) gaps.push(at - before);
    before = at;
    if (${step}) requestAnimationFrame(frame);
    else resolve(gaps);
  };
  requestAnimationFrame(frame);
})`;

/** Opens a run on its graph, as a link to it does. */
async function openGraph(visitor: Visitor, run: string): Promise<void> {
  const page = await visitor.open(`/runs/${run}`, 'graph', 'run opened');
  visitor.ms.note('longest task of the graph', await valueOf<number>(page, 'tasks', LONGEST_TASK));
  await page.close();
}

/** Opens and measures each view of a finished run. */
async function look(visitor: Visitor, run: string): Promise<void> {
  for (const [view, until, what] of [
    ['tab=timeline', 'canvas', 'lanes drawn'],
    ['tab=modules&view=all', 'canvas', 'squares drawn'],
  ] as const)
    await (await visitor.open(`/runs/${run}?${view}`, until, what)).close();
  await openGraph(visitor, run);
  await (await visitor.open(`/runs/${run}`, 'graph', 'run opened, slow CPU', SLOWER)).close();
  const page = await visitor.open(`/runs/${run}?tab=modules`, 'row', 'modules listed');
  const { ms } = visitor;
  await valueOf(page, 'list', `void (globalThis.list = document.querySelector('.module-rows'))`);
  const scrolled = frames(`(list.scrollTop += 400, gaps.length < ${SCROLLED_FRAMES})`);
  ms.note('scrolling, frame time', ...(await valueOf<number[]>(page, 'scrolled frames', scrolled)));
  ms.note('filter, key to paint', ...(await type(page, 'draw-1')));
  ms.note('longest task', await valueOf<number>(page, 'tasks', LONGEST_TASK));
  await page.close();
  const slow = await visitor.open(`/runs/${run}?tab=modules`, 'row', undefined, SLOWER);
  ms.note('filter, slow CPU', ...(await type(slow, 'draw-1')));
  await slow.close();
}

/**
 * Types into the filter, and returns the milliseconds from each key press to the end of the next
 * frame.
 */
async function type(page: Page, text: string): Promise<number[]> {
  await valueOf(
    page,
    'keys',
    `globalThis.keys = []; addEventListener('keydown', ({ timeStamp }) =>
      requestAnimationFrame(() => setTimeout(() => keys.push(performance.now() - timeStamp))), true)`,
  );
  await page.getByRole('searchbox', { name: 'Search modules' }).focus();
  for (const key of text) {
    await page.keyboard.press(key);
    await page.waitForTimeout(50);
  }
  return valueOf<number[]>(page, 'keys', once(`keys.length >= ${text.length}`, 'keys'));
}

/** Measures the page of a live run in which 1,000 modules finish per second. */
async function follow(visitor: Visitor, node: BenchNode, run: RunSpec): Promise<void> {
  const all = run.modules.length;
  const limit = runMs(all);
  const { url, ms } = visitor;
  // The run must wait until the page is open. A small one could end before a request to pause it.
  await changeQueue(url, 'pause');
  const { runId } = await within(
    limit,
    `a run of ${all} modules submitted`,
    node.request<{ readonly runId: string }>({ op: 'submit', spec: run }),
  );
  const page = await visitor.open(`/runs/${runId}?tab=modules`, 'row');
  await valueOf(page, 'the frame recorder', 'void (globalThis.shown = [])');
  await changeQueue(url, 'resume');
  const watched = frames(`(shown.push([Date.now(), ${DONE}]), shown.at(-1)[1] < ${all})`);
  const [gaps, ends] = await Promise.all([
    valueOf<number[]>(page, `the end of ${all} modules`, watched, limit),
    within(limit, `the end of run ${runId}`, endsOf(url, runId)),
  ]);
  const shown = await valueOf<Shown[]>(page, 'the recorded frames', 'shown');
  ms.note('live run, frame time', ...gaps);
  ms.note('live run, event delay', ...agesOf(shown, ends));
  ms.note('live run, delay of the last event', Math.max(0, shown.at(-1)![0] - ends.at(-1)!));
  await page.close();
}

/** The number of finished modules that one frame showed. */
type Shown = readonly [at: number, count: number];

/**
 * Returns how far each frame lagged behind the run: the time since the earliest module completion
 * that the frame did not show yet.
 */
function agesOf(shown: readonly Shown[], ends: readonly number[]): number[] {
  return shown.map(([at, count]) => Math.max(0, at - (ends[count] ?? at)));
}

async function changeQueue(url: string, verb: 'pause' | 'resume'): Promise<void> {
  const { ok, status } = await fetch(`${url}/api/v1/queue:${verb}`, {
    method: 'POST',
    signal: AbortSignal.timeout(PAGE_MS),
  });
  if (!ok) throw new Error(`${verb}: ${status}`);
}

/** Returns the wall times at which the run's modules succeeded, in ascending order. */
async function endsOf(url: string, run: string): Promise<number[]> {
  const events = await fetch(`${url}/api/v1/runs/${run}/events?after=0&final=summary`, {
    headers: { accept: 'text/event-stream' },
  });
  const text = await events.text();
  return Array.from(text.matchAll(/^data: (\{.*"type":"module".*\})$/gm), ([, data = '']) => {
    const { at, phase } = JSON.parse(data) as { readonly at: string; readonly phase: string };
    return phase === 'succeeded' ? Date.parse(at) : 0;
  })
    .filter((at) => at > 0)
    .toSorted((a, b) => a - b);
}

/**
 * Returns a run whose modules form layers of equal width. Each module depends on one module in the
 * previous layer.
 */
function runOf(modules: number, action: ModuleAction): RunSpec {
  const width = Math.ceil(modules / STEPS.length);
  const run = spec(modules, action);
  return {
    ...run,
    ...(action === noop ? {} : { policy: { priority: 5, parallelMax: AT_ONCE, barrier: 'none' } }),
    modules: run.modules.map((module, i) => ({
      ...module,
      name: `${STEPS[Math.floor(i / width)]}-${i % width}`,
      needs: i < width ? [] : [i - width],
    })),
  };
}

/** Returns undefined if Chromium is not installed. */
export async function measurePage(
  sizes: readonly number[],
  rounds: number,
  around = AROUND,
): Promise<PageFigures[] | undefined> {
  const executablePath = findChromium();
  if (executablePath === undefined) return undefined;
  const browser = await chromium.launch({ executablePath, args: QUIET });
  const cluster = new BenchCluster();
  try {
    await within(PAGE_MS, 'a leader', cluster.start([SLOTS]));
    const [node] = cluster.nodes as [BenchNode];
    const { httpUrl } = await node.started;
    const alone = new Visitor(browser, httpUrl);
    await measureGeneral(alone, node, around, rounds);
    for (let kill = 0; kill < around.kills; kill++) await measureLeaderLoss(alone);
    const figures = [figuresOf(0, alone)];
    for (const modules of sizes)
      figures.push(figuresOf(modules, await measureRun(browser, node, modules, rounds)));
    return figures;
  } finally {
    await browser.close();
    await cluster.stop();
  }
}

function figuresOf(modules: number, { ms, cpuMs, strays }: Visitor): PageFigures {
  return { modules, ms: ms.all, cpuMs: cpuMs.all, strays };
}

async function measureRun(
  browser: Browser,
  node: BenchNode,
  modules: number,
  rounds: number,
): Promise<Visitor> {
  const { httpUrl } = await node.started;
  const visitor = new Visitor(browser, httpUrl);
  const usage = (): Promise<Usage> =>
    within(PAGE_MS, 'the resource usage of the node', node.request<Usage>({ op: 'usage' }));
  const { runId } = await within(
    runMs(modules),
    `a run of ${modules} modules`,
    node.request<{ readonly runId: string }>({ op: 'runOnce', spec: runOf(modules, noop) }),
  );
  for (let round = 0; round < rounds; round++) {
    await usage();
    const signal = AbortSignal.timeout(PAGE_MS);
    await (await fetch(`${httpUrl}/api/v1/runs/${runId}/table`, { signal })).arrayBuffer();
    visitor.ms.note('table request, event loop stall', (await usage()).loopMs);
    await (modules < HUGE_MODULES ? look : openGraph)(visitor, runId);
  }
  if (modules < HUGE_MODULES) await follow(visitor, node, runOf(modules, pause));
  return visitor;
}

export function describePage(figures: readonly PageFigures[] | undefined): string {
  if (figures === undefined) return 'page: skipped, because Chromium is not installed';
  return figures
    .flatMap(({ modules, ms, cpuMs, strays }) => {
      const names = Object.keys(modules === 0 ? generalBudgets : runBudgets) as Measured[];
      const goals: Partial<Record<Measured, number>> =
        modules === 0 ? generalBudgets : modules >= HUGE_MODULES ? hugeRunBudgets : runBudgets;
      return [
        modules === 0 ? 'page, ms:' : `page, run of ${modules} modules, ms:`,
        ...names.flatMap((name) => {
          const value = ms[name];
          const cpu = cpuMs[name] === undefined ? '' : `   CPU ${cpuMs[name]}`;
          return value === undefined ? [] : [`${lineOf(name, value, goals[name])}${cpu}`];
        }),
        lineOf('external requests and console errors', strays, 0),
      ];
    })
    .join('\n');
}

function lineOf(name: string, value: number, goal: number | undefined): string {
  const verdict = goal === undefined ? '' : `   budget ${goal}${value <= goal ? '' : ' exceeded'}`;
  return `  ${name.padEnd(40)} ${String(value).padStart(6)}${verdict}`;
}

if (import.meta.main) {
  const sizes = process.argv.slice(2).map(Number);
  process.stdout.write(
    `${describePage(await measurePage(sizes.length > 0 ? sizes : [10_000, HUGE_MODULES], 3))}\n`,
  );
}
