/** The leader side of replication: sends Appends and processes their replies. */
import type { LogIndex, MemberId } from '../lib/ids.ts';
import { mutant } from '../lib/mutants.ts';
import { isVoter } from './config.ts';
import { dropRemovedMembers } from './leader.ts';
import { CATCH_UP_SILENT_FACTOR, entryBytes } from './limits.ts';
import type { Progress } from './progress.ts';
import type { Core, LeaderState } from './state.ts';
import type { Entry, RaftMessage } from './types.ts';

type AppendReply = Extract<RaftMessage, { readonly type: 'appendReply' }>;

/**
 * If a reply takes longer than this fraction of the election timeout, the follower's limit on
 * unacknowledged bytes is halved.
 */
const SLOW_SHARE = 0.25;

interface Batch {
  readonly from: LogIndex;
  readonly limit: LogIndex;
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

/**
 * Sends each follower as many entries as flow control allows. A follower that gets no entries is
 * still sent a changed commit index. Followers that need the same entries share one array, so that
 * a codec can encode it once.
 * @param force Send at least an empty Append as a heartbeat.
 */
export function replicate(core: Core, leading: LeaderState, force: boolean): void {
  // After a crash, a term that was not synced could be used again for other entries.
  if (!core.outbox.isSynced(leading.termSequence) && !mutant(core, 'renewed-term-unsynced')) return;
  let shared: Batch | undefined;
  for (const progress of leading.progress.values()) {
    const ask = force || (leading.askVoters && isVoter(core.config, progress.member));
    shared = replicateTo(core, leading, progress, ask, shared);
  }
  leading.askVoters = false;
}

function replicateTo(
  core: Core,
  leading: LeaderState,
  progress: Progress,
  ask: boolean,
  shared: Batch | undefined,
): Batch | undefined {
  let batch = shared;
  const limit = lastIndexFor(core, progress);
  let sent = false;
  while (canSendEntries(core, progress, limit)) {
    if (core.log.termAt(progress.nextIndex - 1) === undefined) {
      askForSnapshot(core, progress);
      break;
    }
    if (batch?.from !== progress.nextIndex || batch.limit !== limit)
      batch = takeBatch(core, progress.nextIndex, limit);
    sendAppend(core, leading, progress, progress.nextIndex - 1, batch);
    sent = true;
  }
  const news = progress.state === 'replicate' && progress.sentCommit < core.commitIndex;
  if (!sent && (ask || news)) sendEmpty(core, leading, progress);
  return batch;
}

/**
 * Returns the last index that may be sent to a member. A configuration entry that takes away a
 * member's vote is withheld from that member until it is committed. Otherwise the member could end
 * up with the longest log. It would refuse every candidate that still needs its vote under joint
 * consensus, yet could not campaign itself (rule 9 in src/core/raft/README.md). If the leader then
 * crashed or lost its unsynced copy, no member could ever be elected.
 */
function lastIndexFor(core: Core, { member, leaves }: Progress): LogIndex {
  const { log } = core;
  const withheld =
    log.configIndex > core.commitIndex &&
    !isVoter(log.config, member) &&
    !mutant(core, 'final-to-demoted');
  const last = withheld ? log.configIndex - 1 : log.lastIndex;
  return leaves === undefined ? last : Math.min(last, leaves.index);
}

/** Whether an Append with entries, or the next probe, may be sent now. */
function canSendEntries(core: Core, progress: Progress, limit: LogIndex): boolean {
  if (progress.state === 'probe') return !progress.probeSent;
  return (
    progress.state === 'replicate' &&
    progress.nextIndex <= limit &&
    (!progress.windowFull || mutant(core, 'window-unbounded') === true)
  );
}

function takeBatch(core: Core, from: LogIndex, limit: LogIndex): Batch {
  const entries = core.log.batch(from, limit);
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  return { from, limit, entries, bytes };
}

function sendEmpty(core: Core, leading: LeaderState, progress: Progress): void {
  let previous = progress.nextIndex - 1;
  // The follower's next entry has been compacted and a snapshot is in transit, so base the
  // heartbeat on the lowest index whose term is known. The follower can accept it once the snapshot
  // is installed.
  if (core.log.termAt(previous) === undefined) previous = core.log.firstIndex - 1;
  sendAppend(core, leading, progress, previous, {
    from: previous + 1,
    limit: previous,
    entries: [],
    bytes: 0,
  });
}

function sendAppend(
  core: Core,
  leading: LeaderState,
  progress: Progress,
  prevIndex: LogIndex,
  batch: Batch,
): void {
  leading.round += 1;
  const lastIndex = prevIndex + batch.entries.length;
  core.outbox.send(progress.member, {
    type: 'append',
    term: core.term,
    prevIndex,
    prevTerm: core.log.termAt(prevIndex)!,
    entries: batch.entries,
    commit: core.commitIndex,
    sentAt: core.now,
    round: leading.round,
  });
  if (progress.state !== 'snapshot')
    progress.sent(lastIndex, batch.entries.length, batch.bytes, leading.round, core.now);
  progress.sentCommit = core.commitIndex;
  if (lastIndex === core.log.lastIndex) progress.sentTip(lastIndex, core.now);
}

/**
 * Returns the log position of the slowest follower that is still responding. Compaction tries to
 * keep the entries after it.
 */
export function neededBy(core: Core, leading: LeaderState): LogIndex {
  let needed = core.log.lastIndex;
  for (const { state, snapshotFrom, matchIndex, lastAckedSentAt } of leading.progress.values()) {
    if (core.now - lastAckedSentAt <= CATCH_UP_SILENT_FACTOR * core.timing.electionMs)
      needed = Math.min(needed, state === 'snapshot' ? snapshotFrom : matchIndex);
  }
  return needed;
}

/**
 * Requests a snapshot for a follower that needs compacted entries. The request is repeated
 * periodically in case the transfer failed.
 */
function askForSnapshot(core: Core, progress: Progress): void {
  progress.becomeSnapshot(core.now, core.log.snapshot.index);
  core.outbox.note({ type: 'sendSnapshot', to: progress.member });
}

export function onAppendReply(
  core: Core,
  leading: LeaderState,
  from: MemberId,
  message: AppendReply,
): void {
  const progress = leading.progress.get(from);
  // A rejection with `round` 0 answers a snapshot or an Append of an earlier term. Only its term is
  // meaningful.
  if (progress === undefined || (!message.ok && message.round === 0)) return;
  noteContact(core, leading, progress, message);
  if (message.ok) accepted(core, progress, message);
  else rejected(core, progress, message);
  if (progress.leaves !== undefined) dropRemovedMembers(core, leading);
}

/**
 * Records contact with a follower. Any reply in this term proves that the follower still accepted
 * this leader when the Append arrived.
 */
function noteContact(
  core: Core,
  leading: LeaderState,
  progress: Progress,
  message: AppendReply,
): void {
  // A reply with `round` 0 answers a snapshot and carries no send time.
  if (message.round === 0 || message.round > leading.round) return;
  progress.ackedRound = Math.max(progress.ackedRound, message.round);
  const contactAt = mutant(core, 'check-quorum-by-receipt')
    ? core.now
    : Math.min(message.sentAt, core.now);
  progress.lastAckedSentAt = Math.max(progress.lastAckedSentAt, contactAt);
}

function accepted(core: Core, progress: Progress, message: AppendReply): void {
  if (message.index > core.log.lastIndex) return;
  const moved = message.index > progress.matchIndex;
  progress.acked(message.index, core.now, SLOW_SHARE * core.timing.electionMs);
  if (progress.state === 'replicate') return;
  const met =
    progress.state === 'probe'
      ? moved || message.index === progress.nextIndex - 1
      : core.log.termAt(progress.matchIndex) !== undefined;
  if (met) progress.becomeReplicate();
}

function rejected(core: Core, progress: Progress, message: AppendReply): void {
  // Ignore a stale rejection of an Append that was sent before the current probe.
  if (message.round < progress.probeRound && progress.state === 'probe') return;
  if (progress.state === 'replicate') {
    // A pipelined Append was lost, so fall back to probing from the last acknowledged index.
    if (message.round > progress.probeRound || progress.probeRound === Infinity)
      progress.becomeProbe(progress.matchIndex + 1);
    return;
  }
  const meet = core.log.lastWithTermAtMost(message.index, message.hintTerm);
  if (progress.state === 'probe') {
    if (progress.nextIndex - 1 <= progress.matchIndex && meet < progress.matchIndex)
      wentBack(core, progress, meet);
    progress.becomeProbe(Math.max(meet, progress.matchIndex) + 1);
  } else if (core.log.termAt(meet) !== undefined && meet >= progress.matchIndex) {
    progress.becomeProbe(meet + 1);
  } else if (core.now - progress.snapshotAskedAt >= core.timing.electionMs) {
    askForSnapshot(core, progress);
  }
}

/**
 * Raises an alarm for a follower that has lost entries after acknowledging them as synced. Its disk
 * must have been rolled back or cloned.
 */
function wentBack(core: Core, progress: Progress, meet: LogIndex): void {
  const before = progress.matchIndex;
  progress.regressed(Math.max(0, meet));
  if (progress.alarmed) return;
  progress.alarmed = true;
  core.outbox.note({
    type: 'alarm',
    member: progress.member,
    reason: `its synced log shrank from index ${before} to ${Math.max(0, meet)}`,
  });
}
