/** Tests which notifications the reducer queues for each receiver, and the limits of that queue. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { waitModule } from '../../../../sim/workload/waits.ts';
import {
  notifyApproval,
  notifyReplaced,
} from '../../../../src/features/notifications/core/causes.ts';
import { displayAddress } from '../../../../src/features/notifications/core/receivers.ts';
import { read } from '../../../../src/features/notifications/core/rows.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { Outcome, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { isEmpty } from '../../../../src/core/cell/tables/table.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import type { EventName } from '../../../../src/records/automation/notifications.ts';
import { OWED_MAX, OWED_PER_RECEIVER_MAX } from '../../../../src/records/limits.ts';
import { messageOf } from '../../../../src/features/notifications/io/message.ts';
import { deliveryProblems } from '../../../../src/features/notifications/runtime/views.ts';
import { Schedules } from '../../triggers/runtime/schedules.ts';
import {
  cellName,
  failed,
  module,
  spec,
  succeeded,
  TestCell,
} from '../../../core/cell/support/cells.ts';
import {
  chunksOf,
  copyOf,
  goOn,
  handOver,
  importChunks,
  isWhole,
} from '../../../core/cell/support/halves.ts';
import { perform } from '../../../core/cell/merge/merge-histories.ts';
import { testRule } from '../../../core/cell/support/mutation.ts';

function newCell(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  return cell;
}

function add(cell: TestCell, key: string, on: readonly EventName[], pipeline = ''): void {
  const row = { sealed: 'x', display: key, format: 'json', on, pipeline, by: '' } as const;
  cell.apply({
    type: 'put',
    table: 'receivers',
    key,
    row: '',
    value: encodeValue('receivers', row),
  });
}

function start(cell: TestCell, more: Partial<RunSpec> = {}, key = 'key '): number {
  const run = { ...spec([module('build')]), ...more };
  const reply = cell.apply({ type: 'submit', requestKey: `${key}${cell.index}`, spec: run });
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  return reply.run;
}

function end(cell: TestCell, outcome: Outcome, run = start(cell)): void {
  cell.result(run, 0, cell.claim(run, 0, cell.open('a')), outcome);
}

const keysOf = ({ state }: TestCell): string[] => [...state.tables.outbox.rows.keys()];
const owed = (cell: TestCell) => keysOf(cell).map((key) => read(cell.state, 'outbox', key)!);

/** Delivers the outbox, and describes what was in it. */
function deliver(cell: TestCell): string[] {
  const all = owed(cell).map(({ name, occurrence: o }) => `${name} ${o.event} ${o.failures}`);
  for (const key of keysOf(cell))
    cell.apply({ type: 'notified', key, result: 'delivered', error: '' });
  return all;
}

function alert(cell: TestCell, occasion: string): void {
  const rest = { run: 0, module: '', node: occasion, reason: '' };
  cell.apply({ type: 'alert', event: 'offline', occasion, ...rest });
}

test('stores no notification for a finished run if there are no receivers', () => {
  const cell = newCell();
  end(cell, failed());
  end(cell, succeeded());
  const { outbox, streaks, undelivered } = cell.state.tables;
  assert.ok([outbox, streaks, undelivered].every(isEmpty));
});

test('a failure notification includes the failure details and is sent only to subscribers', () => {
  const cell = newCell();
  add(cell, 'all', ['failure']);
  add(cell, 'other', ['failure'], 'another pipeline');
  add(cell, 'happy', ['success']);
  const error = { code: 'MODULE_EXIT', message: 'exit 2', step: 'link' };
  const tail = `${Array.from({ length: 30 }, (_, at) => at).join('\n')}\n`;
  end(cell, { ...failed(), error, tail }, start(cell, { params: { env: 'prod' } }));
  const { run, module: name, step, node, lastLines } = owed(cell)[0]!.occurrence;
  assert.deepEqual(
    [run?.pipeline, run?.params, name, step, node, lastLines],
    ['pipeline', 'env=prod', 'build', 'link', 'node-a', '20\n21\n22\n23\n24\n25\n26\n27\n28\n29'],
  );
  isWhole(cell);
  cell.apply({ type: 'cancel', run: start(cell), reason: '' });
  assert.deepEqual(deliver(cell), ['all failure 1']);
});

