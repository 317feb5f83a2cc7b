/** Tests the frame of the web UI in a real browser: login, search, cluster health and the API reference. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { LoginLinkJson } from '../../../src/http/routes/session.ts';
import {
  assertAccessible,
  assertFits,
  noBrowser,
  openAsVisitor,
  openPage,
} from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';

/** A token from the environment is required even from local clients. */
const token = 'secret-of-this-test';
const shell = promisify(execFile);

// The test profile's countdown is so short that a client on a busy host can miss it.
scenario(
  'a user can log in to the web UI and navigate between pages',
  { skip: noBrowser, profile: 'default' },
  async (cluster, step) => {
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

    await step('a login link works once, and its token is removed from the URL', async () => {
      const link = await linked();
      const { page, wrong } = await openAsVisitor(node, link);
      await page.getByText('Connected to n0').waitFor();
      assert.equal(new URL(page.url()).hash, '');
      assert.deepEqual(wrong, []);
      const second = await openAsVisitor(node, link);
      await second.page.getByText('This login link was already used or has expired').waitFor();
      await second.page.getByRole('heading', { name: 'Log in to Skein' }).waitFor();
      await Promise.all([page.close(), second.page.close()]);
    });

    await step(
      'the / key searches runs and modules, and the ? key lists keyboard shortcuts',
      async () => {
        const { page, wrong } = await openAsVisitor(node, await linked());
        await page.getByText('Connected to n0').waitFor();
        await page.keyboard.press('/');
        const search = page.getByLabel(
          'Search runs, pipelines, triggers, modules, nodes and pages',
        );
        await search.fill('ALB');
        await page.getByRole('option', { name: /^album run / }).waitFor();
        await assertAccessible(page);
        await search.press('Enter');
        await page.getByRole('heading', { name: /^album/ }).waitFor();
        await page.keyboard.press('/');
        await search.fill('shri');
        await page.getByRole('option', { name: 'shrink module in album' }).waitFor();
        await search.press('Enter');
        await page.waitForURL(/module=shrink/);
        await page.keyboard.press('?');
        await page.getByRole('dialog', { name: 'Keyboard shortcuts' }).waitFor();
        await assertAccessible(page);
        await page.keyboard.press('Escape');
        await page
          .getByRole('dialog', { name: 'Keyboard shortcuts' })
          .waitFor({ state: 'detached' });
        assert.deepEqual(wrong, []);
        await page.close();
      },
    );

    await step(
      'the API page finds an operation, tries it and gives a working shell command',
      async () => {
        const { page, wrong } = await openAsVisitor(node, await linked(), 360);
        await page.getByRole('button', { name: 'More', exact: true }).click();
        await page.getByRole('link', { name: 'API reference' }).click();
        await page.getByRole('dialog').waitFor({ state: 'detached' });
        const search = page.getByLabel('Search operations');
        await search.fill('post queue:pause');
        await page.getByText('/api/v1/queue:pause').click();
        const line = await page.getByText(/^curl /).textContent();
        const { stdout } = await shell('sh', ['-c', `SKEIN_HTTP_TOKEN=${token}; ${line} -s`]);
        assert.equal((JSON.parse(stdout) as { changed: boolean }).changed, true);
        await page.locator('.sidebar').getByText('Paused').waitFor({ state: 'attached' });
        await search.fill('get status');
        await page.getByText('/api/v1/status').click();
        await page.getByRole('button', { name: 'Send request' }).click();
        await page.getByLabel('Response').getByText('"leader": "n0"').waitFor();
        await assertAccessible(page);
        await assertFits(page);
        assert.deepEqual(wrong, []);
        await page.close();
      },
    );

    await step('an outage is explained, and a login lasts until its token is revoked', async () => {
      const second = await cluster.launch('n1');
      await cluster.ready();
      const { body } = await node.ask('POST', '/api/v1/tokens', { name: 'guest', role: 'viewer' });
      const { page } = await openAsVisitor(node, '/');
      await page.getByLabel('Token').fill('wrong');
      await page.getByRole('button', { name: 'Log in' }).click();
      await page.getByRole('alert').getByText('The token is not valid').waitFor();
      await assertAccessible(page);
      await page.getByLabel('Token').fill((body as { token: string }).token);
      await page.getByRole('button', { name: 'Log in' }).click();
      await page.getByText('Connected to n0 as a viewer').waitFor();
      await page.getByRole('link', { name: 'API reference' }).click();
      const health = page.getByRole('status', { name: 'Cluster health' });
      await health.getByText('Tolerates 1 failure').waitFor();
      const { page: other } = await openPage(second, '/machines');
      await other.getByText('Connected to n1').waitFor();

      await cluster.redundant();
      await cluster.kill(node);
      await other.getByText(/^Can't reach n0\. This node takes over in \d+ seconds?\.$/).waitFor();
      await page.getByRole('heading', { name: "Can't reach n0" }).waitFor();
      await page.getByRole('link', { name: 'Open on n1' }).waitFor();
      await other
        .getByRole('heading', { name: 'n0 is offline. This node has taken over.' })
        .waitFor();
      await other.getByRole('link', { name: 'Overview' }).click();
      await other.getByRole('button', { name: 'Confirm n0 is off…' }).click();
      await other.getByRole('button', { name: 'Go back' }).click();

      const args = ['--http-port', new URL(page.url()).port];
      const restarted = await cluster.launch('n0', { args, env: { SKEIN_HTTP_TOKEN: token } });
      await other.getByText(/^It was offline for /).waitFor();
      await cluster.ready();
      await health.getByText('2 nodes online').waitFor();
      await page.reload();
      await health.getByText('2 nodes online').waitFor();
      await restarted.ask('DELETE', '/api/v1/tokens/guest');
      await page.getByRole('heading', { name: 'Log in to Skein' }).waitFor();
      await Promise.all([page.close(), other.close()]);
    });
  },
);
