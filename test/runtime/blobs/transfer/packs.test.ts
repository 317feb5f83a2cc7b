/**
 * Tests that many small blobs are transferred in packs, with individual fetches as the fallback.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId, type Cid } from '../../../../src/core/lib/ids.ts';
import type { BlobMessage } from '../../../../src/protocol/blobs/blob-codec.ts';
import { BLOB_BYTES_MAX } from '../../../../src/protocol/limits.ts';
import { encodePack } from '../../../../src/protocol/blobs/pack-codec.ts';
import type { FetchOptions } from '../../../../src/runtime/blobs/local-blobs.ts';
import {
  RESPONSE_STALL_MS,
  PACK_FILE_BYTES_MAX,
  PACK_BACKOFF_MIN_MS,
  PACK_BLOBS_MIN,
  PACKS_MAX,
  PACKS_RESERVED,
} from '../../../../src/runtime/blobs/limits.ts';
import type { ChunkRequest } from '../../../../src/runtime/blobs/transfer/chunk-requests.ts';
import { isCopiedInPacks, Packs } from '../../../../src/runtime/blobs/transfer/packs.ts';
import { RateLimit } from '../../../../src/runtime/blobs/transfer/rate-limit.ts';
import { BlobServer } from '../../../../src/runtime/blobs/transfer/server.ts';
import type { SimNode } from '../../../../sim/sim-node.ts';
import { file, Lab, MIB, type File } from '../blob-lab.ts';
import { FakeContext } from '../../fake-context.ts';

const COUNT = 600;

class PackLab extends Lab {
  readonly files: readonly File[];
  /** The number of messages that `wanter` sent, by type. */
  readonly said = new Map<BlobMessage['type'], number>();
  readonly wanter: SimNode;

  constructor(
    seed: string,
    holders: readonly number[] = [0],
    sizeOf: (i: number) => number = (i) => 1000 + i,
    count = COUNT,
  ) {
    super(seed, 3);
    this.files = Array.from({ length: count }, (_, i) => file(sizeOf(i)));
    for (const at of holders) for (const one of this.files) this.put(this.cluster.nodes[at]!, one);
    this.wanter = this.cluster.nodes[2]!;
    this.#listen();
  }

  #listen(): void {
    const { context } = this.wanter.runtime!;
    const send = context.sendBlob.bind(context);
    context.sendBlob = (to, message) => {
      this.said.set(message.type, (this.said.get(message.type) ?? 0) + 1);
      return send(to, message);
    };
  }

  fetchAll(options?: FetchOptions): { ended: boolean; error: Error | undefined }[] {
    return this.files.map(({ cid }) => this.fetch(this.wanter, cid, options));
  }

  assertAll(
    fetches: readonly { readonly ended: boolean; readonly error: Error | undefined }[],
    withinMs: number,
  ): void {
    this.until('all of them', () => fetches.every(({ ended }) => ended), withinMs, 5);
    assert.deepEqual(
      fetches.flatMap(({ error }) => error ?? []),
      [],
    );
    for (const one of this.files) this.assertWhole(this.wanter, one);
  }
}

test('fetches small files in batches to reduce the number of requests', () => {
  const lab = new PackLab('packs');
  lab.assertAll(lab.fetchAll(), 20_000);
  // The first blobs are fetched individually, until a source is known.
  assert.ok((lab.said.get('wantPack') ?? 0) > 0);
  assert.ok((lab.said.get('want') ?? 0) < COUNT / 4, JSON.stringify([...lab.said]));
});

test('missing, oversized or corrupt files in a batch are fetched individually or from other nodes', () => {
  const lab = new PackLab('gaps', [0, 1], (i) => (i % 50 === 7 ? 200_000 + i : 1000 + i));
  const [a] = lab.cluster.nodes as [SimNode];
  for (const [i, { cid }] of lab.files.entries()) {
    if (i % 20 === 3) a.blobs.flip(cid, 5);
    // The holder has not noticed the loss.
    if (i % 20 === 5) a.blobs.lose(cid);
  }
  lab.assertAll(lab.fetchAll(), 60_000);
  lab.run(2000);
  assert.ok(
    lab.files.some(({ cid }, i) => i % 20 === 3 && !a.blobs.whole.has(cid)),
    'whose copies were doubted, has looked at them',
  );
});

test('a batch download switches to another node when its source dies', () => {
  const lab = new PackLab('dies', [0, 1]);
  const [a] = lab.cluster.nodes as [SimNode];
  const fetches = lab.fetchAll();
  lab.until('some of them', () => fetches.filter(({ ended }) => ended).length > 80, 20_000, 0.1);
  lab.crash(a, 'power');
  lab.assertAll(fetches, 60_000);
});

