/** Records in a ref what a settled build means for its later commits. */
import type { Coverage, KnownRef, QueuedBuild } from '../../../records/automation/build-queue.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { withdrawStatus } from '../../notifications/core/statuses.ts';
import { withBuild } from './coverage.ts';
import { addRefs, isUnfetched, knownRef, withUnfetched } from './known-refs.ts';
import { coverageBefore, coverageOf, testsRef } from './verdicts.ts';

type Settle = CommandOf<'build'>;

/**
 * Call it after the ref has moved to the commit, and before the run starts, which may end at once.
 * @param before The ref's record before it moved.
 */
export function recordReportedBuild(
  state: CellState,
  row: Row,
  command: Settle,
  entry: QueuedBuild,
  before: KnownRef,
): void {
  const { revision } = command;
  const { commit, pullRequest } = revision;
  const { isBaseInDoubt: _resolved, ...moved } = knownRef(state, row, revision.ref);
  const coverage =
    entry.event === 'tag' ? undefined : coverageBefore(state, row, before, { ...entry, revision });
  const record = {
    ...moved,
    ...(coverage && { coverage: coverageAfter(coverage, command) }),
    ...(pullRequest && { pullRequest }),
  };
  // A tag that runs late could publish an old release over a newer one.
  const isRetried =
    entry.event !== 'tag' &&
    hasFetchFailed(command) &&
    !mutant(state.hooks, 'failed-fetch-not-retried');
  const unfetched = isRetried ? [commit, ...(before.unfetched ?? [])] : [];
  addRefs(state, row, [withUnfetched(record, unfetched)]);
  withdrawOutdatedStatus(state, row, command, entry, before);
}

/** Records a build that a user has requested or approved. It does not move the ref. */
export function recordRequestedBuild(state: CellState, row: Row, command: Settle): void {
  if (command.outcome === 'ignored') return;
  const { revision, manual = { event: 'pull-request', hasOwnParams: false } } = command;
  const known = knownRef(state, row, revision.ref);
  if (known.commit === '' || !testsRef({ ...manual, revision }, known)) return;
  const record = { ...known, coverage: coverageAfter(coverageOf(state, row, known), command) };
  const unfetched = known.unfetched?.filter((commit) => commit !== revision.commit) ?? [];
  addRefs(state, row, [withUnfetched(record, unfetched)]);
}

function coverageAfter(coverage: Coverage, { outcome, revision }: Settle): Coverage {
  const awaitsVerdict = outcome === 'run' || outcome === 'problem';
  return awaitsVerdict ? withBuild(coverage, revision.commit) : coverage;
}

function hasFetchFailed({ outcome, head }: Settle): boolean {
  return outcome === 'problem' && head === undefined;
}

/** A new run replaces the status in any case, but the commit may get none. */
function withdrawOutdatedStatus(
  state: CellState,
  row: Row,
  { revision, outcome, detail }: Settle,
  entry: QueuedBuild,
  before: KnownRef,
): void {
  const base = revision.pullRequest?.base;
  if (base !== undefined && !mutant(state.hooks, 'retarget-keeps-status'))
    withdrawStatus(
      state,
      row.id,
      entry,
      movedTo(base),
      (status) => status.revision.pullRequest?.base !== base,
    );
  if (outcome === 'ignored' && isUnfetched(before, revision.commit))
    withdrawStatus(state, row.id, entry, detail, ({ role }) => role === 'problem');
}

export function movedTo(base: string): string {
  return `the pull request was moved to ${base}`;
}
