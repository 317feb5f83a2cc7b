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
  if (!isWellFormed(message)) return;
  const { prevIndex, prevTerm, entries } = message;
  if (refusesLog(core, from, message.term, [{ index: prevIndex, term: prevTerm }, ...entries]))
    return;
  if (!acceptLeader(core, from, message.term)) return;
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
 * Refuses a leader for the rest of its term once an entry of its log contradicts a committed one.
 * Its heartbeats may name an earlier entry, which both logs have.
 */
function refusesLog(
  core: Core,
  leader: MemberId,
  term: Term,
  entries: readonly Pick<Entry, 'index' | 'term'>[],
): boolean {
  if (entries.some((entry) => contradicts(core, entry.index, entry.term)))
    core.refusedLeader = { member: leader, term };
  if (core.refusedLeader?.member !== leader || core.refusedLeader.term !== term) return false;
  if (core.leader === leader) core.becomeFollower(core.term, '');
  core.outbox.note({ type: 'contradicted', leader });
  return true;
}

/**
 * Whether a log that has `term` at `index` must lack an entry that is committed here (rule 13 in
 * src/core/raft/README.md). That happens only if a disk was restored from an older copy.
 */
export function contradicts(core: Core, index: LogIndex, term: Term): boolean {
  const kept = mutant(core, 'committed-entries-given-up') ? core.commitIndex : core.keptIndex;
  const keptTerm = core.log.termAt(kept)!;
  // Terms never decrease along a log, which also says something about entries that are not here.
  if (index > kept) return term < keptTerm;
  const own = core.log.termAt(index);
  return own === undefined ? term > keptTerm : term !== own;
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
    if (mutant(core, 'committed-entries-given-up')) core.committedEarlier = 0;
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
  if (meta.term > term || refusesLog(core, from, term, [meta])) return;
  if (!acceptLeader(core, from, term)) return;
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
