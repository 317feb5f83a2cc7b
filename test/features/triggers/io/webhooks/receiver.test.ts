/** Goal: the receiver and the reducer together lose no verified delivery, and start none twice. */
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import test from 'node:test';
import { LEVEL } from '../../../../../src/core/cell/spec/level.ts';
import { encodeDefinition } from '../../../../../src/features/triggers/runtime/trigger-api.ts';
import { SkeinError } from '../../../../../src/errors.ts';
import type { NodeBlobs } from '../../../../../src/io/blobs/node-blobs.ts';
import {
  WebhookReceiver,
  type DeliveryAnswer,
} from '../../../../../src/features/triggers/io/webhooks/receiver.ts';
import type { WebhookSettings } from '../../../../../src/records/automation/webhook.ts';
import type {
  FireAnswer,
  FireRequest,
  TriggerApi,
  TriggerView,
} from '../../../../../src/runtime/api.ts';
import { findTriggers } from '../../../../../src/features/triggers/runtime/views.ts';
import { cellName, module, spec, TestCell } from '../../../../core/cell/support/cells.ts';
import { copyOf } from '../../../../core/cell/support/halves.ts';
import { KEEP_KEYS_DEFAULT_MS } from '../../../../../src/records/automation/trigger-limits.ts';

/** A receiver in front of one cell, with the trigger `hook`. */
class Bench {
  readonly cell = new TestCell();
  readonly warnings: string[] = [];
  /** Steps that run before the next `fire` commands, one before each. */
  readonly beforeFire: (() => void)[] = [];
  readonly #receiver = new WebhookReceiver({
    triggers: {
      get: async () => this.trigger,
      fire: async (request) => this.fire(request),
      noteSignature: async ({ name, id: row }, isValid) => {
        const mark = isValid ? 'verified' : 'rejected';
        this.cell.apply({ type: 'triggerMark', wall: this.cell.now, name, row, mark });
      },
    } as Partial<TriggerApi> as TriggerApi,
    blobs: {} as NodeBlobs,
    observer: { notify: ({ message }) => void this.warnings.push(message) },
    node: 'a',
    secretOf: async (name) => {
      if (name === 'HOOK') return 'secret';
      throw new SkeinError('SECRET_UNAVAILABLE', `there is no secret ${name}`);
    },
  });

  constructor() {
    this.cell.apply({ type: 'level', level: LEVEL });
    this.put({});
  }

  get trigger(): TriggerView {
    return findTriggers(this.cell.state, 'hook')[0]!;
  }

  put(more: Partial<WebhookSettings>): void {
    const lists = { events: [], branches: [], tags: [], params: {} };
    const settings = { secret: 'HOOK', payload: '', runsMax: 5, fetches: false, ...lists, ...more };
    const webhook = { provider: 'github', ...settings } as const;
    const on = { schedule: [], overlap: 'default', catchUpMs: 0, webhook } as const;
    const value = encodeDefinition('hook', { on, spec: spec([module('a')]), by: 'ada' });
    const { now: wall, index } = this.cell;
    const row = { name: 'hook', row: '', value, write: `write${index}` };
    this.cell.apply({ type: 'trigger', action: 'put', wall, ...row });
  }

  fire({ trigger, version, occasion, withheld, push }: FireRequest): FireAnswer {
    this.beforeFire.shift()?.();
    const reply = this.cell.apply({
      type: 'fire',
      wall: this.cell.now,
      name: trigger.name,
      row: trigger.id,
      version,
      kind: occasion.kind,
      occasion: occasion.id,
      spec: '',
      ...(withheld && { withheld }),
      ...(push && { push }),
      ...(occasion.hasOwnId === true && { hasOwnId: true }),
    });
    if (reply.type === 'run')
      return { outcome: reply.duplicate ? 'duplicate' : 'fired', runId: reply.runId };
    assert.equal(reply.type, 'skipped');
    return { outcome: 'skipped', reason: reply.reason, message: reply.reason };
  }

  async deliver(text = '{}', key = 'secret', event = 'issues'): Promise<string> {
    const signature = createHmac('sha256', key).update(text).digest('hex');
    const headers = { 'x-hub-signature-256': `sha256=${signature}`, 'x-github-event': event };
    return (await this.send(headers, text)).status;
  }

  send(headers: Record<string, string>, text = '{}'): Promise<DeliveryAnswer> {
    return this.#receiver.receive('hook', { headers, body: Buffer.from(text) });
  }

  /** Forgets all runs, as a burst of 20,000 jobs and 25 further deliveries would. */
  forget(): void {
    const { cell } = this;
    const runs = [...cell.state.runs.keys()];
    for (const run of runs) cell.apply({ type: 'cancel', run, reason: '' });
    cell.apply({ type: 'retire', runs });
    cell.state.requests.clear();
    cell.state.tables.triggerProgress.rows.clear();
    cell.state = copyOf(cell).state;
  }
}

