/**
 * Goal: a node with a full disk accepts no modules and reports that once. An execution is stopped
 * only if the Raft log has no space.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { SimDisk } from '../../../sim/ports/disk.ts';
import { Prng } from '../../../sim/kernel/prng.ts';
import type { DiskSpace } from '../../../src/ports/disk.ts';
import { DiskSpaceWatch } from '../../../src/runtime/worker/disk-space-watch.ts';
import { FakeContext } from '../fake-context.ts';

const MIB = 1024 * 1024;

class Fixture {
  room: DiskSpace = { free: 1000 * MIB, total: 10_000 * MIB };
  logWaits = false;
  readonly told: string[] = [];
  readonly fake = new FakeContext({
    disk: (clock) => new SimDisk({ clock, random: new Prng('room'), room: () => this.room }),
  });
  readonly watch = new DiskSpaceWatch(this.fake.context, {
    logWaits: () => this.logWaits,
    changed: () => this.told.push(this.watch.short ? 'closed' : 'open'),
    free: () => this.told.push('free'),
    endLargest: () => this.told.push('end'),
  });

  constructor() {
    this.watch.start();
    this.fake.pass(1500);
  }

  get said(): string[] {
    return this.fake.context.troubles.list().map(({ text }) => text);
  }

  /** Sets the free space and advances time. Returns the hook calls made meanwhile. */
  with(free: number, ms = 3000): string[] {
    this.room = { ...this.room, free };
    this.fake.pass(ms);
    return this.told.splice(0);
  }
}

test('low disk space triggers eviction, and no modules start until free space is twice the minimum', () => {
  const fixture = new Fixture();
  assert.deepEqual(fixture.with(65 * MIB), []);
  assert.deepEqual(fixture.with(3 * MIB), ['closed', 'free']);
  assert.deepEqual(fixture.said, [
    'its disk is full (3 MiB free): it accepts no modules until space is freed',
  ]);
  assert.deepEqual(fixture.with(100 * MIB), []);
  assert.deepEqual(fixture.with(200 * MIB), ['open']);
  assert.deepEqual(fixture.said, []);
});

test('the minimum free space on a small disk is 5% of its size', () => {
  const fixture = new Fixture();
  fixture.room = { free: 0, total: 100 * MIB };
  assert.deepEqual(fixture.with(6 * MIB), []);
  assert.deepEqual(fixture.with(4 * MIB), ['closed', 'free']);
});

test('a node stops modules one at a time while a full disk blocks its log writes', () => {
  const fixture = new Fixture();
  assert.deepEqual(fixture.with(0, 10_000), ['closed', 'free']);
  fixture.logWaits = true;
  const told = fixture.with(0, 4000);
  assert.deepEqual(told, ['end', 'end']);
  assert.match(fixture.said[0] ?? '', /writes to its Raft log are blocked/);
  fixture.logWaits = false;
  assert.deepEqual(fixture.with(0, 4000), []);
});

test('a disk that runs out of inodes is treated as full until enough are freed', () => {
  const fixture = new Fixture();
  const withInodes = (free: number): string[] => {
    fixture.room = { ...fixture.room, inodes: { free, total: 1_000_000 } };
    return fixture.with(1000 * MIB);
  };
  assert.deepEqual(withInodes(1000), []);
  assert.deepEqual(withInodes(3), ['closed', 'free']);
  assert.match(fixture.said.join(), /out of inodes: 3 free/);
  assert.deepEqual([withInodes(1999), withInodes(2000)], [[], ['open']]);
});
