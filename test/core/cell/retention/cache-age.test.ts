/** Tests how long cached results are retained, and how a miss after their expiry is explained. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { withExpiredResults } from '../../../../src/core/cell/retention/cached-results.ts';
import { retirable } from '../../../../src/core/cell/retention/due.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { RETENTION_KEY, type RetentionSettings } from '../../../../src/records/retention.ts';
import { dryRun } from '../../../../src/runtime/client/views/dry-run.ts';
import { Bed } from '../support/cache-bed.ts';
import { agesAt, module, spec, type TestCell } from '../support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../support/halves.ts';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import { encodeDefinition } from '../../../../src/features/triggers/runtime/trigger-api.ts';
import { iso, Schedules } from '../../../features/triggers/runtime/schedules.ts';

const DAY_MS = 86_400_000;
const cached = [module('a', [], { cache: true })];

function set(cell: TestCell, settings: RetentionSettings) {
  const value = encodeValue('retention', settings);
  return cell.apply({ type: 'put', table: 'retention', key: RETENTION_KEY, row: '', value });
}

/** Advances the time, and applies two rounds of the leader's removals. */
function passDays(cell: TestCell, days: number): void {
  cell.now += days * DAY_MS;
  for (let round = 0; round < 2; round++) {
    const runs = retirable(cell.state, agesAt(cell.now)).map(({ run }) => run.number);
    const uncached = withExpiredResults(cell.state, agesAt(cell.now)).map(({ number }) => number);
    cell.apply({ type: 'retire', runs, uncached });
  }
}

function predictedReason({ state }: TestCell): string {
  const found = runToCompletion((slice) => dryRun(state, spec(cached), undefined, slice));
  assert.ok('modules' in found);
  return found.modules[0]!.reason;
}

test('`cache-age` retains a result, and only the run that used it last', () => {
  const bed = new Bed();
  set(bed.cell, { cacheAgeMs: 90 * DAY_MS });
  bed.run(cached);
  bed.run([module('uncached')]);
  for (let pause = 0; pause < 2; pause++) {
    passDays(bed.cell, 89);
    assert.equal(bed.cell.state.runs.size, 1);
    assert.deepEqual(bed.run(cached), []);
  }
  passDays(bed.cell, 91);
  assert.equal(bed.cell.state.runs.size, 0);
  assert.match(predictedReason(bed.cell), /expired after 90d without use/);
});

test("a pipeline's `cache-age` applies although an older run has a longer one", () => {
  const bed = new Bed();
  const other = [module('b', [], { cache: true, env: { OTHER: '1' } })];
  bed.run(other, { retention: { cacheAgeMs: 90 * DAY_MS } });
  bed.run(cached, { retention: { cacheAgeMs: DAY_MS } });
  passDays(bed.cell, 2);
  assert.match(predictedReason(bed.cell), /the result of run \w+ expired after 1d without use/);
  assert.deepEqual(bed.explain(0), ['first']);
  passDays(bed.cell, 80);
  assert.deepEqual(bed.run(other), []);
});

test('without `cache-age`, a result expires with its run, and the miss says so', () => {
  const reasons = [
    [7, /expired after 7d/],
    [1, /expired early/],
  ] as const;
  for (const [days, reason] of reasons) {
    const bed = new Bed();
    set(bed.cell, { ageMs: days * DAY_MS });
    bed.run(cached);
    passDays(bed.cell, days + 1);
    assert.match(predictedReason(copyOf(bed.cell)), reason);
    assert.deepEqual(bed.run(cached), ['a']);
    assert.deepEqual(bed.explain(0), ['evicted']);
  }
});

test('a result that one side of a partition retains survives its expiry on the other', () => {
  const bed = new Bed();
  bed.run(cached);
  const [office, laptop] = [bed.cell, copyOf(bed.cell)];
  goOn(laptop, ['a'], { agreed: office.index });
  set(laptop, { cacheAgeMs: 90 * DAY_MS });
  for (const side of [office, laptop]) passDays(side, 30);
  for (const [source, target] of [
    [office, laptop],
    [laptop, office],
  ] as const) {
    const merged = copyOf(target);
    handOver(source.state, merged);
    isWhole(merged);
    passDays(merged, 1);
    assert.equal(merged.state.cache.size, 1);
    passDays(merged, 60);
    assert.match(predictedReason(merged), /expired after 90d/);
  }
});

test('a trigger refuses a run from which an older node has dropped `cache-age`', () => {
  const { cell } = new Bed();
  const schedules = new Schedules(iso(cell.now), cell);
  const on = { schedule: [], overlap: 'default', catchUpMs: 0 } as const;
  const stored = { ...spec(cached), retention: { cacheAgeMs: DAY_MS } };
  const value = encodeDefinition('t', { on, spec: stored, by: 'ada' });
  cell.apply({ type: 'trigger', action: 'put', name: 't', row: '', value, wall: cell.now });
  const runCounts = [{ ...stored, retention: {} }, stored].map((given, at) => {
    schedules.fire(String(at), { name: 't', kind: 'manual', spec: encodeStoredRun(given) });
    return cell.state.runs.size;
  });
  assert.deepEqual(runCounts, [0, 1]);
});
