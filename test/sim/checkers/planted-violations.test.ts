/**
 * Tests the checks that need a whole cluster and have no mutant. Each script must pass as it is, and
 * fail once it plants the effect that a bug would have.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { hasUnstorableOutput, SEED_OUTPUT, withAwkwardData } from '../../../sim/awkward/runs.ts';
import { RepositoryChecker } from '../../../sim/checkers/automation/repositories.ts';
import { TriggerChecker } from '../../../sim/checkers/automation/triggers.ts';
import type { Applied } from '../../../sim/checkers/checker.ts';
import { Logs } from '../../../sim/checkers/consensus/logs.ts';
import { ValueChecker } from '../../../sim/checkers/values.ts';
import { WriteChecker } from '../../../sim/checkers/writes.ts';
import {
  ScriptedWorker,
  SILENCE_MS,
  workerModules,
} from '../../../sim/http-workers/scripted-worker.ts';
import { every } from '../../../sim/ports/schedule.ts';
import { SimForge, type Push } from '../../../sim/repositories/forge.ts';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { chain, send } from '../../../sim/scenarios/apart.ts';
import { Backfills, days } from '../../../sim/scenarios/automation/backfills.ts';
import { longApproval } from '../../../sim/scenarios/automation/long-approval.ts';
import { secretLimitsApart } from '../../../sim/scenarios/automation/secret-limits-apart.ts';
import {
  complete,
  demandHistory,
  demandPurged,
  expire,
} from '../../../sim/scenarios/history/script.ts';
import { filesApart } from '../../../sim/scenarios/merged-runs/shares/files-apart.ts';
import { playScenario } from '../../../sim/scenarios/play.ts';
import type { Scene } from '../../../sim/scenarios/scene.ts';
import { scheduledRun, TriggerClient } from '../../../sim/workload/triggering.ts';
import { deliver } from '../../../sim/workload/unattended/deliveries.ts';
import { fire, runOf } from '../../../sim/workload/unattended/jobs.ts';
import { Unattended } from '../../../sim/workload/unattended/unattended.ts';
import { progressOf } from '../../../src/features/triggers/core/occasions/progress.ts';
import { encodeStoredRun } from '../../../src/core/cell/occasions/stored-run.ts';
import { succeeded } from '../../core/cell/support/cells.ts';
import { CELL, entry } from './fakes.ts';
import { jobsFailover } from '../../../sim/scenarios/scheduling/jobs-failover.ts';

const ONE_NODE: StageSetup = { nodes: 1 };

/** @param expected Matches the violation, as `ID: message`. */
function assertDetects(
  expected: RegExp,
  scenery: StageSetup,
  script: (scene: Scene, isPlanted: boolean) => void,
): void {
  const violationOf = (isPlanted: boolean): string => {
    const play = (scene: Scene): void => script(scene, isPlanted);
    const scenario = { name: 'planted', description: '', proof: { argument: '' }, scenery, play };
    const { violation } = playScenario(scenario, { seed: '1', mutants: new Set() });
    return violation === undefined ? 'none' : `${violation.invariant}: ${violation.message}`;
  };
  assert.equal(violationOf(false), 'none');
  assert.match(violationOf(true), expected);
}

test('S46: reports a resent write that has an effect or gets another reply', () => {
  const play = (scene: Scene, change: Partial<Applied>): void => {
    const { checkers } = scene.cluster;
    const checker = new WriteChecker(scene.cluster.report.bind(scene.cluster));
    const key = scene.submit(chain(50_000));
    scene.run(200);
    checkers.watch({
      applied(applied) {
        if (applied.command?.type !== 'cancel') return;
        checker.applied(applied);
        checker.applied({ ...applied, events: [], ...change });
      },
    });
    send(scene, scene.leader, { type: 'cancel', run: scene.runOf(key)!.number, reason: '' });
    scene.run(200);
  };
  assertDetects(/^S46: .* caused 1 events/, ONE_NODE, (scene, isPlanted) =>
    play(scene, isPlanted ? { events: [{ type: 'runAdopted', run: 1 }] } : {}),
  );
  assertDetects(/^S46: .* caused 0 events/, ONE_NODE, (scene, isPlanted) =>
    play(scene, isPlanted ? { reply: { type: 'results', verdicts: [] } } : {}),
  );
});

test('S215: reports an output that is recorded with another value', () => {
  assertDetects(/^S215: n1 recorded .* but the module reported/, ONE_NODE, (scene, isPlanted) => {
    const { cluster } = scene;
    const random = cluster.random.fork('awkward');
    const draws = Array.from({ length: 10 }, () => withAwkwardData(random, scheduledRun(10)));
    const spec = draws.find(({ modules }) => !modules.some(hasUnstorableOutput))!;
    const checker = new ValueChecker(cluster.report.bind(cluster));
    checker.expect(spec);
    const key = scene.submit(spec.modules);
    cluster.checkers.watch({
      applied(applied) {
        const values: Record<string, unknown> = scene.runOf(key)?.modules[0]!.outcome?.values ?? {};
        for (const name in values)
          if (isPlanted && name !== SEED_OUTPUT && name !== 'sum') values[name] = 'other';
        checker.applied(applied);
      },
    });
    scene.demandSuccess(key, 5000);
  });
});

