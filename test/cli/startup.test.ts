/** A command is declared without the others, and compiled code is cached only where that is safe. */
import assert from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, readdirSync, utimesSync } from 'node:fs';
import { basename, join } from 'node:path';
import test from 'node:test';
import { compileCacheDirectory } from '../../src/cli/compile-cache.ts';
import type { DocumentedCommand } from '../../src/cli/help/documented-command.ts';
import { isPrivateGroup } from '../../src/cli/private-directory.ts';
import { commandTree, programOf, TestBed } from './harness.ts';

const script = import.meta.filename;

test('at startup, the CLI registers only the command that was invoked by name or alias', async () => {
  const namesIn = ({ commands }: DocumentedCommand): string[] =>
    commands.flatMap((command) => [command.name(), ...command.aliases()]);
  for (const name of namesIn(commandTree()[0]!)) {
    const declared = namesIn(await programOf(name));
    assert.ok(declared.includes(name) && declared.length <= 2, `${name}: ${declared.join()}`);
  }
});

test('a new installation evicts the oldest compile caches, and nothing else', (t) => {
  const { home } = new TestBed(t);
  const root = join(home, '.cache', 'skein', 'compiled');
  for (const [at, name] of ['notes', 'v1.0.0-4', 'v1.0.0-3', 'v1.0.0-2', 'v1.0.0-1'].entries()) {
    mkdirSync(join(root, name), { recursive: true, mode: 0o700 });
    utimesSync(join(root, name), at, at);
  }
  const directory = compileCacheDirectory(script, { HOME: home })!;
  mkdirSync(directory);
  assert.equal(compileCacheDirectory(script, { HOME: home }), directory);
  assert.deepEqual(readdirSync(root).toSorted(), [
    'notes',
    'v1.0.0-1',
    'v1.0.0-2',
    basename(directory),
  ]);
});

test('skips the compile cache if it is disabled or there is no home directory', (t) => {
  const { home } = new TestBed(t);
  const missing = join(home, 'missing');
  const off = { HOME: home, NODE_DISABLE_COMPILE_CACHE: '1' };
  for (const env of [{ HOME: missing }, { HOME: '' }, off])
    assert.equal(compileCacheDirectory(script, env), undefined);
  assert.ok(!existsSync(missing) && !existsSync(join(home, '.cache')));
});

const skip = process.platform === 'win32' && 'Windows has no file modes';

test('does not use a compile cache directory that other users can write to', { skip }, (t) => {
  const shared = join(new TestBed(t).home, 'shared');
  mkdirSync(shared);
  chmodSync(shared, 0o777);
  assert.equal(compileCacheDirectory(script, { XDG_CACHE_HOME: shared }), undefined);
  assert.deepEqual(readdirSync(shared), []);
});

test('a primary group is trusted only if it belongs to the user alone', () => {
  for (const [groups, isPrivate] of [
    ['root:x:0:\nada:x:20:\n', true],
    ['ada:x:20:ada', true],
    ['# macOS\nstaff:*:20:root\n', false],
    ['users:x:20:', false],
    ['ada:x:20:ada,bob', false],
    ['ada:x:20:\nteam:x:20:bob', false],
    ['ada:x:21:', false],
  ] as const)
    assert.equal(isPrivateGroup({ username: 'ada', gid: 20 }, groups), isPrivate, groups);
});
