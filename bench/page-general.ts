/**
 * Measures the web UI on a slow computer, in many tabs, with a long log, and when the leader is
 * killed.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { ModuleAction } from '../src/core/cell/spec/types.ts';
import { BenchCluster, type BenchNode } from './cluster.ts';
import type { Usage } from './node-program.ts';
import { HEALTHY, once, PAGE_MS, SLOWER, valueOf, Visitor, when } from './page-visitor.ts';
import { spec } from './specs.ts';
import { within } from './within.ts';

export interface GeneralSizes {
  readonly logMiB: number;
  readonly tabs: number;
  /** The number of leaders to kill, each in a new cluster of three nodes. */
  readonly kills: number;
}

/** How long the node's CPU usage is measured while the tabs are open. */
const WATCHED_MS = 3000;
const LINE = 'a line of a long log that says something each time, and a bit more';
const FOLDER = new URL('../dist/web/', import.meta.url).pathname;
const MIB = 2 ** 20;
/**
 * The number of the log line to search for. It is near the start, because the node drops the
 * middle of a long log.
 */
const LOOKED_FOR = 1000;

export async function measureGeneral(
  visitor: Visitor,
  node: BenchNode,
  { logMiB, tabs }: GeneralSizes,
  rounds: number,
): Promise<void> {
  visitor.ms.note('web UI files in the package, KB', kbOf(readdirSync(FOLDER)));
  for (let round = 0; round < rounds; round++) await openFirst(visitor);
  await openTabs(visitor, node, tabs);
  await readLog(visitor, node, logMiB);
}

async function openFirst(visitor: Visitor): Promise<void> {
  const { ms } = visitor;
  const first = await visitor.open('/', 'health', 'health shown');
  ms.note('first paint', await when(first, 'paint'));
  const files = await valueOf<string[]>(
    first,
    'the loaded files',
    `performance.getEntriesByType('resource').flatMap(({ name }) => name.split('/page/')[1] ?? [])`,
  );
  const kb = (suffix: string): number =>
    kbOf(['index.html', ...files].map((name) => `${name}${suffix}`));
  ms.note('first page, brotli KB', kb('.br'));
  ms.note('first page, gzip KB', kb('.gz'));
  await first.close();
  const slow = await visitor.open('/', 'health', 'health shown, slow CPU', SLOWER);
  ms.note('first paint, slow CPU', await when(slow, 'paint'));
  await slow.close();
}

function kbOf(files: readonly string[]): number {
  return files.reduce((sum, name) => sum + statSync(join(FOLDER, name)).size / 1000, 0);
}

/** Opens many tabs in one browser context, where they share a few connections. */
async function openTabs(visitor: Visitor, node: BenchNode, count: number): Promise<void> {
  const { url, ms } = visitor;
  const tabs = await visitor.browser.newContext();
  tabs.setDefaultTimeout(PAGE_MS);
  const open = async (): Promise<number> => {
    const pages = await Promise.all(Array.from({ length: count }, () => tabs.newPage()));
    const began = performance.now();
    await Promise.all(
      pages.map(async (page) => {
        await page.goto(url);
        await valueOf(page, 'a healthy cluster', once(`document.querySelector('${HEALTHY}')`));
      }),
    );
    return performance.now() - began;
  };
  ms.note('ten tabs loaded', await open());
  await open();
  const usage = (): Promise<Usage> =>
    within(PAGE_MS, 'the resource usage of the node', node.request<Usage>({ op: 'usage' }));
  await usage();
  await tabs.pages()[0]!.waitForTimeout(WATCHED_MS);
  ms.note('twenty tabs, node CPU in %', (100 * (await usage()).cpuMs) / WATCHED_MS);
  await tabs.close();
}

/** Measures the time from clicking a module with a long log until its last line is shown. */
async function readLog(visitor: Visitor, node: BenchNode, mib: number): Promise<void> {
  const lines = Math.ceil((mib * MIB) / (LINE.length + 10));
  const command = `awk 'BEGIN { for (i = 1; i <= ${lines}; i++) printf "%9d ${LINE}\\n", i }'`;
  const action: ModuleAction = { type: 'run', command };
  const { runId } = await within(
    PAGE_MS,
    'a module with a long log',
    node.request<{ readonly runId: string }>({ op: 'runOnce', spec: spec(1, action) }),
  );
  const page = await visitor.open(`/runs/${runId}?tab=modules`, 'row');
  await page.waitForTimeout(500);
  const shown = await valueOf<number>(
    page,
    'the last line',
    `(() => {
      const began = performance.now();
      document.querySelector('.module-rows tbody button').click();
      return ${once(`document.querySelector('.log')?.textContent.includes('${lines} ${LINE}')`)}.then((at) => at - began);
    })()`,
  );
  visitor.ms.note('64 MiB log, end shown', shown);
  visitor.ms.note('64 MiB log, search', await search(page, ` ${LOOKED_FOR} a line`));
  const { JSHeapUsedSize = Number.NaN } = await heapOf(page);
  visitor.ms.note('64 MiB log, browser heap in MB', JSHeapUsedSize / 1e6);
  await page.close();
}

async function search(page: Page, text: string): Promise<number> {
  const began = performance.now();
  await page.getByRole('searchbox', { name: 'Search the log' }).fill(text);
  await valueOf(
    page,
    'hits',
    once(`/^1 match/.test(document.querySelector('.log-search [role=status]')?.textContent)`),
  );
  return performance.now() - began;
}

async function heapOf(page: Page): Promise<Record<string, number>> {
  const tools = await page.context().newCDPSession(page);
  await tools.send('Performance.enable');
  const { metrics } = await tools.send('Performance.getMetrics');
  return Object.fromEntries(metrics.map(({ name, value }) => [name, value]));
}

/**
 * Kills the leader of a three-node cluster, and measures how soon a follower's web UI shows the
 * loss and names the offline node.
 */
export async function measureLeaderLoss({ browser, ms }: Visitor): Promise<void> {
  const cluster = new BenchCluster();
  try {
    await within(PAGE_MS, 'three nodes', cluster.start(1));
    const [leader, follower] = [await cluster.leader(), await cluster.follower()];
    const page = await new Visitor(browser, (await follower.started).httpUrl).open('/', 'health');
    const says = (text: string): string =>
      `document.querySelector('.health').textContent.includes('${text}')`;
    const healthy = says('3 nodes onlineTolerates');
    await valueOf(page, 'three nodes online', once(healthy));
    const said = valueOf<number>(page, 'the loss of the leader', once(`!${healthy}`, 'Date.now()'));
    const named = says(`${leader.init.name} is offline`);
    const next = valueOf<number>(page, 'the offline node', once(named, 'Date.now()'));
    const killedAt = Date.now();
    await leader.kill('SIGKILL');
    const [saidAt, nextAt] = await Promise.all([said, next]);
    ms.note('leader killed, loss shown', saidAt - killedAt);
    ms.note('leader killed, offline node named', nextAt - killedAt);
    await page.close();
  } finally {
    await cluster.stop();
  }
}