test('a repeatedly failing trigger sends a failure notification, a reminder and a recovery notification', () => {
  const cell = newCell();
  add(cell, 'ops', ['failure', 'recovery']);
  add(cell, 'plain', ['success']);
  const fire = (
    outcome: Outcome,
    kind: 'schedule' | 'manual' = 'schedule',
    key = 'trigger/id/',
  ): string[] => {
    cell.now += 60_000;
    const trigger = { name: 'minutely', kind, time: cell.now, queued: false };
    end(cell, outcome, start(cell, { trigger }, key));
    return deliver(cell);
  };
  assert.deepEqual(fire(failed()), ['ops failure 1']);
  assert.deepEqual([fire(failed()), fire(failed())], [[], []]);
  assert.deepEqual(fire(failed(), 'manual'), ['ops failure 4']);
  assert.deepEqual(fire(failed(), 'schedule', 'resumed '), ['ops failure 5']);
  cell.now += 12 * 3_600_000;
  assert.deepEqual([fire(failed()), fire(failed())], [['ops failure 6'], []]);
  assert.deepEqual(fire(succeeded()), ['ops recovery 7', 'plain success 0']);
  assert.deepEqual(fire(succeeded()), ['plain success 0']);
  assert.deepEqual(fire(failed()), ['ops failure 1']);
});

test('a trigger that cannot start a run sends a failure notification', () => {
  const clock = new Schedules('2026-05-01T00:00');
  const { cell } = clock;
  add(cell, 'ops', ['failure', 'recovery']);
  add(cell, 'other', ['failure'], 'another pipeline');
  const notify = [{ url: 'https://own.test/', format: 'json', on: ['failure'] }] as const;
  const row = { table: 'secrets', key: 'KEY', row: '' } as const;
  const value = encodeValue('secrets', { sealed: 'x', by: '', at: 0 });
  cell.apply({ type: 'put', ...row, value });
  clock.put({}, { ...spec([{ ...module('a'), secrets: ['KEY'] }]), notify });
  cell.apply({ type: 'delete', ...row });
  const twin = copyOf(cell);
  goOn(twin, ['a'], { agreed: cell.index });

  clock.fire('1');
  const message = messageOf({ ...owed(cell)[0]!.occurrence, id: '', cluster: '' });
  assert.equal(message.title, 'Trigger t could not start its run');
  assert.match(message.details, /the secret KEY does not exist/);
  assert.deepEqual(message.commands, ['skein trigger view t']);
  new Schedules('2026-05-01T00:01', twin).fire('1');
  assert.deepEqual(keysOf(twin), keysOf(cell));
  isWhole(cell);
  assert.deepEqual(deliver(cell), ['ops failure 1', ' failure 1']);

  for (const occasion of ['1', '2']) clock.fire(occasion);
  assert.deepEqual(deliver(cell), []);
  cell.now += 12 * 3_600_000;
  clock.fire('3', { withheld: { reason: 'fetching', detail: '' } });
  assert.deepEqual(deliver(cell), []);
  clock.fire('3', { withheld: { reason: 'failed', detail: 'git fetch failed' } });
  assert.equal(owed(cell)[0]!.occurrence.reason, 'git fetch failed');
  // The subject of a failed fetch is unknown, so it has a streak of its own.
  assert.deepEqual(deliver(cell), ['ops failure 1', ' failure 1']);

  clock.put({});
  const reply = clock.fire('4');
  assert.ok(reply.type === 'run');
  end(cell, succeeded(), reply.run);
  assert.deepEqual(deliver(cell), ['ops recovery 2']);
});

