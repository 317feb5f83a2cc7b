/**
 * A user with many runs, a user with one, and a token with a slot limit compete for a cluster. The
 * limit (S170) and the even shares (S171) hold through resent submits, a leader change, a partition
 * and its merge. What the nodes really run is measured too (L35).
 *
 * @invariant L35 Users who wait at one priority use equal numbers of slots over time, up to their
 *   slot limits, also with claims ahead.
 */
import { TASK_EXPORT } from '../../../src/core/cell/spec/task-modules.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import type { Actor } from '../../../src/records/access.ts';
import { UserChecker } from '../../checkers/scheduling/users.ts';
import { modulesOf } from '../../workload/modules.ts';
import { commandOf } from '../../workload/behaviour.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { demandOneCell } from '../two-clusters.ts';

const anna = actor('anna');
const ben = actor('ben');
const carl: Actor = { ...actor('carl'), cap: { tokenId: 'carl-1', slots: 2 } };

export const usersShareSlots: Scenario = {
  name: 'users-share-slots',
  description:
    'users get even shares however many runs they have, and a token stays within its slot limit',
  proof: {
    mutants: ['slot-limit-per-run', 'shares-per-run', 'aging-ignores-users', 'queue-ignores-users'],
    invariants: ['S170', 'S171', 'L35'],
  },
  scenery: { nodes: 3, slots: 4, takeover: 'always' },
  play(scene) {
    scene.cluster.checkers.watch(new UserChecker((...what) => scene.cluster.report(...what)));
    shortModules(scene);
    longModules(scene);
  },
};

function actor(name: string): Actor {
  return { name, address: 'local', node: 'sim' };
}

function list(length: number, durationMs: number): ModuleSpec[] {
  const values = Array.from({ length }, (_, at) => at);
  const foreach = { source: { type: 'list', values }, failFast: true, parallelMax: 0 } as const;
  const behaviour = { kind: 'ok', durationMs } as const;
  const sourceName = commandOf(behaviour);
  const action = { type: 'bundle', bundle: 'code', export: TASK_EXPORT, sourceName } as const;
  return modulesOf(1, behaviour, { action, foreach, timeoutMs: 60_000 });
}

/** Submits runs of different tasks, which age separately, and resends each submit through another node. */
function submit(scene: Scene, by: Actor, runs: number, modules: ModuleSpec[]): string[] {
  return Array.from({ length: runs }, (_, at) => {
    const name = `drill-${at}`;
    const tasks = modules.map((module) => ({ ...module, name }));
    const spec = { name, params: {}, env: {}, bundles: { code: 'code' }, modules: tasks };
    const key = scene.submitRun(spec, { by });
    return scene.submitRun(spec, { by, key, node: scene.others(scene.leader)[0]! });
  });
}

/** Runs for `ms`, and checks how many slots the runs of each user have used on average. */
function demandSlots(scene: Scene, ms: number, ...users: [keys: string[], slots: number][]): void {
  const from = scene.cluster.kernel.now;
  scene.run(ms);
  const to = scene.cluster.kernel.now;
  for (const [keys, slots] of users) {
    let usedMs = 0;
    for (const { startedAt, endedAt, end } of keys.flatMap((key) => scene.executionsOf(key)))
      usedMs += Math.max(0, (end === 'running' ? to : endedAt) - Math.max(startedAt, from));
    const used = usedMs / ms;
    const message = `${keys.length} runs used ${used.toFixed(1)} slots instead of ${slots}`;
    scene.demand('L35', Math.abs(used - slots) <= 0.15 * slots, message);
  }
}

/** One user's items fill the queues of the nodes before the longer items of another arrive. */
function shortModules(scene: Scene): void {
  const first = submit(scene, anna, 1, list(160, 400));
  scene.run(1000);
  const second = submit(scene, ben, 1, list(30, 2000));
  scene.run(3000);
  demandSlots(scene, 5000, [first, 6], [second, 6]);
  for (const key of [...first, ...second]) scene.demandSuccess(key, 60_000);
}

/** Each of the first user's runs waits long enough to age. */
function longModules(scene: Scene): void {
  const many = submit(scene, anna, 24, list(4, 8000));
  const one = submit(scene, ben, 1, list(120, 7000));
  const capped = submit(scene, carl, 4, list(12, 6000));
  const demandShares = (ms: number): void => {
    scene.run(10_000);
    demandSlots(scene, ms, [many, 5], [one, 5], [capped, 2]);
  };
  demandShares(20_000);

  const { leader } = scene;
  scene.crash(leader, 'power');
  scene.newLeader();
  scene.boot(leader);
  scene.run(5000);
  demandShares(10_000);

  const away = scene.others(scene.leader)[0]!;
  scene.isolate(away);
  scene.run(5000);
  scene.demandCell(away);
  const apart = scene.submit(list(6, 6000), { by: carl, node: away });
  scene.run(8000);
  scene.healAll();
  demandOneCell(scene);
  scene.run(5000);
  capped.push(apart);
  demandShares(10_000);
}
