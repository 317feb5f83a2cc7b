/**
 * Applies the log command `build`, which settles a queued revision or a manual request.
 * `build-or-skip-commit.ts` and `deleted-ref.ts` decide what becomes of a reported revision.
 */
import {
  buildFields,
  OPEN_APPROVALS_MAX,
  type KnownRef,
  type QueuedBuild,
} from '../../../records/automation/build-queue.ts';
import type { Revision } from '../../../records/automation/repository.ts';
import {
  LIVE_RUNS_PER_TRIGGER_MAX,
  TRIGGER_TIME_MAX,
} from '../../../records/automation/trigger-limits.ts';
import { struct } from '../../../records/shape.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { oweSkippedStatus } from '../../notifications/core/statuses.ts';
import {
  decideCommit,
  decideRepeat,
  isNextCommit,
  type CommitFacts,
  type RepeatFacts,
} from './build-or-skip-commit.ts';
import {
  enqueue,
  hasRun,
  laneOf,
  reportedBuild,
  repositoryStateOf,
  updateRepository,
} from './build-queue.ts';
import { decideDeletion, type DeletionFacts } from './deleted-ref.ts';
import {
  followedWork,
  isPullRef,
  isUnfetched,
  knownRef,
  moveRef,
  repositoryOf,
} from './known-refs.ts';
import { progressOf } from '../../triggers/core/occasions/progress.ts';
import { isTriggerPaused, leavesSchedules, triggerRow } from '../../../core/cell/occasions/rows.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { fitOf } from '../../../core/cell/spec/record-check.ts';
import { ok, rejected, type Applied } from '../../../core/cell/spec/reply.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import {
  approvalRunsOf,
  liveRunsOf,
  refOf,
  triggerIdOf,
} from '../../../core/cell/state/trigger-runs.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { cancelApprovals } from '../../triggers/core/approvals.ts';
import { earlierRun, skip } from '../../triggers/core/fire.ts';
import { movedTo, recordReportedBuild, recordRequestedBuild } from './record-build.ts';
import { isRevision, skipped } from './report.ts';
import { isRetargeted } from './retargeted.ts';
import { fireOf, problemOccasion, startBuild } from './start-build.ts';

type Settle = CommandOf<'build'>;

const fits = fitOf(struct(buildFields));
const REF_LENGTH_SHOWN = 100;
const COMMIT_LENGTH_SHOWN = 12;
const FIRST_ROUND = 0;

/** Returns a test for whether an entry can be settled now. The others stay in the queue. */
export function admissionOf(state: CellState, row: Row): (entry: QueuedBuild) => boolean {
  if (isTriggerPaused(state, row.id) || leavesSchedules(state)) return () => false;
  const hasCapacity = liveRunsOf(state, row.id).length < LIVE_RUNS_PER_TRIGGER_MAX;
  const asking = new Set(approvalRunsOf(state, row.id).map(refOf));
  return (entry) =>
    laneOf(entry) === 'fork'
      ? asking.size < OPEN_APPROVALS_MAX || asking.has(entry.revision.ref)
      : hasCapacity || laneOf(entry) === 'gone';
}

export function settleBuild(state: CellState, command: Settle): Applied {
  const { revision, head, entry: wanted, manual, file } = command;
  const row = triggerRow(state, command.name, command.row);
  if (row === undefined) return skipped('removed');
  const earlier = manual && earlierRun(state, fireOf(command, 'manual', manual.id));
  if (earlier !== undefined) return { reply: earlier, events: [] };
  if (row.versions[0].id !== command.version || repositoryOf(row) === undefined)
    return skipped('changed');
  const { queue } = repositoryStateOf(state, row);
  const entry = queue.find(({ id, repeats }) => id === wanted?.id && repeats === wanted.repeats);
  if (wanted !== undefined && !(entry && admissionOf(state, row)(entry))) return skipped('changed');
  if (!fits(command) || !isConsistent(command, entry))
    return rejected('REQUEST_INVALID', 'the build is not valid');
  const known = knownRef(state, row, revision.ref);
  // Another commit was handled in the meantime, which may be newer.
  if (known.commit !== command.previous && known.commit !== revision.commit)
    return skipped('changed');
  updateRepository(state, row, { queue: queue.filter((one) => one !== entry), ...file });
  if (entry === undefined) {
    if (command.outcome === 'listed') queueUnreportedMove(state, row, known, revision);
    restartOtherFetches(state, row, revision);
    recordRequestedBuild(state, row, command);
    return startBuild(state, row, command, { ...manual!, kind: 'manual', since: Infinity });
  }
  if (entry.event === 'schedule') return settleTime(state, row, command, entry);
  const applied =
    entry.occasion === ''
      ? settleReported(state, row, command, entry, known)
      : settleApproved(state, row, command, entry);
  if (head !== undefined && head.commit !== revision.commit)
    queueHead(state, row, head, entry.since);
  return applied;
}

