/** Tests that the leader removes finished runs faster than a cluster can finish them. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { FINISHED_RUNS_MAX } from '../../src/core/cell/spec/limits.ts';
import type { Command } from '../../src/core/cell/spec/types.ts';
import { Retirement } from '../../src/runtime/leader/retirement.ts';
import type { ProposalDone } from '../../src/runtime/member/proposals.ts';
import type { Replica } from '../../src/runtime/member/replica.ts';

const TICK_MS = 100;
const RUNS_PER_TICK = 300;

test('at 3,000 runs a second, the retained runs exceed the limit by at most one second', () => {
  const finished = new Map<number, unknown>();
  const replica = {
    state: { finished, finishedModules: 0, finishedBytes: 0 },
    ages: { of: () => 0 },
    stamp: () => 0,
    propose: (command: Command, done?: ProposalDone) => {
      assert.equal(command.type, 'retire');
      for (const run of command.runs) finished.delete(run);
      done?.({ reply: { type: 'ok' }, index: 1 });
    },
  };
  const retirement = new Retirement(replica as unknown as Replica);
  const run = { finishedAt: 0, modules: [], valuesBytes: 0, tailsLength: 0 };
  let number = 0;
  for (let now = 0; now < 15_000; now += TICK_MS) {
    for (let i = 0; i < RUNS_PER_TICK; i++) finished.set(++number, { ...run, number });
    retirement.tick(now);
    assert.ok(finished.size <= FINISHED_RUNS_MAX + 3000, `${finished.size} runs at ${now} ms`);
  }
  assert.ok(finished.size >= FINISHED_RUNS_MAX);
});
