/** Goal: the warnings at the end of a run are not repeated for every item. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { warningLines } from '../../../src/cli/output/module-warnings.ts';
import type { RunJson } from '../../../src/http/views/runs.ts';

test('lost values are reported once for each module', () => {
  const moduleList = ['a', 'a', 'b'].map((of, index) => ({
    name: `${of}[${index}]`,
    item: { of, index },
    note: `warning: in the return value, "rows[${index}]" is a Set`,
  }));
  assert.deepEqual(
    warningLines({ moduleList } as RunJson, (_colour, text) => text),
    [
      'warning: module a[0]: in the return value, "rows[0]" is a Set',
      'warning: module b[2]: in the return value, "rows[2]" is a Set',
    ],
  );
});
