/**
 * Tracks up to which commit each branch and pull request has been tested. A verdict is the success
 * or failure of the commit's pipeline, or a user's cancel of it.
 */
import {
  EARLIER_COMMITS_MAX,
  type Coverage,
  type KnownRef,
  type PushCoverage,
  type QueuedBuild,
} from '../../../records/automation/build-queue.ts';
import type { Build } from '../../../records/automation/repository.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { cancelledFor } from '../../../core/cell/state/accessors.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import { liveRunsOf, triggerIdOf } from '../../../core/cell/state/trigger-runs.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { NO_COVERAGE, withVerdict } from './coverage.ts';
import { addRefs, knownRef, repositoryOf } from './known-refs.ts';
import { isRetargeted } from './retargeted.ts';

type Reported = Pick<QueuedBuild, 'revision' | 'before' | 'pushedFrom'>;

/** Records the verdict of a finished run, if it has reached one. Calling it again has no effect. */
export function recordVerdict(state: CellState, row: Row, run: RunRecord): void {
  const build = run.spec.occasion?.build;
  if (build === undefined || repositoryOf(row) === undefined) return;
  const known = knownRef(state, row, build.revision.ref);
  if (known.coverage === undefined || !testsRef(build, known) || !hasVerdict(state, run)) return;
  const coverage = withVerdict(known.coverage, build.revision.commit);
  if (coverage !== known.coverage) addRefs(state, row, [{ ...known, coverage }]);
}

/** Whether a build stands for a push to the ref. Other events may run other modules. */
export function testsRef(
  { event, revision, hasOwnParams }: Pick<Build, 'event' | 'revision' | 'hasOwnParams'>,
  { ref, pullRequest }: KnownRef,
): boolean {
  const isForCommit = (event === 'push' || event === 'pull-request') && hasOwnParams !== true;
  const hasSameBase = pullRequest === undefined || pullRequest.base === revision.pullRequest?.base;
  return isForCommit && revision.ref === ref && hasSameBase;
}

function hasVerdict(state: CellState, run: RunRecord): boolean {
  return isRunFinal(run.phase) && mayReachVerdict(state, run);
}

function mayReachVerdict({ hooks }: CellState, run: RunRecord): boolean {
  if (buildOf(run).role !== 'pipeline') return mutant(hooks, 'problem-is-verdict') === true;
  if (mutant(hooks, 'replaced-run-is-verdict')) return true;
  return cancelledFor(run) === undefined || run.cancelCode === 'user';
}

/** Returns what the leader passes to the port for a reported commit. */
export function pushCoverage(
  state: CellState,
  row: Row,
  reported: Reported,
  previous: string,
): PushCoverage | undefined {
  const { revision, pushedFrom } = reported;
  const known = knownRef(state, row, revision.ref);
  const { verdict, pending } = coverageBefore(state, row, known, reported);
  // A run in progress counts for now. Otherwise a pipeline that pushes a commit with `[skip ci]`
  // would start itself for ever.
  const running = testsAmong(liveRunsOf(state, row.id), known)
    .filter((run) => mayReachVerdict(state, run))
    .map(commitOf);
  const tested = pending.find((commit) => running.includes(commit)) ?? verdict;
  const isBuildOwed = known.unfetched !== undefined || isRetargeted(state, row, known, revision);
  const isOnePush = pushedFrom?.commit === previous && !isBuildOwed;
  return {
    tested: mutant(state.hooks, 'handled-commit-is-verdict') ? previous : tested,
    hasUntestedBuild: pending.some((commit) => commit !== revision.commit),
    isOnePush: isOnePush || mutant(state.hooks, 'marker-hides-earlier-push') === true,
  };
}

/** Returns the coverage that a reported commit starts from. */
export function coverageBefore(
  state: CellState,
  row: Row,
  known: KnownRef,
  { revision, before }: Reported,
): Coverage {
  if (isRetargeted(state, row, known, revision)) return NO_COVERAGE;
  // The baseline was listed between this push and its delivery.
  if (known.at === 0 && known.commit === revision.commit)
    return { verdict: before?.commit ?? '', pending: [] };
  return coverageOf(state, row, known);
}

export function coverageOf(state: CellState, row: Row, known: KnownRef): Coverage {
  if (known.coverage !== undefined) return known.coverage;
  if (known.at === 0 || known.commit === '') return { verdict: known.commit, pending: [] };
  return coverageFromRuns(state, row, known);
}

/** For a ref that was stored without `coverage`, only the runs that are left show its verdicts. */
function coverageFromRuns(state: CellState, row: Row, known: KnownRef): Coverage {
  const ofTrigger = [...state.runs.values()].filter((run) => triggerIdOf(run) === row.id);
  const runs = Map.groupBy(testsAmong(ofTrigger, known), commitOf);
  const commits = [known.commit, ...known.earlier];
  const pending = commits.filter((commit) => runs.has(commit));
  const beforeOldestRun = commits[commits.findLastIndex((commit) => runs.has(commit)) + 1] ?? '';
  const tested = pending.find((commit) => runs.get(commit)!.some((run) => hasVerdict(state, run)));
  const coverage = { verdict: beforeOldestRun, pending: pending.slice(0, EARLIER_COMMITS_MAX) };
  return tested === undefined ? coverage : withVerdict({ ...coverage, pending }, tested);
}

function testsAmong(runs: readonly RunRecord[], known: KnownRef): RunRecord[] {
  return runs.filter(({ spec }) => spec.occasion?.build && testsRef(spec.occasion.build, known));
}

function buildOf({ spec }: RunRecord): Build {
  return spec.occasion!.build!;
}

function commitOf(run: RunRecord): string {
  return buildOf(run).revision.commit;
}
