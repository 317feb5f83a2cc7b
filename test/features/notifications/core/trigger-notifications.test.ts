/** Tests what receivers learn about the times, deliveries and files of a trigger. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { read } from '../../../../src/features/notifications/core/rows.ts';
import type { Outcome, Reply, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import { seriesOf } from '../../../../src/features/triggers/core/occasions/series.ts';
import { webhookBody } from '../../../../src/features/notifications/io/bodies.ts';
import { messageOf } from '../../../../src/features/notifications/io/message.ts';
import type { Notification } from '../../../../src/ports/notifier.ts';
import type { TriggerSettings } from '../../../../src/records/automation/trigger.ts';
import { cron, DAY, HOUR, MINUTE, Schedules } from '../../triggers/runtime/schedules.ts';
import { failed, module, spec, succeeded } from '../../../core/cell/support/cells.ts';
import {
  chunksOf,
  copyOf,
  goOn,
  handOver,
  importChunks,
  isWhole,
  successor,
} from '../../../core/cell/support/halves.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';

const COMMIT = 'c0ffee'.padEnd(40, '0');
const fetching = { reason: 'fetching', detail: 'anser was fetching c0ffee' } as const;
const branch = (name: string, more = {}) => ({
  push: { branch: name, tag: '', commit: COMMIT, ...more },
});
const unfetched = { reason: 'failed', detail: 'no such commit' } as const;
const tag = (name: string) => ({ push: { branch: '', tag: name, commit: COMMIT } });
const withParams = (params: RunSpec['params']) => ({
  spec: encodeStoredRun({ ...spec([module('a')]), params }),
});

/** A trigger with a receiver of failures and recoveries, at 02:50. */
class Watched extends Schedules {
  #files = 0;

  constructor(on: Partial<TriggerSettings> = {}) {
    super('2026-05-01T02:50');
    this.endsRuns = false;
    this.cell.apply({ type: 'level', level: LEVEL });
    const value = encodeValue('receivers', {
      sealed: 'x',
      display: '',
      format: 'json',
      on: ['failure', 'recovery'],
      pipeline: '',
      by: '',
    });
    this.cell.apply({ type: 'put', table: 'receivers', key: 'ops', row: '', value });
    this.put(on);
  }

  deliver(id: string, more: Parameters<Schedules['fire']>[1] = {}): Reply {
    this.wall += 1000;
    return this.fire(id, more);
  }

  file(path: string): Reply {
    return this.deliver(`${path}#${String(++this.#files).padStart(16, '0')}`, { kind: 'files' });
  }

  /** Ends a run, by default the newest. */
  end(outcome: Outcome, reply?: Reply): void {
    const { cell } = this;
    const run = reply?.type === 'run' ? reply.run : [...cell.state.runs.keys()].at(-1)!;
    cell.result(run, 0, cell.claim(run, 0, cell.open('a')), outcome);
  }

  /** Delivers the outbox. */
  take(): Notification[] {
    const { cell } = this;
    return [...cell.state.tables.outbox.rows.keys()].map((key) => {
      const { occurrence } = read(cell.state, 'outbox', key)!;
      cell.apply({ type: 'notified', key, result: 'delivered', error: '' });
      return { ...occurrence, id: key, cluster: 'skein' };
    });
  }

  /** Returns the other side of a partition that begins now. */
  split({ yields = false } = {}): Watched {
    const other = new Watched();
    Object.assign(other.cell, copyOf(this.cell));
    goOn(other.cell, ['a'], { yields });
    other.wall = this.wall;
    return other;
  }

  closeBursts(afterMs: number): void {
    this.cell.now += afterMs;
    this.cell.apply({ type: 'closeBursts' });
  }

  titles(): string[] {
    return this.take().map((one) => messageOf(one).title.replace(', commit c0ffee000000', ''));
  }
}

test('reports missed times in one notification, and the next success as a recovery', () => {
  const clock = new Watched(cron('0 3 * * *'));
  clock.pass(2 * DAY + 5 * HOUR);
  const [missed, ...others] = clock.take();
  assert.deepEqual(others, []);
  assert.equal(messageOf(missed!).title, 'Trigger t missed scheduled times');
  assert.match(
    messageOf(missed!).details,
    /Scheduled: 2026-05-01 03:00:00 UTC to 2026-05-03 03:00/,
  );
  assert.partialDeepStrictEqual(webhookBody(missed!), {
    event: 'failure',
    trigger: 't',
    cause: 'late',
  });
  clock.pass(19 * HOUR + 10 * MINUTE);
  clock.end(succeeded());
  assert.deepEqual(clock.titles(), ['pipeline recovered after missed runs']);
  isWhole(clock.cell);
});

