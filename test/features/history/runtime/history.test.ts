/** Storing, searching, compacting and merging the summaries of runs. */
import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { historyKeysOf } from '../../../../src/features/history/core/deletions.ts';
import { isDeletedElsewhere } from '../../../../src/core/cell/retention/kept.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { FINISHED_MODULES_MAX } from '../../../../src/core/cell/spec/limits.ts';
import { succeed } from '../../../../src/core/cell/successor.ts';
import type { RunNumber } from '../../../../src/core/lib/ids.ts';
import { BLOB_CHUNK_BYTES } from '../../../../src/protocol/limits.ts';
import type { HistoryFilter } from '../../../../src/runtime/api/history.ts';
import { excess } from '../../../../src/features/history/runtime/compaction.ts';
import {
  HISTORY_AGE_MAX_MS,
  HISTORY_BYTES_MAX,
  HISTORY_MODULES_MAX,
} from '../../../../src/features/history/runtime/limits.ts';
import { isHistoryQuery } from '../../../../src/features/history/runtime/retained-page.ts';
import { failed, module, spec, succeeded } from '../../../core/cell/support/cells.ts';
import { list, over } from '../../../core/cell/support/foreach-cells.ts';
import {
  chunksOf,
  copyOf,
  handOver,
  importChunks,
  successor,
} from '../../../core/cell/support/halves.ts';
import { byTier } from '../../../support/tiers.ts';
import { cron, HOUR, Schedules } from '../../triggers/runtime/schedules.ts';
import { HistoryBed } from './history-bed.ts';

const DAY_MS = 24 * 3_600_000;

/** Returns the other side of a partition, which has renamed all runs. Both sides share blobs. */
function partitioned({ cell, blobs }: HistoryBed): HistoryBed {
  const copy = copyOf(cell);
  succeed(copy.state, { cellId: successor, agreed: 0, absent: [], yields: false, level: LEVEL });
  copy.index = copy.state.appliedIndex;
  copy.state.lineage.divergedCells.clear();
  return new HistoryBed(copy, blobs);
}

function merge(source: HistoryBed, target: HistoryBed): void {
  handOver(source.cell.state, target.cell);
  target.cell.state.lineage.divergedCells.clear();
  target.elect();
}

test('pages list what a plain filter over all runs finds, whatever has been stored [both]', () => {
  const name = fc.constantFrom('build', 'build-docs', 'Étude');
  const branch = fc.constantFrom('main', 'main-2', '');
  const commit = fc.constantFrom('abc123f', 'abd456f');
  const step = fc.oneof(
    { weight: 6, arbitrary: fc.record({ name, branch, commit, laterMs: fc.nat(2) }) },
    { weight: 4, arbitrary: fc.record({ does: fc.constant('expire'), at: fc.nat() }) },
    fc.record({ does: fc.constantFrom('delete', 'elect', 'tick'), at: fc.nat() }),
  );
  const filter = fc.record(
    {
      pipeline: name,
      branch: fc.constant('main'),
      commit: fc.constant('ABC'),
      find: fc.constant('étu'),
    },
    { requiredKeys: [] },
  );
  const script = fc.array(step, { maxLength: 120, size: 'max' });
  const property = fc.property(
    script,
    filter,
    fc.integer({ min: 1, max: 9 }),
    (steps, by, limit) => {
      const bed = new HistoryBed();
      const { state } = bed.cell;
      const expected = new Map<string, { name: string; branch: string; commit: string }>();
      for (const one of steps) {
        if ('name' in one) {
          bed.cell.now += one.laterMs;
          const git = { branch: one.branch, commit: one.commit, tag: '', dirty: false };
          expected.set(state.runs.get(bed.finish({ name: one.name, git }))!.runId, one);
          continue;
        }
        const run = [...state.finished.values()][one.at % state.finished.size];
        if (one.does === 'elect') bed.elect();
        else if (one.does === 'tick') bed.tick();
        else if (run !== undefined && one.does === 'expire') bed.expire([run.number]);
        else if (run !== undefined) {
          bed.apply({ type: 'remove', run: run.number });
          expected.delete(run.runId);
        }
      }
      const wanted = [...expected].filter(
        ([, run]) =>
          run.name === (by.pipeline ?? run.name) &&
          run.branch === (by.branch ?? run.branch) &&
          (by.commit === undefined || run.commit === 'abc123f') &&
          (by.find === undefined || run.name === 'Étude'),
      );
      const found = bed.all({ ...by, limit });
      assert.deepEqual(found.map(({ runId }) => runId).sort(), wanted.map(([id]) => id).sort());
      const times = found.map(({ submittedAt }) => submittedAt);
      assert.deepEqual(
        times,
        times.toSorted((a, b) => b - a),
      );
      const retained = new Set(Array.from(state.runs.values(), ({ runId }) => runId));
      for (const { runId, hasDetails } of found) assert.equal(hasDetails, retained.has(runId));
    },
  );
  fc.assert(property, { numRuns: byTier(5, 60) });
});

