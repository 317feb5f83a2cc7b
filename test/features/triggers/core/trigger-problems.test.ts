/** The problems of triggers: when they begin and end, and who is notified. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { valueOf } from '../../../../src/features/notifications/core/rows.ts';
import { stateHash } from '../../../../src/core/cell/snapshot/snapshot.ts';
import { FIXED_PATH_TOOL } from '../../../../src/core/cell/spec/builtin-tools.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { mergeTables } from '../../../../src/core/cell/rules/table-rows.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { openAlerts } from '../../../../src/features/triggers/core/alerts.ts';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import { nodeId, type RunNumber, type SessionId } from '../../../../src/core/lib/ids.ts';
import { triggerProblems } from '../../../../src/features/triggers/core/trigger-problems.ts';
import type { EventName } from '../../../../src/records/automation/notifications.ts';
import type { ProblemCode } from '../../../../src/records/automation/trigger-problems.ts';
import type { TriggerSettings } from '../../../../src/records/automation/trigger.ts';
import { failed, module, spec, succeeded, TestCell } from '../../../core/cell/support/cells.ts';
import { copyOf, goOn } from '../../../core/cell/support/halves.ts';
import { listTriggers } from '../../../../src/features/triggers/runtime/views.ts';
import { wantsCompiling } from '../../../../src/features/triggers/core/fire.ts';
import { list, over } from '../../../core/cell/support/foreach-cells.ts';

const HOUR = 3_600_000;
const name = 'job';
const schedule = [{ cron: '0 * * * *', timezone: 'UTC' }];
const node = nodeId('a');
const files = {
  path: '/in',
  glob: ['*'],
  settledMs: 1000,
  pollMs: 1000,
  param: 'f',
  labels: [],
  node,
};
const filters = { events: [], branches: [], tags: [], payload: '', params: {} };
const webhook = {
  provider: 'github',
  secret: 'HOOK',
  ...filters,
  runsMax: 2,
  fetches: false,
} as const;

function triggerValue(on: Partial<TriggerSettings>, run: RunSpec): string {
  const settings = { schedule: [], overlap: 'default', catchUpMs: 0, ...on } as const;
  return encodeValue('triggers', { on: settings, spec: encodeStoredRun(run), by: '' });
}

/** A cell with one node and one trigger. */
class Bench {
  cell = new TestCell();
  readonly session: SessionId;
  readonly unreadableSecrets = new Set<string>();

  constructor(on: Partial<TriggerSettings>, run = spec([module('m')])) {
    this.cell.apply({ type: 'level', level: LEVEL });
    this.session = this.cell.open('a');
    const secret = encodeValue('secrets', { sealed: '0.key.text', by: '', at: 0 });
    this.cell.apply({ type: 'put', table: 'secrets', key: 'HOOK', row: '', value: secret });
    const put = { action: 'put', name, row: '', value: triggerValue(on, run) } as const;
    assert.equal(this.cell.apply({ type: 'trigger', wall: this.cell.now, ...put }).type, 'ok');
  }

  get target() {
    const { id } = this.cell.state.tables.triggers.rows.get(name)![0]!;
    return { name, row: id, wall: this.cell.now };
  }

  get problems() {
    const { state, now } = this.cell;
    const { unreadableSecrets } = this;
    return triggerProblems(state, { now, wall: now, unreadableSecrets })[0]!.problems;
  }

  get codes(): string {
    return this.problems.map(({ code }) => code).join();
  }

  /** The receivers of the notifications about problems in the outbox. */
  get owed(): string {
    const rows = [...this.cell.state.tables.outbox.rows.values()].flat();
    const owed = rows.map((row) => valueOf('outbox', row));
    return owed.flatMap((one) => (one.occurrence.problem ? one.name || 'listed' : [])).join();
  }