test('reports the times before one that is made up', () => {
  const clock = new Watched(cron('0 3 * * *'));
  clock.pass(DAY + 20 * MINUTE);
  assert.equal(clock.fired.length, 1);
  assert.deepEqual(clock.titles(), ['Trigger t missed a scheduled time']);
});

test('reports nothing for a paused trigger', () => {
  const paused = new Watched(cron('0 3 * * *'));
  paused.change('pause');
  paused.deliver('1');
  paused.pass(3 * DAY);
  assert.deepEqual(paused.titles(), []);
});

for (const [overlap, title, titleOfOne] of [
  ['skip', 'Trigger t is blocked', 'Trigger t is blocked'],
  [
    'replace',
    'Trigger t keeps replacing runs before they finish',
    'Trigger t had an unfinished run replaced',
  ],
] as const) {
  test(`a hanging job with \`overlap: ${overlap}\` is reported at the third lost time in a row`, () => {
    const clock = new Watched({ ...cron('* * * * *'), overlap });
    for (let round = 0; round < 2; round++) {
      clock.pass(3 * MINUTE, MINUTE);
      clock.end(succeeded());
    }
    clock.pass(3 * MINUTE, MINUTE);
    assert.deepEqual(clock.titles(), []);
    clock.pass(MINUTE);
    assert.deepEqual(clock.titles(), [title]);
    clock.pass(40 * MINUTE, MINUTE);
    assert.deepEqual(clock.titles(), []);
    clock.cell.now += 12 * HOUR;
    clock.pass(MINUTE);
    assert.deepEqual(clock.titles(), [title]);
    isWhole(clock.cell);
  });

  test(`a weekly job with \`overlap: ${overlap}\` is reported at the first lost time, and a nightly one at the second`, () => {
    for (const [text, quietDays, expected] of [
      ['0 3 * * 5', 6, titleOfOne],
      ['0 3 * * *', 1, title],
    ] as const) {
      const clock = new Watched({ ...cron(text), overlap });
      clock.pass(10 * MINUTE);
      clock.pass(quietDays * DAY, DAY);
      assert.deepEqual(clock.titles(), []);
      clock.pass(DAY);
      assert.deepEqual(clock.titles(), [expected]);
    }
  });
}

test('a job that is always too slow is reported once, and recovers when it keeps up', () => {
  const clock = new Watched(cron('* * * * *'));
  for (let round = 0; round < 3; round++) {
    clock.pass(5 * MINUTE, MINUTE);
    clock.end(succeeded());
  }
  assert.deepEqual(clock.titles(), ['Trigger t is blocked']);
  clock.pass(MINUTE);
  clock.end(succeeded());
  assert.deepEqual(clock.titles(), ['pipeline recovered after missed runs']);
});

test('a recent failure does not hide a full queue', () => {
  const clock = new Watched({ ...cron('* * * * *'), overlap: 'queue' });
  clock.pass(MINUTE);
  clock.end(failed());
  clock.pass(105 * MINUTE, MINUTE);
  assert.deepEqual(clock.titles(), ['pipeline failed', 'Trigger t is blocked']);
});

test('reports a skipped delivery, but not a file or a manual request, which are not lost', () => {
  const clock = new Watched({ overlap: 'skip' });
  const first = clock.deliver('1', branch('main'));
  clock.file('a.csv');
  clock.deliver('by hand', { kind: 'manual' });
  clock.deliver('2', branch('main'));
  clock.deliver('2', branch('main'));
  clock.deliver('3', tag('v1'));
  clock.end(succeeded(), first);
  assert.deepEqual(clock.titles(), [
    'Trigger t skipped a delivery (branch main)',
    'Trigger t skipped a delivery (tag v1)',
  ]);
});

