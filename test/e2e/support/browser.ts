/**
 * Opens the web UI of real nodes in Chromium and collects page errors, including Content Security
 * Policy violations.
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { after, before } from 'node:test';
import { chromium, type Browser, type BrowserContext, type Page } from 'playwright-core';
import type { LoginLinkJson } from '../../../src/http/routes/session.ts';
import { findChromium } from '../../sim/html/support/chromium.ts';
import type { TestNode } from './test-node.ts';
import { PATIENCE_MS } from './until.ts';

/** This build of Chromium has no browser UI, so it opens a page with far less CPU time. */
const HEADLESS_SHELL = '/usr/bin/chromium-headless-shell';
const program = existsSync(HEADLESS_SHELL) ? HEADLESS_SHELL : findChromium();
/** The reason to skip browser tests, or undefined if Chromium is installed. */
export const noBrowser = program === undefined ? 'Chromium is not installed' : undefined;
const axe = readFileSync(new URL(import.meta.resolve('axe-core/axe.min.js')), 'utf8');
/** These flags stop Chromium from contacting Google's hosts. */
const quiet = ['--disable-background-networking', '--disable-component-update', '--disable-sync'];
/** Without a GPU, one spinning icon keeps the browser busy drawing frames. */
const still = { reducedMotion: 'reduce' } as const;

let browser: Browser;
before(async () => {
  if (program !== undefined)
    browser = await chromium.launch({ executablePath: program, args: [...quiet, '--disable-gpu'] });
});
after(() => browser?.close());

export interface Tab {
  readonly page: Page;
  /** Page errors and requests to other hosts. */
  readonly wrong: string[];
}

async function logIn(context: BrowserContext, node: TestNode): Promise<void> {
  const { login, urls } = (await node.ask('POST', '/api/v1/session:link')).body as LoginLinkJson;
  const answer = await context.request.post(`${urls[0]}/api/v1/session`, { data: { login } });
  assert.ok(answer.ok(), await answer.text());
}

/** Opens a tab with its own cookies, logged in as the node's user. */
export async function openPage(node: TestNode, path: string, width?: number): Promise<Tab> {
  const { httpUrl } = await node.status();
  return openAddress(`${httpUrl}${path}`, width, node);
}

/** Opens a tab that has not logged in. */
export async function openAsVisitor(node: TestNode, path: string, width?: number): Promise<Tab> {
  const { httpUrl } = await node.status();
  return openAddress(`${httpUrl}${path}`, width);
}

/** Opens tabs in one browser context, so that they share its few connections to the node. */
export async function openTabs(node: TestNode, path: string, count: number): Promise<Page[]> {
  const { httpUrl } = await node.status();
  const context = await browser.newContext(still);
  context.setDefaultTimeout(PATIENCE_MS);
  await logIn(context, node);
  return Promise.all(
    Array.from({ length: count }, async () => {
      const page = await context.newPage();
      await page.goto(`${httpUrl}${path}`);
      return page;
    }),
  );
}

/**
 * Opens a URL. For a `file:` URL, every network request counts as an error.
 * @param node The node to log in to first.
 */
export async function openAddress(address: string, width = 1200, node?: TestNode): Promise<Tab> {
  const wrong: string[] = [];
  const page = await browser.newPage({ ...still, viewport: { width, height: 740 } });
  page.setDefaultTimeout(PATIENCE_MS);
  page.on('pageerror', (error) => wrong.push(error.message));
  page.on('console', (message) => {
    // The browser logs connection errors for killed nodes, which are expected.
    if (message.type() === 'error' && !message.text().includes('ERR_CONNECTION'))
      wrong.push(message.text());
  });
  page.on('request', (request) => {
    // Object URLs that the page creates have its origin and do not use the network.
    const { origin } = new URL(request.url());
    if (origin !== new URL(address).origin) wrong.push(request.url());
  });
  if (node !== undefined) await logIn(page.context(), node);
  await page.goto(address);
  return { page, wrong };
}

/** The schemes differ only in their colors, so the second one needs only the rules about color. */
const AXE_RUNS = [
  ['light', {}],
  ['dark', { runOnly: ['color-contrast', 'link-in-text-block'] }],
] as const;

/** Runs axe in both the light and the dark color scheme. */
export async function assertAccessible(page: Page): Promise<void> {
  if (await page.evaluate('window.axe === undefined')) await page.evaluate(`${axe}; undefined`);
  for (const [colorScheme, rules] of AXE_RUNS) {
    await page.emulateMedia({ colorScheme, ...still });
    // Stale data is shown in grey on purpose. On a busy machine, wait for fresh data before checking
    // contrast.
    await page.locator('.stale').waitFor({ state: 'detached' });
    // By default, axe also describes every element that passes, which is slow.
    const options = JSON.stringify({ ...rules, resultTypes: ['violations'] });
    const found = await page.evaluate(`axe.run(${options}).then(({ violations }) =>
      violations.map(({ id, nodes }) => id + ': ' + nodes.map(({ html }) => html).join(' ')))`);
    assert.deepEqual(found, [], colorScheme);
  }
}

/** Asserts that the page does not scroll horizontally. */
export async function assertFits(page: Page): Promise<void> {
  const wider = await page.evaluate(`(() => {
    const { clientWidth } = document.documentElement;
    const frames = [...document.querySelectorAll('html, main')];
    if (frames.every((frame) => frame.scrollWidth <= frame.clientWidth)) return [];
    return [...document.querySelectorAll('main *')]
      .filter((element) => element.getBoundingClientRect().right > clientWidth)
      .map((element) => element.outerHTML.slice(0, 100));
  })()`);
  assert.deepEqual(wider, [], page.url());
}
