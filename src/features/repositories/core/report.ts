/** The log command `revisions`, which queues what a delivery or a poll has found. */
import {
  QUEUED_BUILDS_MAX,
  revisionsFields,
  type QueuedBuild,
} from '../../../records/automation/build-queue.ts';
import {
  revision as revisionShape,
  type Revision,
} from '../../../records/automation/repository.ts';
import { struct } from '../../../records/shape.ts';
import {
  laneOf,
  queuedBuild,
  repositoryStateOf,
  spaceIn,
  updateRepository,
} from './build-queue.ts';
import { addRefs, baselineRef, isPullRef, knownRef, partOf, repositoryOf } from './known-refs.ts';
import { isTriggerPaused, triggerRow } from '../../../core/cell/occasions/rows.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { fitOf } from '../../../core/cell/spec/record-check.ts';
import { ok, rejected, type Applied, type Reply } from '../../../core/cell/spec/reply.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { heldUntil } from '../../triggers/core/holds.ts';

type Report = CommandOf<'revisions'>;

const fits = fitOf(struct(revisionsFields));
const fitsRevision = fitOf(revisionShape);

/** A commit outside the branches and tags must say whether it comes from a fork. */
export function isRevision(revision: Revision): boolean {
  const { ref, commit, pullRequest } = revision;
  if (!fitsRevision(revision) || !ref.startsWith('refs/')) return false;
  return commit === '' || isPullRef(ref) === (pullRequest !== undefined);
}

export function skipped(reason: Extract<Reply, { type: 'skipped' }>['reason']): Applied {
  return { reply: { type: 'skipped', reason, detail: '' }, events: [] };
}

export function reportRevisions(state: CellState, command: Report): Applied {
  const { name, version, from, changes, listed, file, delayed } = command;
  const row = triggerRow(state, name, command.row);
  if (row === undefined) return skipped('removed');
  if (row.versions[0].id !== version) return skipped('changed');
  if (repositoryOf(row) === undefined)
    return rejected('REQUEST_INVALID', `trigger ${name} follows no repository`);
  if (!fits(command) || !changes.every(({ revision }) => isRevision(revision)))
    return rejected('REQUEST_INVALID', 'a reported revision is not valid');
  const old = repositoryStateOf(state, row);
  if (from === 'baseline') addBaseline(state, row, command);
  const { queue, isComplete } =
    from === 'baseline' ? { queue: old.queue, isComplete: true } : extended(state, row, command);
  // The next poll finds the rest again, but a delivery must not be acknowledged.
  if (from === 'delivery' && !isComplete)
    return rejected(
      'LIMIT_EXCEEDED',
      `trigger ${name} has reached its limit of ${QUEUED_BUILDS_MAX} commits that wait to be built; deliver this one again later`,
    );
  if (from === 'delivery' && queue === old.queue) return skipped('ignored');
  const parts = isComplete ? (listed?.parts ?? []) : [];
  const hasCaughtUp = from === 'poll' && parts.includes('refs');
  updateRepository(state, row, {
    queue,
    ...file,
    ...(delayed && { delayed }),
    ...(listed && { pollProblem: listed.problem }),
    ...(from === 'baseline' && { baselines: [...new Set([...old.baselines, ...parts])] }),
    ...(hasCaughtUp && { caughtUpTo: heldUntil(state, row.id) }),
  });
  return { reply: ok, events: [] };
}

function addBaseline(state: CellState, row: Row, { changes }: Report): void {
  const { baselines } = repositoryStateOf(state, row);
  const refs = changes.flatMap(({ revision: { ref, commit } }) => {
    const known = knownRef(state, row, ref);
    const isNew = known.at === 0 && known.commit === '' && !baselines.includes(partOf(ref));
    return isNew ? baselineRef(ref, commit) : [];
  });
  addRefs(state, row, refs);
}

/** Returns the queue with those of the reported revisions that are new and fit into it. */
function extended(
  state: CellState,
  row: Row,
  { from, changes, wall }: Report,
): { queue: readonly QueuedBuild[]; isComplete: boolean } {
  const { queue: old, caughtUpTo } = repositoryStateOf(state, row);
  // The first poll after a restore finds the commits that the lost history may have built.
  const held = heldUntil(state, row.id);
  const since = from === 'poll' && caughtUpTo < held ? 0 : Math.max(wall, held + 1);
  const isPaused = isTriggerPaused(state, row.id);
  let queue = old;
  let isComplete = true;
  for (const { revision, before } of changes) {
    const { ref, commit } = revision;
    const entry = { ...queuedBuild(revision, since), ...(before && !isPaused && { before }) };
    const ofRef = queue.filter((one) => one.revision.ref === ref && one.occasion === '');
    const same = ofRef.find(({ id }) => id === entry.id);
    if (same !== undefined) {
      if (from === 'delivery')
        queue = queue.with(queue.indexOf(same), {
          ...same,
          ...(entry.before && { before: entry.before }),
          repeats: same.repeats + 1,
        });
      continue;
    }
    const known = knownRef(state, row, ref);
    // The baseline may have been listed between a push and its delivery.
    const isHandled = known.commit === commit && (known.at > 0 || from === 'poll');
    if (isHandled && ofRef.length === 0) continue;
    // Only the latest commit matters for these, and any entry of the ref leads to it.
    const kept = queue.filter(
      (one) => !(ofRef.includes(one) && (isPaused || laneOf(one) === 'fork')),
    );
    if (spaceIn(kept)[laneOf(entry)] > 0) queue = [...kept, entry];
    else isComplete = false;
  }
  return { queue, isComplete };
}
