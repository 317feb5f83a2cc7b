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
  reportedBuild,
  repositoryStateOf,
  spaceIn,
  updateRepository,
} from './build-queue.ts';
import { addRefs, baselineRef, isPullRef, knownRef, partOf, repositoryOf } from './known-refs.ts';
import { handledBase, isRetargeted, tracksBase } from './retargeted.ts';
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
  if (from === 'poll') addMissingBases(state, row, command);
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
  const refs = changes.flatMap(({ revision }) => {
    const { ref, commit, pullRequest } = revision;
    const known = knownRef(state, row, ref);
    const isNew = known.at === 0 && known.commit === '' && !baselines.includes(partOf(ref));
    if (!isNew) return [];
    return {
      ...baselineRef(ref, commit),
      ...(tracksBase(state, revision) && { pullRequest: pullRequest! }),
    };
  });
  addRefs(state, row, refs);
}

/** Completes the stored records that have no base, so that not all pull requests are built again. */
function addMissingBases(state: CellState, row: Row, { changes }: Report): void {
  const refs = changes.flatMap(({ revision }) => {
    if (!tracksBase(state, revision)) return [];
    const known = knownRef(state, row, revision.ref);
    if (known.pullRequest !== undefined || known.commit !== revision.commit) return [];
    const listed = revision.pullRequest!;
    const base = handledBase(state, row, known) ?? listed.base;
    return { ...known, pullRequest: { ...listed, base } };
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
  const showsPushes = from === 'delivery';
  let queue = old;
  let isComplete = true;
  for (const { revision, before } of changes) {
    const { ref, commit } = revision;
    const order = {
      ...(before && !isPaused && { before }),
      ...(before && showsPushes && { pushedFrom: before }),
    };
    const entry = { ...reportedBuild(state, revision, since), ...order };
    const ofRef = queue.filter((one) => one.revision.ref === ref && one.occasion === '');
    const same = ofRef.find(({ id }) => id === entry.id);
    if (same !== undefined) {
      if (from === 'delivery')
        queue = queue.with(queue.indexOf(same), {
          ...same,
          ...order,
          repeats: same.repeats + 1,
        });
      continue;
    }
    const known = knownRef(state, row, ref);
    // The baseline may have been listed between a push and its delivery.
    const isHandled = known.commit === commit && (known.at > 0 || from === 'poll');
    const isBuildOwed = known.unfetched !== undefined || isRetargeted(state, row, known, revision);
    if (isHandled && !isBuildOwed && ofRef.length === 0) continue;
    // Only the latest commit matters for these, and any entry of the ref leads to it.
    const displaced = ofRef.filter(
      (one) =>
        laneOf(one) === 'fork' || (isPaused && !namesOtherBase(state, one.revision, revision)),
    );
    const kept = queue.filter((one) => !displaced.includes(one));
    if (spaceIn(kept)[laneOf(entry)] > 0) queue = [...kept, inPlaceOf(displaced, entry)];
    else isComplete = false;
  }
  return { queue, isComplete };
}

/** A displaced entry may return, and must not match a listing or fetch that began before it left. */
function inPlaceOf(displaced: readonly QueuedBuild[], entry: QueuedBuild): QueuedBuild {
  return { ...entry, repeats: Math.max(0, ...displaced.map(({ repeats }) => repeats + 1)) };
}

/** Either report may be the late one, so neither can stand for the other. */
function namesOtherBase(state: CellState, a: Revision, b: Revision): boolean {
  return (
    tracksBase(state, a) && tracksBase(state, b) && a.pullRequest!.base !== b.pullRequest!.base
  );
}