test('every filter gives the same answer before and after a run expires', () => {
  const bed = new HistoryBed();
  const git = { branch: 'main', tag: 'v1.2', commit: 'abcdef12', dirty: false };
  const trigger = { name: 'nightly', kind: 'schedule', time: 5, version: 'v', queued: false };
  const more = { name: 'etl-eu', git, params: { region: 'North\nPole' } };
  const number = bed.finish(more, 'Disk trouble');
  Object.assign(bed.cell.state.runs.get(number)!.spec, { trigger });
  const { runId, shortId, submittedAt } = bed.cell.state.runs.get(number)!;
  const hits: HistoryFilter[] = [
    ...['*-eu', 'e*l*'].map((name) => ({ name })),
    ...['region=north pole', 'DISK', 'abcd', 'v1.2', runId, shortId].map((find) => ({ find })),
    { trigger: 'nightly', tag: 'v1.2', phase: 'cancelled', run: shortId },
  ];
  const misses = [
    { name: 'etl' },
    { pipeline: '*' },
    { trigger: 'night' },
    { tag: 'v1' },
    { commit: 'bcd' },
    { since: submittedAt + 1 },
    { until: submittedAt - 1 },
    { phase: 'failed' as const },
  ];
  const [before] = bed.all();
  for (const hasDetails of [true, false]) {
    for (const filter of [...hits, { since: submittedAt, until: submittedAt }])
      assert.deepEqual(bed.all(filter), [{ ...before, hasDetails }], JSON.stringify(filter));
    for (const filter of misses) assert.deepEqual(bed.all(filter), [], JSON.stringify(filter));
    bed.expire();
  }
});

test('a summary has the cause of failure and folded items, but no environment, value or log', () => {
  const bed = new HistoryBed();
  const { cell } = bed;
  const session = cell.open('a');
  const filler = Array.from({ length: HISTORY_MODULES_MAX }, (_, at) => module(`m${at}`, [0]));
  const each = module('each', [], { ...over(list(1, 2)), env: { TOKEN: 'hunter2' } });
  const run = cell.submit([each, ...filler, module('last')]);
  const last = HISTORY_MODULES_MAX + 1;
  for (const item of [last + 1, last + 2]) {
    const fence = cell.claim(run, item, session);
    cell.now += 500;
    cell.result(run, item, fence, { ...succeeded({ token: 'hunter2' }), tail: 'hunter2' });
  }
  cell.result(run, last, cell.claim(run, last, session), failed());
  for (const { index } of cell.state.runs.get(run)!.modules.slice(1, last))
    cell.result(run, index, cell.claim(run, index, session), succeeded());
  bed.expire();
  const [summary] = bed.all();
  assert.deepEqual([summary!.hasDetails, summary!.failure?.module], [false, 'last']);
  const items = { total: 2, succeeded: 2, failed: 0 };
  assert.deepEqual(summary!.moduleList[0], {
    name: 'each',
    phase: 'succeeded',
    durationMs: 1000,
    items,
  });
  assert.deepEqual([summary!.moduleList.at(-1)!.name, summary!.modulesOmitted], ['last', 2]);
  assert.ok(bed.stores('"each"') && !bed.stores('hunter2'));
});

test('nothing is written until a run is due, and a new leader stores nothing twice', () => {
  const bed = new HistoryBed();
  const [first, second] = [bed.finish(), bed.finish()];
  bed.tick();
  assert.equal(bed.traffic, 0);
  bed.expire([first]);
  const { traffic } = bed;
  bed.elect();
  bed.expire([second]);
  bed.tick();
  assert.deepEqual([bed.traffic, bed.cell.state.runs.size], [traffic, 0]);
});

test('small segments are combined, and each summary is rewritten only a few times', () => {
  const bed = new HistoryBed();
  for (let run = 0; run < 200; run++) {
    bed.cell.now += 1000;
    bed.expire([bed.finish()]);
  }
  const bytes = bed.segments.reduce((sum, { size }) => sum + size, 0);
  assert.ok(bed.segments.length < 24, `${bed.segments.length} segments`);
  assert.ok(bed.traffic < 20 * bytes, `${bed.traffic} bytes for ${bytes}`);
  assert.equal(bed.all().length, 200);
});

