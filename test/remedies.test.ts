/** Tests the remedies that the summary of a test run gives for skipped tests. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { withRemedy } from './support/remedies.ts';

for (const [reason, remedy] of Object.entries({
  'needs bwrap and Chromium': 'run `apt-get install chromium bubblewrap`',
  'gitea is not installed': 'run `micromamba install -c conda-forge gitea`',
  'needs root and Perl':
    'run `apt-get install perl`; run the tests as root, on a disposable machine',
  'needs /proc': 'run the tests on Linux',
  'needs TEST_POETRY':
    'run `micromamba create -p DIR -c conda-forge poetry`, and set TEST_POETRY=DIR/bin/poetry',
  'needs cowsay': 'provide what it names; `.ci/install` lists the packages that CI uses',
}))
  test(`a test that is skipped with "${reason}" gets a remedy`, () => {
    assert.equal(withRemedy(reason), `${reason}; ${remedy}`);
  });

test('a reason that has its own remedy gets no other', () => {
  const reason = 'root may read everything; run the tests as an ordinary user';
  assert.equal(withRemedy(reason), reason);
});
