/**
 * Disk faults on running nodes: a failing operation, a stall, or a full disk. On a full disk,
 * another program immediately takes any freed space, so only overwrites succeed.
 */
import type { DiskFault, DiskOperation } from '../ports/disk.ts';
import type { FaultContext, FaultKind, Injection } from './fault-kind.ts';
import type { SimNode } from '../sim-node.ts';

/** A full disk still accepts up to this many bytes. */
const LAST_BYTES_MAX = 4096;

export class DiskFaults {
  readonly #bench: FaultContext;

  constructor(bench: FaultContext) {
    this.#bench = bench;
    // When a node exits because of an injected disk error, count the exit and restart the node, as
    // a service manager would.
    bench.cluster.onFatal = (node) => {
      bench.count('endedByDisk');
      bench.after(bench.random.exponential(bench.mix.downMeanMs), () => {
        if (node.state === 'down') bench.cluster.bootNode(node);
      });
    };
  }

  kinds(): FaultKind[] {
    const { mix } = this.#bench;
    return [
      { name: 'diskErrors', everyMs: mix.diskErrorEveryMs, inject: () => this.#error() },
      { name: 'diskStalls', everyMs: mix.diskStallEveryMs, inject: () => this.#stall() },
      { name: 'diskFull', everyMs: mix.diskFullEveryMs, inject: () => this.#full() },
    ];
  }

  /**
   * Makes the next write or sync fail. Syncs fail more often, since that is where real errors
   * surface.
   */
  #error(): Injection {
    const node = this.#pick(({ replica }) => replica !== undefined);
    if (node === undefined) return 'nothing';
    const wanted = this.#bench.random.chance(0.7) ? 'sync' : 'write';
    this.#line(node, `its next ${wanted} will fail`);
    node.diskFault = ({ type, name }) => {
      if (type !== wanted) return undefined;
      node.diskFault = undefined;
      this.#bench.count('diskErrors');
      return { type: 'error', error: diskError('EIO', `i/o error, ${type} '${name}'`) };
    };
    const before = node.diskOperations[wanted];
    return { hadOccasion: () => node.diskOperations[wanted] > before };
  }

  /** Delays every disk operation until the stall ends. */
  #stall(): Injection {
    const { cluster, mix, random } = this.#bench;
    const node = this.#pick();
    if (node === undefined) return 'nothing';
    const until = cluster.kernel.now + random.exponential(mix.diskStallMeanMs);
    this.#line(node, `stalls for ${((until - cluster.kernel.now) / 1000).toFixed(1)} s`);
    node.diskStalledUntil = until;
    this.#during(node, until - cluster.kernel.now, (): DiskFault => ({
      type: 'delay',
      delayMs: Math.max(0, until - cluster.kernel.now),
    }));
    return true;
  }

  #full(): Injection {
    const { mix, random } = this.#bench;
    const node = this.#pick();
    if (node === undefined) return 'nothing';
    let freeBytes = random.int(0, LAST_BYTES_MAX);
    this.#line(node, `is full except for ${freeBytes} bytes`);
    const ms = random.exponential(mix.diskFullMeanMs);
    this.#during(node, ms, ({ name, grows }) => {
      if (grows === 0) return undefined;
      freeBytes -= grows;
      if (freeBytes >= 0) return undefined;
      this.#bench.count('diskFullWrites');
      return {
        type: 'error',
        error: diskError('ENOSPC', `no space left on device, write '${name}'`),
      };
    });
    return true;
  }

  /** Applies a disk fault for `ms`. Like a real fault, it persists across restarts of the node. */
  #during(
    node: SimNode,
    ms: number,
    fault: (operation: DiskOperation) => DiskFault | undefined,
  ): void {
    node.diskFault = fault;
    this.#bench.after(ms, () => {
      if (node.diskFault !== fault) return;
      node.diskFault = undefined;
      this.#line(node, 'recovers');
    });
  }

  #pick(fits: (node: SimNode) => boolean = () => true): SimNode | undefined {
    const { cluster, random } = this.#bench;
    const healthy = cluster.up().filter((node) => node.diskFault === undefined && fits(node));
    return healthy.length === 0 ? undefined : random.pick(healthy);
  }

  #line(node: SimNode, text: string): void {
    this.#bench.cluster.line(node.name, `its disk ${text}`);
  }
}

function diskError(code: string, message: string): Error {
  return Object.assign(new Error(`${code}: ${message}`), { code });
}
