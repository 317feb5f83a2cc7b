/** An edit of a trigger's parameters excuses only the difference that it explains. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Applied, NodeView } from '../../../sim/checkers/checker.ts';
import { IdempotencyChecker } from '../../../sim/checkers/idempotency.ts';
import type { Ledger } from '../../../sim/ledger.ts';
import type { NodeId } from '../../../src/core/lib/ids.ts';
import type { Execution } from '../../../src/ports/executor.ts';

test('S51 finds a changed key although a run with other parameters started in between', () => {
  const violations: string[] = [];
  const ledger = {} as Ledger;
  const state = { lineage: { origins: new Map([[1, []]]) } };
  const node = { replica: { state } } as unknown as NodeView;
  const checker = new IdempotencyChecker((_invariant, message, exemption) => {
    if (exemption === undefined) violations.push(message);
  }, ledger);
  const inherited = ['original', 'edited'].map((runId) => ({
    number: 1,
    runId,
    requestKey: 'nightly',
    legacyKeyPrefix: '',
    spec: { trigger: {}, params: { version: runId } },
  }));
  checker.applied({ node, events: [], first: true, inherited } as unknown as Applied);
  const start = (runId: string, idempotencyKey: string): void =>
    ledger.onExecution!(
      { runId, idempotencyKey, spec: { name: 'send' } } as Execution,
      'n1' as NodeId,
    );

  start('original', 'a');
  start('edited', 'b');
  start('original', 'a');
  assert.equal(violations.length, 0);
  start('edited', 'c');
  assert.match(violations.join(), /changed from b to c/);
});
