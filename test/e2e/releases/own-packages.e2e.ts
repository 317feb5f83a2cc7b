/** The first release locks older libp2p packages than today's, so it shows which ones a build uses. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { released } from '../support/released.ts';

const { program, skip } = released('64ead81');

function mdnsVersionIn(tree: string): string {
  const manifest = readFileSync(join(tree, 'node_modules/@libp2p/mdns/package.json'), 'utf8');
  return (JSON.parse(manifest) as { version: string }).version;
}

test('an old release is built with its own version of libp2p', { skip }, () => {
  const tree = join(program, '../..');
  assert.equal(mdnsVersionIn(tree), '12.0.32');
  assert.notEqual(mdnsVersionIn(join(import.meta.dirname, '../../..')), '12.0.32');
  // The bundler names each file that it includes, relative to the tree.
  const bundles = globSync('dist/*.js', { cwd: tree }).map((file) =>
    readFileSync(join(tree, file), 'utf8'),
  );
  assert.ok(bundles.some((text) => text.includes('// node_modules/@libp2p/mdns/')));
  assert.match(execFileSync(process.execPath, [program, '--version']).toString(), /0\.1\.0/);
});
