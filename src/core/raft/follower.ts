/** The follower side of replication: handles Appends and snapshots from a leader. */
import type { LogIndex, MemberId, Term } from '../lib/ids.ts';
import { mutant } from '../lib/mutants.ts';
import { releaseHeldPreVotes } from './election.ts';
import type { Core } from './state.ts';
import type { Entry, RaftMessage, SnapshotMeta } from './types.ts';

type Append = Extract<RaftMessage, { readonly type: 'append' }>;

/**
 * The recipient of an AppendReply and the fields that the reply echoes from the Append. Both fields
 * are 0 in a reply to a snapshot.
 */
interface Question {
  readonly from: MemberId;
  readonly sentAt: number;
  readonly round: number;
}

/**
 * Accepts `from` as the leader of `term`. Raises an alarm and returns false if the term already has
 * another leader.
 */
function acceptLeader(core: Core, from: MemberId, term: Term): boolean {
  if (
    term === core.term &&
    (core.state.role === 'leader' || (core.leader !== '' && core.leader !== from))
  ) {
    core.outbox.note({
      type: 'alarm',
      member: from,
      reason: `claims to be the leader of term ${term}, but ${core.leader} is the leader`,
    });
    return false;
  }
  core.becomeFollower(term, from);
  core.leaderContactAt = core.now;
  core.lostLeaderAt = -Infinity;
  core.electionAt = core.now + core.silenceTimeout();
  core.links.delete(from);
  releaseHeldPreVotes(core);
  return true;
}

export function onAppend(core: Core, from: MemberId, message: Append): void {
  const question: Question = { from, sentAt: message.sentAt, round: message.round };
  if (message.term < core.term) {
    // Reject this outdated Append without echoing its `round`. The sender may since have become the
    // leader of the current term, and would mistake the rejection for a reply to a current Append.
    reject(core, { from, sentAt: 0, round: 0 }, core.log.lastIndex);
    return;
  }
  if (!isWellFormed(message) || !acceptLeader(core, from, message.term)) return;
  const { prevIndex, prevTerm, entries } = message;
  const contradiction = contradicts(core, message);
  if (contradiction !== undefined) {
    core.outbox.note({
      type: 'alarm',
      member: from,
      reason: `its log contradicts the committed entry at index ${contradiction}`,
    });
    return;
  }
  // Committed entries, including those in the snapshot, match the log of every leader.
  const known = prevIndex <= core.commitIndex || core.log.termAt(prevIndex) === prevTerm;
  if (!known) {
    const meet = core.log.lastWithTermAtMost(prevIndex, prevTerm);
    reject(core, question, Math.max(meet, core.commitIndex));
    return;
  }
  takeEntries(core, entries);
  const lastNew = prevIndex + entries.length;
  const commit = Math.min(message.commit, lastNew);
  if (commit > core.commitIndex) core.setCommit(commit);
  acknowledge(
    core,
    question,
    mutant(core, 'ack-own-last-index') ? core.log.lastIndex : lastNew,
    'append',
  );
}

/**
 * Checks the indexes and terms of an Append. A frame that decodes may still not be one that a
 * correct leader would send.
 */
function isWellFormed(message: Append): boolean {
  let term = message.prevTerm;
  let index = message.prevIndex;
  for (const entry of message.entries) {
    index += 1;
    if (entry.index !== index || entry.term < term || entry.term > message.term) return false;
    term = entry.term;
  }
  return true;
}

/**
 * Returns the index at which the Append conflicts with a committed entry. This only happens if a
 * disk was rolled back, cloned or damaged.
 */
function contradicts(core: Core, message: Append): LogIndex | undefined {
  const differs = (index: LogIndex, term: Term): boolean =>
    index <= core.commitIndex && (core.log.termAt(index) ?? term) !== term;
  if (differs(message.prevIndex, message.prevTerm)) return message.prevIndex;
  return message.entries.find((entry) => differs(entry.index, entry.term))?.index;
}

/**
 * Skips entries that are already in the log, truncates at the first conflict and appends the rest.
 */
function takeEntries(core: Core, entries: readonly Entry[]): void {
  const fresh = entries.findIndex(
    (entry) => entry.index > core.commitIndex && core.log.termAt(entry.index) !== entry.term,
  );
  if (fresh === -1) return;
  const first = entries[fresh]!.index;
  if (first <= core.log.lastIndex) {
    core.log.truncateAfter(first - 1);
    core.outbox.truncate(first - 1);
  }
  const rest = fresh === 0 ? entries : entries.slice(fresh);
  core.log.append(rest);
  core.outbox.append(rest);
}

/**
 * Sends a successful AppendReply. `index` must be the last index that the Append or snapshot
 * covered, never the follower's own last index (rule 10 in src/core/raft/README.md).
 */
function acknowledge(
  core: Core,
  question: Question,
  index: LogIndex,
  kind: 'append' | 'snapshot',
): void {
  core.outbox.sendSynced(kind, question.from, {
    type: 'appendReply',
    term: core.term,
    ok: true,
    index,
    hintTerm: 0,
    sentAt: question.sentAt,
    round: question.round,
  });
}

function reject(core: Core, question: Question, hint: LogIndex): void {
  core.outbox.sendSynced('term', question.from, {
    type: 'appendReply',
    term: core.term,
    ok: false,
    index: hint,
    hintTerm: core.log.termAt(hint) ?? 0,
    sentAt: question.sentAt,
    round: question.round,
  });
}

/**
 * Installs a verified snapshot from the leader unless the log already covers it, then acknowledges
 * it.
 */
export function onSnapshotArrived(
  core: Core,
  from: MemberId,
  term: Term,
  meta: SnapshotMeta,
): void {
  const question: Question = { from, sentAt: 0, round: 0 };
  if (term < core.term) {
    reject(core, question, core.log.lastIndex);
    return;
  }
  if (meta.term > term || !acceptLeader(core, from, term)) return;
  if (meta.index > core.commitIndex) {
    if (core.log.termAt(meta.index) === meta.term && !mutant(core, 'snapshot-drops-acked-tail')) {
      // The log already contains everything in the snapshot, so only advance the commit index.
      // Resetting the log could lose later entries that were acknowledged (section 7 of the Raft
      // paper).
      core.setCommit(meta.index);
    } else {
      core.outbox.snapshot(meta, core.commitIndex);
      core.log.reset(meta);
      core.commitIndex = meta.index;
    }
  }
  acknowledge(core, question, meta.index, 'snapshot');
}
