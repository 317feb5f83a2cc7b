/** Which key a node starts with, given its options and its data directory. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { acceptKey } from '../../../src/io/key/accepted-key.ts';
import { chooseKey, type ChosenKey } from '../../../src/io/key/choose-key.ts';
import { defaultKeyFile, formatKey, pskOf } from '../../../src/io/key/cluster-key.ts';
import { readRetiredKeys, retiredKeyFile } from '../../../src/io/key/retired-keys.ts';
import { saveClusterKey } from '../../../src/io/key/save-key.ts';
import { defaultDataDir } from '../../../src/io/paths.ts';
import { rememberDataDir } from '../../../src/io/data-dir/known-dirs.ts';

const A = formatKey(new Uint8Array(32).fill(1));
const B = formatKey(new Uint8Array(32).fill(2));
const C = formatKey(new Uint8Array(32).fill(3));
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

function outcome({ key, keyring }: ChosenKey): [string, 'ready' | 'waits'] {
  assert.ok([A, B, C].every((secret) => !key.warnings.join().includes(secret)));
  return [key.text, keyring.isConfirmed ? 'ready' : 'waits'];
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

test("a standalone node switches to the cluster's key, and keeps it after a restart", (t) => {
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

for (const source of ['SKEIN_KEY', '--key-file', 'the default file'])
  test(`a member waits until a changed cluster key from ${source} is reverted or accepted`, (t) => {
    const { start, dataDir, keyFile } = host(t);
    start({ key: A }).keyring.notePeer();
    start();
    const startWith = (key: string): ChosenKey => {
      if (source === 'SKEIN_KEY') return start({ key });
      const path = source === '--key-file' ? `${keyFile}.own` : keyFile;
      writeFileSync(path, key, { mode: 0o600 });
      return start(path === keyFile ? {} : { keyFile: path });
    };
    assert.match(startWith(B).key.warnings.join(), /key accept --data-dir/);
    assert.deepEqual(outcome(startWith(B)), [B, 'waits']);
    assert.deepEqual(outcome(startWith(C)), [C, 'waits']);
    assert.deepEqual(outcome(startWith(B)), [B, 'waits']);
    assert.deepEqual(outcome(startWith(A)), [A, 'ready']);
    acceptKey(dataDir, B);
    assert.deepEqual(outcome(startWith(C)), [C, 'waits']);
    assert.deepEqual(outcome(startWith(B)), [B, 'ready']);
    assert.ok(startWith(B).keyring.earlierKeys.includes(A));
    assert.deepEqual(outcome(startWith(A)), [A, 'waits']);
    acceptKey(dataDir, A);
    assert.deepEqual(outcome(startWith(A)), [A, 'ready']);
  });

test('restarting a node does not accept a changed cluster key, so the node keeps waiting', (t) => {
  const { start, keyFile } = host(t);
  start({ key: A }).keyring.notePeer();
  start({ key: B });
  assert.deepEqual(outcome(start()), [A, 'waits']);
  assert.deepEqual(outcome(start()), [A, 'waits']);
  assert.equal(readFileSync(keyFile, 'utf8'), `${A}\n`);
  assert.deepEqual(outcome(start({ key: A })), [A, 'ready']);
});

test('a confirmed or accepted cluster key persists across restarts', (t) => {
  const { start, dataDir } = host(t);
  start({ key: A }).keyring.notePeer();
  start({ key: B });
  acceptKey(dataDir, B);
  assert.deepEqual(outcome(start()), [B, 'ready']);
  start({ key: C }).keyring.confirm();
  assert.deepEqual(outcome(start()), [C, 'ready']);
});

test('a mistyped cluster key does not undo a pending or completed key rotation', (t) => {
  const { start } = host(t);
  const { keyring } = start({ key: A });
  keyring.notePeer();
  keyring.prepare(toB);
  assert.equal(start({ key: C }).keyring.pending, undefined);
  assert.equal(start({ key: A }).keyring.pending?.key, B);
  start({ key: C });
  assert.deepEqual(outcome(start({ key: B })), [B, 'ready']);
  assert.deepEqual(outcome(start({ key: A })), [B, 'ready']);
  start({ key: C });
  assert.equal(start({ key: A }).key.text, B);
});

test('a former member accepts any cluster key after its log is deleted', (t) => {
  const { start, dataDir } = host(t);
  start({ key: A }).keyring.notePeer();
  rmSync(join(dataDir, 'log'), { recursive: true });
  assert.equal(start({ key: B }).key.text, B);
});

test('a saved cluster key takes effect at the next startup, and the previous key is retained', (t) => {
  const { start, env } = host(t);
  const { key, keyring } = start();
  keyring.notePeer();
  const { previousPath } = saveClusterKey({ key: B, inviters: [], env });
  assert.equal(readFileSync(previousPath, 'utf8'), `${key.text}\n`);
  assert.equal(start().key.text, B);
});

test('a cluster key that was rotated out is ignored', (t) => {
  const { start } = host(t);
  start({ key: A }).keyring.commit(toB);
  const { key, keyring } = start({ key: A });
  assert.deepEqual([key.text, keyring.earlierKeys], [B, [A]]);
  assert.match(key.warnings.join(), /SKEIN_KEY, which was rotated out/);
});

test('starting a node with the new cluster key completes a pending key rotation', (t) => {
  const { start } = host(t);
  const { keyring } = start({ key: A });
  keyring.notePeer();
  keyring.prepare(toB);
  assert.equal(start({ key: A }).keyring.pending?.key, B);
  assert.equal(start({ key: B }).keyring.pending, undefined);
  assert.equal(start({ key: A }).key.text, B);
});

for (const isWritable of [true, false])
  test(`finishing a key rotation at startup ${isWritable ? 'keeps' : 'warns if it cannot keep'} the retired key`, (t) => {
    const { start, keyFile } = host(t);
    start({ key: A });
    start().keyring.prepare(toB);
    writeFileSync(keyFile, B);
    if (!isWritable) mkdirSync(retiredKeyFile(keyFile, A));
    const chosen = start();
    assert.deepEqual(outcome(chosen), [B, 'ready']);
    assert.deepEqual(readRetiredKeys(keyFile), isWritable ? [A] : []);
    assert.match(chosen.key.warnings.join(), isWritable ? /^$/ : /cannot keep the old key/);
  });

test('a damaged keyring stops the node without printing its contents', (t) => {
  const { start, dataDir } = host(t);
  writeFileSync(join(dataDir, 'keyring.json'), `{"key":${A}}`);
  assert.throws(() => start({ key: A }), {
    message: /keyring\.json cannot be read: it is damaged$/,
  });
});

test('a saved cluster key also applies to a data directory outside the default location', (t) => {
  const { env, dataDir: usual } = host(t);
  const dataDir = join(usual, '../../../elsewhere');
  mkdirSync(join(dataDir, 'log'), { recursive: true });
  rememberDataDir(dataDir, env);
  chooseKey(dataDir, { env }).keyring.notePeer();
  saveClusterKey({ key: B, inviters: [], env });
  assert.equal(chooseKey(dataDir, { env }).key.text, B);
});
