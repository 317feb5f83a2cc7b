/**
 * Jobs with `delay`, `debounce`, `mutex` and `limit` are sent twice, and then meet a failover, a
 * blackout, or a partition and its merge.
 *
 * @invariant S240 A job runs when its delay has ended and within its limit, unless a newer job with
 *   its `debounce` key has replaced it during that delay.
 */
import type { JobFields } from '../../../src/pipeline/jobs/job-fields.ts';
import type { SimNode } from '../../sim-node.ts';
import { jobSpec } from '../../workload/job-spec.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { runsOfKey } from '../../../src/core/cell/state/requests/duplicates.ts';

const MUTEX = { mutex: 'user' };
const LIMIT = { limit: { key: 'api', max: 2 } };
/** This covers the opening of a wait, a claim and the drift of clocks. */
const TOLERANCE_MS = 3000;
const proof = {
  argument: 'the ledger shows each execution that is early, late, missing or surplus',
};

function sendTwice(scene: Scene, node: SimNode, options: JobFields, durationMs?: number): string {
  const spec = jobSpec(options, durationMs);
  const key = scene.submitRun(spec, { node });
  scene.until('the job is accepted', () => scene.runIdOf(key) !== undefined);
  scene.submitRun(spec, { node, key });
  scene.run(50);
  return key;
}

/** Sends a job that the other side of a partition has accepted. */
function resend(node: SimNode, key: string, options: JobFields, durationMs?: number): void {
  const { process, runtime } = node.incarnation!;
  process.run(() => runtime.submit(jobSpec(options, durationMs), key, () => undefined));
}

function sendThree(scene: Scene, node: SimNode, options: JobFields): string[] {
  return Array.from({ length: 3 }, () => sendTwice(scene, node, options));
}

function demandExecutions(scene: Scene, key: string, count: number): void {
  const { length } = scene.executionsOf(key);
  scene.demand('S240', length === count, `${key} ran ${length} times instead of ${count}`);
}

function demandOnce(scene: Scene, key: string): void {
  scene.demandSuccess(key, 200_000);
  demandExecutions(scene, key, 1);
}

function demandReplaced(scene: Scene, key: string): void {
  const { phase } = scene.runOf(key)!;
  scene.demand('S240', phase === 'cancelled', `${key} should be replaced, but is ${phase}`);
  demandExecutions(scene, key, 0);
}

function demandStartAt(scene: Scene, key: string, dueAt: number): void {
  demandOnce(scene, key);
  const lateMs = scene.executionsOf(key)[0]!.startedAt - dueAt;
  scene.demand('S240', Math.abs(lateMs) < TOLERANCE_MS, `${key} started ${lateMs} ms late`);
}

function demandAtMost(scene: Scene, max: number, keys: readonly string[]): void {
  for (const key of keys) demandOnce(scene, key);
  const all = keys.flatMap((key) => scene.executionsOf(key));
  for (const { startedAt: at } of all) {
    const { length } = all.filter(({ startedAt, endedAt }) => startedAt <= at && at < endedAt);
    scene.demand('S240', length <= max, `${length} jobs ran at once under a limit of ${max}`);
  }
}

export const jobsFailover: Scenario = {
  name: 'jobs-failover',
  description: 'the options of jobs survive resends, a failover and a blackout',
  proof,
  scenery: { nodes: 3 },
  play(scene) {
    const [leader, follower] = scene.three();
    const debounced = { delay: '2m', debounce: 'page' };
    const dueAt = scene.cluster.kernel.now + 100_000;
    const delayed = sendTwice(scene, follower, { delay: '100s' });
    const first = sendTwice(scene, follower, debounced);
    // These become due while all nodes are off.
    const locked = sendThree(scene, follower, { delay: '1m', ...MUTEX });
    const limited = sendThree(scene, follower, { delay: '1m', ...LIMIT });
    scene.crash(leader, 'power');
    const second = sendTwice(scene, scene.newLeader(), debounced);
    scene.blackout(scene.others(leader));
    scene.run(70_000);
    scene.bootAll();
    const last = sendTwice(scene, scene.newLeader(), { ...debounced, delay: '10s' });
    // A late copy of a replaced job must not replace the newer one.
    scene.submitRun(jobSpec(debounced), { key: first });
    demandAtMost(scene, 1, locked);
    demandAtMost(scene, 2, limited);
    demandStartAt(scene, delayed, dueAt);
    demandOnce(scene, last);
    for (const key of [first, second]) demandReplaced(scene, key);
  },
};