test('a merge imports only pending notifications and preserves their IDs', () => {
  const source = newCell();
  add(source, 'ops', ['success']);
  const shared = start(source);
  const target = copyOf(source);
  goOn(target, ['a'], { agreed: source.index });
  end(source, succeeded(), shared);
  for (let run = 0; run < 5; run++) end(source, succeeded());
  assert.equal(deliver(source).length, 6);
  end(source, succeeded());
  handOver(source.state, target);
  assert.deepEqual(keysOf(target), keysOf(source));
  assert.equal(deliver(target).length, 1);
  handOver(source.state, target);
  assert.deepEqual(keysOf(target), []);
});

test('a run that fails again after a merge has reopened it counts as one failure', () => {
  const source = newCell();
  add(source, 'ops', ['failure', 'recovery']);
  const run = start(source);
  const target = copyOf(source);
  goOn(target, ['a'], { agreed: source.index });
  const fence = source.claim(run, 0, source.open('b'));
  end(target, failed(), run);
  handOver(source.state, target);
  const restored = copyOf(target);
  assert.equal(restored.result(run, 0, fence, failed(), { generation: 2 }), 'accepted');
  end(restored, succeeded());
  assert.deepEqual(deliver(restored), ['ops failure 1', 'ops recovery 1']);
});

test("an approval notification is sent once, and a superseded run's notification names the blocking run", () => {
  const cell = newCell();
  add(cell, 'ops', ['approval']);
  const [waiting, behind] = [cell.module(start(cell), 0), cell.module(start(cell), 0)];
  notifyApproval(cell.state, waiting, 'Deploy?');
  assert.deepEqual(deliver(cell), ['ops approval 0']);
  notifyApproval(cell.state, waiting, 'Deploy?');
  notifyReplaced(cell.state, behind.run, waiting);
  assert.deepEqual(
    owed(cell).map(({ occurrence: { event, run, holder } }) => [event, run?.id, holder]),
    [['replaced', behind.run.runId, waiting.run.runId]],
  );
});

test('a full outbox drops the oldest notification, and reports the loss until the receiver has caught up', () => {
  const cell = newCell();
  add(cell, 'ops', ['offline']);
  for (let at = 0; at < OWED_PER_RECEIVER_MAX + 2; at++) alert(cell, `n${at}`);
  assert.equal(owed(cell)[0]!.occurrence.node, 'n2');
  cell.apply({ type: 'notified', key: keysOf(cell)[0]!, result: 'delivered', error: '' });
  assert.equal(deliveryProblems(cell.state)[0]?.dropped, 2);
  deliver(cell);
  assert.deepEqual(deliveryProblems(cell.state), []);
});

test('the cluster-wide notification limit does not drop messages for a receiver with a short queue [full]', () => {
  const cell = newCell();
  add(cell, 'rare', ['failure']);
  end(cell, failed());
  for (let at = 0; at < 5; at++) add(cell, `r${at}`, ['offline']);
  for (let at = 0; at < 410; at++) alert(cell, `n${at}`);
  assert.equal(keysOf(cell).length, OWED_MAX);
  assert.equal(owed(cell)[0]!.name, 'rare');
});

test('removing a notification receiver clears its pending messages and delivery error, even after a merge', () => {
  const source = newCell();
  add(source, 'ops', ['failure']);
  const target = copyOf(source);
  goOn(target, ['a'], { agreed: source.index });
  end(source, failed());
  source.apply({ type: 'notified', key: keysOf(source)[0]!, result: 'retrying', error: 'down' });
  assert.equal(deliveryProblems(source.state)[0]?.state, 'retrying');
  const removal = { type: 'delete', table: 'receivers', key: 'ops', row: '' } as const;
  target.apply(removal);
  handOver(source.state, target);
  source.apply(removal);
  for (const cell of [source, target])
    assert.deepEqual([keysOf(cell), deliveryProblems(cell.state)], [[], []]);
});

test('a delivery error is reported until the pipeline no longer lists the notification receiver', () => {
  const cell = newCell();
  const notify = [{ url: 'https://typo.test/hook', format: 'json', on: ['failure'] }] as const;
  end(cell, failed(), start(cell, { notify }));
  cell.apply({ type: 'notified', key: keysOf(cell)[0]!, result: 'failed', error: 'HTTP 404' });
  end(cell, succeeded(), start(cell, { notify }));
  end(cell, succeeded(), start(cell, { name: 'another' }));
  assert.equal(deliveryProblems(cell.state)[0]?.address, 'https://typo.test');
  end(cell, succeeded());
  assert.deepEqual(deliveryProblems(cell.state), []);
});