test('S81: reports more runs than there are files [full]', () => {
  assertDetects(/^S81: 42 files have these runs/, filesApart.scenery, (scene, isPlanted) => {
    if (isPlanted) scene.submit(chain(10));
    filesApart.play(scene);
  });
});

test('S94: reports a result that one cell refuses and then records, even if its worker has renewed its registration', () => {
  assertDetects(/^S94: .* refused as stale, and then recorded/, ONE_NODE, (scene, isPlanted) => {
    const { leader } = scene;
    const worker = new ScriptedWorker(scene, leader, { id: 'worker' });
    scene.submit(workerModules(1));
    const result = worker.client.finish(worker.claim(leader), true);
    const refusing = isPlanted ? scene.replica(leader).cell : CELL;
    scene.cluster.checkers.httpWorkers.sending(result, () => refusing)('CLAIM_STALE');
    const renewed = new ScriptedWorker(scene, leader, { id: 'worker', slots: 2 });
    renewed.client.send(leader, result, () => undefined);
    scene.run(1000);
  });
});

test('S94: reports a result that is recorded after a newer claim', () => {
  assertDetects(/^S94: .* was recorded after the claim/, ONE_NODE, (scene, isPlanted) => {
    const { leader } = scene;
    const silent = new ScriptedWorker(scene, leader, { id: 'silent' });
    const other = new ScriptedWorker(scene, leader, { id: 'other' });
    const key = scene.submit(workerModules(1));
    const lost = silent.claim(leader);
    scene.run(SILENCE_MS + 1000);
    const latest = other.claim(leader);
    const { claim, ticket } = isPlanted
      ? silent.client.finish(lost, true)
      : other.client.finish(latest, true);
    const place = { run: scene.runOf(key)!.number, module: 0, generation: 1, inputsHash: '' };
    const item = {
      ...place,
      fence: claim.execution.fence,
      outcome: { ...succeeded(), tail: ticket },
    };
    const { cell, nextIndex } = scene.replica(leader);
    scene.cluster.checkers.httpWorkers.applied({
      node: leader,
      cell,
      entry: entry(nextIndex, 1),
      command: { type: 'results', now: 0, jitter: 0, items: [item] },
      reply: { type: 'results', verdicts: ['accepted'] },
      events: [],
      first: true,
    });
  });
});

test('S125: reports a run for a delivery that nobody sent, and a second run for one delivery', () => {
  const mix = {
    schedules: [],
    webhook: { overlap: 'allow', runsMax: 100 },
    files: { overlap: 'allow' },
  } as const;
  const play = (scene: Scene, change: (workload: Unattended) => void): void => {
    const { cluster, leader } = scene;
    const workload = new Unattended(cluster, mix, cluster.random.fork('unattended'));
    deliver(cluster, leader, workload.webhook, { branch: 'main', job: 'quick' });
    change(workload);
    scene.run(2000);
  };
  assertDetects(/^S125: .* was never due/, ONE_NODE, (scene, isPlanted) =>
    play(scene, ({ webhook }) => {
      if (isPlanted) webhook.occasions.pop();
    }),
  );
  assertDetects(/^S125: 1 started both run/, ONE_NODE, (scene, isPlanted) =>
    play(scene, ({ webhook }) => {
      const first = webhook.occasions[0]!;
      scene.until('the first run to start', () => first.execution !== undefined);
      // Under another ID, the cluster does not recognise the delivery that is sent again.
      const again = {
        occasion: isPlanted ? 'another' : first.id,
        spec: encodeStoredRun(runOf(webhook.name, 'quick', first.id)),
      };
      scene.call(scene.leader, () =>
        fire(scene.cluster, scene.leader, webhook, first, again, () => undefined),
      );
    }),
  );
});

test('S137: reports a run that is missing from the history', () => {
  assertDetects(/^S137: n1 lists kept instead of kept,lost/, ONE_NODE, (scene, isPlanted) => {
    for (const mark of ['kept', 'lost']) complete(scene, mark);
    if (isPlanted)
      send(scene, scene.leader, { type: 'removeRun', run: scene.runOf('lost')!.number });
    demandHistory(scene, scene.leader, ['kept', 'lost']);
  });
});

test('S138: reports a summary that stays in a segment [full]', () => {
  assertDetects(/^S138: /, ONE_NODE, (scene, isPlanted) => {
    for (const mark of ['secret', 'newer']) complete(scene, mark);
    expire(scene, 'secret');
    const { keys, submittedAt } = demandHistory(scene, scene.leader, ['secret', 'newer']).get(
      'secret',
    )!;
    if (!isPlanted) send(scene, scene.leader, { type: 'forgetSummary', keys, submittedAt });
    demandPurged(scene, 'secret');
  });
});

