/** Pages that stay open while real nodes freeze, take over from each other and merge. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import type { ActivityJson } from '../../../src/http/views/cluster.ts';
import { assertAccessible, noBrowser, openAsVisitor, openPage } from '../support/browser.ts';
import type { Cluster } from '../support/cluster.ts';
import { waitingFor } from '../support/pipelines.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const ADMIN_TOKEN = 'secret-of-this-test';

function button(page: Page, name: string): Locator {
  return page.getByRole('button', { name, exact: true });
}

async function logIn(node: TestNode, token: string): Promise<Page> {
  const { page } = await openAsVisitor(node, '/machines', 1440);
  await page.getByLabel('Token').fill(token);
  await page.getByLabel('Token').press('Enter');
  return page;
}

async function assertDisabled(page: Page, ...names: readonly string[]): Promise<void> {
  for (const name of names) {
    const control = page.getByRole('button', { name, exact: true, disabled: true });
    assert.match((await control.getAttribute('title'))!, /^Requires the admin role/);
  }
}

/** Waits until the Modules tab shows these statuses. */
async function assertStatuses(page: Page, expected: Record<string, string>): Promise<void> {
  await until('the page is up to date', async () => {
    const rows = await page.locator('.module-rows tbody tr').allInnerTexts();
    const shown = rows.map((row) => row.trim().split(/\s+/, 2));
    assert.deepEqual(Object.fromEntries(shown), expected);
    return true;
  });
}

/** Waits until the page has exactly one banner, and that banner has this heading. */
async function assertBanner(page: Page, heading: string): Promise<void> {
  await until('the banner is shown', async () => {
    assert.deepEqual(await page.locator('.banner h2').allTextContents(), [heading]);
    return true;
  });
}

/**
 * Returns the leader of a two-node cluster, and the standby once it is able to take over.
 * @param earlier The leader before a takeover, which gets its vote back.
 */
async function pairOf(cluster: Cluster, earlier?: TestNode): Promise<[TestNode, TestNode]> {
  await cluster.ready();
  if (earlier !== undefined)
    await until('the vote has returned', async () => (await cluster.leader()) === earlier);
  const leader = await cluster.leader();
  const standby = cluster.others(leader)[0]!;
  await until('a healthy cluster', async () => (await leader.status()).health?.code === 'healthy');
  await cluster.redundant();
  return [leader, standby];
}

async function freezeUntilTakeover(leader: TestNode, standby: TestNode): Promise<void> {
  const since = Date.now();
  leader.kill('SIGSTOP');
  await until('the standby takes over', () => standby.event('cell-succeeded', since));
}

