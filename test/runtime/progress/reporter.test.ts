/** Goal: a module's progress reaches the leader however long its inputs take to arrive. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { PROGRESS_EVERY_MS } from '../../../src/runtime/progress/limits.ts';
import { ProgressReporter } from '../../../src/runtime/progress/reporter.ts';
import { FakeContext } from '../fake-context.ts';

const FENCE = 7;
const HALFWAY = { fraction: 0.5, message: 'halfway' };
const LEADER = { cell: 'cell', node: nodeId('leader'), session: 1 };

for (const fetchMs of [0, 1_500, 60_000])
  test(`a module reports progress after fetching its inputs for ${fetchMs} ms`, () => {
    let isFetching = true;
    const executor = { running: () => (isFetching ? [] : [FENCE]), progress: () => HALFWAY };
    const gate = { start: () => undefined, fetching: () => (isFetching ? [FENCE] : []) };
    const fake = new FakeContext({ executor: executor as never });
    fake.connected.add(LEADER.node);
    const reporter = new ProgressReporter(fake.context, { leader: () => LEADER as never });

    reporter.around(gate as never).start({ fence: FENCE } as never, {} as never, {} as never);
    fake.pass(fetchMs);
    assert.deepEqual(fake.takeWork(), []);

    isFetching = false;
    fake.pass(PROGRESS_EVERY_MS);
    assert.partialDeepStrictEqual(fake.takeWork(), [
      { to: LEADER.node, message: { type: 'progress', items: [{ fence: FENCE, ...HALFWAY }] } },
    ]);
  });
