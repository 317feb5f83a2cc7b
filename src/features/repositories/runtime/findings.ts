/** Turns what the port `Repositories` has found into the fields of log commands. */
import { laneOf, reportedBuild, repositoryStateOf, spaceIn } from '../core/build-queue.ts';
import { allKnownRefs, partOf } from '../core/known-refs.ts';
import { isRevision } from '../core/report.ts';
import { tracksBase } from '../core/retargeted.ts';
import { storedRunAt } from '../../../core/cell/occasions/stored-run.ts';
import { LEVEL } from '../../../core/cell/spec/level.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { heldUntil } from '../../triggers/core/holds.ts';
import { errorMessage } from '../../../errors.ts';
import type { PreparedBuild, RepositoryListing } from '../../../ports/repositories.ts';
import {
  QUEUED_BUILDS_MAX,
  REMARK_LENGTH_MAX,
  REPOSITORY_REFS_MAX,
  REVISIONS_PER_REPORT_MAX,
  WARNINGS_MAX,
  type RepositoryState,
} from '../../../records/automation/build-queue.ts';
import {
  BUILD_PROBLEM_LENGTH_MAX,
  type RepositorySettings,
  type Revision,
} from '../../../records/automation/repository.ts';
import { FIRED_SPEC_LENGTH_MAX } from '../../../records/automation/trigger-limits.ts';
import { encodeRun } from '../../triggers/runtime/encode-run.ts';

export type Report = Pick<CommandOf<'revisions'>, 'from' | 'changes' | 'listed' | 'file'>;
export type Finding = Pick<
  CommandOf<'build'>,
  'revision' | 'head' | 'outcome' | 'spec' | 'overlap' | 'detail' | 'file' | 'isPassed' | 'isRewind'
>;

/** What a listing tells. A ref of one of its `parts` that is not in `revisions` is gone. */
export interface Listed {
  readonly revisions: ReadonlyMap<string, Revision>;
  readonly parts: RepositoryState['baselines'];
  readonly problem: string;
}

/** Keeps a report of long names within one message. */
const REPORT_LENGTH_MAX = 64 * 1024;

export function remark(text: string): string {
  return clip(text.toWellFormed(), REMARK_LENGTH_MAX);
}

export function fileOf(warnings: readonly string[]): NonNullable<Report['file']> {
  return { warnings: warnings.slice(0, WARNINGS_MAX).map(remark) };
}

export function finding(revision: Revision, outcome: Finding['outcome'], text = ''): Finding {
  const detail = clip(text.toWellFormed(), BUILD_PROBLEM_LENGTH_MAX);
  return { revision, outcome, spec: '', overlap: 'default', detail };
}

export function findingOfBuild(
  { revision, head: commit, outcome, warnings }: PreparedBuild,
  isDefaultBranch: boolean,
): Finding {
  const head = { ...revision, commit };
  const facts = {
    ...(isRevision(head) && { head }),
    ...(isDefaultBranch && { file: fileOf(warnings) }),
  };
  if (outcome.type === 'ignored')
    return {
      ...finding(revision, 'ignored', outcome.reason),
      ...facts,
      ...(outcome.isPassed === true && { isPassed: true }),
    };
  if (outcome.type === 'invalid')
    return { ...finding(revision, 'problem', outcome.problem), ...facts };
  try {
    const spec = encodeRun(outcome.spec, FIRED_SPEC_LENGTH_MAX);
    return { ...finding(revision, 'run'), ...facts, spec, overlap: outcome.overlap };
  } catch (error) {
    return { ...finding(revision, 'problem', errorMessage(error)), ...facts };
  }
}

export function readListing(
  listing: RepositoryListing | Error,
  { forge }: RepositorySettings,
): Listed {
  if (listing instanceof Error)
    return { revisions: new Map(), parts: [], problem: remark(listing.message || listing.name) };
  const { refs, pullRequests } = listing;
  const hasFailed = pullRequests instanceof Error;
  const all = [...refs, ...(hasFailed ? [] : pullRequests)].filter(isRevision);
  if (all.length > REPOSITORY_REFS_MAX) {
    const problem = `it has more than ${REPOSITORY_REFS_MAX} branches, tags and pull requests; use a webhook with \`--poll off\``;
    return { revisions: new Map(), parts: [], problem };
  }
  return {
    revisions: new Map(all.map((revision) => [revision.ref, revision])),
    // Without a forge they get no baseline, or adding one would build them all.
    parts: hasFailed || forge === undefined ? ['refs'] : ['refs', 'pull-requests'],
    problem:
      hasFailed && forge !== undefined && listing.isDeferred !== true
        ? remark(`its pull requests were not listed: ${pullRequests.message}`)
        : '',
  };
}

