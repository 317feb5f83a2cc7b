/** A checker that has never failed may be unable to, so every invariant needs a way to fail. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { readInvariants } from '../../../sim/invariants.ts';
import { hunts } from '../../../sim/mutants/hunts.ts';
import { scenarios } from '../../../sim/scenarios/list.ts';

function read(file: string): string {
  return readFileSync(path.join(import.meta.dirname, file), 'utf8');
}

/** Returns the IDs of invariants that the first group of a pattern matches. */
function idsIn(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].flatMap(([, ids = '']) => ids.split(', '));
}

test('every invariant has a mutant that only it may catch, or a test here whose title starts with its ID', () => {
  const invariants = readInvariants().map(({ id }) => id);
  const proofs = [...hunts, ...scenarios.map(({ proof }) => proof)];
  const covered = new Set([
    // The entries of a list are alternatives, so a longer list does not show that any one can fail.
    ...proofs.flatMap((proof) =>
      'invariants' in proof && proof.invariants.length === 1 ? proof.invariants : [],
    ),
    ...globSync('**/*.test.ts', { cwd: import.meta.dirname }).flatMap((file) =>
      idsIn(read(file), /^test\('((?:[SLT]\d+(?:, )?)+)/gm),
    ),
  ]);
  assert.ok(invariants.length > 100);
  assert.deepEqual(
    invariants.filter((id) => !covered.has(id)),
    [],
  );
});