test('reports a push whose run is replaced by a push of another branch or tag', () => {
  const clock = new Watched({ overlap: 'replace' });
  clock.deliver('1', branch('main'));
  clock.deliver('2', branch('main'));
  assert.deepEqual(clock.titles(), []);
  clock.deliver('3', tag('v1'));
  clock.end(failed(), clock.deliver('4', branch('main')));
  clock.end(succeeded(), clock.deliver('5', tag('v1')));
  assert.deepEqual(clock.titles(), [
    'Trigger t had an unfinished run replaced (branch main)',
    'Trigger t had an unfinished run replaced (tag v1)',
    'pipeline failed (trigger t, branch main)',
    'pipeline recovered after missed runs (trigger t, tag v1)',
  ]);
  isWhole(clock.cell);
});

test('reports a delivery that stays `fetching`, however many are skipped after it', () => {
  const clock = new Watched();
  clock.deliver('lost', { ...tag('v1'), withheld: fetching });
  clock.deliver('slow', { ...branch('main'), withheld: fetching });
  clock.change('pause');
  for (let id = 0; id < 30; id++) clock.fire(String(id), { kind: 'files' });
  clock.change('resume');
  clock.deliver('29', { ...tag('v2'), withheld: fetching });
  clock.pass(14 * MINUTE, MINUTE);
  clock.deliver('slow', branch('main'));
  assert.deepEqual(clock.titles(), []);
  clock.pass(5 * MINUTE, MINUTE);
  assert.deepEqual(clock.titles().toSorted(), [
    'Trigger t could not start its run (tag v1)',
    'Trigger t could not start its run (tag v2)',
  ]);
  clock.end(succeeded(), clock.deliver('lost', tag('v1')));
  assert.deepEqual(clock.titles(), ['pipeline recovered after 1 failed run (trigger t, tag v1)']);
});

test('a failed run does not hide a later push to its branch that is never built', () => {
  const clock = new Watched();
  clock.end(failed(), clock.deliver('red', branch('main')));
  clock.deliver('fix', { ...branch('main'), withheld: fetching });
  clock.pass(16 * MINUTE, MINUTE);
  assert.deepEqual(clock.titles(), [
    'pipeline failed (trigger t, branch main)',
    'Trigger t could not start its run (branch main)',
  ]);
});

test('only the same branch, tag or parameters are a repeat or a recovery', () => {
  const works = [
    branch('main'),
    branch('typo'),
    tag('v1'),
    tag('v2'),
    withParams({ customer: 'a' }),
    withParams({ customer: 'b' }),
    {},
  ];
  const clock = new Watched();
  let id = 0;
  const events = (outcome: Outcome, work: object): string[] => {
    clock.end(outcome, clock.deliver(String(id++), work));
    return clock.take().map(({ event }) => event);
  };
  for (const work of works) assert.deepEqual(events(failed(), work), ['failure']);
  for (const work of works) assert.deepEqual(events(failed(), work), []);
  assert.deepEqual(events(succeeded(), branch('other')), []);
  for (const work of works) assert.deepEqual(events(succeeded(), work), ['recovery']);
});

test('the late success of an earlier push is no recovery', () => {
  const clock = new Watched();
  const earlier = clock.deliver('1', branch('main'));
  clock.end(failed(), clock.deliver('2', branch('main')));
  clock.end(succeeded(), earlier);
  assert.deepEqual(clock.titles(), ['pipeline failed (trigger t, branch main)']);
});

test('reports each failed file, and a recovery only for the same path', () => {
  const clock = new Watched();
  for (const path of ['a/x.csv', 'b/x.csv', 'a/x.csv']) clock.end(failed(), clock.file(path));
  for (const path of ['good.csv', 'b/x.csv']) clock.end(succeeded(), clock.file(path));
  const all = clock.take();
  assert.deepEqual(
    all.map((one) => messageOf(one).title),
    [
      'pipeline failed (file a/x.csv)',
      'pipeline failed (file b/x.csv)',
      'pipeline failed 2 times in a row (file a/x.csv)',
      'pipeline recovered after 1 failed run (file b/x.csv)',
    ],
  );
  assert.partialDeepStrictEqual(webhookBody(all[0]!), { subject: { file: 'a/x.csv', tag: null } });
});

test('a burst of failing files is reported as its first failures and its size', () => {
  const clock = new Watched();
  for (let file = 1; file <= 120; file++) clock.end(failed(), clock.file(`${file}.csv`));
  assert.deepEqual(clock.titles().slice(9), [
    'pipeline failed (file 10.csv)',
    'Trigger t failed 11 times within an hour',
    'Trigger t failed 100 times within an hour',
  ]);
  clock.cell.now += HOUR;
  clock.end(succeeded(), clock.file('50.csv'));
  clock.end(failed(), clock.file('next.csv'));
  assert.deepEqual(clock.titles(), ['pipeline failed (file next.csv)']);
});

