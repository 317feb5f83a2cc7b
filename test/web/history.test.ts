import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HistoryRunJson } from '../../src/features/history/http/views.ts';
import { changedParams } from '../../src/web/history/changed-params.ts';
import { figuresOf, GRID_ROWS_MAX, gridOf, trendOf } from '../../src/web/history/history-model.ts';

/** Returns a run with these modules. A name that ends with `!` has failed. */
function withModules(...names: string[]): Pick<HistoryRunJson, 'moduleList' | 'modulesOmitted'> {
  const moduleList = names.map((name) => ({
    name: name.replace('!', ''),
    phase: name.endsWith('!') ? ('failed' as const) : ('succeeded' as const),
    durationMs: 1,
  }));
  return { moduleList, modulesOmitted: 0 };
}

/** Every run waits this long, which must not count towards its duration. */
const QUEUED_SECONDS = 32;

function run(phase: HistoryRunJson['phase'], startSeconds: number, seconds?: number) {
  const at = (time: number): string => new Date(time * 1000).toISOString();
  const finishedAt = seconds === undefined ? null : at(startSeconds + seconds);
  const submittedAt = at(startSeconds - QUEUED_SECONDS);
  return {
    runId: `at-${startSeconds}`,
    phase,
    submittedAt,
    startedAt: at(startSeconds),
    finishedAt,
  };
}

test('the grid follows the newest run, and keeps removed modules in their place', () => {
  const { rows, isPartial } = gridOf([
    withModules('fetch', 'build', 'lint!', 'docs', 'test'),
    withModules('build', 'test', 'deploy'),
  ]);
  assert.deepEqual(
    rows.map(({ name, cells }) => [name, ...cells.map((cell) => cell?.phase)]),
    [
      ['fetch', 'succeeded', undefined],
      ['build', 'succeeded', 'succeeded'],
      ['lint', 'failed', undefined],
      ['docs', 'succeeded', undefined],
      ['test', 'succeeded', 'succeeded'],
      ['deploy', undefined, 'succeeded'],
    ],
  );
  assert.equal(isPartial, false);
});

test('a grid with too many modules keeps those that failed, and says that it is partial', () => {
  const many = Array.from({ length: GRID_ROWS_MAX }, (_, at) => `m${at}`);
  const { rows, isPartial } = gridOf([withModules(many.at(-1)!, 'old!'), withModules(...many)]);
  assert.deepEqual([rows.length, rows.at(-1)!.name, isPartial], [GRID_ROWS_MAX, 'old', true]);
  assert.equal(gridOf([{ ...withModules('a'), modulesOmitted: 1 }]).isPartial, true);
});

const runs = [
  run('running', 500),
  run('succeeded', 400, 10),
  run('cancelled', 300, 900),
  run('failed', 100, 60),
  run('succeeded', 0, 100),
];

test('the success rate ignores unfinished and cancelled runs, and the median also failures', () => {
  assert.deepEqual(figuresOf(runs), {
    succeeded: 2,
    decided: 3,
    medianMs: 55_000,
    lastSuccess: runs[1],
    lastFailure: runs[3],
  });
  assert.equal(figuresOf(runs.slice(0, 1)).medianMs, undefined);
});

test('durations are placed by start time, below a round duration', () => {
  const { points, topMs } = trendOf(runs);
  assert.equal(topMs, 120_000);
  assert.deepEqual(
    points.map(({ x, y }) => [x, y * 120]),
    [
      [0, 100],
      [0.25, 60],
      [1, 10],
    ],
  );
  const [only] = trendOf([run('succeeded', 7, 3 * 86_400)]).points;
  assert.deepEqual([only!.x, only!.y], [0.5, 0.75]);
  assert.deepEqual(trendOf([]).points, []);
});

test('a manual run of a trigger sends only changed parameters, and refuses a cleared one', () => {
  const initial = { host: 'a', keep: '7' };
  const fields = { host: 'a', keep: '30', dry: true };
  assert.deepEqual(changedParams(fields, fields, initial), { keep: '30', dry: true });
  assert.throws(() => changedParams({ host: 'a' }, { host: 'a', keep: '' }, initial), /sets keep/);
});