test('downloads files individually if a batch request is not answered, and tries batching again later', () => {
  const lab = new PackLab('silent', [0]);
  const { blobs } = lab.cluster.nodes[0]!.runtime!;
  const receive = blobs.receive.bind(blobs);
  let silent = true;
  blobs.receive = (from, message) =>
    void (!(silent && message.type === 'wantPack') && receive(from, message));
  lab.assertAll(lab.fetchAll(), RESPONSE_STALL_MS + 10_000);
  const asked = lab.said.get('wantPack') ?? 0;
  assert.ok(asked <= PACKS_MAX, 'asked once, not again');
  silent = false;
  lab.run(PACK_BACKOFF_MIN_MS);
  const more = Array.from({ length: 200 }, (_, i) => file(5000 + i));
  for (const one of more) lab.put(lab.cluster.nodes[0]!, one);
  const fetches = more.map(({ cid }) => lab.fetch(lab.wanter, cid));
  lab.until('the others', () => fetches.every(({ ended }) => ended), 10_000);
  assert.ok(lab.said.get('wantPack')! > asked);
});

test('a download still uses batches if one of the listed holders does not have the files', () => {
  const lab = new PackLab('hearsay', [0], undefined, 3000);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  let came = 0;
  lab.wanter.incarnation?.process.run(() => {
    const done = (error?: Error): void => void (error === undefined && came++);
    for (const { cid } of lab.files)
      lab.wanter.runtime!.blobs.fetch(cid, done, { holders: [a.id, b.id] });
  });
  lab.until('all of them', () => came === lab.files.length, 20_000, 5);
  assert.ok(lab.said.get('want')! < lab.files.length / 3, JSON.stringify([...lab.said]));
});

test('an urgent download does not wait for background batch downloads', () => {
  const lab = new PackLab('urgent');
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  const { blobs } = a.runtime!;
  const receive = blobs.receive.bind(blobs);
  blobs.receive = (from, message) => void (message.type !== 'wantPack' && receive(from, message));
  lab.wanter.incarnation?.process.run(() => {
    for (const { cid } of lab.files)
      lab.wanter.runtime!.blobs.fetch(cid, () => undefined, {
        urgency: 'background',
        holders: [a.id],
      });
  });
  lab.until(
    'packs are on their way',
    () => lab.said.get('wantPack') === PACKS_MAX - PACKS_RESERVED,
    20_000,
    0.1,
  );
  const waited = Array.from({ length: 200 }, (_, i) => file(5000 + i));
  for (const one of waited) lab.put(b, one);
  let came = 0;
  lab.wanter.incarnation?.process.run(() => {
    for (const { cid } of waited)
      lab.wanter.runtime!.blobs.fetch(cid, (error) => void (error === undefined && came++), {
        holders: [b.id],
      });
  });
  lab.until('what is waited for', () => came === waited.length, RESPONSE_STALL_MS / 2);
});

test('a node does not load all requested file batches or manifests into memory at once', () => {
  const asker = nodeId('asker');
  const sent: Extract<BlobMessage, { type: 'piece' }>[] = [];
  const fake = new FakeContext();
  let loaded = 0;
  const server = new BlobServer({
    context: fake.context,
    store: {
      read: (
        _cid: Cid,
        _offset: number,
        length: number,
        done: (error: undefined, bytes: Uint8Array) => void,
      ) => {
        loaded++;
        done(undefined, new Uint8Array(length));
      },
      manifest: (_cid: Cid, done: (error: undefined, bytes: Uint8Array) => void) => {
        loaded++;
        done(undefined, new Uint8Array(MIB));
      },
    } as never,
    // Nothing is sent after the first piece.
    rate: new RateLimit(1),
    send: (_to, message) => message.type === 'piece' && sent.push(message) > 0,
    size: (_cid, chunk) => (chunk === 0 && packs ? PACK_FILE_BYTES_MAX : BLOB_BYTES_MAX),
    unread: () => assert.fail('all can be read'),
    manifest: () => undefined,
  });
  let packs = true;
  for (let id = 0; id < 20; id++)
    server.wantedPack(asker, { type: 'wantPack', id, cids: [file(1000 + id).cid], zstd: false });
  fake.pass(1000);
  assert.ok(loaded <= 2, `${loaded} packs`);
  loaded = 0;
  packs = false;
  for (let id = 20; id < 40; id++)
    server.wanted(asker, { type: 'want', id, cid: file(1000 + id).cid, chunk: -1, zstd: false });
  fake.pass(1000);
  assert.ok(loaded <= 2, `${loaded} manifests`);
});

