/** A client like `skein exec`, which sends a batch through a window and confirms what it has saved. */
import { filesOfParam } from '../../../src/core/cell/spec/files/files.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { isRunFinal, type RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { ItemWindow } from '../../../src/runtime/blobs/item-window.ts';
import { deliveryView } from '../../../src/runtime/client/views/delivery.ts';
import type { SimReceiver } from '../../checkers/files/receivers.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { RESULT_BYTES_VARIABLE, UNIQUE_FILES_VARIABLE } from '../../workload/behaviour.ts';
import { listOf, sizedBlob, storeSimBlob, type SimBlob } from '../../workload/files.ts';
import type { Scene } from '../scene.ts';

/** A request without an answer is repeated after this time, and a report is never rarer. */
const REPEAT_MS = 2000;

export interface BatchShape {
  readonly key: string;
  readonly items: number;
  readonly inputBytes: number;
  readonly resultBytes: number;
  readonly capacityBytes: number;
}

export class BatchClient implements SimReceiver {
  /** The items whose results are on the client's disk. */
  readonly saved = new Set<number>();
  /** While this is set, the client saves nothing, as with a full disk. */
  isStalled = false;
  readonly #scene: Scene;
  readonly #shape: BatchShape;
  readonly #inputs: readonly SimBlob[];
  readonly #list: SimBlob;
  readonly #spec: RunSpec;
  readonly #window: ItemWindow;
  #node: SimNode;
  #sequence = 0;
  #sent = { text: '', at: -Infinity };
  /** The end of the window that the log has. */
  #end = 0;
  #submittedAt = -Infinity;

  constructor(scene: Scene, node: SimNode, shape: BatchShape) {
    const { key, items, inputBytes, resultBytes } = shape;
    this.#scene = scene;
    this.#node = node;
    this.#shape = shape;
    this.#inputs = Array.from({ length: items }, (_, at) => sizedBlob(`${key} ${at}`, inputBytes));
    this.#list = listOf(this.#inputs);
    this.#window = new ItemWindow(
      this.#inputs.map((_, position) => ({ module: 0, position, bytes: inputBytes })),
    );
    const files = {
      kind: 'tree',
      cid: this.#list.cid,
      name: '',
      size: items * inputBytes,
      count: items,
    };
    const modules = modulesOf(
      1,
      { kind: 'ok', durationMs: 2000 },
      {
        env: { [RESULT_BYTES_VARIABLE]: String(resultBytes), [UNIQUE_FILES_VARIABLE]: '1' },
        foreach: { source: { type: 'param', param: 'files' }, failFast: false, parallelMax: 0 },
        files: { inputs: [], outputs: [{ name: 'out', pattern: 'out' }] },
      },
    );
    this.#spec = { name: key, params: { files }, env: {}, bundles: {}, modules, delivers: true };
    scene.cluster.checkers.receivers.add(this);
  }

  hasResult({ spec }: RunRecord, item: number): boolean {
    return spec.name === this.#shape.key && this.saved.has(item);
  }

  canResend(cid: Cid): boolean {
    const position = this.#inputs.findIndex((input) => input.cid === cid);
    const hasEnded = this.run !== undefined && isRunFinal(this.run.phase);
    return position !== -1 && (position >= this.#end || this.saved.has(position) || hasEnded);
  }

  /** The run as the client's node knows it. */
  get run(): RunRecord | undefined {
    return this.#scene.runOf(this.#shape.key, this.#node);
  }

  step(): void {
    const { cluster } = this.#scene;
    if (this.#node.state !== 'up') this.#node = cluster.up()[0] ?? this.#node;
    if (this.#node.replica === undefined) return;
    this.#store(this.#list);
    this.#window.admit({
      slots: 2 * cluster.nodes.length,
      capacityBytes: this.#shape.capacityBytes,
    });
    for (const at of this.#window.sent)
      if (!this.#node.blobs.whole.has(this.#inputs[at]!.cid)) this.#window.lose(at);
    for (const at of this.#window.unsent)
      if (at < this.#end && this.#store(this.#inputs[at]!)) this.#window.arrive(at);
    this.#report();
    if (this.#end > 0) this.#submit();
    if (this.run !== undefined) this.#confirm(this.run);
  }

  #store(blob: SimBlob): boolean {
    const { process, runtime } = this.#node.incarnation!;
    const added = (cid: Cid, size: number): void =>
      process.run(() => runtime.blobs.added(cid, size));
    return storeSimBlob(this.#node.blobs, blob, process.wall(), added);
  }

  #report(): void {
    const { now } = this.#scene.cluster.kernel;
    const windows = this.#window.report();
    const text = JSON.stringify([this.#node.id, windows]);
    if (text === this.#sent.text && now - this.#sent.at < REPEAT_MS) return;
    this.#sent = { text, at: now };
    const lists = [{ cid: this.#list.cid, sent: 0, failed: [] }];
    const report = {
      requestKey: this.#shape.key,
      sequence: this.#sequence++,
      lists,
      problem: '',
      windows,
    };
    const { process, runtime } = this.#node.incarnation!;
    process.run(() =>
      runtime.uploads.report(report, (error) => {
        if (error === undefined) this.#end = Math.max(this.#end, windows[0]!.end);
      }),
    );
  }

  #submit(): void {
    const { now } = this.#scene.cluster.kernel;
    if (this.#scene.runIdOf(this.#shape.key) !== undefined || now - this.#submittedAt < REPEAT_MS)
      return;
    this.#submittedAt = now;
    this.#scene.submitRun(this.#spec, { key: this.#shape.key, node: this.#node });
  }

  /** Every confirmation is sent twice, and again for as long as the node lists the item. */
  #confirm(run: RunRecord): void {
    const { awaiting } = deliveryView(this.#node.replica!.state, run);
    const positionOf = (module: number): number => run.modules[module]!.item;
    for (const { module } of this.isStalled ? [] : awaiting) {
      const result = filesOfParam(run.modules[module]!.outcome!.files ?? {}, 'out');
      if (result === undefined || this.#canFetch(result.cid)) this.saved.add(positionOf(module));
    }
    const items = awaiting
      .filter(({ module }) => this.saved.has(positionOf(module)))
      .map(({ module, hasSucceeded }) => ({ module, hasSucceeded }));
    const { process, runtime } = this.#node.incarnation!;
    const request = { type: 'delivered', run: run.number, items } as const;
    for (const _ of items.length === 0 ? [] : [1, 2])
      process.run(() => runtime.request(request, () => undefined));
    for (const position of this.saved) this.#window.deliver(position);
  }

  #canFetch(cid: Cid): boolean {
    const { transport } = this.#node.runtime!.context.ports;
    return this.#scene.cluster
      .up()
      .some(
        (node) =>
          node.blobs.whole.has(cid) && (node === this.#node || transport.isConnected(node.id)),
      );
  }
}
