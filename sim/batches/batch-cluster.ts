/** Runs batches on simulated nodes with the production runtime. */
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import { timingProfiles } from '../../src/options/timing.ts';
import { MBIT } from '../ports/host-links.ts';
import { Scene } from '../scenarios/scene.ts';
import { uploadBlob } from '../workload/bundles.ts';
import { forgetList, listOf, simBlobOf, type SimBlob } from '../workload/files.ts';
import { BATCH_MS_MAX, batchSpec, type BatchResult, type BatchRunner } from './batch-run.ts';
import type { BatchHost, BatchItem } from './cases.ts';

/** Few heartbeats make simulated time cheap. */
const TIMING = { ...timingProfiles.wifi, heartbeatMs: 650, beaconMs: 5000 };
const STEP_MS = 20;
/** The links count as idle once they carry less than `IDLE_BYTES_MAX` for each node in `IDLE_MS`. */
const IDLE_MS = 3000;
const IDLE_BYTES_MAX = 50_000;

export class BatchCluster implements BatchRunner {
  readonly scene: Scene;
  #blobs = 0;

  constructor(seed: string, hosts: readonly BatchHost[], takeover?: 'always') {
    this.scene = new Scene(
      { seed, mutants: new Set() },
      { nodes: hosts.length, timing: TIMING, ...(takeover && { takeover }) },
    );
    const { nodes, network } = this.scene.cluster;
    for (const [at, { slots, slowness, upMbit, downMbit }] of hosts.entries()) {
      const node = Object.assign(nodes[at]!, {
        capabilities: { slots },
        slowness,
        compresses: false,
      });
      network.host(node.id).uplink.bytesPerMs = upMbit * MBIT;
      network.host(node.id).downlink.bytesPerMs = downMbit * MBIT;
    }
    this.scene.form();
  }

  /** Submits a batch of new files, once the copies of earlier batches have been made. */
  submit(
    items: readonly BatchItem[],
    change: Partial<RunSpec> = {},
  ): { key: string; list: SimBlob; beganAt: number } {
    const { scene } = this;
    const { nodes, kernel } = scene.cluster;
    const origin = nodes[0]!;
    if (this.#blobs > 0) this.#awaitIdleLinks();
    const files = items.flatMap(({ bytes }) => (bytes === 0 ? [] : [this.#newBlob(bytes)]));
    const list = listOf(files);
    const jobs = items.map((item) => ({
      durationMs: item.workMs,
      output: this.#newBlob(item.resultBytes),
    }));
    for (const { incarnation } of nodes)
      incarnation!.executor.job = ({ module }) => jobs[module - 1]!;
    for (const blob of [...files, list]) uploadBlob(origin, blob);
    const beganAt = kernel.now;
    const key = scene.submitRun(
      { ...batchSpec(list, items, origin.id), ...change },
      { node: origin },
    );
    return { key, list, beganAt };
  }

  run(items: readonly BatchItem[]): BatchResult {
    const { scene } = this;
    const { nodes, kernel } = scene.cluster;
    const origin = nodes[0]!;
    const { key, list, beganAt } = this.submit(items);
    const hasSucceeded = (): boolean => scene.runOf(key, origin)?.phase === 'succeeded';
    if (!scene.cluster.runUntil(hasSucceeded, BATCH_MS_MAX, STEP_MS))
      throw new Error(scene.cluster.violation?.message ?? 'the batch did not succeed');
    forgetList(list.cid);
    const timeline = scene.executionsOf(key).map(({ module, node, startedAt }) => ({
      item: module - 1,
      host: nodes.findIndex(({ id }) => id === node),
      startMs: startedAt - beganAt,
    }));
    return { ms: kernel.now - beganAt, timeline };
  }

  #awaitIdleLinks(): void {
    const { figures, hosts } = this.scene.cluster.network;
    for (let before = -Infinity; figures.bytes - before > IDLE_BYTES_MAX * hosts.length;) {
      before = figures.bytes;
      this.scene.run(IDLE_MS);
    }
  }

  #newBlob(size: number): SimBlob {
    const bytes = new Uint8Array(size);
    new DataView(bytes.buffer).setUint32(0, ++this.#blobs);
    return simBlobOf(bytes);
  }
}