  /** Lets `hours` pass, and fires the time that lies `lateMs` before then. */
  fire(hours = 1, lateMs = 0, kind: 'schedule' | 'webhook' | 'manual' = 'schedule'): RunNumber {
    this.cell.now += hours * HOUR;
    const version = this.cell.state.tables.triggers.rows.get(name)![0]!.versions[0].id;
    const occasion = { kind, occasion: String(this.cell.now - lateMs), version, spec: '' };
    const reply = this.cell.apply({ type: 'fire', ...this.target, ...occasion });
    return reply.type === 'run' ? reply.run : 0;
  }

  finish(run: RunNumber, outcome = succeeded()): void {
    this.cell.result(run, 0, this.cell.claim(run, 0, this.session), outcome);
  }

  change(action: 'pause' | 'resume' | 'remove'): void {
    const value = action === 'pause' ? encodeValue('triggerPauses', { reason: '', by: '' }) : '';
    this.cell.apply({ type: 'trigger', ...this.target, action, value });
  }

  mark(mark: 'dismissed' | 'rejected' | 'verified'): void {
    this.cell.apply({ type: 'triggerMark', ...this.target, mark });
  }

  alert(code: ProblemCode, message: string): void {
    this.cell.apply({ type: 'triggerAlert', ...this.target, code, message });
  }

  listen(key: string, on: readonly EventName[], pipeline = ''): void {
    const row = { sealed: 's', display: '', format: 'json', on, pipeline, by: '' } as const;
    const value = encodeValue('receivers', row);
    this.cell.apply({ type: 'put', table: 'receivers', key, row: '', value });
  }
}

test('a missed time is a problem until a later run succeeds', () => {
  const bench = new Bench({ schedule });
  bench.fire(5, 2 * HOUR);
  assert.equal(bench.codes, 'missed');
  bench.finish(bench.fire(), failed());
  assert.equal(bench.codes, 'missed');
  bench.finish(bench.fire(1, 0, 'manual'));
  assert.equal(bench.codes, '');
  for (let runs = 0; runs < 30; runs++) bench.finish(bench.fire(), failed());
  assert.equal(bench.codes, '', 'it returned when the success left the history');
});

test('a schedule is failing until one of its runs succeeds, unless it is paused', () => {
  const bench = new Bench({ schedule });
  const failures = (): number | undefined => listTriggers(bench.cell.state)[0]!.failing?.count;
  bench.finish(bench.fire());
  bench.finish(bench.fire(), failed());
  bench.finish(bench.fire(), failed());
  const next = bench.fire(1, 0, 'manual');
  assert.equal(failures(), 2);
  bench.finish(next);
  assert.equal(failures(), undefined);
  bench.finish(bench.fire(), failed());
  assert.equal(failures(), 1);
  bench.change('pause');
  assert.equal(failures(), undefined);
});

test('a dismissal or a pause ends a missed time, but not the next one', () => {
  const bench = new Bench({ schedule });
  bench.fire(5, 2 * HOUR);
  bench.mark('dismissed');
  assert.equal(bench.codes, '');
  bench.fire(5, 2 * HOUR);
  assert.equal(bench.codes, 'missed');
  bench.change('pause');
  assert.equal(bench.codes, '');
  bench.change('resume');
  assert.equal(bench.codes, '');
});

test('occasional skips are no problem, and repeated ones are until the run ends', () => {
  const bench = new Bench({ schedule });
  const run = bench.fire();
  const fence = bench.cell.claim(run, 0, bench.session);
  bench.fire();
  bench.fire();
  assert.equal(bench.codes, '');
  bench.fire();
  assert.equal(bench.codes, 'blocked');
  bench.cell.result(run, 0, fence, succeeded());
  assert.equal(bench.codes, '');
});

test('a webhook at its limit of runs is blocked until one ends', () => {
  const bench = new Bench({ webhook });
  const [run] = [1, 2, 3].map(() => bench.fire(0.001, 0, 'webhook'));
  assert.equal(bench.codes, 'blocked');
  bench.finish(run!);
  assert.equal(bench.codes, '');
});

