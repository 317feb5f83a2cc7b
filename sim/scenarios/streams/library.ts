/** A pipeline that converts a library and publishes it to a share, which outlives every fault. */
import { ordinaryModule } from '../../../src/core/cell/spec/policy.ts';
import { shareTool } from '../../../src/core/cell/spec/shares/share-path.ts';
import type { ModuleSpec, RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import type { SimReceiver } from '../../checkers/files/receivers.ts';
import { modulesOf } from '../../workload/modules.ts';
import { RESULT_BYTES_VARIABLE, UNIQUE_FILES_VARIABLE } from '../../workload/behaviour.ts';
import type { SimBlob } from '../../workload/files.ts';
import { mount } from '../merged-runs/shares/shares-apart.ts';
import type { Scene } from '../scene.ts';

const TOOL = shareTool('lab');
/** A round takes longer than this, and writes its files at this time after its start. */
const WRITE_MS = 500;

export class Library implements SimReceiver {
  readonly share = new Map<string, SimBlob>();
  readonly #scene: Scene;
  /** Everything that the share has ever had. */
  readonly #written = new Set<Cid>();

  constructor(scene: Scene) {
    this.#scene = scene;
    const { ledger, kernel, nodes, checkers } = scene.cluster;
    checkers.receivers.add(this);
    const others = ledger.onStarted;
    ledger.onStarted = (execution, record) => {
      others?.(execution, record);
      for (const [at, path] of execution.publication?.files.entries() ?? [])
        kernel.after(WRITE_MS, undefined, () => {
          if (record.end !== 'running') return;
          const { cid } = execution.inputs[0]!.files[at]!;
          const { whole } = nodes.find(({ id }) => id === record.node)!.blobs;
          if (!whole.has(cid))
            return scene.cluster.report('S32', `${path} was dropped while it was published`);
          this.share.set(path, { cid, bytes: whole.get(cid)!.bytes });
          this.#written.add(cid);
        });
    };
  }

  hasResult(_run: unknown, _item: number, cid: Cid): boolean {
    return this.#written.has(cid);
  }

  /** Mounts the share on the nodes that have restarted. */
  step(): void {
    for (const node of this.#scene.cluster.up())
      if (node.runtime?.context.capabilities.tools[TOOL] === undefined) mount(node, this.share);
  }

  /** Submits a run over this many films. The request is sent twice. */
  submit(films: number, resultBytes: number): string {
    const [encode] = modulesOf(
      1,
      { kind: 'ok', durationMs: 2000 },
      {
        name: 'encode',
        cache: true,
        // Only an item with time to spare waits for space.
        timeoutMs: 0,
        env: { [RESULT_BYTES_VARIABLE]: String(resultBytes), [UNIQUE_FILES_VARIABLE]: '1' },
        foreach: {
          source: { type: 'list', values: Array.from({ length: films }, (_, at) => at) },
          failFast: false,
          parallelMax: 0,
        },
        files: { inputs: [], outputs: [{ name: 'film', pattern: 'film' }] },
      },
    ) as [ModuleSpec];
    const publish = modulesOf(
      1,
      { kind: 'ok', durationMs: 2 * WRITE_MS },
      {
        name: 'publish',
        needs: [0],
        requires: { ...encode.requires, tools: { [TOOL]: '*' } },
        policy: { ...ordinaryModule, limits: [{ key: 'share:lab', max: 1 }] },
        files: { inputs: [{ variable: 'IN', module: 0, output: 'film' }], outputs: [] },
        publishes: { name: 'lab', path: '', others: [] },
      },
    );
    const spec: RunSpec = {
      name: 'library',
      params: {},
      env: {},
      bundles: {},
      modules: [encode, ...publish],
    };
    return this.#scene.submitRun(spec, { key: this.#scene.submitRun(spec) });
  }
}
