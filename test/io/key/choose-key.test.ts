/** Which key a node starts with, given its options and its data directory. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { isSkeinError } from '../../../src/errors.ts';
import { acceptKey } from '../../../src/io/key/accepted-key.ts';
import { chooseKey, type ChosenKey } from '../../../src/io/key/choose-key.ts';
import { defaultKeyFile, formatKey, pskOf } from '../../../src/io/key/cluster-key.ts';
import { saveClusterKey } from '../../../src/io/key/save-key.ts';
import { defaultDataDir } from '../../../src/io/paths.ts';
import { rememberDataDir } from '../../../src/io/data-dir/known-dirs.ts';

const A = formatKey(new Uint8Array(32).fill(1));
const B = formatKey(new Uint8Array(32).fill(2));
const toB = { key: B, requestKey: 'r', coordinator: 'other', nodes: [], leftOut: [] };

interface Host {
  readonly env: Record<string, string>;
  readonly dataDir: string;
  readonly keyFile: string;
  readonly start: (given?: { key?: string; keyFile?: string }) => ChosenKey;
}

function host(t: TestContext): Host {
  const root = mkdtempSync(join(tmpdir(), 'skein-keys-'));
  t.after(() => rmSync(root, { recursive: true }));
  const env = { XDG_CONFIG_HOME: join(root, 'config'), XDG_DATA_HOME: join(root, 'data') };
  const dataDir = defaultDataDir(env, 0);
  mkdirSync(join(dataDir, 'log'), { recursive: true });
  const start: Host['start'] = (given) => chooseKey(dataDir, { ...given, env });
  return { env, dataDir, keyFile: defaultKeyFile(env), start };
}

function isMismatch(error: unknown): boolean {
  assert.ok(isSkeinError(error, 'KEY_MISMATCH'));
  const text = `${error.message} ${String(error.data['hint'])}`;
  assert.match(text, /key accept --data-dir/);
  return !text.includes(A) && !text.includes(B);
}

test('a node that joined with SKEIN_KEY restarts without it', (t) => {
  const { start, dataDir, keyFile } = host(t);
  start({ key: A }).keyring.notePeer();
  const { key } = start();
  assert.deepEqual([key.text, key.psk, key.source, key.warnings], [A, pskOf(A), 'file', []]);
  assert.equal(readFileSync(keyFile, 'utf8'), `${A}\n`);
  if (process.platform !== 'win32')
    assert.equal(statSync(join(dataDir, 'keyring.json')).mode & 0o777, 0o600);
});

test("a node that ran alone switches to the cluster's key, and stays with it", (t) => {
  const { start } = host(t);
  const own = start().key.text;
  const joined = start({ key: A });
  assert.equal(joined.key.text, A);
  assert.match(joined.key.warnings.join(), /its runs are kept/);
  const { key, keyring } = start();
  assert.deepEqual([key.text, key.psk, keyring.earlierKeys], [A, pskOf(A), [own]]);
  assert.match(key.warnings.join(), /ignoring the key in .*cluster\.key/);
  assert.equal(start({ key: own }).key.text, own, 'a mistyped key can be corrected');
});

test('a member refuses another key from any source, until the user accepts it', (t) => {
  const { start, dataDir, keyFile } = host(t);
  start({ key: A }).keyring.notePeer();
  start();
  assert.throws(() => start({ key: B }), isMismatch);
  writeFileSync(keyFile, B);
  assert.throws(() => start(), isMismatch);
  assert.throws(() => start({ keyFile }), isMismatch);
  assert.equal(start({ key: A }).key.text, A);
  acceptKey(dataDir, B);
  assert.throws(() => start({ key: formatKey(new Uint8Array(32)) }), isMismatch);
  assert.equal(start({ key: B }).key.text, B);
  assert.throws(() => start({ key: A }), isMismatch);
});

test('a former member whose log was deleted takes any key', (t) => {
  const { start, dataDir } = host(t);
  start({ key: A }).keyring.notePeer();
  rmSync(join(dataDir, 'log'), { recursive: true });
  assert.equal(start({ key: B }).key.text, B);
});

test('a saved key applies at the next start, and the previous one is kept', (t) => {
  const { start, env } = host(t);
  const { key, keyring } = start();
  keyring.notePeer();
  const { previousPath } = saveClusterKey({ key: B, env });
  assert.equal(readFileSync(previousPath, 'utf8'), `${key.text}\n`);
  assert.equal(start().key.text, B);
});

test('a key that was rotated out is ignored', (t) => {
  const { start } = host(t);
  start({ key: A }).keyring.commit(toB);
  const { key, keyring } = start({ key: A });
  assert.deepEqual([key.text, keyring.earlierKeys], [B, [A]]);
  assert.match(key.warnings.join(), /SKEIN_KEY, which was rotated out/);
});

test('a start with the key of an unfinished rotation finishes it', (t) => {
  const { start } = host(t);
  const { keyring } = start({ key: A });
  keyring.notePeer();
  keyring.prepare(toB);
  assert.equal(start({ key: A }).keyring.pending?.key, B);
  assert.equal(start({ key: B }).keyring.pending, undefined);
  assert.equal(start({ key: A }).key.text, B);
});

test('a damaged keyring stops the node, and is not quoted', (t) => {
  const { start, dataDir } = host(t);
  writeFileSync(join(dataDir, 'keyring.json'), `{"key":${A}}`);
  assert.throws(() => start({ key: A }), {
    message: /keyring\.json cannot be read: it is damaged$/,
  });
});

test('a saved key also applies to a data directory outside the default location', (t) => {
  const { env, dataDir: usual } = host(t);
  const dataDir = join(usual, '../../../elsewhere');
  mkdirSync(join(dataDir, 'log'), { recursive: true });
  rememberDataDir(dataDir, env);
  chooseKey(dataDir, { env }).keyring.notePeer();
  saveClusterKey({ key: B, env });
  assert.equal(chooseKey(dataDir, { env }).key.text, B);
});
