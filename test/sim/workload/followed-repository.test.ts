/** The checkers of the scenario `followed-repository` prove nothing about what its seeds never do. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Applied } from '../../../sim/checkers/checker.ts';
import type { Project } from '../../../sim/repositories/project.ts';
import {
  developAtRandom,
  followedRepository,
} from '../../../sim/scenarios/automation/followed-repository.ts';
import { playScenario } from '../../../sim/scenarios/play.ts';
import type { Scene } from '../../../sim/scenarios/scene.ts';

/** The search ends as soon as everything has happened. */
const SEEDS_MAX = 200;

function eventsOf(project: Project, log: readonly Applied[]): Record<string, boolean> {
  const { graph, pushes, statuses } = project.forge;
  const runs = project.runs().map((run) => ({ ...run, ...run.spec.occasion!.build! }));
  const pipelines = runs.filter(({ role }) => role === 'pipeline');
  const ofPushes = pipelines.filter(({ event }) => event === 'push');
  const pushed = ofPushes.map(({ revision }) => graph.get(revision.commit));
  const updates = pushes.filter(({ before, revision }) => before !== '' && revision.commit !== '');
  const moves = updates.filter(({ before, revision }) => before === revision.commit);
  const builds = log.flatMap(({ command }) => (command?.type === 'build' ? command : []));
  const ignored = builds
    .filter(({ outcome, revision }) => outcome === 'ignored' && !revision.pullRequest)
    .map(({ revision }) => graph.get(revision.commit));
  const sent = project.scene.cluster.receivers.arrivals.map(({ notification }) => notification);
  const green = [...statuses.values()].filter(({ state }) => state === 'succeeded');
  const basesOf = (commit: string): Set<string> =>
    new Set(
      pipelines
        .filter(({ revision }) => revision.commit === commit)
        .flatMap(({ revision }) => revision.pullRequest?.base ?? []),
    );
  return {
    'a push of several commits': updates.some(
      ({ before, revision }) => graph.since([before], revision.commit).length > 1,
    ),
    'a force-push': updates.some(
      ({ before, revision }) => !graph.history(revision.commit).has(before),
    ),
    'a merge commit': pushed.some(({ parents }) => parents.length > 1),
    'a push that paths exclude': ignored.some(({ isMarked }) => !isMarked),
    'a push that a marker excludes': ignored.some(({ isMarked }) => isMarked),
    'a marked head that runs': pushed.some(({ isMarked }) => isMarked),
    'an invalid file': runs.some(({ reason }) => reason.startsWith('PIPELINE_INVALID')),
    'a failed fetch': runs.some(({ reason }) => reason.startsWith('SOURCE_FETCH_FAILED')),
    'a run for a new base': moves.some(({ revision }) => basesOf(revision.commit).size > 1),
    'an approved fork': pipelines.some(({ revision }) => revision.pullRequest?.isFork),
    "a person's cancel": ofPushes.some(({ cancelCode }) => cancelCode === 'user'),
    'a replaced run': ofPushes.some(({ cancelCode }) => cancelCode === 'replaced'),
    'a duplicate run': runs.some(({ cancelCode }) => cancelCode === 'duplicate'),
    'a scheduled build': pipelines.some(({ event }) => event === 'schedule'),
    'a manual build': pipelines.some(({ event }) => event === 'manual'),
    'a repeated push': ofPushes.some(({ spec }) => spec.trigger!.kind === 'manual'),
    'a rerun': runs.some(({ rerunOf }) => rerunOf !== 0),
    'a notification of an expired token': sent.some(({ reason }) => reason.includes('expired')),
    'a notification of failing polls': sent.some(({ problem }) => problem === 'poll-failed'),
    "a notification of a group's cancel": sent.some(({ reason }) => reason.includes('group')),
    'a green status from a run': green.some(({ runId }) => runId !== ''),
    'a green status from a filter': green.some(({ runId }) => runId === ''),
    'a merge of cells': log.some(({ command }) => command?.type === 'adopt'),
    'a duplicated write': new Set(builds.map((one) => JSON.stringify(one))).size < builds.length,
  };
}

test('the seeds of a followed repository cause everything that its checkers judge [full]', (t) => {
  let missing: string[] | undefined;
  const play = (scene: Scene): void => {
    const log: Applied[] = [];
    scene.cluster.checkers.watch({
      applied(applied) {
        if (applied.first) log.push(applied);
      },
    });
    const events = eventsOf(developAtRandom(scene), log);
    missing = (missing ?? Object.keys(events)).filter((name) => !events[name]);
  };
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    const init = { seed: String(seed), mutants: new Set<string>() };
    assert.equal(
      playScenario({ ...followedRepository, play }, init).violation,
      undefined,
      init.seed,
    );
    if (missing?.length === 0) return t.diagnostic(`it took ${seed} seeds`);
  }
  assert.fail(`no seed has ${missing?.join(', ')}`);
});
