/** Tests that S39 and S40 report exactly the executions and skips that violate a condition. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { FAILURE } from '../../../src/core/cell/state/conditions.ts';
import { ALL_STATUSES_MASK } from '../../../src/core/cell/spec/limits.ts';
import type {
  CellEvent,
  Command,
  ModulePhase,
  RunSpec,
} from '../../../src/core/cell/spec/types.ts';
import type { RunId } from '../../../src/core/lib/ids.ts';
import type { Applied } from '../../../sim/checkers/checker.ts';
import { ConditionChecker } from '../../../sim/checkers/scheduling/conditions.ts';
import { module, spec } from '../../core/cell/support/cells.ts';
import { stage } from '../../core/cell/support/row-cells.ts';
import { CELL, entry, Reports } from './fakes.ts';

const RUN = { run: 1, runId: 'r' as RunId, at: 0 };

/** A build, what is for its failure, and what cleans up. */
const pipeline = spec([
  module('build', []),
  module('mail', [0], { condition: { text: 'failure()', under: FAILURE, open: false } }),
  module('tidy', [0], { condition: { text: 'always()', under: ALL_STATUSES_MASK, open: false } }),
]);

class Story {
  readonly reports = new Reports();
  readonly #checker = new ConditionChecker(this.reports.report);
  readonly #spec: RunSpec;
  #index = 1;

  constructor(runSpec = pipeline) {
    this.#spec = runSpec;
    this.#apply({ type: 'runSubmitted', ...RUN });
  }

  #apply(event: CellEvent | undefined, command?: Command): void {
    this.#index += 1;
    const state = { runs: new Map([[1, { spec: this.#spec, flow: {}, rerunOf: 0 }]]) };
    this.#checker.applied({
      node: { replica: { state } } as unknown as Applied['node'],
      cell: CELL,
      entry: entry(this.#index, 1),
      command,
      reply: { type: 'ok' },
      events: event === undefined ? [] : [event],
      first: true,
    });
  }

  /** What was complained of. */
  get reported(): string[] {
    return this.reports.all.map((line) => line.slice(0, line.indexOf(':')));
  }

  cancel(): void {
    this.#apply(undefined, { type: 'cancel', now: 0, run: 1, reason: '' });
  }

  expand(position: number, first: number, count: number): void {
    this.#apply({ type: 'expanded', ...RUN, module: position, first, count });
  }

  module(position: number, phase: ModulePhase): void {
    const nobody = { fence: 0, session: 0, attempt: 1, note: '' };
    this.#apply({ type: 'module', ...RUN, module: position, phase, ...nobody });
  }
}

test('S39: a failure handler never runs after a success, and no module runs before its dependencies end', () => {
  const story = new Story();
  story.module(0, 'succeeded');
  story.module(2, 'claimed');
  assert.deepEqual(story.reported, []);
  story.module(1, 'claimed');
  assert.deepEqual(story.reported, ['S39']);
  const early = new Story();
  early.module(2, 'claimed');
  assert.deepEqual(early.reported, ['S39']);
});

test('S39: a failed stage stops a healthy row only if a gather lies between them too', () => {
  const always = { condition: { text: 'always()', under: ALL_STATUSES_MASK, open: false } };
  const claimHealthyRow = (needs: number[]): string[] => {
    const [trim, gather, align, firstTrim, firstAlign] = [0, 1, 2, 3, 5];
    const story = new Story(
      spec([stage('trim', [], 2), module('gather', [trim], always), stage('align', needs, 2)]),
    );
    story.expand(trim, firstTrim, 2);
    story.module(firstTrim, 'succeeded');
    story.module(firstTrim + 1, 'failed');
    story.module(trim, 'failed');
    story.module(gather, 'succeeded');
    story.expand(align, firstAlign, 2);
    story.module(firstAlign, 'claimed');
    return story.reported;
  };
  assert.deepEqual(claimHealthyRow([0]), []);
  assert.deepEqual(claimHealthyRow([0, 1]), ['S39']);
});

test('S40: a clean-up module is skipped only if the run is cancelled twice', () => {
  const story = new Story();
  story.module(0, 'succeeded');
  story.module(1, 'skipped');
  assert.deepEqual(story.reported, []);
  story.module(2, 'skipped');
  assert.deepEqual(story.reported, ['S40']);
  const cancelled = new Story();
  cancelled.cancel();
  cancelled.module(0, 'cancelled');
  cancelled.module(1, 'cancelled');
  cancelled.cancel();
  cancelled.module(2, 'cancelled');
  assert.deepEqual(cancelled.reported, []);
});