test('S140: reports a time of a backfill without a run, and one effect too many', () => {
  const play = (scene: Scene, times: readonly number[], hasExtraEffect: boolean): void => {
    const backfills = new Backfills(scene, scene.leader, 10);
    backfills.start(scene.leader, 'first', times);
    backfills.finish('first');
    if (hasExtraEffect) scene.demandSuccess(scene.submitRun(scheduledRun(10)), 5000);
    backfills.demandOnce(days(0, 3));
  };
  assertDetects(/^S140: time \d+ has 0 runs/, ONE_NODE, (scene, isPlanted) =>
    play(scene, days(0, isPlanted ? 2 : 3), false),
  );
  assertDetects(/^S140: 3 times have had 4 effects/, ONE_NODE, (scene, isPlanted) =>
    play(scene, days(0, 3), isPlanted),
  );
});

test('S166: reports a trigger that loses its secret during a partition [full]', () => {
  assertDetects(
    /^S166: a trigger lost its secret/,
    secretLimitsApart.scenery,
    (scene, isPlanted) => {
      const { process, runtime } = scene.leader.incarnation!;
      const reassign = (): void => {
        runtime.write(
          { type: 'limitSecret', key: 'A', row: '', value: '', triggers: ['report'] },
          () => undefined,
        );
      };
      scene.cluster.checkers.watch({
        applied({ command, first }) {
          // The scenario limits secret C while the nodes are partitioned.
          if (isPlanted && first && command?.type === 'limitSecret' && command.key === 'C')
            process.setTimer(1, reassign);
        },
      });
      secretLimitsApart.play(scene);
    },
  );
});

test('L6: reports a replica that stays behind [full]', () => {
  assertDetects(/^L6: the replicas have applied different/, { nodes: 3 }, (scene, isPlanted) => {
    const [, follower] = scene.three();
    const replica = scene.replica(follower);
    const { appliedIndex, cell, self, raft, state } = replica;
    // Only the checkers see this view. The node itself keeps its real replica.
    const behind = { appliedIndex, cell, self, raft, state, mayPlan: () => replica.mayPlan() };
    if (isPlanted) Object.defineProperty(follower, 'replica', { value: behind });
    scene.demandProgress(new Map());
  });
});

test('L20: reports a scheduled time that the history does not account for', () => {
  assertDetects(/^L20: .* neither fired nor has a reason/, ONE_NODE, (scene, isPlanted) => {
    const { cluster, leader } = scene;
    const report = cluster.report.bind(cluster);
    const now = (): number => cluster.kernel.now;
    const checker = new TriggerChecker(
      report,
      new Logs(report),
      now,
      cluster.checkers.confirmations,
    );
    // This checker sees no time fire. Otherwise it would report the missing entry as S64.
    cluster.checkers.watch({
      applied(applied) {
        if (applied.command?.type === 'trigger') checker.applied(applied);
      },
    });
    new TriggerClient().put(leader, 'steady', { schedule: [every(4000)] }, scheduledRun(10));
    const { state } = scene.replica(leader);
    const history = (): readonly unknown[] =>
      progressOf(state, state.tables.triggers.rows.get('steady')?.[0]?.id ?? '').history;
    scene.until('three times to fire', () => history().length === 3, 30_000, 100);
    if (isPlanted) (history() as unknown[]).splice(1, 1);
    checker.finish(state);
  });
});

test('L26: reports an approval that can no longer be answered [full]', () => {
  assertDetects(/^L26: the approval is cancelled/, longApproval.scenery, (scene, isPlanted) => {
    const { process, runtime } = scene.leader.incarnation!;
    const cancel = (): void => {
      const [run] = scene.replica(scene.leader).state.runs.keys();
      runtime.write({ type: 'cancel', run: run!, reason: 'planted' }, () => undefined);
    };
    if (isPlanted) process.setTimer(2000, cancel);
    longApproval.play(scene);
  });
});

test('S240: reports a job that misses its due time [full]', () => {
  assertDetects(/^S240: .* ms late/, jobsFailover.scenery, (scene, isPlanted) => {
    const bootAll = scene.bootAll.bind(scene);
    scene.bootAll = () => {
      if (isPlanted) scene.run(35_000);
      bootAll();
    };
    jobsFailover.play(scene);
  });
});

test('L40: reports a delivered commit without a run, unless a newer commit of its fork replaced it', () => {
  const play = (scene: Scene, isFork: boolean, isHead: boolean): void => {
    const { cluster, leader } = scene;
    const forge = new SimForge(cluster);
    const checker = new RepositoryChecker(cluster.report.bind(cluster), cluster.ledger, forge);
    const push = (): Push => {
      const commit = forge.graph.add({});
      const pullRequest = { number: 1, head: 'fix', base: 'main', isFork };
      return forge.push({ ref: 'refs/pull/1/head', commit, pullRequest });
    };
    push().delivery = 'acknowledged';
    if (!isHead) push();
    checker.demandBuilds(scene.replica(leader).state, false);
    assert.equal(cluster.exemptions['L40/superseded-fork'], isFork && !isHead ? 1 : undefined);
  };
  const expected = /^L40: .*@c0 has neither a run nor a reason/;
  assertDetects(expected, ONE_NODE, (scene, isPlanted) => play(scene, !isPlanted, false));
  assertDetects(expected, ONE_NODE, (scene, isPlanted) => play(scene, true, isPlanted));
});