test('rejects a run whose notification address refers to a missing secret', () => {
  const notify = [{ url: '${{ secrets.HOOK }}', format: 'slack', on: ['failure'] }] as const;
  assert.throws(() => start(newCell(), { notify }), /notify: the secret HOOK does not exist/);
});

test('notification receiver addresses are displayed without credentials', () => {
  const cases = {
    'https://hooks.slack.com/services/T0/B0/secret': 'https://hooks.slack.com',
    'smtp://me:p@ss@mail.test:587?to=a@b.test': 'smtp://mail.test:587',
    'smtp://me:pa/ss@mail.test': 'smtp://…',
    'ntfy+http://:token@[::1]:80/topic': 'ntfy+http://[::1]:80',
    '${{ secrets.HOOK }}': '${{ secrets.HOOK }}',
    'a-bare-token': '…',
  };
  for (const [url, shown] of Object.entries(cases)) assert.equal(displayAddress(url), shown);
});

/** Partitions a run. The merge source will replace it with a newer run of its group. */
function partitioned(modules: RunSpec['modules']) {
  const source = newCell();
  const concurrency = { group: 'deploy', cancelInProgress: true, queue: 'single' } as const;
  add(source, 'ops', ['failure']);
  source.open('a');
  const run = start(source, { modules, concurrency });
  const target = copyOf(source);
  goOn(target, [], { agreed: source.index });
  target.apply({ type: 'rival', cell: cellName, to: 'gone' });
  /** Merges the run, and returns the endings that waiting clients see. */
  const merge = (): string[] => {
    start(source, { concurrency });
    importChunks(target, cellName, chunksOf(source.state).slice(0, -1));
    isWhole(target);
    return target.events.flatMap((event) => (event.type === 'runFinal' ? [event.phase] : []));
  };
  return { source, target, run, merge };
}

testRule(
  'a merge sends a failure notification if a rejected approval overrides a cancellation',
  ['corrected-ending-unreported'],
  () => {
    const { source, target, run, merge } = partitioned([waitModule('gate', []), module('lint')]);
    assert.ok(perform(source, source.state.runs.get(run)!, 'a', 'reject 0'));
    assert.deepEqual(merge(), ['failed']);
    assert.deepEqual(deliver(target), ['ops failure 1']);
    handOver(source.state, target);
    assert.deepEqual(deliver(target), []);
  },
);

testRule(
  'a merge sends no failure notification if a cancellation overrides the failure',
  ['interim-ending-notified'],
  () => {
    const container = { image: 'app', options: [], volumes: [] };
    const modules = ['a', 'b', 'c'].map((name) => module(name, [], { container }));
    const { source, target, run, merge } = partitioned(modules);
    for (const [at, cell] of [source, target].entries()) {
      const images = [{ name: 'app', arch: 'x64', id: `image ${at}` }];
      cell.apply({ type: 'pin', run, images });
      cell.result(run, at, cell.claim(run, at, cell.open('b')), { ...succeeded(), images });
    }
    assert.deepEqual(merge(), ['cancelled']);
    assert.deepEqual(deliver(target), []);
  },
);

test('the notification for an imported failure names the failed item', () => {
  const list = { type: 'value', module: 0, output: 'list' } as const;
  const each = module('each', [0], { foreach: { source: list, failFast: true, parallelMax: 0 } });
  const { source, target, run, merge } = partitioned([module('build'), each]);
  add(target, 'late', ['failure']);
  for (const step of ['succeed 0', 'fail 2'])
    perform(source, source.state.runs.get(run)!, 'a', step);
  assert.deepEqual(merge(), ['failed']);
  assert.equal(owed(target).find(({ name }) => name === 'late')?.occurrence.module, 'each (x)');
});
