/**
 * Opens views of a node's web UI in a browser, as a user who follows a link would, and records the
 * timings.
 */
import type { Browser, Page } from 'playwright-core';
import { within } from './within.ts';

/** The timeout for each step. It is many times what a busy host needs. */
export const PAGE_MS = 60_000;
const PAGE_TEXT_MS = 2000;

/**
 * The budgets for measurements that involve no large run, in milliseconds unless the name gives a
 * unit.
 */
export const generalBudgets = {
  'web UI files in the package, KB': 2000,
  'first page, brotli KB': 60,
  'first page, gzip KB': 60,
  'first paint': 300,
  'health shown': 500,
  'first paint, slow CPU': 1000,
  'health shown, slow CPU': 2000,
  'ten tabs loaded': 1000,
  'twenty tabs, node CPU in %': 5,
  '64 MiB log, end shown': 300,
  '64 MiB log, search': 2000,
  '64 MiB log, browser heap in MB': 150,
  'leader killed, loss shown': 2000,
  'leader killed, offline node named': 2000,
} as const;

/** The budgets for measurements on a large run, in milliseconds. */
export const runBudgets = {
  'run opened': 500,
  'run opened, slow CPU': 2000,
  'modules listed': 500,
  'lanes drawn': 500,
  'squares drawn': 500,
  'filter, key to paint': 100,
  'filter, slow CPU': 300,
  'scrolling, frame time': 33,
  'longest task': 200,
  'longest task of the graph': 200,
  'live run, frame time': 33,
  'live run, event delay': 100,
  'live run, delay of the last event': 1000,
  'table request, event loop stall': 20,
} as const;

/**
 * Runs with at least this many modules have looser budgets (`hugeRunBudgets`): they only have to
 * open without blocking the page.
 */
export const HUGE_MODULES = 100_000;
export const hugeRunBudgets = { 'run opened': 3000, 'longest task of the graph': 200 } as const;

export type Measured = keyof typeof generalBudgets | keyof typeof runBudgets;

/** A selector for the sidebar's health card while the cluster is healthy. */
export const HEALTHY = '.health.ok';

/** The CPU throttling factor that imitates a slow computer. */
export const SLOWER = 6;

/**
 * A page script that records long tasks, and when each element first appears, in milliseconds since
 * navigation.
 */
const WATCH = `
  globalThis.seen = {};
  globalThis.longTasks = [0];
  const wanted = {
    health: '${HEALTHY}',
    graph: '.run-graph .drawing button',
    row: '.module-rows tbody tr',
    canvas: '.painted canvas[style]',
  };
  const look = () => {
    for (const [name, selector] of Object.entries(wanted))
      if (!(name in seen) && document.querySelector(selector)) seen[name] = performance.now();
    requestAnimationFrame(look);
  };
  requestAnimationFrame(look);
  new PerformanceObserver((list) => {
    for (const { name, startTime } of list.getEntries())
      if (name === 'first-contentful-paint') seen.paint = startTime;
  }).observe({ type: 'paint', buffered: true });
  new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) longTasks.push(duration);
  }).observe({ type: 'longtask' });`;

/**
 * Evaluates an expression in the page.
 * @throws On timeout, with the text that the page shows.
 */
export function valueOf<T>(page: Page, what: string, expression: string, ms = PAGE_MS): Promise<T> {
  return within(ms, `${what} on ${page.url()}`, page.evaluate<T>(expression), async () => {
    const text = within(
      PAGE_TEXT_MS,
      'the page text',
      page.evaluate<string>('document.body.innerText'),
    );
    return text.then(
      (words) => `the page shows ${JSON.stringify(words.slice(0, 1000))}`,
      () => 'the page does not respond',
    );
  });
}

/**
 * Returns an expression for a promise that resolves in the first frame in which `condition` holds.
 */
export function once(condition: string, value = 'performance.now()'): string {
  return `new Promise((resolve) => {
    const look = () => (${condition} ? resolve(${value}) : requestAnimationFrame(look));
    look();
  })`;
}

/** Returns when an element first appeared, in milliseconds since navigation. */
export function when(page: Page, what: string): Promise<number> {
  return valueOf(page, what, once(`seen.${what}`, `seen.${what}`));
}

/** Returns the quantile `share` of the values, rounded. */
function rank(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return Math.round(sorted[Math.floor(share * sorted.length)] ?? Number.NaN);
}

/**
 * Returns whether a measurement is of a frequent event, such as a frame. Users notice the
 * slowest of those, so the 95th percentile is reported.
 */
const isOften = (what: Measured): boolean => /frame time$|event delay$/.test(what);

export class Samples {
  readonly #values = new Map<Measured, number[]>();

  note(what: Measured, ...values: readonly number[]): void {
    this.#values.set(what, [...(this.#values.get(what) ?? []), ...values]);
  }

  /** The median of each measurement, or the 95th percentile for frequent events. */
  get all(): Readonly<Partial<Record<Measured, number>>> {
    return Object.fromEntries(
      [...this.#values].map(([what, values]) => [what, rank(values, isOften(what) ? 0.95 : 0.5)]),
    );
  }
}

export class Visitor {
  readonly browser: Browser;
  readonly url: string;
  readonly ms = new Samples();
  /** The CPU time of the page's main thread, which other processes do not affect. */
  readonly cpuMs = new Samples();
  /** The number of console errors and of requests to hosts other than the node. */
  strays = 0;

  constructor(browser: Browser, url: string) {
    this.browser = browser;
    this.url = url;
  }

  /**
   * @param until The element to wait for, as named in `WATCH`.
   * @param slower The CPU throttling factor.
   */
  async open(path: string, until: string, what?: Measured, slower = 1): Promise<Page> {
    const page = await this.browser.newPage({ viewport: { width: 1200, height: 800 } });
    page.setDefaultTimeout(PAGE_MS);
    const tools = await page.context().newCDPSession(page);
    await tools.send('Performance.enable', { timeDomain: 'threadTicks' });
    await tools.send('Emulation.setCPUThrottlingRate', { rate: slower });
    page.on('request', (request) => {
      if (/^https?:/.test(request.url()) && !request.url().startsWith(this.url)) this.strays += 1;
    });
    page.on('console', (message) => void (this.strays += message.type() === 'error' ? 1 : 0));
    page.on('pageerror', () => void (this.strays += 1));
    await page.addInitScript(WATCH);
    await page.goto(`${this.url}${path}`);
    const at = await when(page, until);
    if (what === undefined) return page;
    this.ms.note(what, at);
    const { metrics } = await tools.send('Performance.getMetrics');
    const seconds = metrics.find(({ name }) => name === 'TaskDuration')?.value ?? Number.NaN;
    // Throttling inflates task durations, so CPU time is recorded only without it.
    if (slower === 1) this.cpuMs.note(what, 1000 * seconds);
    return page;
  }
}