test('repeated replacements are a problem until a run ends by itself', () => {
  const bench = new Bench({ schedule, overlap: 'replace' });
  for (let times = 0; times < 3; times++) bench.fire();
  assert.equal(bench.codes, '');
  const run = bench.fire();
  assert.equal(bench.codes, 'replaced');
  bench.finish(run);
  assert.equal(bench.codes, '');
});

test('a run that only a drained node could take is unplaceable', () => {
  const bench = new Bench({ schedule });
  bench.fire();
  assert.equal(bench.codes, '');
  bench.cell.apply({ type: 'nodeDrain', node, on: true });
  assert.equal(bench.codes, 'unplaceable');
  assert.match(bench.problems[0]!.message, /drain/);
});

test('a paused queue is a problem only after an hour, and only with a waiting run', () => {
  const bench = new Bench({ schedule });
  bench.cell.apply({ type: 'queuePause', on: true, reason: '' });
  const run = bench.fire(0.5);
  assert.equal(bench.codes, '');
  bench.cell.now += HOUR;
  assert.match(bench.problems[0]!.message, /skein queue resume/);
  bench.cell.apply({ type: 'cancel', run, reason: '' });
  assert.equal(bench.codes, '');
});

test('an unanswered approval is a problem once it costs a scheduled time', () => {
  const wait = { kind: 'approval', event: '', message: '', durationMs: 0 } as const;
  const bench = new Bench({ schedule }, spec([module('ask', [], { wait })]));
  bench.cell.apply({ type: 'waits', runs: [bench.fire()] });
  bench.cell.now += 30 * HOUR;
  assert.equal(bench.codes, '');
  bench.fire();
  assert.match(bench.problems[0]!.message, /skein runs approve \w+ ask/);
});

test('times and files that wait behind a hanging run are a problem', () => {
  const queue = new Bench({ schedule, overlap: 'queue' });
  queue.cell.claim(queue.fire(), 0, queue.session);
  queue.fire();
  queue.fire();
  assert.equal(queue.codes, '');
  queue.fire();
  assert.equal(queue.codes, 'stuck');

  const inbox = new Bench({ files, overlap: 'skip' });
  inbox.cell.claim(inbox.fire(1, 0, 'manual'), 0, inbox.session);
  inbox.cell.now += 23 * HOUR;
  assert.equal(inbox.codes, '');
  inbox.cell.now += HOUR;
  assert.equal(inbox.codes, 'stuck');
});

test('a failing, drained, offline or removed watcher is a problem', () => {
  const bench = new Bench({ files });
  const { cell, target } = bench;
  assert.equal(bench.codes, '');
  cell.apply({ type: 'watcher', name, row: target.row, node, problem: 'cannot read /in' });
  assert.equal(bench.codes, 'watch-failed');
  cell.apply({ type: 'nodeDrain', node, on: true });
  assert.equal(bench.codes, 'unwatched');
  cell.apply({ type: 'sessionExpire', session: bench.session, reason: 'silent' });
  assert.match(bench.problems[0]!.message, /is offline/);
  assert.ok(bench.problems[0]!.graceMs > 0);
  cell.apply({ type: 'delete', table: 'nodes', key: node, row: '' });
  assert.match(bench.problems[0]!.message, /has left the cluster/);
  assert.equal(bench.problems[0]!.graceMs, 0);
});

test('three bad signatures are a problem, and further ones store nothing', () => {
  const bench = new Bench({ webhook });
  bench.mark('rejected');
  bench.mark('rejected');
  assert.equal(bench.codes, '');
  bench.mark('rejected');
  assert.equal(bench.codes, 'bad-signatures');
  const { sharedRevision } = bench.cell.state;
  bench.mark('rejected');
  assert.equal(bench.cell.state.sharedRevision, sharedRevision);
  bench.mark('verified');
  assert.equal(bench.codes, '');
});