/** A fetch that began before a manual build may have taken an older commit for the head. */
function restartOtherFetches(state: CellState, row: Row, { ref, commit }: Revision): void {
  const queue = repositoryStateOf(state, row).queue.map((entry) => {
    const mayBeOlder = entry.revision.ref === ref && entry.revision.commit !== commit;
    return mayBeOlder ? { ...entry, repeats: entry.repeats + 1 } : entry;
  });
  updateRepository(state, row, { queue });
}

/** The latest commit may never be reported, if its delivery is lost and polling is off. */
function queueHead(state: CellState, row: Row, head: Revision, since: number): void {
  const known = knownRef(state, row, head.ref);
  if (head.commit !== known.commit || isRetargeted(state, row, known, head))
    enqueue(state, row, reportedBuild(state, head, since));
}

/** An approval counts only for the recorded base, which a lost delivery leaves out of date. */
function queueUnreportedMove(state: CellState, row: Row, known: KnownRef, listed: Revision): void {
  const base = known.pullRequest?.base;
  if (base !== undefined && base !== listed.pullRequest?.base)
    enqueue(state, row, reportedBuild(state, listed, TRIGGER_TIME_MAX));
}

/** Above all, the pipeline of a fork runs only for the very commit that was approved. */
function isConsistent(
  { revision, head, outcome, manual }: Settle,
  entry: QueuedBuild | undefined,
): boolean {
  if (head !== undefined && !isRevision(head)) return false;
  if (entry === undefined)
    return (
      manual !== undefined &&
      isRevision(revision) &&
      (outcome === 'listed') === (revision.pullRequest?.isFork === true)
    );
  if (laneOf(entry) === 'build' ? outcome === 'listed' : outcome === 'run') return false;
  if (entry.event === 'schedule') return revision.pullRequest === undefined;
  const { ref, commit, pullRequest } = entry.revision;
  return (
    revision.ref === ref &&
    revision.commit === commit &&
    revision.pullRequest?.isFork === pullRequest?.isFork
  );
}

function dropped(): Applied {
  return { reply: ok, events: [] };
}

/** A merge can bring back an entry that this cell has settled. */
function settleTime(state: CellState, row: Row, command: Settle, entry: QueuedBuild): Applied {
  const id = entry.occasion;
  const isSettled = progressOf(state, row.id).history.some(
    (one) => one.kind === 'schedule' && one.id === id && one.outcome !== 'elsewhere',
  );
  if (isSettled || hasRun(state, row, 'schedule', id)) return dropped();
  return startBuild(state, row, command, { ...entry, kind: 'schedule', id });
}

function settleApproved(state: CellState, row: Row, command: Settle, entry: QueuedBuild): Applied {
  const { revision, head = revision } = command;
  const id = entry.occasion;
  if (isUsed(state, row, id)) return dropped();
  const applied =
    head.commit === revision.commit
      ? buildApproved(state, row, command, entry)
      : supersede(state, command, id);
  const { reply } = applied;
  if (reply.type === 'skipped') {
    const reason = reply.reason === 'ignored' ? reply.detail : reply.reason;
    oweSkippedStatus(state, row.id, entry, reason);
  }
  return applied;
}

/** An approval holds for one base. If that has changed, another approval has been requested. */
function buildApproved(state: CellState, row: Row, command: Settle, entry: QueuedBuild): Applied {
  const { revision, occasion: id } = entry;
  const base = knownRef(state, row, revision.ref).pullRequest?.base;
  if (base !== undefined && base !== revision.pullRequest?.base)
    return skip(state, fireOf(command, 'webhook', id), 'ignored', { detail: movedTo(base) });
  recordRequestedBuild(state, row, command);
  return startBuild(state, row, command, { ...entry, kind: 'webhook', id });
}

