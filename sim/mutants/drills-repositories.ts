/** Drills in which a pushed change could go untested without anybody being notified. */
import type { Revision } from '../../src/records/automation/repository.ts';
import { DOCS } from '../repositories/commit-graph.ts';
import { MAIN, TOPIC } from '../repositories/pipeline-file.ts';
import { BUILD_NODES, Project, type ProjectSettings } from '../repositories/project.ts';
import { rewindAfterFailedFetch } from '../scenarios/automation/rewind-after-failed-fetch.ts';
import type { Scenario } from '../scenarios/scenario.ts';

const SLOW = { durationMs: 10_000 };
/** The time in which a delivered push starts its run. */
const START_MS = 2000;
const ONE_GROUP = { group: 'ci', cancelInProgress: true, queue: 'single' } as const;

/** Returns a drill that begins with one tested commit on the default branch. */
function drill(
  description: string,
  settings: Partial<ProjectSettings>,
  play: (project: Project) => void,
): Scenario {
  return {
    name: 'repository',
    description,
    proof: { argument: 'hunts.ts names the mutants that this drill catches.' },
    scenery: { ...BUILD_NODES, nodes: 1 },
    play(scene) {
      const project = new Project(scene, { pollMs: 2000, ...settings });
      project.follow();
      project.commit(MAIN, {});
      project.settle();
      play(project);
      project.settle();
    },
  };
}

/** L42 allows a needless run, so the drills also say which commits must not run. */
function demandRuns(project: Project, { commit }: Revision, expected: number): void {
  project.settle();
  const { length } = project.runs().filter(({ spec }) => spec.occasion!.subject.commit === commit);
  project.scene.demand('S190', length === expected, `${commit} has ${length} runs`);
}

function startSlowRun(project: Project): Revision {
  const { revision } = project.deliver(project.commit(MAIN, SLOW));
  project.scene.run(START_MS);
  return revision;
}

function movePullRequest(project: Project): void {
  const { forge } = project;
  const topic = project.commit(TOPIC, {}).revision.commit;
  const commit = forge.graph.add({ parents: [topic] });
  for (const base of ['topic', 'main']) {
    const pullRequest = { number: 1, head: 'fix', base, isFork: false };
    forge.push({ ref: 'refs/pull/1/head', commit, pullRequest });
    project.settle();
  }
}

export const repositoryDrills = {
  markerAfterPush: drill('one poll finds a push and a marked one', {}, (project) => {
    project.commit(MAIN, { kind: 'fails' });
    project.commit(MAIN, { paths: DOCS, isMarked: true });
  }),

  markedPush: drill(
    'a marked push is followed by a filtered one',
    { directory: 'src/' },
    (project) => {
      const { revision } = project.deliver(
        project.commit(MAIN, {}, { paths: DOCS, isMarked: true }),
      );
      demandRuns(project, revision, 0);
      project.commit(MAIN, { paths: DOCS });
    },
  ),

  correctedFile: drill(
    'a commit only corrects an invalid file',
    { directory: 'src/' },
    (project) => {
      project.commit(MAIN, { kind: 'invalid' });
      project.settle();
      project.commit(MAIN, { paths: ['skein.yaml'] });
    },
  ),

  cancelledPushes: drill(
    'a person cancels one run, and a concurrency group another',
    { directory: 'src/', concurrency: ONE_GROUP },
    (project) => {
      const { leader } = project.scene;
      startSlowRun(project);
      project.client.cancel(leader, project.runs().at(-1)!);
      project.settle();
      demandRuns(project, project.commit(MAIN, { paths: DOCS }).revision, 0);
      startSlowRun(project);
      project.contend(leader);
      project.settle();
      project.commit(MAIN, { paths: DOCS });
    },
  ),

  manualAfterPush: drill('a manual build overlaps a push', { overlap: 'replace' }, (project) => {
    const { scene, client } = project;
    const revision = startSlowRun(project);
    client.build(scene.leader, revision, 'manual');
    demandRuns(project, revision, 2);
    const isComplete = project.runs().every(({ phase }) => phase === 'succeeded');
    scene.demand('L42', isComplete, 'the manual build has replaced the push');
  }),

  movedPullRequest: drill('a green pull request moves to another base', {}, movePullRequest),

  movedOutOfFilter: drill(
    'a pull request leaves the selected base',
    { base: 'topic' },
    movePullRequest,
  ),

  rewindAfterFailedFetch,

  expiredToken: drill('the token of a polled repository expires', {}, (project) =>
    project.withExpiredToken(() => project.commit(MAIN, {})),
  ),
};
