/** Tasks are paused and resumed before and during a partition, and each write is sent twice. */
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { SimNode } from '../../sim-node.ts';
import { jobSpec } from '../../workload/job-spec.ts';
import { merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandOnce, TOLERANCE_MS } from './job-options.ts';

function jobOf(task: string, delay?: string): RunSpec {
  const spec = jobSpec(delay === undefined ? {} : { delay });
  const [own, ...others] = spec.modules;
  return { ...spec, name: task, modules: [{ ...own!, name: task }, ...others] };
}

export const taskPausedApart: Scenario = {
  name: 'task-paused-apart',
  description: 'the pause of a task holds only its own jobs, through a partition and a merge',
  proof: { mutants: ['task-pause-ignored'], invariants: ['S29'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const add = (node: SimNode, task: string, delay?: string): string => {
      const key = scene.submitRun(jobOf(task, delay), { node });
      scene.until('the job is accepted', () => scene.runIdOf(key) !== undefined);
      return key;
    };
    const setPaused = (node: SimNode, task: string, on: boolean): void => {
      const write = `${on ? 'pause' : 'resume'} ${task}`;
      for (let copy = 0; copy < 2; copy++)
        send(scene, node, { type: 'pauseTask', task, on, reason: '', write });
    };
    /** Pauses a task, and returns a job of it that is due soon afterwards. */
    const pause = (node: SimNode, task: string): string => {
      const key = add(node, task, '2s');
      setPaused(node, task, true);
      return key;
    };
    const demandHeld = (keys: readonly string[]): void => {
      scene.run(2 * TOLERANCE_MS);
      for (const key of keys)
        scene.demand('S29', scene.executionsOf(key).length === 0, `${key} ran in a paused task`);
    };

    const held = [pause(first, 'before'), add(first, 'before')];
    const resumedApart = pause(first, 'resumed');
    demandOnce(scene, add(first, 'other'));
    demandHeld([...held, resumedApart]);

    partition(scene, second);
    held.push(add(second, 'before'), pause(first, 'source'), pause(second, 'target'));
    setPaused(first, 'resumed', false);
    // A late copy of the pause must not undo the resume.
    setPaused(first, 'resumed', true);
    demandHeld(held);

    merge(scene);
    const { leader } = scene;
    held.push(add(leader, 'source'), add(leader, 'target'));
    // Both sides have this job, so it may run on each.
    scene.demandSuccess(resumedApart, 60_000);
    demandOnce(scene, add(leader, 'resumed'));
    demandHeld(held);

    for (const task of ['before', 'source', 'target']) setPaused(leader, task, false);
    for (const key of held) demandOnce(scene, key);
  },
};