/** Splits a report. Only the last piece has `listed` and `file`. */
export function inPieces({ from, changes, ...last }: Report): Report[] {
  const pieces: Report[] = [];
  let first = 0;
  let length = 0;
  for (const [at, { revision }] of changes.entries()) {
    if (at - first === REVISIONS_PER_REPORT_MAX || length > REPORT_LENGTH_MAX) {
      pieces.push({ from, changes: changes.slice(first, at) });
      [first, length] = [at, 0];
    }
    length += JSON.stringify(revision).length;
  }
  return [...pieces, { from, changes: changes.slice(first), ...last }];
}

export function baselineReport({ revisions, parts, problem }: Listed): Report {
  const changes = [...revisions.values()]
    .filter(({ ref }) => parts.includes(partOf(ref)))
    .map((revision) => ({ revision }));
  return { from: 'baseline', changes, listed: { parts, problem } };
}

/**
 * Returns what a poll has to record, which is nothing if the repository is idle.
 * @param known The handled commits when the listing began, because it may miss later ones.
 * @param baselines The parts that had a baseline then.
 */
export function pollReports(
  state: CellState,
  row: Row,
  known: ReadonlyMap<string, string>,
  listed: Listed,
  baselines: Listed['parts'],
): Report[] {
  const { queue, caughtUpTo, pollProblem } = repositoryStateOf(state, row);
  const { revisions, problem } = listed;
  const parts = listed.parts.filter((part) => baselines.includes(part));
  const fresh = listed.parts.filter((part) => !baselines.includes(part));
  const gone = [...known.keys()].filter((ref) => !revisions.has(ref));
  const queued = new Set(queue.map(({ id }) => id));
  const bases = new Map(
    allKnownRefs(state, row)
      .filter(
        ({ pullRequest, isBaseInDoubt }) => pullRequest !== undefined && isBaseInDoubt !== true,
      )
      .map(({ ref, pullRequest }) => [ref, pullRequest!.base]),
  );
  const hasChanged = (revision: Revision): boolean =>
    known.get(revision.ref) !== revision.commit ||
    (tracksBase(state, revision) && bases.get(revision.ref) !== revision.pullRequest!.base);
  const moved = [...revisions.values(), ...gone.map((ref) => ({ ref, commit: '' }))]
    .filter((revision) => hasChanged(revision) && parts.includes(partOf(revision.ref)))
    .filter((revision) => !queued.has(reportedBuild(state, revision, 0).id));
  const space = spaceIn(queue);
  const changes = moved
    // A poll finds the rest again, so hundreds of tags leave space for other commits.
    .filter((revision) => {
      const lane = laneOf({ revision, occasion: '' });
      const reserve = revision.ref.startsWith('refs/tags/') ? QUEUED_BUILDS_MAX / 5 : 0;
      return space[lane] > reserve && space[lane]-- > 0;
    })
    .map((revision) => ({ revision, before: { commit: known.get(revision.ref) ?? '' } }));
  const complete = changes.length === moved.length ? parts : [];
  const endsRestore = complete.length > 0 && caughtUpTo < heldUntil(state, row.id);
  // Times and ports in a message differ with every attempt.
  const isNewProblem = problem.replace(/\d+/g, '') !== pollProblem.replace(/\d+/g, '');
  const reports = fresh.length > 0 ? [baselineReport({ ...listed, parts: fresh })] : [];
  if (changes.length > 0 || endsRestore || isNewProblem)
    reports.push({ from: 'poll', changes, listed: { parts: complete, problem } });
  return reports.flatMap(inPieces);
}

/** Reduces a finding's run to what every member of a cell can read, or reports that it cannot be. */
export function findingAt(level: number, found: Finding): Finding {
  const spec = level < LEVEL ? storedRunAt(level, found.spec) : found.spec;
  if (spec !== undefined) return { ...found, spec };
  const problem = 'the pipeline uses a feature that needs all nodes to be upgraded';
  return { ...found, ...finding(found.revision, 'problem', problem) };
}