function settleReported(
  state: CellState,
  row: Row,
  command: Settle,
  entry: QueuedBuild,
  known: KnownRef,
): Applied {
  const { revision } = command;
  if (revision.commit === '') return settleDeletion(state, row, command, known);
  let round = FIRST_ROUND;
  while (isUsed(state, row, occasionOf(revision, round))) round++;
  const id = occasionOf(revision, round);
  const facts = commitFacts(state, row, command, entry, known, round);
  const repeat: RepeatFacts = {
    ...facts,
    isRetargeted: isRetargeted(state, row, known, revision),
    isUnfetched: isUnfetched(known, revision.commit),
    undoesUnfetched:
      command.isRewind === true &&
      facts.unordered === 'thisCommit' &&
      isUnfetched(known, known.commit),
  };
  const build = (isNewer: boolean): Applied => {
    moveRef(state, row, known, revision.commit, isNewer);
    recordReportedBuild(state, row, command, entry, known);
    // Skipping would leave the commit with the status of its old base or of its failed fetch.
    const mustRun = repeat.isRetargeted || repeat.isUnfetched;
    const overlap = mustRun && command.overlap === 'skip' ? 'queue' : command.overlap;
    const isRefetched = repeat.isUnfetched && !repeat.isRetargeted && command.outcome === 'run';
    const occasion = isRefetched ? refetchedOccasion(state, row, revision, round) : id;
    return buildOnce(state, row, { ...command, overlap }, entry, occasion);
  };
  const outcome = decideRepeat(repeat);
  switch (outcome === 'asUsual' ? decideCommit(facts) : outcome) {
    case 'build':
      return build(true);
    case 'buildUnordered':
      return build(false);
    case 'supersede':
      if (mutant(state.hooks, 'superseded-commit-runs')) return build(isNextCommit(facts));
      return supersede(state, command, id);
    case 'recordFailure':
      return recordFailure(state, command, id);
    case 'confirmHead':
      if (hasLostApproval(state, row, known, revision)) return build(true);
      moveRef(state, row, known, revision.commit);
      return dropped();
    case 'ignore':
      return dropped();
  }
}

/** @param round The first round in which the commit has no run for this ref. */
function commitFacts(
  state: CellState,
  row: Row,
  command: Settle,
  entry: QueuedBuild,
  known: KnownRef,
  round: number,
): CommitFacts {
  const { commit, pullRequest } = command.revision;
  return {
    head: compareHead(command),
    hasProblem: command.outcome === 'problem',
    isLastHandled:
      known.commit === commit && known.at > 0 && !mutant(state.hooks, 'handled-commit-rebuilt'),
    wasSeen: round > FIRST_ROUND || known.earlier.includes(commit),
    unordered: findUnordered(known, commit),
    isClosedPullRequest: known.commit === '' && pullRequest?.isFork === false,
    replacesLast: entry.before?.commit === known.commit,
    leadsToUnbuiltHead: () => leadsToUnbuiltHead(state, row, command, known),
  };
}

/** Whether a pull request is recorded as closed, and its commit has only cancelled approval runs. */
function hasLostApproval(state: CellState, row: Row, known: KnownRef, revision: Revision): boolean {
  if (known.commit !== '') return false;
  const runs = [...state.runs.values()]
    .filter((run) => refOf(run) === revision.ref && triggerIdOf(run) === row.id)
    .filter(({ spec }) => spec.occasion!.subject.commit === revision.commit);
  return (
    runs.length > 0 &&
    runs.every(
      ({ phase, spec }) => phase === 'cancelled' && spec.occasion!.build!.role === 'approval',
    )
  );
}

function compareHead({ head, revision }: Settle): CommitFacts['head'] {
  if (head === undefined) return 'unknown';
  return head.commit === revision.commit ? 'same' : 'other';
}

function findUnordered({ unordered }: KnownRef, commit: string): CommitFacts['unordered'] {
  if (unordered.length === 0) return 'none';
  return unordered.includes(commit) ? 'thisCommit' : 'others';
}