test('an unreadable or removed secret is a problem of the triggers that use it', () => {
  for (const bench of [
    new Bench({ webhook }),
    new Bench({}, spec([module('m', [], { secrets: ['HOOK'] })])),
  ]) {
    bench.unreadableSecrets.add('OTHER');
    assert.equal(bench.codes, '');
    bench.unreadableSecrets.add('HOOK');
    assert.match(bench.problems[0]!.message, /HOOK is encrypted with another cluster key/);
    bench.cell.apply({ type: 'delete', table: 'secrets', key: 'HOOK', row: '' });
    assert.match(bench.problems[0]!.message, /HOOK does not exist/);
  }
});

test('`expect` counts from the last success, the registration or the resume', () => {
  const bench = new Bench({ expectMs: 26 * HOUR });
  bench.finish(bench.fire(26, 0, 'manual'), failed());
  assert.equal(bench.codes, '');
  bench.cell.now++;
  assert.equal(bench.codes, 'overdue');
  bench.finish(bench.fire(1, 0, 'manual'));
  bench.cell.now += 26 * HOUR;
  assert.equal(bench.codes, '');
  bench.cell.now++;
  assert.equal(bench.codes, 'overdue');
  bench.change('pause');
  bench.cell.now += 100 * HOUR;
  bench.change('resume');
  assert.equal(bench.codes, '');
});

test('a problem reaches each receiver of its failures once, including a later one', () => {
  const notify = [{ url: 'https://listed.test/', format: 'json', on: ['failure'] }] as const;
  const bench = new Bench({ files }, { ...spec([module('m')]), notify });
  bench.listen('ops', ['failure', 'unplaceable']);
  bench.listen('other', ['failure'], 'another pipeline');
  bench.listen('cheer', ['success']);
  bench.alert('unwatched', 'drained');
  bench.cell.now += 2 * HOUR;
  bench.alert('unwatched', 'offline');
  assert.equal(bench.owed, 'ops,listed');
  for (const key of bench.cell.state.tables.outbox.rows.keys())
    bench.cell.apply({ type: 'notified', key, result: 'delivered', error: '' });
  bench.listen('new', ['failure']);
  bench.alert('unwatched', 'offline');
  assert.equal(bench.owed, 'new');
  bench.alert('unplaceable', 'drained');
  assert.equal(bench.owed, 'new,new,listed', 'ops gets the event `unplaceable` instead');
});

test('a problem that keeps returning is notified once an hour', () => {
  const bench = new Bench({ files });
  bench.listen('ops', ['failure']);
  for (let minute = 0; minute < 60; minute++, bench.cell.now += 60_000) {
    bench.alert('unwatched', '');
    bench.alert('unwatched', 'offline');
  }
  assert.equal(bench.owed, 'ops');
  bench.alert('unwatched', 'offline');
  assert.equal(bench.owed, 'ops,ops');
});

test('a problem that returns within the hour is notified after it, even if it has ended', () => {
  for (const isPaused of [false, true]) {
    const bench = new Bench({ files });
    bench.listen('ops', ['failure']);
    for (const message of ['cannot read a.csv', '', 'cannot read b.csv', '', '']) {
      bench.cell.now += 60_000;
      bench.alert('watch-failed', message);
    }
    assert.equal(bench.owed, 'ops');
    assert.deepEqual(openAlerts(bench.cell.state), []);
    if (isPaused) bench.change('pause');
    for (let hour = 0; hour < 3; hour++) {
      bench.cell.now += HOUR;
      bench.alert('watch-failed', '');
      assert.equal(bench.owed, isPaused ? 'ops' : 'ops,ops');
    }
  }
});

