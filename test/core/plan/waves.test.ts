import { strict as assert } from 'node:assert';
import test from 'node:test';
import { planWaves } from '../../../src/core/plan/preview/waves.ts';
import { module } from '../cell/support/cells.ts';

test("a module's wave is one more than the highest wave of its dependencies", () => {
  assert.deepEqual(
    planWaves([module('d', [1, 2]), module('b', [3]), module('c'), module('a'), module('e', [0])]),
    [[2, 3], [1], [0], [4]],
  );
  assert.deepEqual(planWaves([]), []);
});
