/** Uses the built client of `skein/tasks` on three real nodes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect, TaskError } from 'skein/tasks';
import { countConnections } from '../../../bench/tasks.bench.ts';
import type { RunSummaryJson } from '../../../src/http/views/runs.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';
import { doubledRoot, echo, gated, root, site } from './client-tasks.ts';
import { checkWebApp } from './web-app.ts';

function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}

async function runsOf(node: TestNode, name: string): Promise<RunSummaryJson[]> {
  const path = `/api/v1/runs?name=${name}&limit=1000&consistency=strong`;
  return (await node.get<{ runs: RunSummaryJson[] }>(path)).runs;
}

async function failureOf(promise: Promise<unknown>): Promise<TaskError> {
  const error = await promise.catch((thrown: unknown) => thrown);
  assert.ok(error instanceof TaskError, String(error));
  return error;
}

scenario('the task client', { size: 3, profile: 'default' }, async (cluster, step) => {
  const directory = cluster.newDirectory();
  Object.assign(process.env, cluster.env, { XDG_CACHE_HOME: join(directory, 'cache') });
  const leader = await cluster.leader();
  const follower = cluster.others(leader)[0]!;
  const leaderUrl = (await leader.status()).httpUrl;
  const followerUrl = (await follower.status()).httpUrl;
  const skein = connect({ dataDir: follower.dataDir });
  const closed = { n: 1, gate: join(directory, 'closed') };

  await step('finds a local node, and sends the input as it was at the call', async () => {
    const input = new Map([[1n, new Date(0)]]);
    const result = connect().run(echo, input);
    input.clear();
    assert.deepEqual(await result, new Map([[1n, new Date(0)]]));
    assert.equal(await skein.run(echo), undefined);
  });

  await step('maps in order, also with dependencies and from the cache', async () => {
    const inputs = [undefined, '${{ x }}', 1, 1, null, [], 'x'.repeat(100_000)];
    assert.deepEqual(await skein.map(echo, inputs), inputs);
    assert.deepEqual(await skein.map(echo, [undefined]), [undefined]);
    assert.deepEqual(await skein.map(echo, []), []);
    for (const round of ['new', 'cached']) {
      assert.deepEqual(await skein.map(root, [9, 1, 4]), [3, 1, 2], round);
      assert.deepEqual(await skein.map(doubledRoot, [9, 1, 4]), [6, 2, 4], round);
      assert.equal(await skein.run(root, 25), 5, round);
    }
  });

  await step("throws the task's own error as the cause, with the index of its input", async () => {
    for (const mapped of [root, doubledRoot]) {
      const { task, index, code, cause } = await failureOf(skein.map(mapped, [1, 4, -1, 9]));
      assert.deepEqual([task, index, code], ['root', 2, 'MODULE_THREW']);
      assert.ok(cause instanceof RangeError && 'status' in cause);
      assert.deepEqual([cause.message, cause.status], ['-1 is negative', 400]);
    }
  });

  await step('waits for more runs than a node has streams, over few connections', async () => {
    const stopCounting = countConnections();
    const { signal } = new AbortController();
    const results = await Promise.all(range(300).map((n) => skein.run(echo, n, { signal })));
    assert.deepEqual(results, range(300));
    const connections = stopCounting();
    assert.ok(connections > 1 && connections <= 80, `${connections}`);
  });

  await step('follows the progress and log of an attached run', async () => {
    const input = { n: 7, gate: join(directory, 'follow') };
    const { id } = await skein.submit(gated, input, { key: 'follow' });
    assert.equal((await skein.submit(gated, input, { key: 'follow' })).id, id);
    const run = connect().attach<typeof gated>(id);
    await assert.rejects(run.result({ signal: AbortSignal.timeout(1) }), { name: 'TimeoutError' });
    const waiting = { task: 'gated', module: 'gated', fraction: 0.5, message: 'waiting' };
    let last;
    for await (last of run.watch()) {
      if (last.running[0]?.message !== 'waiting') continue;
      assert.deepEqual(last, { phase: 'running', done: 0, total: 1, running: [waiting] });
      writeFileSync(input.gate, '');
    }
    assert.deepEqual(last, { phase: 'succeeded', done: 1, total: 1, running: [] });
    const lines = [];
    for await (const { text } of run.logs()) lines.push(text);
    assert.deepEqual(lines, ['before', 'after']);
    await run.cancel();
    assert.equal(await run.result(), 7);
    assert.equal(await skein.attach(gated, id).result(), 7);
    await assert.rejects(skein.attach(root, id).result(), /not of the task "root"/);
    await assert.rejects(skein.attach('unknown').result(), { code: 'RUN_NOT_FOUND' });
  });

  await step('cancels a run, also through a signal', async () => {
    const run = await skein.submit(gated, closed);
    await run.cancel();
    assert.equal((await failureOf(run.result())).code, 'RUN_CANCELLED');

    const abort = new AbortController();
    const result = skein.run(gated, closed, { signal: abort.signal });
    const isIn = (phase: string) => async () => (await runsOf(leader, 'gated'))[0]?.phase === phase;
    await until('the start', isIn('running'));
    abort.abort(new Error('enough'));
    await assert.rejects(result, /enough/);
    await until('the cancellation', isIn('cancelled'));
  });

  await step('downloads the final files, or those of one task', async () => {
    const run = await connect({ api: followerUrl }).submit(site);
    const files = await run.download(directory);
    assert.deepEqual(files, [join(directory, 'a.html'), join(directory, 'b.html')]);
    files.push(...(await run.download(directory, { task: 'draft' })));
    assert.deepEqual(
      files.map((file) => readFileSync(file, 'utf8')),
      ['a', 'b', 'draft'],
    );
    await assert.rejects(run.download(directory, { output: 'page' }), /pages of site/);
  });

  await step('submits a pipeline file', async () => {
    const file = join(directory, 'greet.yaml');
    const greet = { run: 'echo "value=${{ params.who }}" >> "$SKEIN_OUTPUT"' };
    writeFileSync(
      file,
      JSON.stringify({ params: { who: { type: 'string' } }, modules: { greet } }),
    );
    const run = await skein.submitFile(file, { who: 'ada' });
    assert.deepEqual(await run.result(), { greet: { value: 'ada' } });
    assert.deepEqual(await skein.attach(run.id).result(), { greet: { value: 'ada' } });
  });

  await step('the example web application works, also when it is bundled', () =>
    checkWebApp(cluster),
  );

  await step('starts no second run if the response to a submission is lost', async () => {
    let lost = 0;
    await using proxy = createServer((incoming, outgoing) => {
      const { method, url: path, headers } = incoming;
      const forwarded = request({ socketPath: leader.socketPath, method, path, headers });
      incoming.pipe(forwarded).on('response', (response) => {
        if (response.statusCode !== 202)
          return void response.pipe(outgoing.writeHead(response.statusCode!, response.headers));
        lost++;
        response.resume();
        outgoing.destroy();
      });
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const api = [`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, followerUrl];
    const before = await runsOf(leader, 'echo');
    assert.equal(await connect({ api }).run(echo, 'once'), 'once');
    assert.ok(lost > 0);
    assert.equal((await runsOf(leader, 'echo')).length, before.length + 1);
  });

  await step(
    "returns every result of a map in order although the client's node is killed",
    async () => {
      const client = connect({ api: [leaderUrl, followerUrl] });
      const gate = join(directory, 'killed');
      const before = await runsOf(follower, 'gated');
      const mapped = client.map(
        gated,
        range(200).map((n) => ({ n, gate: n < 100 ? directory : gate })),
      );
      await until(
        'part of the map',
        async () => (await runsOf(follower, 'gated'))[0]!.modules.succeeded > 50,
      );
      // Most of these wait on the shared stream.
      const singles = Promise.all(range(10).map((n) => client.run(gated, { n, gate })));
      const added = async (): Promise<number> =>
        (await runsOf(follower, 'gated')).length - before.length;
      await until('all submissions', async () => (await added()) === 11);
      await cluster.kill(leader);
      writeFileSync(gate, '');
      assert.deepEqual(await Promise.all([mapped, singles]), [range(200), range(10)]);
      assert.equal(await added(), 11);
      assert.equal(await client.run(gated, { n: 5, gate }), 5);
    },
  );
});
