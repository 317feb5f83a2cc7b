/** Tests the history of executions, nodes and leaders, over HTTP and in the web UI. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ActivityJson, NodeListJson } from '../../../src/http/views/cluster.ts';
import type { ClusterEventJson, RunEventJson } from '../../../src/http/views/events.ts';
import type { ModuleExecutionsJson, RunTableJson } from '../../../src/http/views/runs.ts';
import { EventParser, type StreamEvent } from '../../../src/web/api/event-parser.ts';
import { assertAccessible, assertFits, noBrowser, openPage } from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';

/** All that a stream has said so far. */
async function follow(node: TestNode, query: string): Promise<readonly StreamEvent[]> {
  const { body } = await node.fetch(`/api/v1/events${query}`);
  const heard: StreamEvent[] = [];
  const parser = new EventParser();
  void (async () => {
    for await (const text of body!.pipeThrough(new TextDecoderStream()))
      heard.push(...parser.push(text));
  })().catch(() => undefined);
  return heard;
}

async function tell(node: TestNode, verb: string, body: unknown = {}): Promise<void> {
  const { ok } = await node.fetch(`/api/v1/${verb}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  assert.ok(ok, verb);
}

const flaky = {
  fetch: { run: 'sleep 0.2' },
  flaky: {
    needs: ['fetch'],
    retry: { attempts: 2, backoff: '100ms' },
    run: 'sleep 0.2; [ "$SKEIN_ATTEMPT" = 2 ]',
  },
};

scenario(
  'the web UI shows attempts and cluster events on timelines',
  { size: 3 },
  async (cluster, step) => {
    const leader = await cluster.leader();
    const [node] = cluster.alive.filter((one) => one !== leader) as [TestNode];
    const all = await follow(node, '?cluster=true');
    const runsOnly = await follow(node, '');

    await step('shows the times of a failed attempt and a successful one', async () => {
      const runId = await cluster.submit(node, {
        ledger: cluster.ledger,
        name: 'flaky',
        modules: flaky,
      });
      const path = `/api/v1/runs/${runId}/modules/flaky/executions`;
      const { executions } = await until('the second attempt', async () => {
        const told = await node.get<ModuleExecutionsJson>(path);
        return told.executions.at(-1)?.state === 'succeeded' ? told : undefined;
      });
      assert.deepEqual(
        executions.map(({ attempt, state, code }) => [attempt, state, code]),
        [
          [1, 'failed', 'MODULE_EXIT'],
          [2, 'succeeded', ''],
        ],
      );
      for (const execution of executions) {
        const { readyAt, claimedAt, filesAt, beganAt, endedAt } = execution;
        const times = [readyAt, claimedAt, filesAt, beganAt, endedAt].map((at) => Date.parse(at!));
        assert.deepEqual(
          times,
          times.toSorted((a, b) => a - b),
        );
        assert.ok(execution.durationMs >= 200 && times[4]! - times[3]! >= 150);
      }
    });

    if (noBrowser === undefined)
      await step('the timeline explains a retry, and works by mouse and keyboard', async () => {
        const { page, wrong } = await openPage(node, '/runs/latest?tab=timeline');
        await page.getByText(/\d+% of the critical path was spent /).waitFor();
        const events = page.getByRole('region', { name: 'Events' });
        await events.getByText(/^flaky failed on n\d/).waitFor();
        await events.getByText(/^flaky started again on n\d/).waitFor();
        const chart = page.getByRole('application', { name: /^Timeline of modules/ });
        await chart.press('ArrowRight');
        await page.getByText(/^fetch .* ran \d/).waitFor();
        await chart.press('Enter');
        await page.waitForURL(/module=fetch/);
        await page.goBack();
        await assertAccessible(page);
        const box = await page.locator('.painted canvas').boundingBox();
        assert.ok(box !== null);
        await page.mouse.move(box.x + box.width / 2, box.y + 10);
        await page.mouse.down();
        await page.mouse.move(box.x + box.width - 10, box.y + 10, { steps: 4 });
        await page.mouse.up();
        await page.waitForURL(/part=\d+-\d+/);
        const [, from, to] = /part=(\d+)-(\d+)/.exec(page.url())!;
        assert.ok(Number(from) > 0 && Number(to) > Number(from));
        await page.getByRole('button', { name: 'Pan left' }).press('Enter');
        await page.getByRole('button', { name: 'Fit to view' }).press('Enter');
        await page.waitForURL((url) => !url.searchParams.has('part'));
        await page.getByRole('button', { name: 'By module' }).click();
        await page.getByRole('button', { name: 'Collapse idle time' }).click();
        await page.waitForURL(/rows=steps&idle=folded/);

        await page.setViewportSize({ width: 360, height: 740 });
        await assertFits(page);
        assert.deepEqual(wrong, []);
        await page.close();
      });

    // This run occupies every slot until the gate opens, so the loss of any node interrupts it.
    const gate = join(cluster.root, 'gate');
    const busy = {
      hold: {
        strategy: {
          matrix: { slot: Array.from({ length: 3 * cluster.slots }, (_, slot) => slot) },
        },
        run: `until [ -e '${gate}' ]; do sleep 0.2; done # \${{ matrix.slot }}`,
      },
    };
    const busyId = await cluster.submit(node, {
      ledger: cluster.ledger,
      name: 'busy',
      modules: busy,
    });
    await cluster.run(
      busyId,
      'is on every node',
      ({ moduleList }) => moduleList.some((module) => module.node === leader.name),
      node,
    );

    await step('node, queue and leader events share one stream', async () => {
      const news = (): string[] =>
        all
          .filter(({ type }) => ['node', 'cell', 'queue'].includes(type))
          .map(({ data }) => JSON.parse(data) as ClusterEventJson)
          .map(({ change, nodes, note }) => [change, ...nodes, note].join(' ').trim());
      const heard = (text: string): Promise<boolean> =>
        until(text, async () => (news().includes(text) ? true : undefined));
      await tell(node, 'queue:pause', { reason: 'lunch' });
      await heard('paused lunch');
      await tell(node, 'queue:resume');
      await heard('resumed');
      const before = Date.now();
      leader.kill('SIGKILL');
      const next = await until('another leader', async () =>
        news().find((text) => text.startsWith('leads ') && !text.endsWith(leader.name)),
      );
      assert.ok(next !== undefined, `said after ${Date.now() - before} ms`);
      await heard(`lost ${leader.name}`);
    });

    await step("every surviving node's activity shows the leader change", async () => {
      for (const one of cluster.others(leader)) {
        const { led } = await until('the new leader in the activity', async () => {
          const { name } = await cluster.leader();
          const activity = await one.get<ActivityJson>('/api/v1/activity');
          return activity.led.at(-1)?.node === name ? activity : undefined;
        });
        assert.ok(led.some(({ node: earlier }) => earlier === leader.name));
      }
    });

    await step('the timeline keeps an outage after the node has returned', async () => {
      await until('an execution is lost', async () =>
        (await node.get<RunTableJson>(`/api/v1/runs/${busyId}/table`)).past?.state.includes('lost')
          ? true
          : undefined,
      );
      await cluster.launch(leader.name);
      await until('the node is back', async () => {
        const { nodes } = await node.get<NodeListJson>('/api/v1/nodes');
        return nodes.find(({ name }) => name === leader.name)?.onlineSince ?? undefined;
      });
      await writeFile(gate, '');
      await cluster.final(busyId, node);
      if (noBrowser !== undefined) return;
      const { page, wrong } = await openPage(node, `/runs/${busyId}?tab=timeline`);
      const events = page.getByRole('region', { name: 'Events' });
      await events.getByText(`${leader.name} came back online`).waitFor();
      await events.getByText(`${leader.name} went offline`).waitFor();
      await page.getByText('Node offline').waitFor();
      assert.deepEqual(wrong, []);
      await page.close();
    });

    await step('a subscriber to run events receives no other events', async () => {
      assert.ok(runsOnly.length > 0);
      for (const { type, data } of runsOnly) {
        assert.ok(['run', 'module', 'copy'].includes(type), type);
        assert.notEqual((JSON.parse(data) as RunEventJson).runId, '');
      }
    });
  },
);
