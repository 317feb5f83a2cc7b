/** Small blobs accompany a copy request, and are fetched if anything goes wrong with that. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { BlobRef } from '../../../../src/core/cell/spec/files/files.ts';
import type { BlobMessage } from '../../../../src/protocol/blobs/blob-codec.ts';
import { PUSH_BLOBS_MAX } from '../../../../src/protocol/limits.ts';
import { encodeTree } from '../../../../src/protocol/blobs/tree-codec.ts';
import type { CopyOutcome } from '../../../../src/runtime/blobs/copy-requests.ts';
import { PACK_FILE_BYTES_MAX } from '../../../../src/runtime/blobs/limits.ts';
import { hasDurably } from '../../../../sim/checkers/files/copies.ts';
import type { SimNode } from '../../../../sim/sim-node.ts';
import { file, fileOf, Lab, MIB, type File } from '../blob-lab.ts';

type Push = Extract<BlobMessage, { type: 'push' }>;

class PushLab extends Lab {
  readonly from = this.cluster.nodes[0]!;
  readonly to = this.cluster.nodes[1]!;
  /** A file list, followed by its files. */
  readonly files: readonly File[];
  /** The types of the blob messages that the two nodes sent. */
  readonly said: BlobMessage['type'][] = [];
  /** Returns the messages that are sent in place of a `push`. */
  alter = (push: Push): Push[] => [push];
  outcome: CopyOutcome | undefined;
  /** The blobs that are requested besides the list. */
  readonly otherRefs: BlobRef[] = [];
  readonly replyTimes = new Set<number>();

  constructor(seed: string, sizes = [0, 1000, 50_000]) {
    super(seed, 3);
    const files = sizes.map(file);
    const entries = files.map(({ cid, bytes }, i) => ({
      path: String(1000 + i),
      cid,
      size: bytes.byteLength,
      executable: false,
    }));
    this.files = [fileOf(encodeTree(entries)), ...files];
    for (const one of this.files) this.put(this.from, one);
    for (const node of [this.from, this.to]) this.#listen(node);
  }

  #listen(node: SimNode): void {
    const { context } = node.runtime!;
    const send = context.sendBlob.bind(context);
    context.sendBlob = (to, message) => {
      if (!message.type.startsWith('inventory')) this.said.push(message.type);
      if (message.type === 'kept') this.replyTimes.add(context.now());
      return (message.type === 'push' ? this.alter(message) : [message]).every((m) => send(to, m));
    };
  }

  ask(): void {
    this.outcome = undefined;
    this.from.incarnation!.process.run(() =>
      this.from.runtime!.blobs.requests.ask({
        node: this.to.id,
        refs: [{ cid: this.files[0]!.cid, tree: true }, ...this.otherRefs],
        holders: [this.from.id],
        check: false,
        urgent: true,
        push: true,
        done: (outcome) => void (this.outcome = outcome),
      }),
    );
  }

  copy(): CopyOutcome | undefined {
    this.ask();
    this.until('an outcome', () => this.outcome !== undefined, 30_000, 0.1);
    return this.outcome;
  }

  /** Copies the files, and cuts the recipient's power as soon as it has confirmed them. */
  assertCopied(): void {
    assert.equal(this.copy(), 'whole');
    assert.ok(this.files.every(({ cid }) => hasDurably(this.to.blobs, cid)));
    this.crash(this.to, 'power');
    for (const one of this.files) this.assertWhole(this.to, one);
  }
}

test('a small directory is copied with one message and one reply', () => {
  const lab = new PushLab('push');
  lab.assertCopied();
  assert.deepEqual(lab.said, ['push', 'kept']);
});

test('the blobs of a result are confirmed together', () => {
  const lab = new PushLab('together');
  const [details, emptyList] = [file(77), fileOf(encodeTree([]))];
  for (const one of [details, emptyList]) lab.put(lab.from, one);
  lab.put(lab.to, emptyList);
  lab.otherRefs.push({ cid: details.cid, tree: false }, { cid: emptyList.cid, tree: true });
  lab.assertCopied();
  lab.assertWhole(lab.to, details);
  assert.deepEqual(lab.said, ['push', 'kept', 'kept', 'kept']);
  assert.equal(lab.replyTimes.size, 1);
});

test('a result is not confirmed if one of its blobs is on no node', () => {
  for (const tree of [false, true]) {
    const lab = new PushLab('incomplete');
    lab.otherRefs.push({ cid: file(77).cid, tree });
    assert.equal(lab.copy(), 'missing');
  }
});

test('files that do not fit into the message are fetched', () => {
  const many = Array.from({ length: PUSH_BLOBS_MAX + 5 }, (_, i) => 100 + i);
  const large = [PACK_FILE_BYTES_MAX + 1, 5 * MIB, 120_000, 120_001, 120_002];
  for (const sizes of [many, large]) new PushLab('large', sizes).assertCopied();
});

const faults: Readonly<Record<string, (push: Push) => Push[]>> = {
  lost: () => [],
  duplicated: (push) => [push, push],
  corrupt: (push) => [
    { ...push, blobs: push.blobs.map(({ cid, bytes }) => ({ cid, bytes: bytes.map((b) => ~b) })) },
  ],
};

for (const [fault, alter] of Object.entries(faults))
  test(`the copy is complete even if the pushed message is ${fault}`, () => {
    const lab = new PushLab(fault);
    lab.alter = alter;
    lab.assertCopied();
  });

test('a pushed manifest is not mistaken for the content of its blob', () => {
  const lab = new PushLab('manifest', [5 * MIB]);
  const { cid, manifest } = lab.files[1]!;
  lab.alter = (push) => [{ ...push, blobs: [...push.blobs, { cid, bytes: manifest! }] }];
  lab.assertCopied();
});

test('a node with a full disk refuses pushed blobs', () => {
  const lab = new PushLab('full');
  lab.to.blobs.bytesMax = 20_000;
  assert.equal(lab.copy(), 'full');
});

test('a file that is corrupt on the sender is not confirmed, and the sender drops it', () => {
  const lab = new PushLab('rotten');
  const { cid } = lab.files[2]!;
  lab.from.blobs.flip(cid, 5);
  assert.equal(lab.copy(), 'missing');
  assert.deepEqual([lab.from.blobs.whole.has(cid), lab.to.blobs.whole.has(cid)], [false, false]);
});

for (const how of ['process', 'power'] as const)
  test(`pushed blobs that were not synced before a crash (${how}) are not trusted`, () => {
    const lab = new PushLab(how);
    lab.ask();
    lab.until('the blobs', () => lab.to.blobs.whole.size === lab.files.length, 1000, 0.1);
    lab.crash(lab.to, how);
    lab.until('an outcome', () => lab.outcome !== undefined, 30_000);
    assert.equal(lab.outcome, 'silent');
    lab.cluster.bootNode(lab.to);
    lab.run(5000);
    lab.assertCopied();
  });
