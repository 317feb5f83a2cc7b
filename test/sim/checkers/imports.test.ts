/** A checker that asked the product's own rules what is right would share their mistakes. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';

const directory = path.join(import.meta.dirname, '../../../sim/checkers');

/** The product's functions that checkers may call. Do not add one that decides what may happen. */
const ALLOWED = {
  encodings: `Hasher beginsAs valuesIn keyIdOf openText parseKey specAtLevel stateHash valueOf
    decodeStoredRun decodeValue jsonText plainValues triggerValueOf isSkeinError commandIfReadable`,
  ids: 'holderOf isFired isWorkerHolder nodeOfMember originsOf runIdOf triggerIdOf writeIdOf',
  records: `ancestorsOf cancelledFor countOf findRun findTombstone isBackfilled isFinal isRejected
    isRunFinal moduleName producersOf progressOf requiresOfItems specOf triggerRow waitOf waitsOf
    cancelOf findStoredJob`,
  files: 'blobsOf blobsOfLog bundleBlobs filesOfParam packsOf submittedBlobs',
  configurations: 'isVoter membersOf votersOf',
};
const allowed = new Set(Object.values(ALLOWED).flatMap((names) => names.split(/\s+/)));

/** Returns what a file takes from the product, other than types, constants and codecs. */
function productImports(source: string): string[] {
  const imports = source.matchAll(
    /^(?:import|export) (?!type )([^;]*?) from '[./]+\/src\/(.*)';/gm,
  );
  return [...imports]
    .filter(([, , file = '']) => !/(?:-codec|limits)\.ts$/.test(file))
    .flatMap(([, names = '']) => names.split(/[{},]/))
    .map((name) => name.trim().split(' ')[0]!)
    .filter((name) => !/^(?:type|[A-Z_\d]*)$/.test(name));
}

test('invariant checkers do not reuse the production logic that they check', () => {
  const files = globSync('**/*.ts', { cwd: directory });
  const used = files.flatMap((file) =>
    productImports(readFileSync(path.join(directory, file), 'utf8')).map((name) => ({
      file,
      name,
    })),
  );
  assert.ok(used.length > 0);
  assert.deepEqual(
    used.filter(({ name }) => !allowed.has(name)),
    [],
  );
});

test('the import scanner finds renamed and namespace imports', () => {
  const from = "from '../../src/core/cell/cell.ts';";
  const source = `import {\n  type A,\n  LEVEL,\n  isOlder as specOf,\n} ${from}\nimport * as all ${from}`;
  assert.deepEqual(productImports(source), ['isOlder', '*']);
});
