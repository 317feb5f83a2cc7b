/** Tests that a module passes on the status of its ancestors while its files are rebuilt. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { reopenRun } from '../../../../src/core/cell/rules/reopen.ts';
import { compileCondition } from '../../../../src/pipeline/expressions/condition.ts';
import { failed, module, succeeded } from '../support/cells.ts';
import { Files, left, makes, takes } from '../support/files-cells.ts';
import { list, over } from '../support/foreach-cells.ts';

interface Case {
  readonly build: 'succeeded' | 'failed' | 'skipped';
  readonly isList: boolean;
  readonly merges: boolean;
}

const always = { condition: compileCondition('always()', {}) };
const [BUILD, COLLECT, REPORT, RELEASE, ALERT, ARCHIVE, ITEM] = [0, 1, 2, 3, 4, 5, 6];

/** Returns the phases of `release` and `alert` after `report` ends while `collect` is rebuilt. */
function afterReport({ build, isList, merges }: Case): string {
  const cell = new Files('ab');
  const run = cell.submit([
    module('build', [], {
      retry: { attempts: 1 },
      ...(build === 'skipped' && { condition: compileCondition('false', {}) }),
    }),
    module('collect', [BUILD], { ...always, ...makes([], 'o'), ...(isList && over(list(1))) }),
    module('report', [COLLECT], always),
    module('release', [REPORT]),
    module('alert', [REPORT], { condition: compileCondition('failure()', {}) }),
    module('archive', [COLLECT], { ...always, ...makes([takes(COLLECT)]) }),
  ]);
  if (build !== 'skipped') cell.done(run, BUILD, 'a', build === 'failed' ? failed() : succeeded());
  const producer = isList ? ITEM : COLLECT;
  cell.done(run, producer, 'b', left('o'));
  const fence = cell.claim(run, REPORT, cell.sessions['a']!);
  cell.gone('b');
  cell.lose(run, producer);
  assert.equal(cell.module(run, ARCHIVE).phase, 'waiting');
  const record = cell.state.runs.get(run)!;
  if (merges) reopenRun(cell.state, record, record.spec, new Set(), []);
  assert.equal(cell.restored().deliver(run, REPORT, fence, succeeded(), 'a'), 'accepted');
  return `${cell.module(run, RELEASE).phase} ${cell.module(run, ALERT).phase}`;
}

const shapes = [false, true].flatMap((isList) =>
  [false, true].map((merges) => ({ isList, merges })),
);

for (const [build, phases] of [
  ['succeeded', 'ready skipped'],
  ['failed', 'skipped ready'],
  ['skipped', 'skipped skipped'],
] as const)
  test(`a dependant that ends during a rebuild passes on that an ancestor ${build}`, () => {
    for (const shape of shapes)
      assert.equal(afterReport({ build, ...shape }), phases, JSON.stringify(shape));
  });
