/** Goal: every protocol addition has a higher level, so that older nodes never receive it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL, LEVEL_MIN } from '../../src/core/cell/spec/level.ts';
import { SNAPSHOT_FORMAT } from '../../src/core/cell/spec/limits.ts';
import { toSections } from '../../src/core/cell/snapshot/snapshot.ts';
import { WIRE_VERSION } from '../../src/io/libp2p/limits.ts';
import { TestCell } from '../core/cell/support/cells.ts';
import { declaredFormats, namesByOwner, recordedFormats } from './formats.ts';
import { LAST_RELEASE } from './releases.ts';
import { commands, workMessages } from './samples.ts';

const typesOf = (list: readonly { readonly type: string }[]): Set<string> =>
  new Set(list.map(({ type }) => type));

test('whatever is new since the last release has a higher level', () => {
  const { commit, level } = LAST_RELEASE;
  const released = recordedFormats(commit);
  // The members of something new are covered by its own level.
  const additions = declaredFormats().filter(
    ({ owner, name }) => released[owner]?.includes(name) === false,
  );
  // Messages, words and sentences declare no level. The code that writes them has to check it.
  const frozen = additions.filter(({ since = LEVEL }) => since <= level);
  assert.deepEqual(
    frozen.map(({ owner, name }) => `${owner}: ${name}`),
    [],
    `level ${level} is released: raise LEVEL to ${level + 1} in level.ts, say there what is new, and declare it with that level`,
  );
});

/** 0.7.0 recorded these fields in the order of their declaration, but encoded them in this order. */
const encodedLast: Readonly<Record<string, string>> = {
  'command.put': 'write reseals audit',
  'command.trigger': 'write expectedVersion audit isAdmin',
  'command.answer': 'write token audit',
  'work.forward.request.put': 'write reseals audit',
  'work.forward.request.trigger': 'write expectedVersion audit isAdmin',
  'work.forward.request.answer': 'write token audit',
  'work.keepaliveReply.offline': 'asleep roaming',
  'beacon.capabilities': `troubles room gpuDevices hidesGpus httpUrls temporary partTime cpuModel
    machineType merges gpusUsed probeFailures roaming hasCgroups enforcesLimits moduleUser
    noLocalTrust build shares link fatalMemoryLimit`,
};

function inEncodedOrder(owner: string, names: readonly string[]): string[] {
  const last = encodedLast[owner]?.split(/\s+/) ?? [];
  return names.toSorted((a, b) => last.indexOf(a) - last.indexOf(b));
}

test('everything that the last release sent or stored is still declared, in the same order', () => {
  const declared = namesByOwner(declaredFormats());
  // Features only name levels, and are neither sent nor stored.
  const { feature: _features, ...recorded } = recordedFormats(LAST_RELEASE.commit);
  for (const [owner, names] of Object.entries(recorded))
    assert.deepEqual(
      declared[owner]?.filter((name) => names.includes(name)),
      inEncodedOrder(owner, names),
      owner,
    );
});

test('nothing is declared with a level above LEVEL', () => {
  assert.deepEqual(
    declaredFormats().filter(({ since = 0 }) => since > LEVEL),
    [],
  );
});

test('adding a log command or message requires a sample, but not a new wire protocol version', () => {
  const declared = namesByOwner(declaredFormats());
  assert.deepEqual(typesOf(commands), new Set(declared['command']));
  assert.deepEqual(typesOf(workMessages), new Set(declared['work']));
  assert.equal(WIRE_VERSION, 6);
});

test("a cell's level is persisted in the header of its snapshots", () => {
  const cell = new TestCell();
  const header = (): readonly unknown[] => toSections(cell.state).header as readonly unknown[];
  assert.equal(header()[0], SNAPSHOT_FORMAT);
  assert.equal(header()[20], LEVEL_MIN);
  cell.apply({ type: 'level', level: LEVEL });
  assert.deepEqual([header()[0], header()[20]], [SNAPSHOT_FORMAT, LEVEL]);
  assert.equal(SNAPSHOT_FORMAT, 10);
});