test('a rerun recovers the work that it repeats', () => {
  const clock = new Watched();
  const reply = clock.file('a.csv');
  assert.ok(reply.type === 'run');
  clock.end(failed());
  clock.end(failed(), clock.file('b.csv'));
  clock.take();
  clock.end(succeeded(), clock.rerun(reply.run));
  assert.deepEqual(clock.titles(), ['pipeline recovered after 1 failed run (file a.csv)']);
});

test('a submitted run with other parameters is no recovery', () => {
  const clock = new Watched();
  for (const [outcome, env] of [
    [failed(), 'prod'],
    [succeeded(), 'test'],
    [succeeded(), 'prod'],
  ] as const) {
    const run = { ...spec([module('a')]), params: { env } };
    clock.end(
      outcome,
      clock.cell.apply({ type: 'submit', requestKey: `${clock.cell.index}`, spec: run }),
    );
  }
  assert.deepEqual(
    clock.take().map(({ event, run }) => `${event} ${run!.params}`),
    ['failure env=prod', 'recovery env=prod'],
  );
});

test('the success of another `skein exec` command is no recovery', () => {
  const clock = new Watched();
  const titles = (outcome: Outcome, description: string): string[] => {
    const run = { ...spec([{ ...module('a'), description }]), name: 'exec' };
    const requestKey = `${clock.cell.index}`;
    clock.end(outcome, clock.cell.apply({ type: 'submit', requestKey, spec: run }));
    return clock.titles();
  };
  assert.deepEqual(titles(failed(), './backup.sh'), ['exec failed']);
  assert.deepEqual(titles(succeeded(), 'uname -a'), []);
  assert.deepEqual(titles(succeeded(), './backup.sh'), ['exec recovered after 1 failed run']);
});

test('a summary at the end of a burst accounts for every failure that was not reported', () => {
  const clock = new Watched();
  for (let file = 1; file <= 40; file++) clock.end(failed(), clock.file(`${file}.csv`));
  assert.equal(clock.take().length, 11);
  isWhole(clock.cell);
  clock.closeBursts(50 * MINUTE);
  assert.deepEqual(clock.titles(), []);
  clock.closeBursts(10 * MINUTE);
  clock.closeBursts(HOUR);
  const [summary, ...others] = clock.take();
  assert.deepEqual(others, []);
  const { title, details, commands } = messageOf(summary!);
  assert.equal(title, 'Trigger t had 29 more failures');
  assert.match(details, /:\n- file 12\.csv: run \w+ failed\n[^]*file 31\.csv.*\nand 9 more\n/);
  assert.ok(commands.includes('skein runs list --name pipeline --phase failed'));
  assert.partialDeepStrictEqual(webhookBody(summary!), { trigger: 't', summary: { count: 29 } });
});

test('a merge keeps what both sides have added to a burst, and counts nothing twice', () => {
  const clock = new Watched();
  const lose = (side: Watched, name: string) =>
    side.deliver(name, { ...tag(name), withheld: unfetched });
  for (let version = 1; version <= 12; version++) lose(clock, `v${version}`);
  clock.take();
  const other = clock.split();
  lose(clock, 'here');
  lose(other, 'there');
  handOver(other.cell.state, clock.cell);
  clock.closeBursts(HOUR);
  const named = clock.take().flatMap(({ summary }) => summary!.named.map((one) => one.occasion));
  assert.deepEqual(named.toSorted(), ['webhook here', 'webhook there', 'webhook v12']);
});

test('each failing commit of a branch is reported once, and a later one recovers the branch', () => {
  const clock = new Watched();
  for (const [id, commit] of ['aaa', 'aaa', 'bbb', 'bbb'].entries())
    clock.end(failed(), clock.deliver(String(id), branch('main', { commit })));
  clock.end(succeeded(), clock.deliver('fix', branch('main', { commit: 'ccc' })));
  assert.deepEqual(clock.titles(), [
    'pipeline failed (trigger t, branch main, commit aaa)',
    'pipeline failed 3 times in a row (trigger t, branch main, commit bbb)',
    'pipeline recovered after 4 failed runs (trigger t, branch main, commit ccc)',
  ]);
});

