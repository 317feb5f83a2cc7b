/** Tests whose clocks can excuse exclusive executions that overlap (S20, S28), and for how long. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Checker } from '../../../sim/checkers/checker.ts';
import { ClaimChecker } from '../../../sim/checkers/scheduling/claims.ts';
import { PolicyChecker } from '../../../sim/checkers/scheduling/policies.ts';
import { Ledger } from '../../../sim/ledger.ts';
import { nodeId, type RunId } from '../../../src/core/lib/ids.ts';
import { CELL, entry, FakeNode, FakeWorld, Reports } from './fakes.ts';

const OVERLAP_AT = 60_000;
const REPORTED = ['S20', 'S28'];
const SUSPEND = ['S20/suspend', 'S28/suspend'];
const DRIFT = ['S20/clock-drift', 'S28/clock-drift'];

/** A cell in which `first` has been running an effectful module with a limit since time 0. */
class Story {
  readonly #reports = new Reports();
  readonly #world = new FakeWorld();
  readonly #ledger = new Ledger();
  readonly #checkers: readonly Checker[] = [
    new ClaimChecker(this.#reports.report, this.#ledger, this.#world),
    new PolicyChecker(this.#reports.report, this.#ledger, this.#world),
  ];

  constructor() {
    const events = ['first', 'second', 'other'].map(
      (name, session) => ({ type: 'sessionOpened', session, node: nodeId(name) }) as const,
    );
    const applied = { cell: CELL, entry: entry(1, 1), command: undefined, reply: undefined };
    for (const checker of this.#checkers)
      checker.applied?.({ ...applied, node: new FakeNode('first'), events, first: true });
    this.#start('first', 1, 0);
  }

  #start(name: string, fence: number, startedAt: number): void {
    const work = { runId: 'run1-cell' as RunId, module: 0, name: 'm', generation: 1, attempt: 1 };
    const limits = [{ key: 'printer', max: 1 }];
    this.#ledger.open({ ...work, node: nodeId(name), fence, effectful: true, limits, startedAt });
  }

  /** Suspends a node for two seconds, by default just before the overlap. */
  sleeps(name: string, until = OVERLAP_AT - 1000): this {
    this.#world.clocks.fellAsleep(nodeId(name), until - 2000);
    this.#world.clocks.wokeUp(nodeId(name), until);
    return this;
  }

  drifts(name: string): this {
    this.#world.clocks.rateChanged(nodeId(name), 1.3, 0);
    return this;
  }

  /** Makes a node the leader, and ends its leadership at `until` if that is given. */
  leads(name: string, until?: number, end: 'stepped' | 'crashed' = 'stepped'): this {
    const node = new FakeNode(name);
    node.raft.role = 'leader';
    for (const checker of this.#checkers) checker.stepped?.(node);
    if (until === undefined) return this;
    this.#world.at = until;
    if (end === 'stepped') node.raft.role = 'follower';
    for (const checker of this.#checkers) checker[end]?.(node);
    return this;
  }

  /** Starts the module on `second` too, and returns the failed invariants or the exemptions used. */
  overlap(forMs = 0): string[] {
    this.#world.at = OVERLAP_AT;
    this.#start('second', 2, OVERLAP_AT);
    this.#world.at += forMs;
    for (const checker of this.#checkers) checker.stepped?.(new FakeNode('second'));
    return [...this.#reports.all.map((line) => line.split(':')[0]!), ...this.#reports.excused];
  }
}

test('S20, S28: reports an overlap if only an unrelated node slept or drifted', () => {
  assert.deepEqual(new Story().sleeps('other').overlap(), REPORTED);
  assert.deepEqual(new Story().drifts('other').overlap(), REPORTED);
});

test('S20, S28: excuses an overlap if one of its nodes or a leader drifted', () => {
  assert.deepEqual(new Story().drifts('first').overlap(), DRIFT);
  assert.deepEqual(new Story().leads('other').drifts('other').overlap(), DRIFT);
});

test('S20, S28: a former leader is concerned only for two session timeouts', () => {
  for (const end of ['stepped', 'crashed'] as const) {
    assert.deepEqual(new Story().leads('other', 51_000, end).drifts('other').overlap(), DRIFT);
    assert.deepEqual(new Story().leads('other', 49_000, end).drifts('other').overlap(), REPORTED);
  }
});

test('S20, S28: a suspend excuses only the execution that it froze', () => {
  assert.deepEqual(new Story().sleeps('first').overlap(), SUSPEND);
  assert.deepEqual(new Story().sleeps('second').overlap(), REPORTED);
  assert.deepEqual(new Story().leads('other').sleeps('other').overlap(), REPORTED);
});

test('S20, S28: reports an overlap that begins or continues over a second after its node has woken up', () => {
  assert.deepEqual(new Story().sleeps('first', OVERLAP_AT - 1100).overlap(), REPORTED);
  const asleep = (): Story => new Story().sleeps('first', OVERLAP_AT + 500);
  assert.deepEqual(asleep().overlap(1400), SUSPEND);
  assert.deepEqual(asleep().overlap(1600), [...REPORTED, ...SUSPEND]);
});
