/** The commit mark is cheap to write, and survives a power failure during a write. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Prng } from '../../../sim/kernel/prng.ts';
import { SimDisk, type DiskFault, type DiskOperation } from '../../../sim/ports/disk.ts';
import type { CellId } from '../../../src/core/lib/ids.ts';
import type { Raft } from '../../../src/core/raft/raft.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { CommitMark } from '../../../src/runtime/member/commit-mark.ts';
import { FakeContext } from '../fake-context.ts';

const CELL = 'c'.repeat(32) as CellId;

/** A member whose log has only entries of term 1. */
class Member {
  readonly operations: DiskOperation['type'][] = [];
  fault: (operation: DiskOperation) => DiskFault | undefined = () => undefined;
  readonly #random: Prng;
  readonly #raft = { commitIndex: 0, termAt: () => 1 };
  #disk: SimDisk | undefined;
  #fake!: FakeContext;
  #mark!: CommitMark;

  constructor(seed = 'mark') {
    this.#random = new Prng(seed);
    this.restart();
  }

  /** Cuts the power, starts again and returns the index that was found on disk. */
  restart(cell = CELL): number {
    this.#disk?.crash({ tornChance: 1 });
    this.fault = () => undefined;
    this.#fake = new FakeContext({ disk: (clock) => this.#open(clock) });
    this.#raft.commitIndex = 0;
    this.#mark = new CommitMark(this.#fake.context, cell, this.#raft as unknown as Raft);
    return this.#mark.index;
  }

  /** Commits an entry that is neither a run nor a membership change, and lets some time pass. */
  commitResult(index: number, ms: number): void {
    this.#raft.commitIndex = index;
    this.#mark.advance(false);
    this.#fake.pass(ms);
  }

  commit(...indexes: number[]): void {
    for (const index of indexes) {
      this.#raft.commitIndex = index;
      this.#mark.advance(true);
      this.#fake.pass(1000);
    }
  }

  #open(clock: Clock): SimDisk {
    const fault = (operation: DiskOperation) => {
      this.operations.push(operation.type);
      return this.fault(operation);
    };
    const init = { clock, random: this.#random, fault };
    return (this.#disk = this.#disk?.reopen(init) ?? new SimDisk(init));
  }
}

function stallSyncs({ type }: DiskOperation): DiskFault | undefined {
  return type === 'sync' ? { type: 'stall' } : undefined;
}

test('the saved commit index survives a restart, even when its encoding grows longer', () => {
  const indexes = [1, 2, 3, 23, 24, 25, 26, 255, 256, 257, 70_000];
  for (const [at, last] of indexes.entries()) {
    const member = new Member();
    member.commit(...indexes.slice(0, at + 1));
    assert.equal(member.restart(), last);
  }
});

test('saving the commit index takes one write and one sync once its files exist', () => {
  const member = new Member();
  member.commit(30, 31);
  member.operations.length = 0;
  member.commit(32, 33);
  assert.deepEqual(member.operations, ['write', 'sync', 'write', 'sync']);
});

test('a power failure while saving the commit index preserves the previous value', () => {
  const found = new Set<number>();
  for (let seed = 0; seed < 50; seed += 1) {
    const member = new Member(`${seed}`);
    member.commit(...[30, 31, 32, 33].slice(seed % 2));
    member.fault = stallSyncs;
    member.commit(34);
    found.add(member.restart());
  }
  assert.deepEqual(found, new Set([33, 34]));
});

test('after a failed write, saving the commit index does not overwrite the intact copy', () => {
  for (let seed = 0; seed < 50; seed += 1) {
    const member = new Member(`${seed}`);
    member.commit(30, 31, 32);
    member.fault = () => ({ type: 'error', error: new Error('EIO') });
    member.commit(33);
    member.fault = stallSyncs;
    member.commit(34);
    assert.ok(member.restart() >= 32, `seed ${seed}`);
  }
});

test('a commit index saved by another cell is ignored and overwritten', () => {
  const other = 'd'.repeat(32) as CellId;
  const member = new Member();
  member.commit(70_000, 70_001);
  assert.equal(member.restart(other), 0);
  member.commit(1, 2, 3);
  assert.equal(member.restart(other), 3);
});

test('any entry is marked soon after a quiet time, and a stream of them once a second', () => {
  const member = new Member();
  member.commitResult(30, 200);
  assert.equal(member.restart(), 30);
  member.commit(31, 32);
  member.operations.length = 0;
  for (let index = 33; index < 83; index += 1) member.commitResult(index, 100);
  assert.equal(member.operations.filter((type) => type === 'sync').length, 5);
  member.commitResult(83, 1200);
  assert.equal(member.restart(), 83);
});