test('the same branch of another repository is other work', () => {
  const clock = new Watched();
  const push = (outcome: Outcome, repository: string): string[] => {
    clock.end(outcome, clock.deliver(`${clock.cell.index}`, branch('main', { repository })));
    return clock.titles();
  };
  assert.deepEqual(push(failed(), 'a/app'), [
    'pipeline failed (trigger t, branch main, repository a/app)',
  ]);
  assert.deepEqual(push(succeeded(), 'a/lib'), []);
  assert.deepEqual(push(failed(), 'a/lib'), [
    'pipeline failed (trigger t, branch main, repository a/lib)',
  ]);
  assert.match(push(succeeded(), 'a/app').join(), /recovered after 1 failed run .*a\/app/);
  isWhole(clock.cell);
});

test('reports a redelivery whose node stops during the fetch, also after a merge', () => {
  const clock = new Watched();
  const lost = ['Trigger t could not start its run (tag v1)'];
  clock.deliver('1', { ...tag('v1'), withheld: fetching });
  clock.deliver('1', { ...tag('v1'), withheld: unfetched });
  assert.deepEqual(clock.titles(), lost);
  const other = clock.split();
  clock.deliver('1', { ...tag('v1'), withheld: fetching });
  handOver(other.cell.state, clock.cell);
  clock.pass(20 * MINUTE, MINUTE);
  assert.deepEqual(clock.titles(), lost);
  clock.pass(HOUR, MINUTE);
  assert.deepEqual(clock.titles(), []);
});

test('an old `fetching` entry is no failure while a merge is bringing its run', () => {
  const clock = new Watched();
  clock.deliver('1', { ...tag('v1'), withheld: fetching });
  const other = clock.split();
  other.end(succeeded(), other.deliver('1', tag('v1')));
  for (let id = 2; id < 30; id++) other.end(succeeded(), other.deliver(String(id)));
  const chunks = chunksOf(other.cell.state);
  clock.wall += HOUR;
  importChunks(clock.cell, successor, chunks.slice(0, 2));
  clock.pass(MINUTE);
  importChunks(clock.cell, successor, chunks);
  clock.pass(HOUR, MINUTE);
  assert.deepEqual(clock.titles(), []);
  assert.ok(clock.view().history.every(({ outcome }) => outcome === 'fired'));
});

test('a side that yields does not fail a delivery that the other side may have fetched', () => {
  const clock = new Watched();
  clock.deliver('1', { ...tag('v1'), withheld: fetching });
  const other = clock.split({ yields: true });
  other.pass(HOUR, MINUTE);
  assert.deepEqual(other.titles(), []);
});

test('a refused backfill and its schedule do not hide each other', () => {
  const clock = new Watched();
  const secret = { table: 'secrets', key: 'GONE', row: '' } as const;
  const value = encodeValue('secrets', { sealed: '0.key.text', by: '', at: 0 });
  clock.cell.apply({ type: 'put', ...secret, value });
  clock.put(cron('0 3 * * *'), spec([module('a', [], { secrets: ['GONE'] })]));
  clock.cell.apply({ type: 'delete', ...secret });
  clock.pass(10 * MINUTE);
  const time = clock.wall - 5 * DAY;
  const period = { from: time, to: time, times: seriesOf([time]) };
  const choices = { onlyFailed: false, includeUnknown: true, parallel: 1 };
  const request = { ...period, ...choices, leftOut: 0, leftOutFailed: 0, by: '' };
  clock.cell.apply({ type: 'backfill', name: 't', row: clock.view().id, id: 'b', request });
  clock.cell.apply({ type: 'backfillStep', id: 'b' });
  assert.deepEqual(
    clock.take().map(({ unstarted }) => `${unstarted!.cause} ${unstarted!.time}`),
    [`refused ${clock.wall}`, `refused ${time}`],
  );
});

test('reports a file or a delivery that other work replaces, but not one that the same work does', () => {
  const clock = new Watched({ overlap: 'replace' });
  for (const path of ['a.csv', 'a.csv', 'b.csv']) clock.file(path);
  for (const [id, customer] of ['x', 'x', 'y'].entries())
    clock.deliver(String(id), withParams({ customer }));
  assert.deepEqual(
    clock.take().map(({ unstarted }) => `${unstarted!.cause} ${unstarted!.occasion}`),
    [
      'replaced files a.csv#0000000000000002',
      'replaced files b.csv#0000000000000003',
      'replaced webhook 1',
    ],
  );
});