test('a webhook delivery is retried while there is no leader, and respects a concurrent trigger edit', async () => {
  const bench = new Bench();
  bench.beforeFire.push(
    () => assert.fail(new SkeinError('NO_LEADER', 'there is no leader')),
    () => bench.put({ runsMax: 4 }),
  );
  assert.deepEqual([await bench.deliver(), await bench.deliver()], ['started', 'duplicate']);
  bench.beforeFire.push(() => bench.put({ events: ['push'] }));
  assert.equal(await bench.deliver('[]'), 'ignored');
  assert.equal(bench.cell.state.runs.size, 1);
});

test('a delivery with an ID is remembered for `keep-keys`, however many runs follow it', async () => {
  const bench = new Bench();
  bench.put({ provider: 'gitlab' });
  const headers = { 'x-gitlab-token': 'secret', 'idempotency-key': 'order-1' };
  const first = await bench.send(headers);
  bench.forget();
  bench.cell.now += KEEP_KEYS_DEFAULT_MS - 1;
  assert.deepEqual(await bench.send(headers), { ...first, status: 'duplicate' });
  bench.cell.now += 1;
  assert.equal((await bench.send(headers)).status, 'started');
});

test('a body that has been forgotten with its run starts a new one', async () => {
  const bench = new Bench();
  await bench.deliver();
  bench.forget();
  assert.equal(await bench.deliver(), 'started');
  bench.put({ provider: 'gitlab' });
  bench.forget();
  await bench.send({ 'x-gitlab-token': 'secret' });
  bench.forget();
  assert.equal((await bench.send({ 'x-gitlab-token': 'secret' })).status, 'started');
});

test('a cell accepts a webhook delivery even if a diverged cell has priority', async () => {
  const bench = new Bench();
  const other = { cell: cellName, after: 0, since: 0, absent: [], vouched: new Map() };
  const diverged = { ...other, exclusive: true, yields: true, over: false };
  bench.cell.state.lineage.divergedCells.set(cellName, diverged);
  assert.equal(await bench.deliver(), 'started');
});

test('a missing webhook secret is logged, but the sender sees only a signature error', async () => {
  const bench = new Bench();
  bench.put({ secret: 'LOST' });
  for (let sent = 0; sent < 2; sent++)
    await assert.rejects(bench.deliver(), /no such webhook, or the signature is not valid$/);
  assert.deepEqual(bench.warnings, ['trigger hook: there is no secret LOST']);
});

test('a flood of bad signatures makes three log entries, and a valid delivery clears them', async () => {
  const bench = new Bench();
  const { index } = bench.cell;
  const send = (): Promise<void> => assert.rejects(bench.deliver('{}', 'old'), /not valid$/);
  await Promise.all(Array.from({ length: 50 }, send));
  await send();
  assert.deepEqual([bench.cell.index - index, bench.trigger.rejected?.count], [3, 3]);
  assert.equal(bench.warnings.length, 1);
  await bench.deliver();
  assert.equal(bench.trigger.rejected, undefined);
});

test('trigger history keeps one entry per webhook delivery, with the furthest stage it reached', () => {
  const bench = new Bench();
  const { trigger } = bench;
  const after = (reason?: 'fetching' | 'failed'): unknown[] => {
    const request = {
      trigger,
      version: trigger.version,
      occasion: { kind: 'webhook', id: '1' },
    } as const;
    bench.fire({ ...request, ...(reason && { withheld: { reason, detail: 'why' } }) });
    return [...bench.trigger.history.map(({ outcome }) => outcome), bench.cell.state.runs.size];
  };
  assert.deepEqual(
    [after('fetching'), after('failed'), after(), after('failed')],
    [
      ['fetching', 0],
      ['failed', 1],
      ['fired', 2],
      ['fired', 2],
    ],
  );
});

test('the history names the ref of a push, whether or not it starts a run', async () => {
  const bench = new Bench();
  bench.put({ runsMax: 1 });
  const after = 'a'.repeat(40);
  const push = (ref: string) => bench.deliver(JSON.stringify({ ref, after }), 'secret', 'push');
  await push('refs/heads/main');
  await assert.rejects(push('refs/tags/v1'), { code: 'LIMIT_EXCEEDED' });
  const subjects = bench.trigger.history.map(({ outcome, subject }) => [outcome, subject]);
  assert.deepEqual(Object.fromEntries(subjects), {
    fired: { file: '', branch: 'main', tag: '', commit: after },
    full: { file: '', branch: '', tag: 'v1', commit: after },
  });
});
