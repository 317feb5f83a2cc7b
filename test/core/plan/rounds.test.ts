/** The jobs of one task take turns by their keys. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { withJobSettings } from '../../../src/core/cell/spec/job-settings.ts';
import { taskRun } from '../cell/support/backlog-cell.ts';
import { succeeded } from '../cell/support/cells.ts';
import { PlannedCell } from './planned-cell.ts';

/** A cell with one slot. A job is named by its key, and `-` has none. */
class Queue extends PlannedCell {
  constructor() {
    super();
    this.open('a', { capabilities: { slots: 1 } });
  }

  add(keys: Iterable<string>): void {
    for (const key of keys) {
      const spec = withJobSettings(taskRun('sync'), {
        limits: key === '-' ? [] : [{ key, max: 1 }],
      });
      this.apply({ type: 'submit', requestKey: `key-${this.index}`, spec });
    }
  }

  /** Runs jobs, and returns the first letters of their keys. */
  work(count: number, each = (): void => {}): string {
    return Array.from({ length: count }, () => {
      const { run } = this.claimAll()[0]!;
      const { spec, modules } = this.state.runs.get(run)!;
      this.result(run, 0, modules[0]!.fence, succeeded());
      each();
      return spec.jobLimits?.[0]!.key[0] ?? '-';
    }).join('');
  }
}

test('a small customer takes its turn, even after the others have aged', () => {
  const queue = new Queue();
  queue.add('aaaaaabbbbbb');
  assert.equal(queue.work(2), 'ab');
  queue.now += 600_000;
  assert.equal(queue.work(2), 'ab');
  queue.add('c');
  assert.equal(queue.work(3).split('').sort().join(''), 'abc');
});

test('the first job with a key does not wait for a backlog without keys', () => {
  const queue = new Queue();
  queue.add('-'.repeat(20));
  queue.work(1);
  queue.now += 600_000;
  queue.work(1);
  queue.add('a');
  assert.match(queue.work(2), /a/);
});

test('more customers than there are buckets take turns too', () => {
  const queue = new Queue();
  const keys = 'abcdefghijklmnopqrstuvwxyz'.split('');
  queue.add(keys.flatMap((key) => [key, key, key]));
  assert.equal(queue.work(52), keys.join('').repeat(2));
});

test('a stream of jobs with a key each starves nobody', () => {
  const queue = new Queue();
  queue.add('aaaa----');
  const order = queue.work(30, () => queue.add([`x${queue.index}`]));
  assert.equal(order.replaceAll('x', ''), 'a-a-a-a-');
});
