/**
 * Drills for claims, fences, sessions, request keys and the supervisor. See
 * src/runtime/fencing/DESIGN.md and src/core/cell/README.md.
 */
import type { SimNode } from '../sim-node.ts';
import type { Drill } from './drill.ts';
import type { Stage } from '../runner/stage.ts';
import { modulesOf } from '../workload/modules.ts';

const SILENT = { cutNoticedMinMs: 60_000, cutNoticedMaxMs: 60_001 } as const;
/** A module that runs longer than any session timeout. */
const LONG = { kind: 'ok', durationMs: 20_000 } as const;
const CLAIM_MS = 500;
const EFFECTFUL = { effectful: true } as const;

/** Submits enough modules to occupy every node, and returns a busy follower. */
function everywhere(
  stage: Stage,
  behaviour: Parameters<typeof modulesOf>[1],
  change: Parameters<typeof modulesOf>[2] = {},
): SimNode {
  stage.submit(modulesOf(12, behaviour, change));
  const worker = stage.worker();
  stage.run(200);
  return worker;
}

/** A node that runs effectful modules is partitioned, and its connections stay open. */
const silentWorker: Drill = {
  scenery: { nodes: 5, network: SILENT },
  play(stage) {
    stage.isolate(everywhere(stage, LONG, EFFECTFUL));
    stage.run(12_000);
  },
};

/** A node's connection is detected as dead long before its session expires. */
const deadSocket: Drill = {
  scenery: { nodes: 5, network: { cutNoticedMinMs: 200, cutNoticedMaxMs: 400 } },
  play(stage) {
    stage.isolate(everywhere(stage, LONG, EFFECTFUL));
    stage.run(12_000);
  },
};

/**
 * Effectful modules are assigned to a partitioned node. The assignments arrive long after the
 * node's lease has expired.
 */
const lateAssign: Drill = {
  scenery: { nodes: 5, network: SILENT },
  play(stage) {
    const { leader } = stage;
    const worker = stage.others(leader)[0]!;
    stage.cut(leader, worker);
    stage.submit(modulesOf(15, LONG, EFFECTFUL));
    stage.run(7500);
    stage.heal(leader, worker);
    stage.run(3000);
  },
};

/**
 * An effectful module finishes on a partitioned node just before the node's lease expires. Its
 * result arrives after another node has restarted the module.
 */
const lateResult: Drill = {
  scenery: { nodes: 5, network: SILENT },
  play(stage) {
    const worker = everywhere(stage, { kind: 'ok', durationMs: 3000 }, EFFECTFUL);
    stage.isolate(worker);
    stage.run(6500);
    stage.heal(worker, ...stage.others(worker));
    stage.run(5000);
  },
};

/** Drops the leader's replies to a worker, so that the worker resends its results. */
function lostReplies(stage: Stage, behaviour: Parameters<typeof modulesOf>[1]): void {
  const slow = { attempts: 5, backoffMs: 5000, factor: 1, jitter: false, capMs: 5000 };
  const { leader } = stage;
  const worker = everywhere(stage, behaviour, { retry: slow });
  stage.cutOneWay(leader, worker);
  stage.run(3500);
  stage.healOneWay(leader.id, worker.id);
  stage.run(1000);
}

const lostReplyToSuccess: Drill = {
  scenery: { nodes: 5, network: SILENT },
  play: (stage) => lostReplies(stage, { kind: 'ok', durationMs: 500 }),
};
const lostReplyToFailure: Drill = {
  scenery: { nodes: 5, network: SILENT },
  play: (stage) => lostReplies(stage, { kind: 'fail', durationMs: 500 }),
};

/** A client resubmits to another node with the same request key. */
const submitTwice: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const modules = modulesOf(1, { kind: 'ok', durationMs: 10 });
    const key = stage.submit(modules);
    stage.run(500);
    stage.submit(modules, { key, node: stage.others(stage.leader)[0]! });
    stage.run(500);
  },
};

/**
 * A node restarts from its snapshot, and its state is compared with that of the nodes that stayed
 * up.
 */
const restored: Drill = {
  scenery: {
    nodes: 3,
    storage: {
      snapshotEntries: 20,
      snapshotLogBytesMax: 0,
      tailEntriesMax: 0,
      segmentBytes: 16_000,
    },
  },
  play(stage) {
    const workload = stage.busy();
    const node = stage.others(stage.leader)[0]!;
    stage.crash(node);
    stage.boot(node);
    workload.stop();
    stage.run(5000);
    stage.cluster.checkers.states.compareAll(stage.cluster.nodes);
  },
};

/** A module has two dependencies, one of which is slow. */
const twoNeeds: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const [fast] = modulesOf(1, { kind: 'ok', durationMs: 50 });
    const [slow] = modulesOf(1, { kind: 'ok', durationMs: 3000 });
    const [last] = modulesOf(1, { kind: 'ok', durationMs: 50 }, { needs: [0, 1] });
    stage.submit([
      { ...fast!, name: 'fast' },
      { ...slow!, name: 'slow' },
      { ...last!, name: 'last' },
    ]);
    stage.run(6000);
  },
};

/**
 * A module ends and a second one takes its slot. A third module must then be claimed immediately on
 * another node.
 */
const slotFreedOnce: Drill = {
  scenery: { nodes: 3, slots: 1 },
  play(stage) {
    const { leader, cluster } = stage;
    stage.submit(modulesOf(1, { kind: 'ok', durationMs: 50 }));
    stage.run(1000);
    stage.submit(modulesOf(1, LONG));
    stage.run(500);
    cluster.checkers.timing.demandClaim(leader, CLAIM_MS, 'two of three nodes are idle');
    stage.submit(modulesOf(1, LONG));
    stage.run(CLAIM_MS + 1);
    cluster.checkers.timing.overdue();
  },
};

/** A node's process is killed while its modules run, and restarts shortly afterwards. */
const killedWorker: Drill = {
  scenery: { nodes: 5 },
  play(stage) {
    const worker = everywhere(stage, LONG, EFFECTFUL);
    stage.crash(worker);
    stage.run(300);
    stage.boot(worker);
    stage.run(5000);
  },
};

/** A node dies permanently while it holds claims. */
const deadWorker: Drill = {
  scenery: { nodes: 5 },
  play(stage) {
    const workload = stage.idle();
    const worker = everywhere(stage, { kind: 'ok', durationMs: 3000 });
    stage.crash(worker, 'power');
    stage.demandProgress(new Map([[worker, 'dead']]), workload);
  },
};

export const workDrills = {
  silentWorker,
  deadSocket,
  lateAssign,
  lateResult,
  lostReplyToSuccess,
  lostReplyToFailure,
  submitTwice,
  restored,
  twoNeeds,
  slotFreedOnce,
  killedWorker,
  deadWorker,
};