export const jobsApart: Scenario = {
  name: 'jobs-apart',
  description: 'the options of jobs survive a partition and a merge',
  proof,
  scenery: TWO_NODES,
  play(scene) {
    const pair = pairOf(scene);
    const [first, second] = pair;
    const delay = '70s';
    const dueApart = sendTwice(scene, first, { delay: '10s' });
    const lockedApart = sendTwice(scene, first, { delay: '10s', ...MUTEX });
    const replaced = pair.map(({ name }) => sendTwice(scene, first, { delay, debounce: name }));
    partition(scene, second);

    const dueAt = scene.cluster.kernel.now + 70_000;
    const delayed = pair.map((node) => sendTwice(scene, node, { delay }));
    const kept = pair.map((node) => sendTwice(scene, node, { delay, debounce: node.name }));
    for (const [older, newer] of [pair, [second, first]] as const) {
      // With the short delay, the newer job has finished by the time of the merge.
      for (const own of [delay, '1s']) {
        const debounce = `${older.name} ${own}`;
        replaced.push(sendTwice(scene, older, { delay, debounce }));
        scene.run(TOLERANCE_MS);
        kept.push(sendTwice(scene, newer, { delay: own, debounce }));
      }
    }
    const running = sendTwice(scene, first, { delay: '0s', debounce: 'running' }, 30_000);
    const both = sendTwice(scene, first, { delay, debounce: 'both' });
    scene.run(TOLERANCE_MS);
    kept.push(sendTwice(scene, second, { delay: '0s', debounce: 'running' }, 30_000));
    resend(second, both, { delay, debounce: 'both' });
    for (const [here, there] of [pair, [second, first]] as const) {
      // A late resend replaces the newer job, which the other side may have accepted too.
      for (const isCrossed of [true, false]) {
        const options = { delay, debounce: `late ${here.name} ${isCrossed}` };
        const older = sendTwice(scene, here, options);
        scene.run(TOLERANCE_MS);
        const newer = sendTwice(scene, isCrossed ? here : there, options);
        resend(there, newer, options);
        scene.run(50);
        resend(there, older, options);
        replaced.push(older);
        kept.push(newer);
      }
    }
    const locked = pair.flatMap((node) => sendThree(scene, node, { delay, ...MUTEX }));
    const limited = pair.flatMap((node) => sendThree(scene, node, { delay, ...LIMIT }));
    const { phase } = scene.runOf(dueApart, second)!;
    scene.demand('S240', phase === 'succeeded', `a due job is ${phase} after the takeover`);

    merge(scene);
    for (const key of delayed) demandStartAt(scene, key, dueAt);
    for (const key of [...kept, running, lockedApart]) demandOnce(scene, key);
    demandAtMost(scene, 1, locked);
    demandAtMost(scene, 2, limited);
    for (const key of replaced) demandReplaced(scene, key);
    const copies = runsOfKey(scene.replica(scene.leader).state, both)
      .map((run) => run.phase)
      .sort()
      .join();
    scene.demand('S240', copies === 'cancelled,succeeded', `the copies of one job are ${copies}`);
  },
};

export const jobsStartedApart: Scenario = {
  name: 'jobs-started-apart',
  description: 'a merge does not interrupt a job that only the other side has replaced',
  proof,
  scenery: TWO_NODES,
  play(scene) {
    const pair = pairOf(scene);
    const [first, second] = pair;
    const durationMs = 38_000;
    const shared = pair.map(({ name }) =>
      sendTwice(scene, first, { delay: '50s', debounce: name }, durationMs),
    );
    partition(scene, second);
    const resent = pair.map(({ name }) => {
      const options = { delay: '30s', debounce: `resent ${name}` };
      const key = sendTwice(scene, first, options, durationMs);
      resend(second, key, options, durationMs);
      return key;
    });
    scene.run(1000);
    const newer = pair.flatMap((node) =>
      [node.name, `resent ${node.name}`].map((debounce) =>
        sendTwice(scene, node, { delay: '70s', debounce }, durationMs),
      ),
    );
    scene.run(50_000);
    merge(scene);
    for (const key of newer) demandOnce(scene, key);
    for (const key of [...shared, ...resent]) {
      const phases = runsOfKey(scene.replica(scene.leader).state, key).map(({ phase }) => phase);
      scene.demand('S240', phases.includes('succeeded'), `${key} is ${phases.join()}`);
    }
    for (const key of shared) demandExecutions(scene, key, 1);
  },
};
