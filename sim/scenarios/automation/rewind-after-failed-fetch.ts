/**
 * One delivery is lost, and the fetch for the next one gives up, so the cluster cannot tell whether
 * that commit is newer than the last one that it built. A force-push then goes back to the built one.
 */
import { MAIN } from '../../repositories/pipeline-file.ts';
import { BUILD_NODES, Project } from '../../repositories/project.ts';
import type { Scenario } from '../scenario.ts';

export const rewindAfterFailedFetch: Scenario = {
  name: 'rewind-after-failed-fetch',
  description: 'a force-push back to the last built commit runs again after a fetch has given up',
  proof: { mutants: ['failed-fetch-not-retried'], invariants: ['L40'] },
  scenery: { ...BUILD_NODES, nodes: 1 },
  play(scene) {
    const project = new Project(scene, { pollMs: 10_000 });
    project.follow();
    const { revision } = project.commit(MAIN, {});
    project.settle();
    project.withExpiredToken(() => {
      project.commit(MAIN, {});
      project.deliver(project.commit(MAIN, {}));
    });
    project.deliver(project.forge.push({ ...revision }));
    project.settle();
    const results = project
      .runs()
      .map(({ spec, phase }) => `${spec.occasion!.subject.commit} ${phase}`)
      .join(', ');
    const expected = 'c0 succeeded, c2 failed, c0 succeeded';
    scene.demand('L40', results === expected, `the runs are ${results}`);
  },
};
