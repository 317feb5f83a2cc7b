/** Getting to the page and about it, in a real browser: a link that logs in, the search for names, lines of the API. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { LoginLinkJson } from '../../src/io/http/routes/session.ts';
import { assertAccessible, assertFits, noBrowser, openPage } from './support/browser.ts';
import { scenario } from './support/scenario.ts';

/** Set by hand, it is asked of everybody. */
const token = 'secret-of-this-test';
const shell = promisify(execFile);

scenario('reaching the page', { skip: noBrowser }, async (cluster, step) => {
  const node = await cluster.launch('n0', { env: { SKEIN_HTTP_TOKEN: token } });
  await cluster.ready();
  const { ledger } = cluster;
  const id = await cluster.submit(node, {
    ledger,
    name: 'album',
    modules: { shrink: { run: 'true' } },
  });
  await cluster.final(id);
  const linked = async (): Promise<string> => {
    const { body } = await node.ask('POST', '/api/v1/session:link');
    return `/#login=${(body as LoginLinkJson).login}`;
  };

  await step('a link logs in once, and leaves no trace in the address', async () => {
    const link = await linked();
    const { page, wrong } = await openPage(node, link);
    await page.getByText('Leader: n0').waitFor();
    assert.equal(new URL(page.url()).hash, '');
    assert.deepEqual(wrong, []);
    const second = await openPage(node, link);
    await second.page.getByText('This login link was already used or has expired').waitFor();
    await second.page.getByRole('heading', { name: 'Log in to this node' }).waitFor();
    await Promise.all([page.close(), second.page.close()]);
  });

  await step('/ finds a run and a module of it by keyboard, ? shows the keys', async () => {
    const { page, wrong } = await openPage(node, await linked());
    await page.getByText('Leader: n0').waitFor();
    await page.keyboard.press('/');
    const search = page.getByLabel('Search runs, modules, nodes and pages by name');
    await search.fill('ALB');
    await page.getByRole('option', { name: /^album run / }).waitFor();
    await assertAccessible(page);
    await search.press('Enter');
    await page.getByRole('heading', { name: /^album/ }).waitFor();
    await page.keyboard.press('/');
    await search.fill('shri');
    await page.getByRole('option', { name: 'shrink module in album' }).waitFor();
    await search.press('Enter');
    await page.getByRole('heading', { name: 'shrink', exact: true }).waitFor();
    await page.keyboard.press('?');
    await page.getByRole('dialog', { name: 'Keyboard shortcuts' }).waitFor();
    await assertAccessible(page);
    await page.keyboard.press('Escape');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    assert.deepEqual(wrong, []);
    await page.close();
  });

  await step('the API: an operation is found, tried, and called from a shell', async () => {
    const { page, wrong } = await openPage(node, await linked(), 360);
    await page.getByRole('link', { name: 'API' }).click();
    await page.getByRole('searchbox').fill('post queue:pause');
    await page.getByText('/api/v1/queue:pause').click();
    const line = await page.getByText(/^curl /).textContent();
    const header = `-H 'authorization: Bearer ${token}'`;
    const { stdout } = await shell('sh', ['-c', `${line} -s ${header}`]);
    assert.equal((JSON.parse(stdout) as { changed: boolean }).changed, true);
    await page.getByText('· queue paused').waitFor();
    await page.getByRole('searchbox').fill('get status');
    await page.getByText('/api/v1/status').click();
    await page.getByRole('button', { name: 'Send request' }).click();
    await page.getByLabel('Response').getByText('"leader": "n0"').waitFor();
    await assertAccessible(page);
    await assertFits(page);
    assert.deepEqual(wrong, []);
    await page.close();
  });
});