test('cancelling downloads stops the transfer, and the blobs can be fetched again later', () => {
  const lab = new PackLab('back');
  const { blobs } = lab.wanter.runtime!;
  const takeBack = new Map<Cid, () => void>();
  lab.wanter.incarnation?.process.run(() => {
    for (const { cid } of lab.files)
      takeBack.set(
        cid,
        blobs.fetch(cid, () => undefined),
      );
  });
  lab.until('a pack is on its way', () => lab.said.has('wantPack'), 20_000, 0.1);
  lab.wanter.incarnation?.process.run(() => takeBack.forEach((giveUp) => giveUp()));
  lab.run(2000);
  const stored = lab.wanter.blobs.whole.size;
  assert.ok(stored < COUNT / 2, `${stored} of ${COUNT} are here`);
  lab.assertAll(lab.fetchAll(), 20_000);
});

test('a few small blobs are requested from their holder without a search, unless it is silent', () => {
  for (const isSilent of [false, true]) {
    const lab = new PackLab('direct', [0, 1], undefined, 3);
    const holder = lab.cluster.nodes[0]!;
    if (isSilent) holder.runtime!.blobs.receive = () => undefined;
    const fetches = lab.files.map(() => ({ ended: false, error: undefined as Error | undefined }));
    lab.wanter.incarnation!.process.run(() => {
      for (const [i, { cid }] of lab.files.entries())
        lab.wanter.runtime!.blobs.fetch(
          cid,
          (error) => Object.assign(fetches[i]!, { ended: true, error }),
          { holders: [holder.id], isSmall: true },
        );
    });
    lab.assertAll(fetches, RESPONSE_STALL_MS / 4);
    assert.deepEqual([lab.said.get('wantPack'), lab.said.has('find')], [1, isSilent]);
  }
});

test('background files stay in packs when an urgent file is requested with them', () => {
  const lab = new PackLab('mixed', [0], undefined, 100);
  const holders = [lab.cluster.nodes[0]!.id];
  const fetches = lab.files.map(() => ({ ended: false, error: undefined as Error | undefined }));
  lab.wanter.incarnation!.process.run(() => {
    for (const [i, { cid }] of lab.files.entries())
      lab.wanter.runtime!.blobs.fetch(
        cid,
        (error) => Object.assign(fetches[i]!, { ended: true, error }),
        { holders, isSmall: true, urgency: i === 0 ? 'waited' : 'background' },
      );
  });
  lab.assertAll(fetches, RESPONSE_STALL_MS);
  assert.deepEqual([lab.said.get('wantPack'), lab.said.get('want')], [2, undefined]);
});

test('a slow link carries a short background pack once', () => {
  const lab = new PackLab('slow', [0], (i) => 100_000 + i, 2);
  const { network, nodes } = lab.cluster;
  network.options = { ...network.options, bytesPerMs: 200 };
  lab.assertAll(
    lab.fetchAll({ holders: [nodes[0]!.id], isSmall: true, urgency: 'background' }),
    5000,
  );
  assert.deepEqual([...lab.said.keys()], ['wantPack']);
});

test('background files that form no pack do not keep an urgent file out of one', () => {
  const lab = new PackLab('queues', [0], undefined, 1);
  lab.wanter.incarnation!.process.run(() => {
    for (let i = 0; i < 20; i++)
      lab.wanter.runtime!.blobs.fetch(file(5000 + i).cid, () => undefined, {
        isSmall: true,
        urgency: 'background',
      });
  });
  lab.until('a search', () => lab.said.has('find'));
  lab.assertAll(lab.fetchAll({ holders: [lab.cluster.nodes[0]!.id], isSmall: true }), 1000);
  assert.deepEqual([lab.said.get('wantPack'), lab.said.get('want')], [1, undefined]);
});

test('a copy starts with packs only if it has enough files and all are small', () => {
  const files = Array.from({ length: PACK_BLOBS_MIN }, () => ({ size: PACK_FILE_BYTES_MAX }));
  assert.equal(isCopiedInPacks(files), true);
  assert.equal(isCopiedInPacks(files.slice(1)), false);
  assert.equal(isCopiedInPacks([...files, { size: PACK_FILE_BYTES_MAX + 1 }]), false);
});

test('the back-off after stalled packs doubles until a pack arrives', () => {
  const fake = new FakeContext();
  const giver = nodeId('giver');
  const cids = [file(1).cid];
  let answer: Parameters<ChunkRequest['done']>[0];
  const asks = { giver, ask: ({ done }: ChunkRequest) => done(answer) };
  const packs = new Packs({ context: fake.context, asks, ended: () => undefined } as never);
  const secondsAfterStall = (): number => {
    answer = 'stalled';
    for (let i = 0; i < PACKS_MAX; i++) packs.ask(giver, cids);
    let seconds = 0;
    for (; packs.giver === undefined; seconds++) fake.pass(1000);
    return seconds;
  };
  assert.deepEqual(Array.from({ length: 6 }, secondsAfterStall), [5, 10, 20, 40, 60, 60]);
  answer = { bytes: encodePack(['absent']), digest: new Uint8Array(), tookMs: 1 };
  packs.ask(giver, cids);
  assert.equal(secondsAfterStall(), 5);
});
