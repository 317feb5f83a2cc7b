/**
 * Goal: a cell's log is deleted completely and does not reappear, and the only node stays the
 * leader while its disk hangs.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { SimDisk, type DiskFault, type DiskOperation } from '../../sim/ports/disk.ts';
import { CellHost } from '../../src/runtime/cell-host.ts';
import { DiskWatch } from '../../src/runtime/member/disk-watch.ts';
import { recoverLog } from '../../src/runtime/storage/recover.ts';
import { FakeContext } from './fake-context.ts';
import { noInventory } from './no-inventory.ts';
import { noPacks, noStateBlobs } from './no-packs.ts';

class Fixture {
  readonly fake: FakeContext;
  readonly disk: SimDisk;
  readonly host: CellHost;
  fault: (operation: DiskOperation) => DiskFault | undefined = () => undefined;

  constructor() {
    let disk: SimDisk | undefined;
    this.fake = new FakeContext({
      disk: (clock) =>
        (disk = new SimDisk({
          clock,
          random: { float: () => 0.5, bytes: (length) => new Uint8Array(length) },
          meanMs: 5,
          fault: (operation) => this.fault(operation),
        })),
    });
    this.disk = disk!;
    this.host = new CellHost(this.fake.context, {
      applied: () => undefined,
      replaced: () => undefined,
      role: () => undefined,
      configured: () => undefined,
      founded: () => undefined,
      tookOver: () => undefined,
      contradicted: () => undefined,
      elected: () => undefined,
      knownNode: () => undefined,
      checkSuspended: () => undefined,
      hasJustWoken: () => false,
      readSizes: () => undefined,
      requests: { ask: () => () => undefined, isFull: () => false, recentKeepers: () => [] },
      packs: noPacks,
      stateBlobs: noStateBlobs,
      inventory: noInventory,
      worksFor: () => true,
    });
    this.host.recover();
    this.host.start();
    this.fake.pass(1000);
    this.host.found();
    this.fake.pass(5000);
    assert.ok(this.host.leader !== undefined, 'a node alone leads its cell');
  }

  /** Advances time, ticking the host as the runtime would. */
  pass(ms: number): void {
    for (let at = 0; at < ms; at += 250) {
      this.fake.pass(250);
      this.fake.process.run(() => this.host.tick());
    }
  }
}

test("a cell's log is deleted completely, but only after its last write finishes", () => {
  const fixture = new Fixture();
  const { fake, host, disk } = fixture;
  fixture.fault = ({ type }) => (type === 'write' ? { type: 'delay', delayMs: 500 } : undefined);
  const before = host.member;
  let failed = false;
  host.replica!.propose(
    { type: 'cancel', now: 1, run: 1, reason: '' },
    (answer) => (failed = answer === undefined),
  );
  fake.pass(0.1);
  assert.ok(disk.pending > 0, 'the write is under way');
  fixture.fault = () => undefined;
  let renewed = false;
  host.renewStorage(() => (renewed = true));
  assert.ok(failed, 'who waits is told at once');
  host.renewStorage(() => assert.fail('one at a time'));
  fake.pass(2000);
  assert.ok(renewed);
  assert.equal(disk.pending, 0);
  assert.ok(recoverLog(disk).empty);
  assert.deepEqual([host.cell, host.replica, host.leader], ['', undefined, undefined]);
  assert.notEqual(host.member, '');
  assert.equal(before.split('/')[0], host.member.split('/')[0]);
});

test('the only node reports a stalled disk once, and stays the leader', () => {
  const fixture = new Fixture();
  const { host, fake } = fixture;
  const { leader } = host;
  fixture.fault = ({ type }) => (type === 'sync' ? { type: 'delay', delayMs: 3000 } : undefined);
  host.replica!.propose({ type: 'cancel', now: 1, run: 1, reason: '' });
  fixture.pass(2000);
  assert.ok(host.leader === leader);
  assert.equal(fake.notes.filter(({ event }) => event === 'disk-stalled').length, 1);
  assert.deepEqual(
    fake.context.troubles.list().map(({ code }) => code),
    ['disk-stalled'],
  );
  fixture.fault = () => undefined;
  fixture.pass(1500);
  assert.deepEqual(fake.context.troubles.list(), []);
  assert.ok(host.leader === leader);
});

test('a node whose turns are long does not blame its disk', () => {
  const fake = new FakeContext();
  const watch = new DiskWatch(fake.context);
  let stepsDown = 0;
  const check = (diskOperation: number) =>
    watch.check({ diskStalled: () => true, diskOperation, stepDown: () => stepsDown++ } as never);
  // Every write is late, but each has ended two turns later.
  for (let turn = 0; turn < 20; turn++) check(turn >> 1);
  assert.deepEqual([watch.stalled, stepsDown], [false, 0]);
  for (let turn = 0; turn < 5; turn++) check(100);
  assert.deepEqual([watch.stalled, stepsDown], [true, 1]);
});
