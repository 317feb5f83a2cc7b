/** A module fails with a report on both sides of a partition, and a later one asks for that report. */
import { ALL_STATUSES_MASK } from '../../../src/core/cell/spec/limits.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { modulesOf } from '../../workload/modules.ts';
import { UNIQUE_FILES_VARIABLE } from '../../workload/behaviour.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const OUTPUT = 'report';
const READER = 'm2';

/** Submits a run in which `m0` fails, and `m2` takes its report after a pause. */
function submit(scene: Scene, pauseMs: number): string {
  const failing = modulesOf(1, { kind: 'fail', durationMs: 5000 }, { name: 'm0' })[0]!;
  const [, pause, reader] = chain(0, pauseMs, 1000);
  const modules = [
    {
      ...failing,
      env: { ...failing.env, [UNIQUE_FILES_VARIABLE]: '1' },
      retry: { ...failing.retry, attempts: 1 },
      outputsOnFailure: true,
      files: { inputs: [], outputs: [{ name: OUTPUT, pattern: OUTPUT }] },
    },
    { ...pause!, needs: [], timeoutMs: 0 },
    {
      ...reader!,
      needs: [0, 1],
      condition: { text: 'always()', under: ALL_STATUSES_MASK, open: false },
      failedFiles: 'include' as const,
      files: { inputs: [{ variable: 'IN', module: 0, output: OUTPUT }], outputs: [] },
    },
  ];
  const spec = { name: 'drill', params: {}, env: {}, bundles: {}, modules };
  return scene.submitRun(spec, { key: scene.submitRun(spec) });
}

export const failedFilesApart: Scenario = {
  name: 'failed-files-apart',
  description: "a failed module's files reach their reader after a merge and the loss of a node",
  proof: { argument: 'Without `givesFiles`, nothing tracks the copies of a failure.' },
  scenery: TWO_NODES,
  play(scene) {
    const [, second] = pairOf(scene);
    const { ledger, nodes } = scene.cluster;
    const others = ledger.onStarted;
    let given: readonly Cid[] | undefined;
    ledger.onStarted = (execution, record) => {
      others?.(execution, record);
      if (execution.spec.name === READER)
        given = execution.inputs.flatMap(({ files }) => files.map(({ cid }) => cid));
    };
    const failureOf = (key: string) => scene.runOf(key)!.modules[0]!;
    const reportOf = (key: string): Cid => failureOf(key).outcome!.files![OUTPUT]!.cid;

    // Every copy is lost, so the reader runs without the report.
    const lost = submit(scene, 20_000);
    scene.until('the failure', () => scene.runOf(lost)?.modules[0]!.phase === 'failed', 60_000);
    scene.demand('S24', failureOf(lost).holders.length === 2, 'the failure has one copy');
    for (const { blobs } of nodes) blobs.lose(reportOf(lost));
    scene.until('the end', () => scene.runOf(lost)!.phase === 'failed', 400_000);
    scene.demand('S19', given?.length === 0, 'the reader did not run without the lost report');
    given = undefined;

    // Each side makes another report. The node that made the recorded one is lost after the merge.
    const split = submit(scene, 120_000);
    partition(scene, second);
    scene.run(40_000);
    merge(scene);
    const failures = scene.executionsOf(split).filter(({ name }) => name === 'm0');
    scene.demand('S18', failures.length === 2, 'the module did not run on both sides');
    scene.until('a second copy', () => failureOf(split).holders.length === 2, 30_000);
    const report = reportOf(split);
    scene.crash(nodes.find(({ id }) => id === failureOf(split).nodeId)!);
    scene.until('the reader', () => given !== undefined, 400_000);
    scene.demand('S19', String(given) === report, 'the reader did not get the recorded report');
  },
};
