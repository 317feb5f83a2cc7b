/** Tests what an idle node does with an item that is not expected to fit. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Outcome } from '../../../src/core/cell/spec/types.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import type { Housekeeper } from '../../../src/runtime/blobs/housekeeper.ts';
import { run, wait } from '../../../src/runtime/flow.ts';
import { SPACE_TAKEN, SpaceAdmission } from '../../../src/runtime/worker/space-admission.ts';
import { FakeContext } from '../fake-context.ts';

const FILM = { copiedBytes: 0, ownBytes: 100, guessedBytes: 100, absent: [] };

class Node {
  freeBytes = 1000;
  /** What has become of each item, in the order in which they were offered. */
  readonly states: string[] = [];
  readonly fake = new FakeContext();
  readonly #items: Execution[] = [];
  readonly #admission: SpaceAdmission;

  constructor() {
    const reserved = new Set<number>();
    const housekeeper = {
      accounts: { workBytes: 0, diskFreeBytes: 0 },
      reserved,
      release: (fence: number) => reserved.delete(fence),
      excessRefusal: () => '',
      freeForWork: () =>
        wait((done) => {
          housekeeper.accounts.workBytes = this.freeBytes - FILM.ownBytes * reserved.size;
          done(undefined);
        }),
    };
    this.#admission = new SpaceAdmission({
      context: this.fake.context,
      housekeeper: housekeeper as unknown as Housekeeper,
      hasBlob: () => true,
      changed: () => {},
      isShort: () => {},
    });
  }

  offer(timeoutMs = 0): number {
    const at = this.states.push('waiting') - 1;
    const spec = { name: `convert[${at}]`, timeoutMs, requires: { cpu: 1 } };
    this.#items.push({ runId: 'run', module: at, fence: at, spec } as unknown as Execution);
    run(this.#admission.admit(this.#items[at]!, FILM), {
      done: (refusal) => void (this.states[at] = refusal?.error.code ?? 'started'),
    });
    return at;
  }

  finish(at: number): void {
    assert.equal(this.states[at], 'started');
    const outcome = { ok: true, files: { film: { size: FILM.ownBytes } } };
    this.#admission.ended(this.#items[at]!, outcome as unknown as Outcome, undefined);
  }

  /** Converts one film, whose result then leaves too little space for the next. */
  fill(): this {
    this.freeBytes = 1000;
    this.finish(this.offer());
    this.freeBytes = 70;
    return this;
  }
}

test('one item waits until a delivery has freed space, and the next leaves its slot free', () => {
  const node = new Node().fill();
  node.offer();
  node.offer();
  node.fake.pass(2000);
  assert.deepEqual(node.states.slice(1), ['waiting', SPACE_TAKEN]);
  node.freeBytes = 170;
  node.fake.pass(500);
  assert.deepEqual(node.states.slice(1), ['started', SPACE_TAKEN]);
});

test('an item starts if no space is freed, and the next ones do not wait until one has fitted', () => {
  const node = new Node().fill();
  const first = node.offer();
  node.offer();
  node.fake.pass(5500);
  node.finish(first);
  node.finish(node.offer());
  assert.equal(node.states[node.fill().offer()], 'waiting');
});

test('a guess delays no item', () => {
  const node = Object.assign(new Node(), { freeBytes: 70 });
  assert.equal(node.states[node.offer()], 'started');
});

test('an item with a short timeout does not wait', () => {
  const node = new Node();
  node.finish(node.fill().offer(60_000));
  assert.equal(node.states[node.fill().offer(3_600_000)], 'waiting');
});
