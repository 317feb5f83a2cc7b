/**
 * Drills for conditions: skipped modules, cleanup after a cancel, and cleanup across a leader
 * failure.
 */
import { FAILURE } from '../../src/core/cell/state/conditions.ts';
import { ALL_STATUSES_MASK } from '../../src/core/cell/spec/limits.ts';
import type { ModuleSpec } from '../../src/core/cell/spec/types.ts';
import type { SimNode } from '../sim-node.ts';
import { modulesOf } from '../workload/modules.ts';
import type { Drill } from './drill.ts';

const SCENERY = { nodes: 3, slots: 2 } as const;

function after(condition: ModuleSpec['condition'], durationMs = 100): ModuleSpec {
  const [module] = modulesOf(1, { kind: 'ok', durationMs });
  return {
    ...module!,
    name: 'after',
    needs: [0],
    ...(condition === undefined ? {} : { condition }),
  };
}

/** A module with `if: failure()` depends on a module that succeeds. */
const passedOver: Drill = {
  scenery: SCENERY,
  play(stage) {
    stage.submit([
      ...modulesOf(1, { kind: 'ok', durationMs: 100 }),
      after({ text: 'failure()', under: FAILURE, open: false }),
    ]);
    stage.run(4000);
  },
};

const cancelledRun: Drill = {
  scenery: SCENERY,
  play(stage) {
    stage.submit([
      ...modulesOf(1, { kind: 'ok', durationMs: 5000 }),
      after({ text: 'always()', under: ALL_STATUSES_MASK, open: false }),
    ]);
    stage.run(1000);
    const { leader } = stage;
    const run = Math.min(...stage.replica(leader).state.runs.keys());
    leader.incarnation?.process.run(() =>
      leader.runtime?.write(
        { type: 'cancel', run, reason: 'not needed any more' },
        () => undefined,
      ),
    );
    stage.run(4000);
  },
};

/**
 * A module's failure is stored on a quorum, and then the leader is partitioned off. The leader's
 * decision whether to run the cleanup module is lost.
 */
const leaderDiesBeforeCleanUp: Drill = {
  scenery: SCENERY,
  play(stage) {
    const retry = { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 };
    stage.submit([
      ...modulesOf(1, { kind: 'fail', durationMs: 500 }, { retry }),
      after({
        text: "needs.m0.result != 'success' && always()",
        under: ALL_STATUSES_MASK,
        open: true,
      }),
    ]);
    const { leader } = stage;
    const others = stage.cluster.nodes.filter((node) => node !== leader);
    const lastOf = (node: SimNode): number => stage.replica(node).raft.lastIndex;
    const phase = (): string | undefined =>
      [...stage.replica(leader).state.runs.values()][0]?.modules[0]?.phase;
    stage.until('the module to be claimed', () => phase() === 'claimed');
    const claimedAt = lastOf(leader);
    const isStored = (): boolean =>
      lastOf(leader) > claimedAt && others.every((node) => lastOf(node) === lastOf(leader));
    stage.until(
      "the module's result to be replicated",
      () => phase() === 'claimed' && isStored(),
      10_000,
      0.01,
    );
    stage.cutOneWay(leader, ...others);
    stage.until("the module's failure to be recorded", () => phase() === 'failed');
    stage.crash(leader, 'power');
    stage.demandProgress(new Map([[leader, 'dead']]));
  },
};

export const conditionDrills = { passedOver, cancelledRun, leaderDiesBeforeCleanUp };