test('large summaries are split into segments of one chunk, and into shorter pages [full]', () => {
  const bed = new HistoryBed();
  const params = Object.fromEntries(
    Array.from({ length: 40 }, (_, at) => [`p${at}`, '語'.repeat(300)]),
  );
  for (let run = 0; run < 200; run++) bed.finish({ params });
  bed.expire();
  assert.ok(bed.segments.length > 1 && bed.segments.every(({ size }) => size <= BLOB_CHUNK_BYTES));
  assert.ok(bed.page().runs.length < 200);
  assert.deepEqual(
    bed.all().map(({ paramsOmitted }) => paramsOmitted),
    Array(200).fill(8),
  );
});

test('a summary is dropped after 400 days, but not because the clock has jumped', () => {
  const bed = new HistoryBed();
  bed.expire([bed.finish()]);
  const countAfter = (ms: number, leaptMs: number): number => {
    bed.cell.now += ms;
    bed.leaptMs = leaptMs;
    bed.tick();
    return bed.all().length;
  };
  assert.deepEqual(
    [countAfter(HISTORY_AGE_MAX_MS, 0), countAfter(DAY_MS, DAY_MS), countAfter(0, 0)],
    [1, 1, 0],
  );
});

test('the oldest segments are the excess over the size limit', () => {
  const bed = new HistoryBed();
  bed.expire([bed.finish()]);
  const size = HISTORY_BYTES_MAX / 2;
  const segments = [2, 1, 3].map((finishedAt) => ({ ...bed.segments[0]!, size, finishedAt }));
  assert.deepEqual(excess(segments), [segments[1]]);
});

test('runs wait for their summaries until the state is overloaded, and the loss is reported', () => {
  const bed = new HistoryBed();
  const [first] = [bed.finish(), bed.finish()];
  bed.isDiskFull = true;
  bed.expire();
  assert.deepEqual([bed.cell.state.runs.size, bed.notes], [2, ['history-not-stored']]);
  bed.cell.state.finishedModules += 2 * FINISHED_MODULES_MAX;
  bed.expire([first]);
  bed.tick();
  assert.equal(bed.notes.at(-1), 'history-dropped');
  bed.isDiskFull = false;
  bed.expire();
  const { now } = bed.cell;
  const { runs, gaps } = bed.page();
  assert.deepEqual([runs.length, gaps], [1, [{ cause: 'dropped', runs: 1, from: now, to: now }]]);
});

test('a page is right or reports a gap, whichever byte of a segment is damaged', () => {
  const bed = new HistoryBed();
  bed.expire([bed.finish()]);
  const query = { pipeline: 'pipeline', phase: 'cancelled', find: 'pipe' } as const;
  const intact = bed.page(query);
  const bytes = bed.blobs.get(bed.segments[0]!.cid)!;
  for (let at = 0; at < bytes.length; at++) {
    bytes[at]! ^= 1;
    const page = bed.page(query);
    if (page.gaps.length === 0) assert.deepEqual(page, intact, `byte ${at}`);
    bytes[at]! ^= 1;
  }
  bed.blobs.clear();
  assert.equal(bed.page(query).gaps[0]?.cause, 'unavailable');
  assert.deepEqual(bed.page({ since: bed.cell.now + 1 }).gaps, []);
});

test('a deleted run leaves the segments, also those that a merge brings later', () => {
  const bed = new HistoryBed();
  const [secret, other] = [bed.finish({ params: { password: 'hunter2' } }), bed.finish()];
  const there = partitioned(bed);
  there.expire();
  bed.expire([other]);
  bed.apply({ type: 'remove', run: secret });
  assert.deepEqual([bed.all().length, bed.stores('hunter2')], [1, true]);
  bed.tick();
  assert.ok(!bed.stores('hunter2'));
  merge(there, bed);
  assert.deepEqual([bed.all().length, bed.stores('hunter2')], [1, true]);
  bed.tick();
  assert.deepEqual([bed.all().length, bed.stores('hunter2')], [1, false]);
  const { traffic } = bed;
  bed.tick();
  assert.equal(bed.traffic, traffic);
});

function deleteExpired(bed: HistoryBed): void {
  const { keys, submittedAt } = bed.all()[0]!;
  bed.apply({ type: 'forgetSummary', keys, submittedAt });
  bed.tick();
}

for (const side of ['source', 'target'])
  test(`deleting an expired run in a merge's ${side} deletes the other side's copy`, () => {
    const bed = new HistoryBed();
    bed.finish({ params: { password: 'hunter2' } });
    const there = partitioned(bed);
    bed.expire();
    deleteExpired(bed);
    const [source, target] = side === 'source' ? [bed, there] : [there, bed];
    merge(source, target);
    assert.equal(target.cell.state.runs.size, 0);
    target.tick();
    assert.deepEqual([target.all(), target.stores('hunter2')], [[], false]);
  });

