/**
 * Tests the log on a full disk where another process takes every freed byte, so only overwriting
 * existing bytes succeeds.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { systemError } from '../../support/system-errors.ts';
import { Prng } from '../../../sim/kernel/prng.ts';
import type { DiskFault, DiskOperation } from '../../../sim/ports/disk.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { DiskGuard } from '../../../src/runtime/storage/disk-guard.ts';
import { readIdentity, writeIdentity } from '../../../src/runtime/storage/identity.ts';
import { command, commands, LogNode, meta, sameEntries, stateAt, vote } from './support.ts';

const CODES = ['ENOSPC', 'EDQUOT', 'EFBIG'] as const;
type Code = (typeof CODES)[number];

const noRoom = (code: Code = 'ENOSPC'): DiskFault => ({ type: 'error', error: systemError(code) });

class FullDisk {
  isFull = false;
  /** The operation that reports the full disk. NFS accepts the write and fails the sync. */
  shows: DiskOperation['type'] = 'write';
  code: Code = 'ENOSPC';
  #grown = new Set<string>();

  readonly fault = ({ type, name, grows }: DiskOperation): DiskFault | undefined => {
    if (!this.isFull) return undefined;
    if (this.shows === 'write') return grows > 0 ? noRoom(this.code) : undefined;
    if (grows > 0) this.#grown.add(name);
    return type === 'sync' && this.#grown.delete(name) ? noRoom(this.code) : undefined;
  };
}

/** Returns a log with five entries, and with a reserve file if `reserve` is set. */
function prepared(disk: FullDisk, reserve: boolean, seed = 'full'): LogNode {
  const node = new LogNode({ seed, fault: disk.fault, segmentBytes: 100_000 });
  node.persist({ hard: vote(1), entries: commands(1, 5) });
  if (reserve) {
    node.reserve.keep();
    node.run();
    assert.ok(node.reserve.ready);
  }
  return node;
}

for (const shows of ['write', 'sync'] as const)
  for (const code of CODES)
    test(`log writes wait for space on a full disk (${code} from ${shows})`, () => {
      const disk = new FullDisk();
      const node = prepared(disk, false);
      Object.assign(disk, { isFull: true, shows, code });
      let persisted = 0;
      for (let index = 6; index <= 9; index++)
        node.log.persist({ entries: [command(index)] }, () => (persisted = index));
      node.run(5000);
      assert.equal(persisted, 0);
      assert.equal(node.log.waitsForSpace, true);
      assert.notEqual(node.log.oldestUnsyncedSince(), undefined, 'the watchdog sees it');
      disk.isFull = false;
      node.run(1000);
      assert.equal(persisted, 9);
      assert.equal(node.log.waitsForSpace, false);
      assert.equal(node.fatal, undefined);
      const { entries, damage } = node.restart({ tornChance: 0 });
      assert.equal(damage, undefined);
      sameEntries(entries, commands(1, 9));
    });

test('log writes use reserved space even if other writers consume all freed space', () => {
  const disk = new FullDisk();
  const node = prepared(disk, true);
  disk.isFull = true;
  for (let index = 6; index <= 200; index++) node.persist({ entries: [command(index)] });
  assert.equal(node.reserve.ready, false);
  // Writes succeed until the reserve is used up.
  let persisted = 200;
  for (let index = 201; index <= 2000; index++)
    node.log.persist({ entries: [command(index)] }, () => (persisted = index));
  node.run(1000);
  assert.ok(persisted < 2000);
  disk.isFull = false;
  node.run(1000);
  assert.equal(persisted, 2000);
  node.reserve.keep();
  node.run(10_000);
  node.reserve.keep();
  node.run();
  assert.equal(node.reserve.ready, true, 'room is set aside anew');
  const { entries, damage } = node.restart({ tornChance: 0 });
  assert.equal(damage, undefined);
  sameEntries(entries, commands(1, 2000));
});

test('a node that starts on a full disk uses its reserved space', () => {
  const disk = new FullDisk();
  const node = prepared(disk, true);
  disk.isFull = true;
  node.restart({ kind: 'process' });
  node.persist({ hard: vote(2), entries: commands(6, 3) });
  const { hard, entries, damage } = node.restart({ tornChance: 0 });
  assert.equal(damage, undefined);
  assert.deepEqual(hard, vote(2));
  sameEntries(entries, commands(1, 8));
});

test('writes of snapshots and the node identity wait for disk space and then complete without corruption', () => {
  const disk = new FullDisk();
  const node = prepared(disk, false);
  disk.isFull = true;
  const done: string[] = [];
  node.log.saveSnapshot(meta(5), stateAt(5), () => done.push('snapshot'));
  const identity = { nodeId: nodeId('node-1'), storageId: 'a1b2', cellId: '' } as const;
  const guard = new DiskGuard(assert.fail, node.process);
  writeIdentity(node.disk, guard, identity, () => done.push('identity'));
  node.run(5000);
  assert.deepEqual(done, []);
  assert.deepEqual(node.snapshotFiles(), []);
  disk.isFull = false;
  node.run(1000);
  assert.deepEqual(new Set(done), new Set(['identity', 'snapshot']));
  const { snapshot } = node.restart({ tornChance: 0 });
  assert.deepEqual(snapshot?.meta, meta(5));
  assert.deepEqual(readIdentity(node.disk), identity);
});

test('stopping a log that is waiting for disk space does not block', () => {
  const disk = new FullDisk();
  const node = prepared(disk, false);
  disk.isFull = true;
  node.log.persist({ entries: commands(6, 1) }, () => assert.fail('persisted'));
  node.log.persist({ entries: commands(7, 1) }, () => assert.fail('persisted'));
  node.run();
  assert.equal(node.log.quiet, false);
  node.log.stop();
  node.run();
  assert.equal(node.log.quiet, true);
  disk.isFull = false;
  node.run(5000);
});

test('acknowledged writes survive an intermittently full disk and a crash at any point [full]', () => {
  let [filled, waited] = [0, 0];
  for (let seed = 0; seed < 300; seed++) {
    const random = new Prng(`full disk ${seed}`);
    const disk = new FullDisk();
    disk.shows = random.pick(['write', 'sync'] as const);
    const node = prepared(disk, random.chance(0.5), String(seed));
    let last = 5;
    let acknowledged = 5;
    for (let life = 0; life < 4; life++) {
      for (let turn = 0; turn < 12; turn++) {
        disk.isFull = random.chance(0.5);
        if (disk.isFull) filled += 1;
        const count = random.int(1, 5);
        const upTo = last + count;
        const entries = commands(last + 1, count, 1, random.int(1, 3000));
        node.log.persist({ entries }, () => (acknowledged = upTo));
        last = upTo;
        if (random.chance(0.2)) node.reserve.keep();
        node.run(random.pick([0.1, 1, 300]));
        if (node.log.waitsForSpace) waited += 1;
      }
      assert.equal(node.fatal, undefined);
      const kind = random.pick(['power', 'process'] as const);
      const { damage, entries } = node.restart({ kind, tornChance: 0.7 });
      assert.equal(damage, undefined, `seed ${seed}: ${damage?.reason}`);
      assert.ok(
        entries.length >= acknowledged,
        `seed ${seed}: ${entries.length} < ${acknowledged}`,
      );
      last = entries.length;
    }
  }
  assert.ok(filled > 0 && waited > 0);
});
