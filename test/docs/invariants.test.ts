/** Checks that the invariants page lists every ID that the simulator reports, with its checker and exemptions. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { exemptionId, exemptions } from '../../sim/checkers/exemptions.ts';
import { repository } from './support/pages.ts';

const page = readFileSync(path.join(repository, 'docs/internals/invariants.md'), 'utf8');
const rows = Array.from(
  page.matchAll(/^\| ((?:[SLT]\d+(?:, )?)+) \| .* \| (.*) \|$/gm),
  ([, numbers = '', files = '']) => ({ numbers: numbers.split(', '), files }),
);

test('the docs list exactly the invariants that the simulator reports', () => {
  const reported = globSync('sim/**/*.ts', { cwd: repository }).flatMap((file) =>
    Array.from(
      readFileSync(path.join(repository, file), 'utf8').matchAll(/'([SLT]\d{1,3})'/g),
      ([, number = '']) => number,
    ),
  );
  assert.deepEqual(
    rows.flatMap(({ numbers }) => numbers).toSorted(),
    [...new Set(reported)].toSorted(),
  );
});

test('every invariant checker listed in the docs exists', () => {
  for (const { files } of rows)
    for (const [, name = ''] of files.matchAll(/`([^`]+)`/g))
      assert.ok(
        existsSync(
          path.join(repository, name.startsWith('sim/') ? name : `sim/checkers/${name}.ts`),
        ),
        name,
      );
});

test('the docs list exactly the declared exemptions, with their reasons', () => {
  const declared = Object.entries(exemptions).flatMap(([invariant, reasons]) =>
    Object.entries(reasons).map(
      ([name, reason]) => `| \`${exemptionId(invariant, name)}\` | ${reason} |`,
    ),
  );
  assert.deepEqual(page.match(/^\| `\w+\/[a-z-]+` \| .*$/gm), declared);
});
