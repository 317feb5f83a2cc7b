/**
 * Blob store faults: a blob is deleted or corrupted, all blobs are lost in a crash, or the disk is
 * full.
 */
import type { Cid } from '../../src/core/lib/ids.ts';
import type { FaultContext, FaultKind, Injection } from './fault-kind.ts';
import type { SimNode } from '../sim-node.ts';

export class BlobFaults {
  readonly #bench: FaultContext;

  constructor(bench: FaultContext) {
    this.#bench = bench;
  }

  kinds(): FaultKind[] {
    const { mix } = this.#bench;
    return [
      { name: 'blobsTaken', everyMs: mix.blobTakenEveryMs, inject: () => this.#take() },
      { name: 'blobsWiped', everyMs: mix.blobsWipedEveryMs, inject: () => this.#wipe() },
      { name: 'blobsFull', everyMs: mix.blobsFullEveryMs, inject: () => this.#full() },
      { name: 'blobsPinned', everyMs: mix.blobPinnedEveryMs, inject: () => this.#pin() },
      { name: 'blobsTight', everyMs: mix.blobsTightEveryMs, inject: () => this.#tighten() },
      {
        name: 'blobsRotten',
        everyMs: mix.blobRottenEveryMs,
        inject: () =>
          this.#change('a bit flips in', (node, cid, offset) => node.blobs.flip(cid, offset)),
      },
      {
        name: 'blobsWritten',
        everyMs: mix.blobWrittenEveryMs,
        inject: () =>
          this.#change('another program writes to', (node, cid, offset) =>
            node.blobs.write(cid, offset),
          ),
      },
    ];
  }

  #holder(): SimNode | undefined {
    const { cluster, random } = this.#bench;
    const holders = cluster.nodes.filter(({ blobs }) => blobs.whole.size > 0);
    return holders.length === 0 ? undefined : random.pick(holders);
  }

  /** Deletes a blob without the node's knowledge. */
  #take(): true | 'nothing' {
    const { cluster, random } = this.#bench;
    const node = this.#holder();
    if (node === undefined) return 'nothing';
    const cid = random.pick([...node.blobs.whole.keys()]);
    cluster.line(node.name, `another program deletes ${cid} from its disk`);
    node.blobs.lose(cid);
    return true;
  }

  #change(
    how: string,
    change: (node: SimNode, cid: Cid, offset: number) => void,
  ): true | 'nothing' {
    const { cluster, random } = this.#bench;
    const node = this.#holder();
    if (node === undefined) return 'nothing';
    const [cid, { bytes }] = random.pick([...node.blobs.whole]);
    cluster.line(node.name, `${how} ${cid} on its disk`);
    change(node, cid, random.int(0, bytes.byteLength - 1));
    return true;
  }

  /** Kills a node and restarts it with its log but without its blobs. */
  #wipe(): true | 'nothing' {
    const { cluster, mix, random } = this.#bench;
    const node = this.#holder();
    if (node === undefined) return 'nothing';
    cluster.crashNode(node, 'process');
    cluster.line(node.name, `loses its ${node.blobs.whole.size} blobs`);
    for (const cid of node.blobs.whole.keys()) node.blobs.lose(cid);
    this.#bench.after(random.exponential(mix.downMeanMs), () => {
      if (node.state === 'down') cluster.bootNode(node);
    });
    return true;
  }

  #pin(): Injection {
    const { cluster, random } = this.#bench;
    const node = this.#holder();
    if (node === undefined) return 'nothing';
    const { incarnation } = node;
    if (node.state !== 'up' || incarnation === undefined) return 'nothing';
    const cid = random.pick([...node.blobs.whole.keys()]);
    if (incarnation.runtime.blobs.get(cid) === undefined) return 'nothing';
    cluster.line(node.name, `is asked to pin ${cid}`);
    incarnation.process.run(() => incarnation.runtime.blobs.pin(cid, true, () => undefined));
    return true;
  }

  /** Lowers the reported disk size, which forces evictions although writes still succeed. */
  #tighten(): Injection {
    const { cluster, mix, random } = this.#bench;
    const node = this.#holder();
    if (node === undefined) return 'nothing';
    if (node.blobs.bytesReported !== Infinity) return 'nothing';
    node.blobs.bytesReported = Math.ceil(node.blobs.bytes * random.between(0.8, 2));
    cluster.line(
      node.name,
      `has a disk of ${node.blobs.bytesReported} bytes for ${node.blobs.bytes} bytes of blobs`,
    );
    this.#bench.after(random.exponential(mix.blobsTightMeanMs), () => {
      node.blobs.bytesReported = Infinity;
    });
    return true;
  }

  #full(): Injection {
    const { cluster, mix, random } = this.#bench;
    const free = cluster.nodes.filter(({ blobs }) => blobs.bytesMax === Infinity);
    if (free.length === 0) return 'nothing';
    const node = random.pick(free);
    cluster.line(node.name, 'has no disk space for more blobs');
    node.blobs.bytesMax = node.blobs.bytes;
    this.#bench.after(random.exponential(mix.blobsFullMeanMs), () => {
      node.blobs.bytesMax = Infinity;
    });
    return true;
  }
}
