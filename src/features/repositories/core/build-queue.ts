/** Keeps the revisions of a followed repository that wait to be built. */
import {
  MERGED_QUEUE_MAX,
  QUEUED_BUILDS_MAX,
  type QueuedBuild,
  type RepositoryState,
} from '../../../records/automation/build-queue.ts';
import type { BuildEvent, Revision } from '../../../records/automation/repository.ts';
import { TRIGGER_TIME_MAX } from '../../../records/automation/trigger-limits.ts';
import type { TriggerKind } from '../../../records/automation/trigger.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { runsOfKey } from '../../../core/cell/state/requests/duplicates.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { findTombstone } from '../../../core/cell/state/lineage/tombstones.ts';
import { isFired } from '../../../core/cell/state/trigger-runs.ts';
import { occasionKey } from '../../../core/cell/spec/occasion-key.ts';
import { copiesAt, storeCombined } from '../../../core/cell/tables/combined.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { isPullRef, repositoryOf, settleRefs, sourceOf } from './known-refs.ts';
import { tracksBase } from './retargeted.ts';

const none = { queue: [], baselines: [], caughtUpTo: 0, pollProblem: '', warnings: [] };

export function repositoryStateOf(state: CellState, row: Row): RepositoryState {
  return copiesAt(state, 'repositories', row.id)[0] ?? { ...none, source: sourceOf(row) };
}

export function updateRepository(
  state: CellState,
  row: Row,
  change: Partial<RepositoryState>,
): void {
  const { delayed, ...value } = { ...repositoryStateOf(state, row), ...change };
  storeCombined(state, 'repositories', row.id, {
    ...value,
    queue: value.queue.slice(0, MERGED_QUEUE_MAX),
    ...(delayed && value.queue.some(({ id }) => id === delayed.id) && { delayed }),
  });
}

export function eventOf({ ref }: Revision): BuildEvent {
  if (isPullRef(ref)) return 'pull-request';
  return ref.startsWith('refs/tags/') ? 'tag' : 'push';
}

/** Makes an entry for the queue. Every cell gives it the same ID. */
export function queuedBuild(revision: Revision, since: number, occasion = ''): QueuedBuild {
  const id = new Hasher().text(revision.ref).text(revision.commit).text(occasion).hex();
  const event = revision.ref === 'HEAD' ? 'schedule' : eventOf(revision);
  return { id, event, revision, occasion, since, repeats: 0 };
}

/** Makes the entry for a reported revision. Each base of a pull request gets an entry of its own. */
export function reportedBuild(state: CellState, revision: Revision, since: number): QueuedBuild {
  const entry = queuedBuild(revision, since);
  if (!tracksBase(state, revision)) return entry;
  return { ...entry, id: new Hasher().text(entry.id).text(revision.pullRequest!.base).hex() };
}

/**
 * Each lane of the queue has its own limit, so that strangers cannot fill the lane `build`. The
 * entries of the other lanes are only compared with a listing.
 */
export function laneOf({
  revision,
  occasion,
}: Pick<QueuedBuild, 'revision' | 'occasion'>): 'build' | 'fork' | 'gone' {
  if (occasion !== '') return 'build';
  if (revision.commit === '') return 'gone';
  return revision.pullRequest?.isFork === true ? 'fork' : 'build';
}

/** Returns how many more entries each lane takes. */
export function spaceIn(queue: readonly QueuedBuild[]): Record<ReturnType<typeof laneOf>, number> {
  const space = { build: QUEUED_BUILDS_MAX, fork: QUEUED_BUILDS_MAX, gone: QUEUED_BUILDS_MAX };
  for (const entry of queue) space[laneOf(entry)]--;
  return space;
}

export function enqueue(state: CellState, row: Row, entry: QueuedBuild): void {
  const { queue } = repositoryStateOf(state, row);
  if (!queue.some(({ id }) => id === entry.id))
    updateRepository(state, row, { queue: [...queue, entry] });
}

export function hasRun(state: CellState, row: Row, kind: TriggerKind, occasion: string): boolean {
  const key = occasionKey(row.id, kind, occasion);
  return (
    state.requests.has(key) ||
    runsOfKey(state, key).length > 0 ||
    findTombstone(state, key) !== undefined
  );
}

/** Queues the commit of an approval run that has succeeded. Calling it again has no effect. */
export function queueIfApproved(state: CellState, row: Row, run: RunRecord): void {
  const isApproved = run.phase === 'succeeded' || mutant(state.hooks, 'unapproved-fork-runs');
  if (!isApproved || !isFired(run) || repositoryOf(row) === undefined) return;
  const occasion = `approved/${new Hasher().text(run.requestKey).hex()}`;
  if (!hasRun(state, row, 'webhook', occasion))
    enqueue(
      state,
      row,
      queuedBuild(run.spec.occasion!.build!.revision, TRIGGER_TIME_MAX, occasion),
    );
}

export function followedRepositories({ tables }: CellState): { name: string; row: Row }[] {
  return [...tables.triggers.rows].flatMap(([name, rows]) =>
    rows.filter((row) => repositoryOf(row) !== undefined).map((row) => ({ name, row })),
  );
}

/** Combines the copies that a merge has left, and drops what belongs to removed triggers or old URLs. */
export function settleRepositories(state: CellState): void {
  const { rows } = state.tables.repositories;
  if (rows.size + state.tables.repositoryRefs.rows.size === 0) return;
  const followed = new Map(followedRepositories(state).map(({ row }) => [row.id, row]));
  const doubtful = settleRefs(state, new Set(Array.from(followed.values(), sourceOf)));
  for (const id of rows.keys()) if (!followed.has(id)) rows.delete(id);
  for (const row of followed.values()) {
    const source = sourceOf(row);
    const copies = copiesAt(state, 'repositories', row.id);
    const current = copies.filter((copy) => copy.source === source);
    const checks = doubtful
      .get(source)!
      .map(({ ref, commit, pullRequest }) => ({ ref, commit, ...(pullRequest && { pullRequest }) }))
      .map((revision) => reportedBuild(state, revision, TRIGGER_TIME_MAX));
    if (checks.length === 0 && copies.length <= 1 && current.length === copies.length) continue;
    if (mutant(state.hooks, 'build-queue-not-merged')) copies.length = 0;
    const entries = [...copies.flatMap(({ queue }) => queue), ...checks];
    updateRepository(state, row, {
      ...(current[0] ?? none),
      source,
      // What the leader has fetched so far may be older than what the other cell has built.
      queue: Array.from(Map.groupBy(entries, ({ id }) => id).values(), (same) => ({
        ...same[0]!,
        repeats: Math.max(...same.map(({ repeats }) => repeats)) + 1,
      })),
      baselines: [...new Set(current.flatMap(({ baselines }) => baselines))],
      caughtUpTo: Math.max(0, ...current.map(({ caughtUpTo }) => caughtUpTo)),
    });
  }
}
