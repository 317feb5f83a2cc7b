/** What clients can do on the smaller side of a partition, and which of their requests found a cell. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { chain } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { scheduledRun, TriggerClient } from '../../../sim/workload/triggering.ts';
import type { Done, HttpWorkersApi } from '../../../src/features/http-workers/runtime/api.ts';
import { createNodeApi, type RuntimeNodeApi } from '../../../src/runtime/node-api.ts';
import { within } from '../../runtime/within.ts';

/** Three voters and a node without a log, with one finished run and one that is in progress. */
class Office extends Scene {
  readonly laptop: SimNode;
  readonly logless: SimNode;
  readonly cell: string;
  readonly finished: string;
  readonly live: string;

  constructor() {
    super({ seed: 'clients', mutants: new Set() }, { nodes: 4, absent: 1, takeover: 'two' });
    this.form();
    this.logless = this.cluster.nodes.at(-1)!;
    this.logless.exitWhenIdleMs = 600_000;
    this.boot(this.logless);
    this.laptop = this.three()[2];
    this.cell = this.laptop.runtime!.cell;
    this.finished = this.demandSuccess(this.submit(chain(10)), 5000).runId;
    const key = this.submit(chain(500_000));
    this.run(3000);
    this.live = this.runIdOf(key)!;
  }

  cutOff(...nodes: SimNode[]): void {
    this.split(nodes);
    this.until('the cut', () => nodes.every(({ runtime }) => runtime!.isCutOff), 30_000, 100);
  }

  ask<T>(node: SimNode, call: (api: RuntimeNodeApi) => Promise<T>): Promise<T> {
    return within(this.cluster, call(createNodeApi(node.runtime!)));
  }

  callWorkers<T>(call: (workers: HttpWorkersApi, done: Done<T>) => void): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    call(this.laptop.runtime!.httpWorkers, (error, value) =>
      error ? reject(error) : resolve(value as T),
    );
    return within(this.cluster, promise);
  }

  assertFounded(expected: boolean): void {
    this.run(1000);
    assert.equal(this.laptop.runtime!.cell !== this.cell, expected);
    assert.equal(this.cluster.violation, undefined);
  }
}

for (const kind of ['member', 'restarted member', 'node without a log'])
  test(`a partitioned ${kind} creates a new cell to cancel a run, but not to answer reads`, async () => {
    const office = new Office();
    const { laptop, logless, finished, live } = office;
    office.cutOff(laptop, logless);
    if (kind === 'restarted member') {
      office.crash(laptop);
      office.boot(laptop);
      office.cutOff(laptop, logless);
    }
    const node = kind === 'node without a log' ? logless : laptop;
    const { quorum, cutOff, apart, health, runs } = createNodeApi(node.runtime!).status();
    assert.deepEqual(
      [quorum, cutOff, apart?.nodes.length, health?.code, runs],
      [true, true, 2, 'cut-off', { live: 1, finished: 1 }],
    );
    for (const consistency of ['local', 'strong'] as const)
      assert.equal((await office.ask(node, (api) => api.runs({ consistency }))).length, 2);
    assert.equal(
      (await office.ask(node, (api) => api.log(finished, 'm0')[Symbol.asyncIterator]().next()))
        .done,
      false,
    );
    await assert.rejects(
      office.ask(node, (api) => api.run('zzzz')),
      { code: 'RUN_NOT_FOUND' },
    );
    const phase = await office.ask(
      node,
      (api) =>
        new Promise((resolve) =>
          api.watch(
            finished,
            0,
            (event) => event.type === 'run' && event.phase === 'succeeded' && resolve(event.phase),
          ),
        ),
    );
    assert.equal(phase, 'succeeded');
    const abandoned = office.ask(node, (api) => api.cancel(live, '', { isAbandoned: () => true }));
    await assert.rejects(abandoned, /hung up/);
    node.runtime!.write({ type: 'audit', changes: [] }, () => undefined);
    office.assertFounded(false);

    const [ended] = await office.ask(node, (api) =>
      Promise.all([api.wait(live), api.cancel(live)]),
    );
    assert.equal(ended.phase, 'cancelled');
    office.assertFounded(true);
  });

test("a partitioned node creates a cell for an HTTP worker's registration, but not for idle polls", async () => {
  const office = new Office();
  const register = (id: string): Promise<unknown> =>
    office.callWorkers((workers, done) => workers.register({ id, types: ['t'] }, done));
  await register('old');
  office.run(1000);
  office.cutOff(office.laptop);
  await office.callWorkers((workers, done) => workers.heartbeat('old', done));
  const poll = { worker: 'old', waitMs: 1000 };
  assert.equal(await office.callWorkers((workers, done) => workers.poll(poll, done)), null);
  office.assertFounded(false);
  // A repeated registration is written too, because the stored one may be uncommitted.
  await register('old');
  office.assertFounded(true);
});

test('a partitioned node creates a new cell to accept a webhook delivery', async () => {
  const office = new Office();
  const { laptop } = office;
  new TriggerClient().put(laptop, 'deploy', {}, scheduledRun(10));
  office.run(1000);
  office.cutOff(laptop);
  const trigger = await office.ask(laptop, (api) => api.triggers.get('deploy'));
  office.assertFounded(false);
  const request = {
    trigger,
    version: trigger.version,
    occasion: { kind: 'webhook', id: '1' },
  } as const;
  assert.equal((await office.ask(laptop, (api) => api.triggers.fire(request))).outcome, 'fired');
  office.assertFounded(true);
});

for (const role of ['laptop', 'logless'] as const)
  test(`a node refuses to resubmit an effectful run that it may have forwarded across a partition (${role})`, async () => {
    const office = new Office();
    const node = office[role];
    const modules = modulesOf(1, { kind: 'ok', durationMs: 10 }, { effectful: true });
    const spec = { name: 'pay', params: {}, env: {}, bundles: {}, modules };
    const submit = (requestKey: string): Promise<unknown> =>
      office.ask(node, (api) => api.submit(spec, { requestKey }));
    office.split([office.laptop, office.logless]);
    await assert.rejects(submit('bill'), /may be running on the other side/);
    office.assertFounded(false);
    await submit('another bill');
    await assert.rejects(submit('bill'), /may be running on the other side/);
    office.healAll();
    office.until('the merge', () => node.runtime!.cell === office.cell, 60_000, 100);
    await submit('bill');
  });

test('a temporary node that is partitioned alone does not promise to continue', () => {
  const office = new Office();
  office.split([office.logless]);
  office.run(30_000);
  const { advice } = createNodeApi(office.logless.runtime!).status();
  assert.equal(advice, 'this node cannot reach a quorum, and waits for the other nodes');
});

test('only a node with a copy of the log suggests a recovery', () => {
  const office = new Office();
  const { laptop, logless } = office;
  office.cutOff(laptop, logless);
  assert.match(healthDetails(laptop), /cluster recover --vouch/);
  assert.doesNotMatch(healthDetails(logless), /cluster recover/);
  office.isolate(logless);
  office.run(30_000);
  assert.match(healthDetails(logless), /elected a leader\. .* on a voter/);
});

function healthDetails({ runtime }: SimNode): string {
  return createNodeApi(runtime!).status().health.details.join(' ');
}
