/** Tests the claims of HTTP workers through the runtime API, on a simulated cluster. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { leaderOf, steadyCluster } from '../../../../sim/scenarios/steady.ts';
import type { SimNode } from '../../../../sim/sim-node.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import type { SkeinError } from '../../../../src/errors.ts';
import type { QueryName } from '../../../../src/runtime/client/queries.ts';
import type {
  Claim,
  Done,
  ProgressReply,
  ResultReply,
  WorkerRegistration,
  WorkerView,
} from '../../../../src/features/http-workers/runtime/api.ts';
import { HANDOVER_MS } from '../../../../src/features/http-workers/runtime/limits.ts';
import { createNodeApi } from '../../../../src/runtime/node-api.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';
import { within } from '../../../runtime/within.ts';
import { sumOf } from '../../../../sim/workload/behaviour.ts';

const SILENCE_MS = 5000;

function job(name: string, more: Partial<ModuleSpec> = {}, workerType = 'encode'): ModuleSpec {
  return module(name, [], { action: { type: 'worker', workerType, with: 'null' }, ...more });
}

function setUp(seed: string, nodes = 1) {
  const cluster = steadyCluster({ seed, nodes });
  const via = {
    node: cluster.nodes.find((node) => node !== leaderOf(cluster)) ?? cluster.nodes[0]!,
  };
  const workers = (node: SimNode = via.node) => node.runtime!.httpWorkers;
  const api = () => createNodeApi(via.node.runtime!);
  const done = <T>(work: Promise<T>) => within(cluster, work);
  const call = <T>(begin: (done: Done<T>) => void): Promise<T> =>
    done(
      new Promise<T>((resolve, reject) =>
        begin((error?: SkeinError, value?: T) => (error ? reject(error) : resolve(value as T))),
      ),
    );
  return {
    cluster,
    via,
    workers,
    api,
    done,
    call,
    pass: (ms: number) =>
      done(new Promise<void>((resolve) => via.node.runtime!.context.after(ms, resolve))),
    submit: async (...modules: ModuleSpec[]) => (await done(api().submit(spec(modules)))).runId,
    register: (id: string, more: Partial<WorkerRegistration> = {}) =>
      call<WorkerView>((end) => workers().register({ id, silenceMs: SILENCE_MS, ...more }, end)),
    poll: (worker: string, key = '', waitMs = 0) =>
      call<Claim | null>((end) => workers().poll({ worker, key, waitMs }, end)),
    progress: ({ id }: Claim, log: string[] = []) =>
      call<ProgressReply>((end) => workers().progress(id, { fraction: 0.5, log }, end)),
    // The simulator's checker expects the output `sum`.
    complete: ({ id, execution }: Claim, values = {}, log: string[] = []) =>
      call<ResultReply>((end) =>
        workers().complete(id, { values: { sum: sumOf(execution), ...values }, log }, end),
      ),
    fail: ({ id }: Claim) =>
      call<ResultReply>((end) => workers().fail(id, { message: 'no', exitCode: 3 }, end)),
    why: async (run: string, name: string) => (await done(api().explain(run, name))).summary,
    record: () => [...leaderOf(cluster).runtime!.replica!.state.runs.values()][0]!.modules[0]!,
    log: async (run: string, name: string): Promise<string> => {
      const read = async (): Promise<string> => {
        let text = '';
        for await (const event of api().log(run, name))
          if (event.type === 'output') text += new TextDecoder().decode(event.bytes);
        return text;
      };
      return await done(read());
    },
  };
}

test('an HTTP worker receives only modules whose requirements it meets, in priority order', async () => {
  const { submit, register, poll, why, api, complete } = setUp('fit');
  const urgent = { policy: { priority: 9, limits: [], hedgeFactor: 0 } };
  const gpu = { requires: { ...job('').requires, labels: ['gpu'] } };
  const run = await submit(job('a'), job('b', urgent), job('c', gpu), job('d', {}, 'other'));
  assert.match(await why(run, 'a'), /^no HTTP worker is registered/);
  await register('w', { types: ['encode'] });
  assert.match(await why(run, 'a'), /^no HTTP worker for encode has asked for work lately/);
  assert.match(await why(run, 'c'), /w lacks label gpu$/);
  assert.equal(await why(run, 'd'), 'no registered HTTP worker takes the type other');
  const claim = (await poll('w', 'k'))!;
  assert.equal(claim.module, 'b');
  assert.equal((await poll('w', 'k'))!.id, claim.id);
  assert.equal(await poll('w'), null);
  assert.equal(await why(run, 'a'), 'every active HTTP worker for encode is busy');
  assert.match(await why(run, 'b'), /^running on worker:w for/);
  assert.equal(api().nodes().length, 1);
  await complete(claim);
  assert.equal((await poll('w'))!.module, 'a');
});

test('reporting a result is idempotent, and a conflicting result is rejected', async () => {
  const { submit, register, poll, complete, fail, workers, call, log } = setUp('twice');
  const retry = { attempts: 2, backoffMs: 0, factor: 1, jitter: false, capMs: 0 };
  const run = await submit(job('a', { retry }));
  await register('w');
  const first = (await poll('w'))!;
  for (const _ of [1, 2]) assert.deepEqual(await fail(first), { recorded: 'failed' });
  await assert.rejects(complete(first), { code: 'CLAIM_STALE' });
  const second = (await poll('w'))!;
  assert.equal(second.execution.attempt, 2);
  for (const _ of [1, 2])
    assert.deepEqual(await complete(second, { n: 1 }), { recorded: 'succeeded' });
  await assert.rejects(complete(second, { n: 2 }), { code: 'CLAIM_STALE' });
  await assert.rejects(fail(second), { code: 'CLAIM_STALE' });
  assert.deepEqual(await fail(first), { recorded: 'failed' });
  assert.equal((await log(run, 'a')).match(/^no$/gm)?.length, 1);
  const found = await call((end) => workers().findClaim({ worker: 'w', run, module: 'a' }, end));
  assert.equal(found, second.id);
  await assert.rejects(complete({ ...second, id: 'x' }), { code: 'CLAIM_NOT_FOUND' });
});

test('an API token cannot access HTTP workers that were registered with another token', async () => {
  const { submit, poll, workers, call } = setUp('owner');
  await submit(job('a'));
  await call((end) => workers().as('one').register({ id: 'w' }, end));
  const { id } = (await poll('w'))!;
  const other = workers().as('two');
  const calls: ((end: Done<never>) => void)[] = [
    (end) => other.register({ id: 'w' }, end as Done<unknown>),
    (end) => other.remove('w', end as Done<unknown>),
    (end) => other.poll({ worker: 'w', waitMs: 0 }, end as Done<unknown>),
    (end) => other.claim(id, end as Done<unknown>),
    (end) => other.complete(id, {}, end as Done<unknown>),
  ];
  for (const begin of calls) await assert.rejects(call(begin), { code: 'WORKER_FORBIDDEN' });
  assert.deepEqual(await call((end) => other.list(end)), []);
});

test('a module that never reached its HTTP worker is requeued, but does not count as lost [full]', async () => {
  const { submit, register, poll, pass, workers, record, call, via } = setUp('closed');
  await register('w');
  const closed = workers().poll({ worker: 'w', waitMs: 20_000 }, () => assert.fail('answered'));
  await pass(100);
  closed.abandon();
  await submit(job('a'));
  await pass(500);
  assert.equal(record().fence, 0);
  const unwritten = workers().poll({ worker: 'w', waitMs: 0 }, () => unwritten.abandon());
  await pass(500);
  assert.deepEqual([record().phase, record().losses, record().past.length], ['ready', 0, 1]);
  // A resent request can be granted a claim that no node ever fetches.
  const ghost = {
    op: 'poll',
    owner: '',
    worker: 'w',
    key: 'g',
    poll: 'g',
    holdMs: 0,
    holding: null,
  };
  const { context } = via.node.runtime!;
  await call((end) =>
    via.node.runtime!.read('httpWorkers' as QueryName, { ...ghost, via: context.self }, true, end),
  );
  assert.equal(record().phase, 'claimed');
  await pass(HANDOVER_MS + 1000);
  assert.deepEqual([record().phase, record().losses], ['ready', 0]);
  assert.equal((await poll('w'))!.execution.attempt, 1);
});

test('an unresponsive worker loses its claim, and can regain it unless it was reassigned [full]', async () => {
  const { submit, register, poll, pass, progress, complete, record } = setUp('silent');
  await submit(job('a'));
  await register('w');
  const claim = (await poll('w'))!;
  await pass(SILENCE_MS + 1000);
  assert.deepEqual([record().phase, record().losses], ['ready', 1]);
  assert.equal((await progress(claim)).cancelled, false);
  assert.deepEqual([record().phase, record().losses], ['claimed', 0]);
  await pass(SILENCE_MS + 1000);
  await register('v');
  const next = (await poll('v'))!;
  assert.equal((await progress(claim)).cancelled, true);
  await assert.rejects(complete(claim), { code: 'CLAIM_STALE' });
  assert.deepEqual(await complete(next), { recorded: 'succeeded' });
});

test('an HTTP worker that sends no fencing tokens is never given a module that it previously lost [full]', async () => {
  const { submit, register, poll, pass, why } = setUp('fenceless');
  const run = await submit(job('a'), job('b'));
  await register('w', { sendsNoFence: true });
  assert.equal((await poll('w'))!.module, 'a');
  await pass(SILENCE_MS + 1000);
  assert.match(await why(run, 'a'), /w lost the module, and may still send its result/);
  await register('w', { sendsNoFence: true, slots: 2 });
  assert.equal((await poll('w'))!.module, 'b');
  assert.equal(await poll('w'), null);
  await register('v');
  assert.equal((await poll('v'))!.module, 'a');
});

test('an abandoned or timed-out claim is released even if its HTTP worker is still alive [full]', async () => {
  const { submit, register, poll, progress, pass, record, log } = setUp('dropped');
  const run = await submit(job('a', { timeoutMs: 15_000 }));
  await register('w');
  const dropped = (await poll('w'))!;
  const again = (await poll('w', '', 14_000))!;
  assert.notEqual(again.id, dropped.id);
  assert.equal(record().losses, 1);
  while (!(await progress(again, ['busy'])).cancelled) await pass(4000);
  assert.equal(record().outcome?.error?.code, 'MODULE_TIMEOUT');
  assert.match(await log(run, 'a'), /^(?:busy\n){4}$/);
});

test('an HTTP worker is notified of cancellation when it reports progress, and the module log is kept', async () => {
  const { submit, register, poll, progress, complete, api, done, log } = setUp('cancel');
  const run = await submit(job('a'));
  await register('w');
  const claim = (await poll('w'))!;
  await progress(claim, ['één']);
  assert.equal((await done(api().progress(run))).modules[0]!.fraction, 0.5);
  assert.equal(await log(run, 'a'), 'één\n');
  await done(api().cancel(run));
  assert.deepEqual(await progress(claim), { cancelled: true, reason: 'the module was cancelled' });
  await assert.rejects(complete(claim), { code: 'CLAIM_STALE' });
  assert.equal(await log(run, 'a'), 'één\n');
});

test("an HTTP worker's claim, request key and recent log output survive a leader crash [full]", async () => {
  const { cluster, submit, register, poll, progress, complete, log, record } = setUp('leader', 3);
  const run = await submit(job('a'));
  await register('w');
  const claim = (await poll('w', 'k'))!;
  const long = 'x'.repeat(9999);
  await progress(claim, [long, 'before']);
  assert.equal(await log(run, 'a'), `${long}\nbefore\n`);
  cluster.crashNode(leaderOf(cluster), 'process');
  assert.equal((await poll('w', 'k'))!.id, claim.id);
  await progress(claim, ['after']);
  const expected = `\n[5911 bytes of this log were cut here]\n${'x'.repeat(4088)}\nbefore\nafter\n`;
  assert.equal(await log(run, 'a'), expected);
  assert.deepEqual(await complete(claim), { recorded: 'succeeded' });
  assert.equal(await log(run, 'a'), expected);
  assert.equal(record().losses, 0);
});

test('a module is requeued when its HTTP worker stops reporting it, even if the worker has free slots [full]', async () => {
  const { submit, register, poll, pass, call, workers, record } = setUp('holding');
  await submit(job('a'), job('b'));
  await register('w', { slots: 4, silenceMs: 90_000 });
  const [, kept] = [(await poll('w'))!, (await poll('w'))!];
  const listing = () =>
    call<Claim | null>((end) =>
      workers().poll({ worker: 'w', waitMs: 500, holding: [kept.id] }, end),
    );
  assert.equal(await listing(), null);
  await pass(HANDOVER_MS);
  assert.equal((await listing())!.module, 'a');
  assert.deepEqual(
    record().run.modules.map(({ losses }) => losses),
    [1, 0],
  );
});

test('a worker can still report success after its claim times out [full]', async () => {
  const { submit, register, poll, pass, call, workers, complete, log } = setUp('late');
  const retry = { attempts: 2, backoffMs: 60_000, factor: 1, jitter: false, capMs: 60_000 };
  const run = await submit(job('a', { timeoutMs: 1000, retry }));
  await register('w');
  const claim = (await poll('w'))!;
  await pass(2000);
  assert.deepEqual(await call((end) => workers().outputs(claim.id, end)), []);
  assert.equal((await call<Claim>((end) => workers().claim(claim.id, end))).id, claim.id);
  const recorded = await complete(claim, {}, ['x'.repeat(100_000), 'end']);
  assert.deepEqual(recorded, { recorded: 'succeeded' });
  assert.match(
    await log(run, 'a'),
    /^\n\[\d+ bytes of this log were cut here\]\nx{65000,}\nend\n$/,
  );
});
