/** Every execution of a module makes another file, and the share must end with the recorded one. */
import { ordinaryModule } from '../../../../src/core/cell/spec/policy.ts';
import { shareTool } from '../../../../src/core/cell/spec/shares/share-path.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import { modulesOf } from '../../../workload/modules.ts';
import { UNIQUE_FILES_VARIABLE } from '../../../workload/behaviour.ts';
import type { SimBlob } from '../../../workload/files.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';
import { mount } from './shares-apart.ts';

const OUTPUT = 'result';
const WRITE_MS = 1000;

/** Submits a producer, its publisher and a reader that starts after `openMs`. The request is sent twice. */
function submit(scene: Scene, openMs: number, change: Partial<ModuleSpec> = {}): string {
  const [producer, publisher] = chain(5000, 2 * WRITE_MS) as [ModuleSpec, ModuleSpec];
  const files = { inputs: [{ variable: 'IN', module: 0, output: OUTPUT }], outputs: [] };
  const modules: ModuleSpec[] = [
    {
      ...producer,
      env: { [UNIQUE_FILES_VARIABLE]: '1' },
      files: { inputs: [], outputs: [{ name: OUTPUT, pattern: OUTPUT }] },
      ...change,
    },
    {
      ...publisher,
      requires: { ...publisher.requires, tools: { [shareTool('lab')]: '*' } },
      policy: { ...ordinaryModule, limits: [{ key: 'share:lab', max: 1 }] },
      files,
      publishes: { name: 'lab', path: '', others: [] },
    },
    ...modulesOf(1, { kind: 'ok', durationMs: openMs }, { name: 'open', timeoutMs: 0 }),
    ...modulesOf(1, { kind: 'ok', durationMs: 100 }, { name: 'reader', needs: [0, 2], files }),
  ];
  return scene.submit(modules, { key: scene.submit(modules) });
}

/** Mounts a share on all nodes, and returns the list of the contents that are written to it. */
function watchWrites({ cluster }: Scene, share: Map<string, SimBlob>): Cid[] {
  const written: Cid[] = [];
  const others = cluster.ledger.onStarted;
  cluster.ledger.onStarted = (execution, record) => {
    others?.(execution, record);
    const { process } = cluster.nodes.find(({ id }) => id === record.node)!.incarnation!;
    for (const [at, path] of execution.publication?.files.entries() ?? [])
      cluster.kernel.after(WRITE_MS, process, () => {
        if (record.end !== 'running') return;
        const { cid } = execution.inputs[0]!.files[at]!;
        share.set(path, { cid, bytes: new Uint8Array() });
        written.push(cid);
      });
  };
  for (const node of cluster.nodes) mount(node, share);
  return written;
}

export const publishApart: Scenario = {
  name: 'publish-apart',
  description:
    'only recorded results are published, despite hedges, merges and lost nodes or files',
  proof: { argument: 'If a rebuild does not reopen the publisher, the share keeps the old file.' },
  scenery: { ...TWO_NODES, slots: 4 },
  play(scene) {
    const share = new Map<string, SimBlob>();
    scene.newLeader();
    const written = watchWrites(scene, share);
    const runsOf = (key: string, module: string): number =>
      scene.executionsOf(key).filter(({ name }) => name === module).length;
    const demandPublished = (key: string, what: string, executionsMin: number): void => {
      const { cid } = scene.demandSuccess(key, 400_000).modules[0]!.outcome!.files![OUTPUT]!;
      const contents = written.splice(0).join();
      scene.demand('S18', runsOf(key, 'm0') >= executionsMin, `${what} repeated nothing`);
      scene.demand(
        'S18',
        contents === cid,
        `after ${what}, "${contents}" was published, not ${cid}`,
      );
    };

    const policy = { ...ordinaryModule, hedgeFactor: 2 };
    const action = { type: 'run', command: 'ok 20000' } as const;
    demandPublished(submit(scene, 100, { policy, action, durationMs: 500 }), 'a hedge', 2);

    // Both sides run the producer, and the run is still open when they merge.
    const [, second] = pairOf(scene);
    const split = submit(scene, 120_000);
    partition(scene, second);
    scene.run(40_000);
    merge(scene);
    demandPublished(split, 'a merge', 2);

    const interrupted = submit(scene, 100);
    scene.until('the publisher', () => runsOf(interrupted, 'm1') > 0, 60_000, 1);
    const { leader } = scene;
    scene.crash(leader, 'power');
    scene.boot(leader);
    scene.newLeader();
    mount(leader, share);
    demandPublished(interrupted, 'the loss of the leader', 1);

    // All copies of an artifact are lost after it was published.
    const rebuilt = submit(scene, 30_000);
    const isPublished = (): boolean => scene.runOf(rebuilt)?.modules[1]!.phase === 'succeeded';
    scene.until('the publication', isPublished, 60_000);
    const published = written.pop()!;
    for (const { blobs } of scene.cluster.nodes) blobs.lose(published);
    demandPublished(rebuilt, 'a rebuild', 2);
  },
};
