import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import test from 'node:test';
import { exemptionId, exemptions } from '../../sim/checkers/exemptions.ts';
import { readInvariants } from '../../sim/invariants.ts';
import { listings } from '../../sim/listings.ts';
import { mutantTable } from '../../sim/mutants/table.ts';

function reportedIn(file: string): string[] {
  return readFileSync(file, 'utf8').match(/(?<=')[SLT]\d{1,3}(?=')/g) ?? [];
}

test('every invariant is described once, in a file that checks it', () => {
  const described = readInvariants();
  const reported = new Set(globSync('sim/**/*.ts').flatMap(reportedIn));
  assert.deepEqual(described.map(({ id }) => id).toSorted(), [...reported].toSorted());
  for (const { id, description, file } of described) {
    assert.ok(reportedIn(file).includes(id), `${file} does not check ${id}`);
    assert.match(description, /\.$/, `the description of ${id} is cut off`);
  }
});

test('the list of invariants shows their checkers and every exemption', () => {
  const text = listings.invariants();
  assert.match(text, /^S1 +A cell has at most one leader per term\. \(sim.*election\.ts\)$/m);
  for (const [invariant, reasons] of Object.entries(exemptions))
    for (const [name, reason] of Object.entries(reasons))
      assert.ok(text.includes(`${exemptionId(invariant, name)}: ${reason}`), name);
});

test('scenarios and mutants are listed with their descriptions', () => {
  assert.match(listings.scenarios(), /^blackout +all nodes lose power/m);
  assert.match(listings.table(), /^\| `blackout` \|.*\| `ack-before-commit` \|$/m);
  assert.match(listings.mutants(), /^no-check-quorum +\w.* \(rule 4\)$/m);
  assert.ok(mutantTable().includes('| rule 4 | `no-check-quorum` | L1 | hub |'));
});
