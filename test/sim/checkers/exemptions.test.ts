/** The compiler rejects an exemption that is not declared. This test finds the opposite mistake. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { exemptionId, exemptions } from '../../../sim/checkers/exemptions.ts';

const directory = path.join(import.meta.dirname, '../../../sim');

test('the simulator refers to every declared exemption', () => {
  const source = globSync('**/*.ts', { cwd: directory })
    .filter((file) => path.basename(file) !== 'exemptions.ts')
    .map((file) => readFileSync(path.join(directory, file), 'utf8'))
    .join('\n');
  const unused = Object.entries(exemptions).flatMap(([invariant, reasons]) =>
    Object.keys(reasons)
      .filter((name) => !source.includes(`'${name}'`) && !source.includes(` ${name}: `))
      .map((name) => exemptionId(invariant, name)),
  );
  assert.deepEqual(unused, []);
});