function settleDeletion(state: CellState, row: Row, command: Settle, known: KnownRef): Applied {
  const { revision } = command;
  const facts: DeletionFacts = {
    onServer: refOnServer(command),
    isRecorded: known.commit !== '',
    isPullRequest: isPullRef(revision.ref),
  };
  const endApprovals = (): Applied => ({
    reply: ok,
    events: cancelApprovals(state, row.id, 'pullRequestClosed', revision.ref),
  });
  switch (decideDeletion(facts)) {
    case 'delete':
      moveRef(state, row, known, '', facts.onServer === 'deleted');
      return endApprovals();
    case 'cancelApprovals':
      return endApprovals();
    case 'recordFailure':
      return recordFailure(state, command, occasionOf(revision, FIRST_ROUND));
    case 'ignore':
      return dropped();
  }
}

function refOnServer({ head }: Settle): DeletionFacts['onServer'] {
  if (head === undefined) return 'unknown';
  return head.commit === '' ? 'deleted' : 'exists';
}

/**
 * Builds a commit, unless another trigger has built it or will. Of the equal triggers that a merge
 * has left under one name, the oldest that is not paused builds.
 */
function buildOnce(
  state: CellState,
  row: Row,
  command: Settle,
  entry: QueuedBuild,
  id: string,
): Applied {
  const equal = state.tables.triggers.rows
    .get(command.name)!
    .filter((one) => followedWork(one) === followedWork(row));
  const builder = equal.find((one) => !isTriggerPaused(state, one.id))!;
  if (builder !== row) enqueue(state, builder, entry);
  const isDuplicate = builder !== row || equal.some((one) => hasRun(state, one, 'webhook', id));
  if (isDuplicate) return skip(state, fireOf(command, 'webhook', id), 'duplicate');
  return startBuild(state, row, command, { ...entry, kind: 'webhook', id });
}

/** Whether a commit that is no longer the latest of its ref can still run before that one. */
function leadsToUnbuiltHead(
  state: CellState,
  row: Row,
  { revision, head, outcome }: Settle,
  known: KnownRef,
): boolean {
  const { ref, commit } = head!;
  if (outcome === 'listed' || commit === '' || commit === known.commit) return false;
  // After a force-push back, an old commit also follows the last one. Only a new one leads to the head.
  const handled = new Set([known.commit, ...known.earlier]);
  const queued = repositoryStateOf(state, row).queue.filter(
    (one) => one.revision.ref === ref && !handled.has(one.revision.commit),
  );
  const successors = Map.groupBy(queued, ({ before }) => before?.commit);
  const reached = new Set([revision.commit]);
  for (const from of reached)
    for (const next of successors.get(from) ?? []) reached.add(next.revision.commit);
  if (!reached.has(commit)) return false;
  // A schedule or a user may have built a newer commit.
  reached.delete(revision.commit);
  return ![...state.runs.values()].some(
    (run) =>
      refOf(run) === ref &&
      triggerIdOf(run) === row.id &&
      reached.has(run.spec.occasion!.subject.commit),
  );
}

/** Both sides of a partition get the same ID. A ref that returns to a commit begins a new round. */
function occasionOf({ ref, commit }: Revision, round: number): string {
  const name = ref.length > REF_LENGTH_SHOWN ? new Hasher().text(ref).hex() : ref;
  return `${name}@${commit}${round === FIRST_ROUND ? '' : `#${round + 1}`}`;
}

/** The run takes the round of the failed fetch, in which another cell may have built the commit. */
function refetchedOccasion(state: CellState, row: Row, revision: Revision, round: number): string {
  const failed = occasionOf(revision, Math.max(round - 1, FIRST_ROUND));
  return hasRun(state, row, 'webhook', failed) ? occasionOf(revision, round) : failed;
}

function isUsed(state: CellState, row: Row, id: string): boolean {
  return [id, problemOccasion(id)].some((one) => hasRun(state, row, 'webhook', one));
}

function recordFailure(state: CellState, command: Settle, id: string): Applied {
  return skip(state, fireOf(command, 'webhook', id), 'failed', { detail: command.detail });
}

function supersede(state: CellState, command: Settle, id: string): Applied {
  const { commit } = command.head!;
  const gone = command.revision.pullRequest ? 'the pull request was closed' : 'the ref was deleted';
  const detail =
    commit === '' ? gone : `superseded by commit ${commit.slice(0, COMMIT_LENGTH_SHOWN)}`;
  return skip(state, fireOf(command, 'webhook', id), 'ignored', { detail });
}
