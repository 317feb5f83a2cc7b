/** Takes the pictures of the web UI that the README and the manual show. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium, type BrowserContext, type Page } from 'playwright-core';
import { findChromium } from '../sim/html/support/chromium.ts';
import type { SampleCluster } from './cluster.ts';
import type { SampleRuns } from './work.ts';

const IMAGES = path.join(import.meta.dirname, '../../docs/images');
/** These flags stop Chromium from contacting Google's hosts. */
const QUIET = ['--disable-background-networking', '--disable-component-update', '--disable-sync'];
const PATIENCE_MS = 180_000;
/** The time that a page gets to load its remaining data. */
const SETTLE_MS = 1500;

interface Picture {
  readonly path: string;
  /** Text that the page shows once it is ready. */
  readonly shows: string;
  readonly act?: (page: Page) => Promise<void>;
}

function healthyPictures(runs: SampleRuns): Record<string, Picture> {
  return {
    runs: { path: '/runs', shows: 'resnet-sweep' },
    run: { path: `/runs/${runs.failed}`, shows: 'TypeError' },
    module: { path: `/runs/${runs.failed}?module=test[7]`, shows: 'Migrate the database' },
    artifacts: {
      path: `/runs/${runs.finishedSweep}?tab=artifacts`,
      shows: 'loss.png',
      act: (page) => page.getByText('loss.png').nth(2).click(),
    },
    results: { path: `/runs/${runs.sweep}?tab=results`, shows: 'val_loss' },
    timeline: { path: `/runs/${runs.finishedSweep}?tab=timeline`, shows: 'resnet-sweep' },
    pipeline: { path: '/pipelines/sales-report', shows: 'weekly-summary' },
    queue: { path: '/queue', shows: 'resnet-sweep' },
    schedules: { path: '/triggers', shows: 'nightly-backup' },
    settings: { path: '/settings', shows: 'DEPLOY_TOKEN' },
    new: { path: '/new', shows: 'New run', act: pastePipeline },
    api: { path: '/api', shows: '/api/v1' },
    simulator: { path: '/simulator', shows: '(leader)', act: killSimulatedLeader },
    // The overview comes last, so that its charts have the most history.
    overview: { path: '/', shows: 'Publish 2.4.0' },
  };
}

/** These pictures are taken after `gpu-box` was killed. */
const offlinePictures: Record<string, Picture> = {
  nodes: { path: '/nodes', shows: 'Offline since' },
  offline: { path: '/', shows: 'gpu-box is offline' },
};

async function pastePipeline(page: Page): Promise<void> {
  const text = readFileSync(new URL('sample/transcode.yaml', import.meta.url), 'utf8');
  await page.locator('textarea').first().fill(text);
  await page.getByText('No valid pipeline yet').waitFor({ state: 'detached' });
  await page.locator('textarea').first().blur();
}

async function killSimulatedLeader(page: Page): Promise<void> {
  await page.getByRole('button', { name: /^Kill .*\(leader\)$/ }).click();
  await page
    .getByRole('button', { name: /^Restart / })
    .first()
    .waitFor();
}

/** @param only The names of the pictures to take. By default, all are taken. */
export async function takePictures(
  cluster: SampleCluster,
  runs: SampleRuns,
  only?: readonly string[],
): Promise<void> {
  const wanted = (pictures: Record<string, Picture>) =>
    Object.entries(pictures).filter(([name]) => only?.includes(name) ?? true);
  const executablePath = findChromium();
  if (executablePath === undefined) throw new Error('Chromium is not installed');
  await succeeded(cluster, runs.sweep, 10);
  const browser = await chromium.launch({ executablePath, args: QUIET });
  try {
    const context = await browser.newContext({
      viewport: { width: 1440, height: 900 },
      locale: 'en-US',
    });
    await logIn(context, cluster);
    for (const [name, picture] of wanted(healthyPictures(runs)))
      await take(context, cluster.url, name, picture);
    cluster.nodes.at(-1)!.kill('SIGKILL');
    for (const [name, picture] of wanted(offlinePictures))
      await take(context, cluster.url, name, picture);
  } finally {
    await browser.close();
  }
}

/** Follows a login link. */
async function logIn(context: BrowserContext, cluster: SampleCluster): Promise<void> {
  const page = await context.newPage();
  await page.goto(await cluster.skein(['open', '--print']));
  await page.getByText('resnet-sweep').filter({ visible: true }).first().waitFor();
  await page.close();
}

/** Waits until `count` modules of a run have succeeded. */
async function succeeded(cluster: SampleCluster, runId: string, count: number): Promise<void> {
  type Summary = { readonly runId: string; readonly modules: { readonly succeeded: number } };
  for (let waited = 0; waited < PATIENCE_MS; waited += 1000) {
    const { runs } = await cluster.nodes[0]!.get<{ runs: Summary[] }>('/api/v1/runs');
    if (runs.some((run) => run.runId === runId && run.modules.succeeded >= count)) return;
    await sleep(1000);
  }
  throw new Error(`fewer than ${count} modules of run ${runId} succeeded`);
}

/** Takes one picture. If it fails, the old file stays and the exit code is 1. */
async function take(
  context: BrowserContext,
  url: string,
  name: string,
  picture: Picture,
): Promise<void> {
  const page = await context.newPage();
  const errors: Error[] = [];
  page.on('pageerror', (error) => errors.push(error));
  try {
    await page.goto(`${url}${picture.path}`);
    await page.getByText(picture.shows).filter({ visible: true }).first().waitFor();
    await picture.act?.(page);
    await sleep(SETTLE_MS);
    if (errors[0] !== undefined) throw errors[0];
    await page.screenshot({ path: path.join(IMAGES, `ui-${name}.png`), animations: 'disabled' });
    console.log(`docs/images/ui-${name}.png`);
  } catch (error) {
    console.error(`ui-${name}.png failed: ${String(error)}`);
    process.exitCode = 1;
  } finally {
    await page.close();
  }
}
