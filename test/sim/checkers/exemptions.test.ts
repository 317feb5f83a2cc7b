/** The compiler rejects an exemption that is not declared. This test finds the opposite mistake. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { exemptionId, exemptions } from '../../../sim/checkers/exemptions.ts';

const directory = path.join(import.meta.dirname, '../../../sim');

/** The exemptions that are not chosen where their invariant is reported, with the file that chooses them. */
const INDIRECT: Readonly<Record<string, string>> = {
  'any/disk-rollback': 'cluster.ts',
  'S20/confirmed-off': 'checkers/scheduling/overlaps.ts',
  'S20/suspend': 'checkers/clocks.ts',
  'S20/clock-drift': 'checkers/clocks.ts',
  'S24/undetected-rot': 'ports/executor.ts',
  'S25/suspend': 'checkers/clocks.ts',
  'S25/clock-drift': 'checkers/clocks.ts',
  'S28/confirmed-off': 'checkers/scheduling/overlaps.ts',
  'S28/suspend': 'checkers/clocks.ts',
  'S28/clock-drift': 'checkers/clocks.ts',
};

const declared = Object.entries(exemptions).flatMap(([invariant, reasons]) =>
  Object.keys(reasons).map((name) => ({ id: exemptionId(invariant, name), invariant, name })),
);

function read(file: string): string {
  return readFileSync(path.join(directory, file), 'utf8');
}

/** Whether the source has this name as a string or as the key of a property. */
function mentions(source: string, name: string): boolean {
  return source.includes(`'${name}'`) || source.includes(` ${name}: `);
}

test('every declared exemption appears in a file with its invariant, or is listed as indirect', () => {
  const sources = globSync('**/*.ts', { cwd: directory })
    .filter((file) => path.basename(file) !== 'exemptions.ts')
    .map(read);
  const unused = declared.filter(({ id, invariant, name }) => {
    const file = INDIRECT[id];
    if (file !== undefined) return !mentions(read(file), name);
    return !sources.some((source) => source.includes(`'${invariant}'`) && mentions(source, name));
  });
  assert.deepEqual(
    unused.map(({ id }) => id),
    [],
  );
});

test('every exemption that is listed as indirect is declared', () => {
  assert.deepEqual(
    Object.keys(INDIRECT).filter((listed) => !declared.some(({ id }) => id === listed)),
    [],
  );
});
