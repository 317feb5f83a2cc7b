/** S41: the checker fires when two runs of one group are under way, and not when the second has waited. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import type { CellEvent, ModulePhase } from '../../../src/core/cell/spec/types.ts';
import { fenceOf, nodeId, type RunId } from '../../../src/core/lib/ids.ts';
import { GroupChecker } from '../../../sim/checkers/scheduling/groups.ts';
import { Ledger, type ExecutionRecord } from '../../../sim/ledger.ts';
import { CELL, entry, FakeNode, Reports } from './fakes.ts';

class Story {
  readonly reports = new Reports();
  readonly ledger = new Ledger();
  readonly checker = new GroupChecker(this.reports.report, this.ledger);
  readonly node = new FakeNode('a');
  #index = 1;

  event(event: CellEvent): void {
    this.#index += 1;
    this.checker.applied({
      node: this.node,
      cell: CELL,
      entry: entry(this.#index, 1),
      command: undefined,
      reply: undefined,
      events: [event],
      first: true,
    });
  }

  run(run: number, group: string): void {
    const spec = { concurrency: { group, cancelInProgress: false, queue: 'single' } };
    this.node.state.runs.set(run, { spec } as unknown as RunRecord);
    this.event({ type: 'runSubmitted', run, runId: idOf(run), at: 0 });
  }

  module(run: number, phase: ModulePhase): void {
    const common = { run, runId: idOf(run), module: 0, fence: fenceOf(run, 0), session: 1 };
    this.event({ type: 'module', ...common, phase, attempt: 1, at: 0, note: '' });
  }

  ends(run: number): void {
    this.event({ type: 'runFinal', run, runId: idOf(run), phase: 'cancelled', at: 0 });
  }

  /** Its execution is told to stop, and is under way. */
  toldToStop(run: number): ExecutionRecord {
    const fence = fenceOf(run, 0);
    this.event({ type: 'claimEnded', run, module: 0, fence, session: 1, why: 'cancelled' });
    return this.ledger.open({
      node: nodeId('a'),
      runId: idOf(run),
      module: 0,
      name: 'm0',
      fence,
      generation: 0,
      attempt: 1,
      effectful: false,
      limits: [],
      startedAt: 0,
    });
  }
}

function idOf(run: number): RunId {
  return `r${run}-x` as RunId;
}

test('S41: reports a claim that is made while another run in its concurrency group is in progress', () => {
  const story = new Story();
  story.run(5, 'deploy');
  story.run(6, 'Deploy');
  story.run(7, 'test');
  for (const run of [5, 7]) story.module(run, 'claimed');
  story.module(5, 'succeeded');
  story.reports.none();
  story.module(6, 'claimed');
  story.reports.only('S41');
  const patient = new Story();
  patient.run(5, 'deploy');
  patient.run(6, 'deploy');
  patient.module(5, 'claimed');
  patient.ends(5);
  patient.module(6, 'claimed');
  patient.reports.none();
  assert.equal(patient.checker.judged, 2);
});

test('S41: reports a claim made before the previous run in its concurrency group has stopped', () => {
  for (const how of ['early', 'stopped', 'session ended'] as const) {
    const story = new Story();
    story.run(5, 'deploy');
    story.run(6, 'deploy');
    story.module(5, 'claimed');
    const execution = story.toldToStop(5);
    story.ends(5);
    if (how === 'stopped') story.ledger.close(execution, 'stopped', false, 1);
    if (how === 'session ended')
      story.event({ type: 'sessionClosed', session: 1, node: nodeId('a'), reason: 'silent' });
    story.module(6, 'claimed');
    if (how === 'early') story.reports.only('S41');
    else story.reports.none();
  }
});
