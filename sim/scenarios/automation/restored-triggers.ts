/**
 * A copy of the leader's state is restored an hour later. Its trigger then gets a time and a file
 * from before the restore, and from after it.
 *
 * @invariant S120 After a restore, an effectful run for an earlier time or file is held and has no
 *   clean-up after a cancel, and one for a later time or file can start.
 */
import { apply } from '../../../src/core/cell/cell.ts';
import { holdEffects } from '../../../src/core/cell/lost-history.ts';
import { fromSections, toSections } from '../../../src/core/cell/snapshot/snapshot.ts';
import { runProblem } from '../../../src/core/cell/state/scheduling/admission.ts';
import { compileCondition } from '../../../src/pipeline/expressions/condition.ts';
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import type { Scenario } from '../scenario.ts';

const NAME = 'pay';
const HOUR_MS = 3_600_000;
const FILES = { path: '/in', glob: ['*'], settledMs: 1000, pollMs: 1000, param: 'file', node: '' };

export const restoredTriggers: Scenario = {
  name: 'restored-triggers',
  description:
    'a restored trigger holds its runs for earlier times and files, and starts later ones',
  proof: {
    mutants: [
      'trigger-hold-ignored',
      'later-occasion-held',
      'restored-run-blocks-trigger',
      'restored-run-cleans-up',
    ],
    invariants: ['S120'],
  },
  scenery: { nodes: 1 },
  play(scene) {
    const leader = scene.newLeader();
    const on = { overlap: 'skip', files: { ...FILES, labels: ['share'] } } as const;
    const concurrency = { group: NAME, cancelInProgress: false, queue: 'single' } as const;
    const spec = scheduledRun(10);
    const condition = compileCondition('always()', {});
    const modules = spec.modules.with(1, { ...spec.modules[1]!, condition });
    new TriggerClient().put(leader, NAME, on, { ...spec, modules, concurrency });
    scene.run(1000);
    const original = scene.replica(leader);
    const restoredAt = Math.ceil(original.wall) + HOUR_MS;
    for (const kind of ['schedule', 'files'] as const) {
      const { header, runs } = toSections(original.state);
      const state = fromSections(
        header,
        runs.map((run) => run.encode()),
        original.state.hooks,
      );
      holdEffects(state, 'restore', restoredAt);
      const { id: row, versions } = state.tables.triggers.rows.get(NAME)![0]!;
      const fire = {
        type: 'fire',
        name: NAME,
        row,
        version: versions[0].id,
        kind,
        spec: '',
      } as const;
      const wall = restoredAt + 2000;
      for (const time of [restoredAt - 1000, restoredAt + 1000]) {
        const occasion = { occasion: String(time), fileTimes: { modified: time, changed: time } };
        apply(state, state.appliedIndex + 1, { ...fire, ...occasion, now: wall, wall });
      }
      const [earlier, later] = state.runs.values();
      scene.demand('S120', earlier?.phase === 'paused', `the earlier ${kind} run is not held`);
      const mayStart = later !== undefined && runProblem(state, later) === '';
      scene.demand('S120', mayStart, `the later ${kind} run cannot start`);
      // The second cancel ends the later run's clean-up, so only the hold keeps the earlier one back.
      for (const { number: run } of [later!, later!, earlier!])
        apply(state, state.appliedIndex + 1, { type: 'cancel', now: wall, run, reason: '' });
      const { phase } = state.runs.get(earlier!.number)!;
      scene.demand('S120', phase === 'cancelled', `the earlier ${kind} run repeats its clean-up`);
    }
  },
};
