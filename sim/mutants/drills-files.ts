/**
 * Drills for files: replication before a result is recorded, and rebuilding when all copies are
 * lost.
 */
import type { ModuleRecord } from '../../src/core/cell/state/state.ts';
import type { ModuleFiles } from '../../src/core/cell/spec/types.ts';
import { VARIES_VARIABLE } from '../workload/behaviour.ts';
import { uploadRunFiles, bundledRun } from '../workload/bundles.ts';
import { modulesOf } from '../workload/modules.ts';
import type { Drill } from './drill.ts';

const SHORT = { kind: 'ok', durationMs: 50 } as const;
const leaves = (...outputs: string[]): { files: ModuleFiles } => ({
  files: { inputs: [], outputs: outputs.map((name) => ({ name, pattern: name })) },
});

/**
 * A worker reaches only the leader, whose disk is full, so only the unreachable third node could
 * store a copy.
 */
const outOfReach: Drill = {
  scenery: { nodes: 3, network: { cutNoticedMinMs: 200, cutNoticedMaxMs: 400 } },
  play(stage) {
    const { leader } = stage;
    const [one, other] = stage.others(leader);
    leader.blobs.bytesMax = 0;
    stage.cut(one!, other!);
    stage.run(3000);
    stage.submit(modulesOf(8, SHORT, leaves('o')));
    stage.run(4000);
    stage.heal(one!, other!);
    stage.run(4000);
  },
};

/** All copies of a file are lost before the module that consumes it starts. */
const lostFile: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const [source, slow, taker] = modulesOf(3, SHORT);
    const files: ModuleFiles = {
      inputs: [{ variable: 'IN', module: 0, output: 'o' }],
      outputs: [],
    };
    stage.submit([
      { ...source!, ...leaves('o') },
      { ...slow!, action: { type: 'run', command: 'ok 3000' } },
      { ...taker!, needs: [0, 1], files },
    ]);
    stage.until(
      'a copy on a second node',
      () => stage.cluster.nodes.filter(({ blobs }) => blobs.whole.size > 0).length > 1,
    );
    for (const { blobs } of stage.cluster.nodes)
      for (const cid of blobs.whole.keys()) blobs.lose(cid);
    stage.until(
      'the file to be rebuilt',
      () => stage.cluster.checkers.copies.invalidated > 0,
      60_000,
    );
    stage.run(6000);
  },
};

/** A cached module is submitted twice. In between, all nodes evict its outputs. */
const forgottenResult: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const [module] = modulesOf(1, SHORT, { ...leaves('o'), cache: true });
    stage.submit([module!]);
    stage.run(3000);
    for (const { blobs, incarnation, runtime } of stage.cluster.nodes) {
      for (const cid of blobs.whole.keys())
        incarnation?.process.run(() => runtime?.blobs.remove(cid, () => undefined));
    }
    stage.run(1000);
    stage.submit([module!]);
    stage.run(15_000);
  },
};

/**
 * A run's functions are stored as a blob that only the leader has at first. The other nodes must
 * fetch it to run them.
 */
const codeElsewhere: Drill = {
  scenery: { nodes: 4 },
  play(stage) {
    const { leader } = stage;
    const spec = bundledRun('functions', modulesOf(12, SHORT));
    uploadRunFiles(leader, spec);
    stage.submitRun(spec);
    stage.until(
      'the run to succeed',
      () =>
        [...(stage.leader.replica?.state.runs.values() ?? [])].some(
          ({ phase }) => phase === 'succeeded',
        ),
      30_000,
    );
    stage.run(2000);
  },
};

/** A file outlives its retention period before the module that consumes it starts. */
const oldAndNeeded: Drill = {
  scenery: { nodes: 3, blobRetentionMs: 1000, storage: { blobSweepMs: 500, blobRecentMs: 1000 } },
  play(stage) {
    const [source, slow, taker] = modulesOf(3, SHORT);
    const files: ModuleFiles = {
      inputs: [{ variable: 'IN', module: 0, output: 'o' }],
      outputs: [],
    };
    stage.submit([
      { ...source!, ...leaves('o') },
      { ...slow!, action: { type: 'run', command: 'ok 5000' } },
      { ...taker!, needs: [0, 1], files },
    ]);
    stage.run(8000);
  },
};

/**
 * The node that runs a checkpointed module fails, and the module's input file is lost too. The
 * rebuilt input has different content.
 */
const madeAgain: Drill = {
  scenery: { nodes: 4 },
  play(stage) {
    const { cluster } = stage;
    const [source, taker] = modulesOf(2, SHORT);
    const files: ModuleFiles = {
      inputs: [{ variable: 'IN', module: 0, output: 'o' }],
      outputs: [],
    };
    stage.submit([
      { ...source!, ...leaves('o'), env: { [VARIES_VARIABLE]: '1' } },
      {
        ...taker!,
        needs: [0],
        files,
        action: { type: 'run', command: 'ok 8000' },
        checkpoint: { folder: 'state', everyMs: 1000 },
      },
    ]);
    const module = (): ModuleRecord | undefined =>
      [...(stage.leader.replica?.state.runs.values() ?? [])][0]?.modules[1];
    stage.until('a checkpoint', () => (module()?.checkpoint ?? null) !== null);
    // Wait until the checkpoint is replicated.
    stage.run(500);
    const input = Object.values(module()!.run.modules[0]!.outcome!.files!)[0]!.cid;
    for (const { blobs } of cluster.nodes) blobs.lose(input);
    stage.crash(
      cluster.nodes.find(({ id }) => id === module()!.nodeId)!,
      'power',
    );
    stage.until('the file to be rebuilt', () => cluster.checkers.copies.invalidated > 0, 60_000);
    stage.until('the module to succeed', () => module()?.phase === 'succeeded', 60_000);
  },
};

export const fileDrills = {
  outOfReach,
  lostFile,
  forgottenResult,
  codeElsewhere,
  oldAndNeeded,
  madeAgain,
};
