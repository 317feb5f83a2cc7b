/** The faults that only `--parting` seeds have: each one happens, and has its effect. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { NO_FAULTS } from '../../../sim/faults/faults.ts';
import type { PartingExtras } from '../../../sim/faults/split-brain.ts';
import { parseArguments } from '../../../sim/runner/arguments.ts';
import { drawOptions, type SimOptions } from '../../../sim/runner/options.ts';
import { Simulation } from '../../../sim/runner/run.ts';
import { replayCommand } from '../../../sim/runner/seed-run.ts';
import { PIPELINE_MIX } from '../../../sim/workload/pipelines.ts';
import type { CellEvent } from '../../../src/core/cell/spec/types.ts';

const NO_EXTRAS: PartingExtras = {
  laptop: 2,
  isRoaming: false,
  nightMs: 0,
  dayMs: 3000,
  localFailureRate: 0,
  deleteEveryMs: 0,
  expireEveryMs: 0,
  restoreEveryMs: 0,
  wipeEveryMs: 0,
  departureAfterMs: 0,
  clients: { minorityRate: 0, hangUpRate: 0 },
};

/** Runs a whole seed with only these faults, and with modules that succeed by themselves. */
function under(given: Partial<PartingExtras>, seconds = 12, nodes = 3) {
  const args = { seed: 'extras', nodes, minutes: seconds / 60, parting: true, basic: true };
  const extras = { ...NO_EXTRAS, ...given };
  const simulation = new Simulation(args, {
    ...drawOptions(args),
    faults: { ...NO_FAULTS, downMeanMs: 1000 },
    parting: {
      takeover: 'two',
      strangers: 0,
      longCutEveryMs: 0,
      offEveryMs: 0,
      vouchEveryMs: 0,
      recoverEveryMs: 0,
      breakRate: 0,
      extras,
    },
    workload: {
      submitEveryMs: 1500,
      cancelRate: 0,
      answerTimeoutMs: 1000,
      runsMax: 100,
      partitioned: extras.clients,
      pipelines: {
        ...PIPELINE_MIX,
        modulesMax: 2,
        cpuMax: 1,
        durationMeanMs: 50,
        failRate: 0,
        flakyRate: 0,
        conditionRate: 0,
        foreachRate: 0,
      },
    },
  });
  const { cluster } = simulation;
  const events: CellEvent[] = [];
  const failedOn = new Set<string>();
  cluster.checkers.watch({
    applied({ node, first, events: applied }) {
      if (!first) return;
      events.push(...applied);
      for (const event of applied)
        if (event.type === 'module')
          for (const { code, nodeId } of node.replica!.state.runs.get(event.run)?.modules[
            event.module
          ]?.past ?? [])
            if (code === 'MODULE_EXIT') failedOn.add(nodeId);
    },
  });
  simulation.run();
  assert.equal(cluster.violation, undefined, cluster.violation?.message);
  return { cluster, events, failedOn, counts: simulation.result(0).figures.faults };
}

test('partition simulations include both deleted and expired runs [full]', () => {
  const { events } = under({ deleteEveryMs: 2000, expireEveryMs: 4000 });
  const asked = events.flatMap((event) => (event.type === 'runRetired' ? event.asked : []));
  assert.deepEqual(new Set(asked), new Set([true, false]));
});

test('partition simulations include modules that fail on only one node [full]', () => {
  assert.deepEqual([...under({ laptop: 0, localFailureRate: 1 }).failedOn], ['node-1']);
});

test('simulates a laptop that disconnects every night while clients are using it [full]', () => {
  const { counts } = under({ nightMs: 25_000, clients: { minorityRate: 1, hangUpRate: 1 } }, 60);
  assert.ok(counts['nights']! >= 2);
  for (const kind of ['hangUps', 'parted', 'merges']) assert.ok(counts[kind]! > 0, kind);
});

for (const nodes of [2, 3]) {
  test(`the simulator's final checks pass after one of ${nodes} nodes leaves permanently [full]`, () => {
    const { cluster } = under({ departureAfterMs: 3000 }, 12, nodes);
    const down = cluster.nodes.filter(({ state }) => state === 'down');
    assert.deepEqual(
      down.map(({ boot, isGone }) => [boot, isGone]),
      [[1, true]],
    );
  });

  test(`a wiped node rejoins a cluster of ${nodes} nodes as a new member [full]`, () => {
    const { cluster } = under({ wipeEveryMs: 5000 }, 12, nodes);
    assert.ok(cluster.up().some(({ lostMembers }) => lostMembers.size > 0));
  });
}

test('partition simulations include disk wipes, upgrades, late joins and roaming nodes, except in basic mode', () => {
  const has: Readonly<Record<string, (options: SimOptions) => boolean>> = {
    wipes: ({ parting }) => (parting?.extras?.wipeEveryMs ?? 0) > 0,
    upgrades: ({ faults }) => faults.upgradeEveryMs > 0,
    joins: ({ faults }) => faults.lateNodes > 0,
    roaming: ({ parting }) => parting?.extras?.isRoaming === true,
  };
  for (const parting of [true, 'basic'] as const) {
    const drawn = Array.from({ length: 100 }, (_, at) =>
      drawOptions({ seed: String(at), nodes: 3, minutes: 1, parting }),
    ).filter((options) => options.parting?.takeover === 'two');
    for (const [kind, isOn] of Object.entries(has))
      assert.equal(drawn.some(isOn), parting === true, kind);
  }
});

test("a simulation's replay command includes the --parting value", () => {
  for (const option of ['--parting', '--parting=basic'])
    assert.ok(replayCommand(parseArguments([option]), '1').endsWith(option));
  assert.throws(() => parseArguments(['--parting=all']), /expected --parting, --parting=basic or/);
});
