/** What a data directory brings into the cluster that `skein join` has saved. */
import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { acceptKey } from '../../../src/io/key/accepted-key.ts';
import { chooseKey } from '../../../src/io/key/choose-key.ts';
import { fingerprintOf, formatKey } from '../../../src/io/key/cluster-key.ts';
import { saveClusterKey } from '../../../src/io/key/save-key.ts';
import { defaultDataDir } from '../../../src/io/paths.ts';

const COMPANY = formatKey(new Uint8Array(32).fill(1));
const CLUB = formatKey(new Uint8Array(32).fill(2));
const STATE = ['blobs', 'keyring.json', 'log', 'node.key', 'peers.json'];

/** A node of the company's cluster, which has met these peers. */
function node(t: TestContext, peers: readonly string[]) {
  const root = mkdtempSync(join(tmpdir(), 'skein-invited-'));
  t.after(() => rmSync(root, { recursive: true }));
  const env = { XDG_CONFIG_HOME: join(root, 'config'), XDG_DATA_HOME: join(root, 'data') };
  const dataDir = defaultDataDir(env, 0);
  for (const name of ['log', 'blobs']) mkdirSync(join(dataDir, name), { recursive: true });
  for (const name of ['node.key', 'notes.txt']) writeFileSync(join(dataDir, name), '');
  const start = (key = '') => chooseKey(dataDir, { key, env });
  const meet = (key: string, nodes: readonly string[]): void => {
    const book = {
      clusterName: 'skein',
      keyFingerprint: fingerprintOf(key),
      peers: nodes.map((id) => ({ node: id, addresses: [], cell: 'c' })),
    };
    writeFileSync(join(dataDir, 'peers.json'), JSON.stringify(book));
  };
  const { keyring } = start(COMPANY);
  if (peers.length > 0) keyring.notePeer();
  meet(COMPANY, peers);
  const invite = (key: string, inviter: string) =>
    saveClusterKey({ key, inviters: [inviter], env }).leaving;
  const aside = () =>
    readdirSync(dataDir)
      .filter((name) => name.startsWith('previous-cluster-'))
      .map((name) => join(dataDir, name));
  return { dataDir, start, meet, invite, aside };
}

test("a node sets another cluster's state aside, once, and leaves the user's files", (t) => {
  const { dataDir, start, invite, aside } = node(t, ['desk']);
  assert.deepEqual(invite(CLUB, 'club'), [dataDir]);
  const { key, keyring } = start();
  assert.deepEqual([key.text, keyring.isConfirmed, keyring.earlierKeys], [CLUB, true, []]);
  assert.deepEqual(readdirSync(aside()[0]!).toSorted(), STATE);
  assert.ok(key.warnings.join().includes(aside()[0]!));
  assert.ok(existsSync(join(dataDir, 'notes.txt')));
  keyring.notePeer();
  assert.deepEqual(invite(CLUB, 'newcomer'), []);
  assert.deepEqual([start().key.warnings, aside().length], [[], 1]);
});

test('a node keeps its state if it was always alone, or its own cluster invites it', (t) => {
  const cases: [string[], string, string][] = [
    [[], CLUB, 'club'],
    [['desk'], CLUB, 'desk'],
    [['desk'], COMPANY, 'newcomer'],
  ];
  for (const [peers, key, inviter] of cases) {
    const { dataDir, start, invite, aside } = node(t, peers);
    assert.deepEqual(invite(key, inviter), []);
    const { keyring } = start();
    assert.deepEqual([keyring.key, keyring.isConfirmed, aside()], [key, true, []]);
    assert.ok(existsSync(join(dataDir, 'log')));
  }
});

test('a node notices once that it has left a key which other nodes had', (t) => {
  const invitedBack = node(t, ['desk']);
  invitedBack.invite(CLUB, 'desk');
  const byHand = node(t, ['desk']);
  const alone = node(t, []);
  alone.invite(CLUB, 'club');
  assert.deepEqual(
    [invitedBack, byHand, alone].map(({ start }) =>
      [start(CLUB), start(CLUB)].map(({ hasLeftSharedKey }) => hasLeftSharedKey),
    ),
    [
      [true, false],
      [true, false],
      [false, false],
    ],
  );
});

test('`key accept` after `join` merges, but an acceptance from before it does not', (t) => {
  const after = node(t, ['desk']);
  after.invite(CLUB, 'club');
  acceptKey(after.dataDir, CLUB);
  assert.deepEqual([after.start().keyring.hasConfirmed(CLUB), after.aside()], [true, []]);
  const before = node(t, ['desk']);
  acceptKey(before.dataDir, CLUB);
  before.invite(CLUB, 'club');
  before.start();
  assert.equal(before.aside().length, 1);
});

test('a node that is invited back before its next start stays', (t) => {
  const { start, invite, aside } = node(t, ['desk']);
  invite(CLUB, 'club');
  invite(COMPANY, 'desk');
  assert.deepEqual([start().key.text, aside()], [COMPANY, []]);
});

test('a node that finds a peer after the invitation no longer counts as alone', (t) => {
  const { start, invite, aside } = node(t, []);
  invite(CLUB, 'club');
  start(COMPANY).keyring.notePeer();
  start();
  assert.equal(aside().length, 1);
});

test('the nodes that it has met while waiting with the new key are no former peers', (t) => {
  const { dataDir, start, meet, invite, aside } = node(t, ['desk']);
  assert.equal(start(CLUB).keyring.isConfirmed, false);
  meet(CLUB, ['club']);
  assert.deepEqual(invite(CLUB, 'club'), [dataDir]);
  assert.deepEqual([start().keyring.hasConfirmed(CLUB), aside().length], [true, 1]);
});

test('a start finishes a move that a crash has interrupted', (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  const { dataDir, start, invite, aside } = node(t, ['desk']);
  invite(CLUB, 'club');
  const begun = join(dataDir, 'previous-cluster-1970-01-01T00-00-00-000Z');
  mkdirSync(begun);
  renameSync(join(dataDir, 'log'), join(begun, 'log'));
  start();
  assert.deepEqual([aside(), readdirSync(begun).toSorted()], [[begun], STATE]);
});