test('a kept copy of a deleted summary stays, and is not summarised again', () => {
  const bed = new HistoryBed();
  const run = bed.finish({ params: { password: 'hunter2' } });
  const there = partitioned(bed);
  there.apply({ type: 'keep', run, on: true, reason: '' });
  bed.expire();
  deleteExpired(bed);
  merge(there, bed);
  const [kept] = bed.cell.state.finished.values();
  assert.ok(isDeletedElsewhere(bed.cell.state, kept!));
  bed.expire();
  bed.tick();
  assert.deepEqual([bed.all(), bed.stores('hunter2')], [[], false]);
});

/** Returns two sides that have fired one scheduled time, a second apart. It has succeeded in `bed`. */
function firedTwice(outcomeThere: ReturnType<typeof failed>): [bed: HistoryBed, there: HistoryBed] {
  const bed = new HistoryBed();
  const schedules = new Schedules('2026-05-01T00:00', bed.cell);
  schedules.put(cron('0 * * * *'), { ...spec([module('a')]), params: { password: 'hunter2' } });
  const there = partitioned(bed);
  there.cell.now += 1000;
  const { id: row, version } = schedules.view();
  const wall = schedules.wall + HOUR;
  const fire = { name: 't', row, version, wall, occasion: String(wall), spec: '' };
  for (const side of [bed, there]) {
    const { cell } = side;
    const reply = side.apply({ type: 'fire', kind: 'schedule', ...fire });
    assert.ok(reply.type === 'run');
    const fence = cell.claim(reply.run, 0, cell.open('a'));
    cell.result(reply.run, 0, fence, side === bed ? succeeded() : outcomeThere);
    side.elect();
  }
  return [bed, there];
}

for (const isExpiredThere of [true, false])
  test(`a run that both sides fired has one summary to list and delete (${isExpiredThere ? 'expired on both' : 'retained on one'})`, () => {
    const [bed, there] = firedTwice(isExpiredThere ? failed() : succeeded());
    bed.expire();
    if (isExpiredThere) there.expire();
    const chunks = chunksOf(there.cell.state);
    // The leader may examine the segments before the runs arrive.
    importChunks(bed.cell, successor, chunks.slice(0, 2));
    bed.cell.state.lineage.divergedCells.clear();
    bed.tick();
    importChunks(bed.cell, successor, chunks.slice(2));
    bed.elect();
    bed.expire();
    assert.deepEqual(
      bed.all().map(({ phase }) => phase),
      ['succeeded'],
    );
    deleteExpired(bed);
    assert.deepEqual([bed.all(), bed.stores('hunter2')], [[], false]);
  });

test('the summary of a success outlasts a failed copy that a merge brings', () => {
  const [bed, there] = firedTwice(failed());
  bed.expire();
  merge(there, bed);
  bed.expire();
  assert.equal(bed.all({ phase: 'succeeded' }).length, 1);
});

test('the result after a merge outranks the summaries of both sides', () => {
  const bed = new HistoryBed();
  const run: RunNumber = bed.cell.submit([module('a')]);
  const there = partitioned(bed);
  const session = there.cell.open('b');
  there.cell.result(run, 0, there.cell.claim(run, 0, session), failed());
  for (let more = 0; more < 3; more++) there.expire([there.finish()]);
  bed.apply({ type: 'cancel', run, reason: '' });
  bed.expire([bed.finish()]);
  const [key] = historyKeysOf(bed.cell.state, bed.cell.state.runs.get(run)!);
  merge(there, bed);
  assert.equal(bed.cell.phase(run), 'cancelled');
  bed.expire();
  const phases = bed.all().flatMap(({ keys, phase }) => (keys.includes(key!) ? phase : []));
  assert.deepEqual([phases, bed.all({ phase: 'failed' })], [['cancelled'], []]);
});

test('a run whose times a merge has corrected is listed once', () => {
  const bed = new HistoryBed();
  const there = partitioned(bed);
  there.finish();
  there.expire([there.finish()]);
  bed.cell.now += 30 * DAY_MS;
  merge(there, bed);
  assert.equal(bed.all().length, 2);
  bed.expire();
  assert.equal(bed.all().length, 2);
});

test('a malformed query from another node is refused', () => {
  assert.ok(isHistoryQuery({ limit: 1, after: { submittedAt: 1, keys: ['a'] } }));
  const wrong = [
    { limit: 0 },
    { limit: 501 },
    { after: null },
    { after: {} },
    { find: 1 },
    { since: '' },
  ];
  for (const query of [null, ...wrong.map((more) => ({ limit: 1, ...more }))])
    assert.ok(!isHistoryQuery(query), JSON.stringify(query));
});
