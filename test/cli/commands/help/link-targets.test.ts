/** Tests what `skein help` offers instead of a link. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { linkedPage } from '../../../../src/cli/commands/help/link-targets.ts';

test('a page of the manual is named by words to search for', () => {
  const targets = [
    'docs/guides/large-batches.md',
    'docs/troubleshooting.md',
    'docs/reference/cli/runs.md#skein-runs-rerun',
    'docs/reference/api/README.md',
    'src/executor/DESIGN.md',
  ];
  const words = ['large batches', 'troubleshooting', 'skein runs', 'api', undefined];
  assert.deepEqual(targets.map(linkedPage), words);
});