test('a run without a time limit is a problem after a day, even if nothing waits for it', () => {
  for (const [timeoutMs, limit, codes] of [
    [0, {}, 'stuck'],
    [72 * HOUR, {}, ''],
    [0, { deadlineMs: 72 * HOUR }, ''],
  ] as const) {
    const run = { ...spec([module('m', [], { timeoutMs })]), ...limit };
    const bench = new Bench({ schedule, overlap: 'allow' }, run);
    bench.cell.claim(bench.fire(), 0, bench.session);
    bench.cell.now += 23 * HOUR;
    assert.equal(bench.codes, '');
    bench.cell.now += HOUR;
    assert.equal(bench.codes, codes);
  }
});

test('a merge keeps the later record of a problem, and a removal drops it', () => {
  const bench = new Bench({ files });
  bench.alert('unwatched', 'offline');
  const stale = copyOf(bench.cell);
  bench.cell.now += HOUR;
  bench.alert('unwatched', '');
  bench.alert('overdue', 'late');
  const fresh = copyOf(bench.cell);
  assert.equal(stateHash(fresh.state), stateHash(bench.cell.state));
  mergeTables(bench.cell.state, stale.state.tables);
  mergeTables(stale.state, fresh.state.tables);
  for (const { state } of [bench.cell, stale])
    assert.deepEqual(
      openAlerts(state).map(({ code }) => code),
      ['overdue'],
    );
  bench.change('remove');
  assert.equal(bench.cell.state.tables.triggerAlerts.rows.size, 0);
});

test('a side that leaves its schedules to a node with another key does not suggest --vouch', () => {
  const bench = new Bench({ schedule });
  bench.cell.open('b');
  goOn(bench.cell, ['b'], { yields: true });
  bench.fire();
  const { state, now } = bench.cell;
  const messageIf = (isRejected: boolean): string => {
    const facts = { now, wall: now, unreadableSecrets: new Set<string>() };
    const [found] = triggerProblems(state, { ...facts, isRejectedBy: () => isRejected });
    return found!.problems[0]!.message;
  };
  assert.match(messageIf(false), /--vouch/);
  assert.match(messageIf(true), /node-b is rejecting connections.*`skein join` on the other$/);
  assert.doesNotMatch(messageIf(true), /vouch/);
});

test('a trigger over a table is compiled for each run, and is blocked while that fails', () => {
  const origin = { file: 'p.yaml', bundle: 'f'.repeat(64), written: {} };
  const foreach = over(list({ consent: 'no' })).foreach!;
  const rows = module('m', [], { foreach, rows: { param: 't' } });
  const bench = new Bench(
    { schedule },
    { ...spec([rows]), origin, bundles: { [origin.bundle]: '{}' } },
  );
  const { state } = bench.cell;
  const row = state.tables.triggers.rows.get(name)![0]!;
  const fire = (more: object): void => {
    bench.cell.now += HOUR;
    const occasion = { kind: 'schedule', occasion: String(bench.cell.now), spec: '' } as const;
    const command = {
      type: 'fire',
      ...bench.target,
      version: row.versions[0].id,
      ...occasion,
    } as const;
    assert.ok(wantsCompiling(state, row, { ...command, now: bench.cell.now }));
    bench.cell.apply({ ...command, ...more });
  };
  fire({ withheld: { reason: 'failed', detail: '`no` counts as true' } });
  assert.equal(bench.codes, 'blocked');
  assert.match(bench.problems[0]!.message, /could not start its last run: `no` counts as true/);
  fire({});
  assert.equal(bench.codes, '');
});

test('a trigger whose next run would wait for the fixed path is blocked until a node has it', () => {
  const bench = new Bench({ schedule }, spec([module('m', [], { fixedPath: true })]));
  assert.equal(bench.codes, 'blocked');
  assert.match(bench.problems[0]!.message, /^m would wait: .*`fixed-path`.*Docker/);
  bench.cell.open('able', { capabilities: { tools: { [FIXED_PATH_TOOL]: '' } } });
  assert.equal(bench.codes, '');
});
