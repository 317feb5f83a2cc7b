import { strict as assert } from 'node:assert';
import test from 'node:test';
import { memoryAdvice, memoryCell, memoryText } from '../../../src/core/lib/memory-text.ts';

const GIB = 2 ** 30;

test('the memory summary shows used and requested memory, with advice if they differ widely', () => {
  const cases: [number, number, string, string][] = [
    [0, 4, '', ''],
    [1.5, 0, '1.5 GiB', ''],
    [3, 4, '3 GiB of 4 GiB', ''],
    [3.1, 16, '3.1 GiB of 16 GiB', 'request less so that more modules can run in parallel'],
    [0.1, 0.4, '102.4 MiB of 409.6 MiB', ''],
    [5, 4, '5 GiB of 4 GiB', 'request more, or its node may run out of memory'],
  ];
  for (const [used, asked, cell, advice] of cases) {
    const shown = { memoryUsed: used * GIB, memoryAsked: asked * GIB };
    assert.deepEqual([memoryCell(shown), memoryAdvice(shown)], [cell, advice]);
    assert.equal(memoryText(shown).endsWith(advice), true);
  }
  assert.equal(memoryText({}), '');
  assert.equal(
    memoryText({ memoryUsed: 3 * GIB, memoryAsked: 4 * GIB }),
    'requested 4 GiB of memory and used 3 GiB',
  );
});
