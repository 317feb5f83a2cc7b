/** Drills for scheduling policies: limits, pauses, max-parallel and barriers. */
import type { RunPolicy } from '../../src/core/cell/spec/types.ts';
import type { RunNumber } from '../../src/core/lib/ids.ts';
import type { SimNode } from '../sim-node.ts';
import type { Stage } from '../runner/stage.ts';
import { modulesOf } from '../workload/modules.ts';
import type { Drill } from './drill.ts';

const SCENERY = { nodes: 3, slots: 2 } as const;
const SECOND = { kind: 'ok', durationMs: 1000 } as const;
/** A module that uses its whole grace period when it is stopped. */
const STUBBORN = { kind: 'late', durationMs: 20_000 } as const;
const MUTEX = { policy: { priority: 0, limits: [{ key: 'printer', max: 1 }], hedgeFactor: 0 } };
const ORDINARY: RunPolicy = { priority: 5, parallelMax: 0, barrier: 'none' };

/** Several modules need the same mutex, and there are free slots for all of them. */
const onePrinter: Drill = {
  scenery: SCENERY,
  play(stage) {
    stage.submit(modulesOf(4, SECOND, MUTEX));
    stage.run(6000);
  },
};

/**
 * The run that holds the mutex is cancelled and is slow to stop, while another run waits for the
 * mutex.
 */
const printerInGrace: Drill = {
  scenery: SCENERY,
  play(stage) {
    stage.submit(modulesOf(1, STUBBORN, MUTEX));
    stage.until('a module to take the mutex', () => stage.cluster.ledger.started > 0);
    stage.submit(modulesOf(1, SECOND, MUTEX));
    stage.run(500);
    const { leader } = stage;
    leader.incarnation?.process.run(() =>
      leader.runtime?.write(
        { type: 'cancel', run: firstRun(stage, leader), reason: 'not needed any more' },
        () => undefined,
      ),
    );
    stage.run(6000);
  },
};

const GROUP = { group: 'deploy', cancelInProgress: true, queue: 'single' } as const;
const NOTHING = { name: 'drill', params: {}, env: {}, bundles: {} } as const;

/** Two runs of one concurrency group are submitted, with free slots for both. */
const oneDeployment: Drill = {
  scenery: SCENERY,
  play(stage) {
    const spec = { ...NOTHING, modules: modulesOf(2, SECOND) };
    for (let run = 0; run < 2; run += 1)
      stage.submitRun({ ...spec, concurrency: { ...GROUP, cancelInProgress: false } });
    stage.run(6000);
  },
};

/** A new run of a group cancels the run in progress, which is slow to stop. */
const deploymentInGrace: Drill = {
  scenery: SCENERY,
  play(stage) {
    stage.submitRun({ ...NOTHING, modules: modulesOf(1, STUBBORN), concurrency: GROUP });
    stage.until('the first run to start', () => stage.cluster.ledger.started > 0);
    stage.submitRun({ ...NOTHING, modules: modulesOf(1, SECOND), concurrency: GROUP });
    stage.run(6000);
  },
};

/** A run with more modules than slots is paused while some modules are ready. */
const pausedRun: Drill = {
  scenery: SCENERY,
  play(stage) {
    stage.submit(modulesOf(12, SECOND));
    stage.run(500);
    const { leader } = stage;
    leader.incarnation?.process.run(() =>
      leader.runtime?.write(
        { type: 'pauseRun', run: firstRun(stage, leader), on: true, reason: 'not now' },
        () => undefined,
      ),
    );
    stage.run(4000);
  },
};

const pausedQueue: Drill = {
  scenery: SCENERY,
  play(stage) {
    stage.submit(modulesOf(12, SECOND));
    stage.run(500);
    const { leader } = stage;
    leader.incarnation?.process.run(() =>
      leader.runtime?.write({ type: 'pauseQueue', on: true, reason: 'not now' }, () => undefined),
    );
    stage.run(500);
    stage.submit(modulesOf(2, SECOND));
    stage.run(4000);
  },
};

const oneAtATime: Drill = {
  scenery: SCENERY,
  play(stage) {
    stage.submit(modulesOf(4, SECOND), { policy: { ...ORDINARY, parallelMax: 1 } });
    stage.run(6000);
  },
};

/** A fail-fast list has more items than slots, so some are ready when the first ones fail. */
const failingList: Drill = {
  scenery: SCENERY,
  play(stage) {
    const [module] = modulesOf(1, { kind: 'fail', durationMs: 500 });
    stage.submit([
      {
        ...module!,
        foreach: {
          source: { type: 'list', values: Array.from({ length: 12 }, (_, at) => at) },
          failFast: true,
          parallelMax: 0,
        },
      },
    ]);
    stage.run(4000);
  },
};

/**
 * Two pipelines differ only in the name of their first module, which changes the input of the
 * cached third module.
 */
const sameWorkOnOtherInputs: Drill = {
  scenery: SCENERY,
  play(stage) {
    const [module] = modulesOf(1, { kind: 'ok', durationMs: 50 });
    for (const name of ['one', 'two']) {
      stage.submit([
        { ...module!, name },
        { ...module!, name: 'middle', needs: [0] },
        { ...module!, name: 'last', needs: [1], cache: true },
      ]);
      stage.run(3000);
    }
  },
};

/** The last module's dependency finishes long before the module's wave starts. */
const unevenWaves: Drill = {
  scenery: SCENERY,
  play(stage) {
    const [fast] = modulesOf(1, { kind: 'ok', durationMs: 50 });
    const [slow] = modulesOf(1, { kind: 'ok', durationMs: 3000 });
    stage.submit(
      [
        { ...fast!, name: 'fast' },
        { ...slow!, name: 'slow' },
        { ...fast!, name: 'last', needs: [0] },
      ],
      { policy: { ...ORDINARY, barrier: 'wave' } },
    );
    stage.run(6000);
  },
};

/**
 * One of three idle nodes lacks a prerequisite, so every module fails there. That node gets the
 * first claim.
 */
const machineThatLacks: Drill = {
  scenery: SCENERY,
  play(stage) {
    const { leader } = stage;
    leader.lacksPrerequisite = true;
    stage.submit(modulesOf(1, SECOND));
    stage.run(4000);
  },
};

function firstRun(stage: Stage, node: SimNode): RunNumber {
  return Math.min(...stage.replica(node).state.runs.keys());
}

export const policyDrills = {
  onePrinter,
  printerInGrace,
  oneDeployment,
  deploymentInGrace,
  pausedRun,
  pausedQueue,
  oneAtATime,
  failingList,
  sameWorkOnOtherInputs,
  unevenWaves,
  machineThatLacks,
};