scenario(
  'open web UI tabs stay up to date across takeovers',
  { size: 2, skip: noBrowser },
  async (cluster, step) => {
    // Each node has its own gates, so a module finishes on only one side.
    const gated = (name: string): string =>
      `until [ -e '${join(cluster.root, name)}'.$SKEIN_NODE ]; do sleep 0.05; done`;
    const modules = {
      one: { run: gated('first') },
      two: { run: gated('first') },
      left: { run: gated('left'), needs: ['one', 'two'] },
      right: { run: gated('right'), needs: ['one', 'two'] },
      last: { run: gated('last'), needs: ['left', 'right'] },
      mail: { run: 'true', needs: ['last'], effectful: true },
    };
    const [first, second] = await pairOf(cluster);
    const runId = await cluster.submit(first, { ledger: cluster.ledger, modules });
    const finish = async (name: string, node: TestNode, succeeded: number): Promise<void> => {
      writeFileSync(join(cluster.root, `${name}.${node.name}`), '');
      await cluster.run(runId, 'continues', (run) => run.modules.succeeded === succeeded, node);
    };
    const path = `/runs/${runId}?tab=modules`;
    const tabs = await Promise.all([first, second].map((node) => openPage(node, path, 1440)));
    let statuses: Record<string, string> = Object.fromEntries(
      Object.keys(modules).map((name) => [name, 'Pending']),
    );
    const assertChanged = async (changes: typeof statuses): Promise<void> => {
      statuses = { ...statuses, ...changes };
      for (const { page } of tabs) await assertStatuses(page, statuses);
    };

    await step('a returning node shows the progress made during its absence', async () => {
      await assertChanged({ one: 'Running', two: 'Running' });
      await freezeUntilTakeover(first, second);
      const takenOverAt = Date.now();
      await assertBanner(tabs[0]!.page, `Can't reach ${first.name}`);
      await finish('first', second, 2);
      await cluster.run(runId, 'has moved on', (run) => run.modules.claimed === 2, second);
      first.kill('SIGCONT');
      await assertChanged({
        one: 'Succeeded',
        two: 'Succeeded',
        left: 'Running',
        right: 'Running',
      });
      await until('the returned node knows who has led', async () => {
        const { name } = await cluster.leader();
        const { led } = await first.get<ActivityJson>('/api/v1/activity');
        const during = led.filter(
          ({ from, to }) => Date.parse(from!) < takenOverAt && takenOverAt < Date.parse(to!),
        );
        assert.ok(
          during.every(({ node }) => node !== first.name),
          JSON.stringify(led),
        );
        return led.at(-1)?.node === name;
      });
    });

    await step('after a partition heals, both tabs show the results from both sides', async () => {
      // The nodes are frozen in turn, so each one continues without knowing of the other.
      const [leader, standby] = await pairOf(cluster, first);
      await freezeUntilTakeover(leader, standby);
      await finish('left', standby, 3);
      standby.kill('SIGSTOP');
      leader.kill('SIGCONT');
      await finish('right', leader, 3);
      standby.kill('SIGCONT');
      await assertChanged({ left: 'Succeeded', right: 'Succeeded', last: 'Running' });
    });

    await step('one banner reports a takeover, and releases exclusive modules', async () => {
      const [leader, standby] = await pairOf(cluster, first);
      const { page } = tabs[standby === first ? 0 : 1]!;
      await page
        .getByRole('link', { name: /^Nodes/ })
        .first()
        .click();
      await cluster.kill(leader);
      await assertBanner(page, `${leader.name} is offline. This node has taken over.`);
      await finish('last', standby, 5);
      await button(page, `Confirm ${leader.name} is off…`).click();
      await button(page, 'It is off').click();
      assert.equal((await cluster.final(runId, standby)).phase, 'succeeded');
      await page.getByRole('heading', { name: `${leader.name} has been offline for` }).waitFor();
      for (const tab of tabs) await tab.page.close();
    });
  },
);

scenario(
  'an operator can recover a partitioned node from the web UI',
  { size: 2, skip: noBrowser },
  async (cluster, step) => {
    const node = await cluster.launch('n2', { env: { SKEIN_HTTP_TOKEN: ADMIN_TOKEN } });
    await cluster.ready();
    const gate = join(cluster.root, 'gate');
    const modules = { first: { run: waitingFor(gate) }, last: { run: 'true', needs: ['first'] } };
    const runId = await cluster.submit(node, { ledger: cluster.ledger, modules });
    await cluster.run(runId, 'has begun', (run) => run.modules.claimed === 1, node);
    const { body } = await node.ask('POST', '/api/v1/tokens', { name: 'wall', role: 'viewer' });
    const page = await logIn(node, ADMIN_TOKEN);
    const viewer = await logIn(node, (body as { token: string }).token);

    await step('a viewer cannot drain, wake or remove a node, or confirm a loss', async () => {
      await assertDisabled(viewer, 'Add node', 'Drain');
      await cluster.kill(...cluster.others(node));
      await button(viewer, 'n0').click();
      await assertDisabled(viewer, 'Confirm permanent loss…', 'Wake', 'Remove node…');
      await viewer.close();
    });

    await step('earlier runs continue once the permanent loss is confirmed', async () => {
      await page
        .getByRole('heading', { name: /^This node is cut off from n\d and n\d$/ })
        .waitFor();
      assert.equal(await page.locator('.banner').count(), 1);
      await assertAccessible(page);
      writeFileSync(gate, '');
      await button(page, 'Confirm permanent loss…').click();
      await button(page, 'Continue all runs').click();
      assert.equal((await cluster.final(runId, node)).phase, 'succeeded');
      await button(page, 'Confirm permanent loss…').waitFor({ state: 'detached' });
      await page.close();
    });
  },
);
