/**
 * Test-only switches ("mutants") that each disable one rule of the Raft core. `breaks` describes
 * the resulting bug. A test or the simulator must detect every mutant; otherwise its rule is
 * untested.
 */
export const raftMutants = [
  {
    name: 'no-prevote',
    rule: 'rule 1',
    breaks:
      'An election skips PreVote, so a partitioned node deposes a healthy leader when it reconnects.',
  },
  {
    name: 'prevote-while-hearing-leader',
    rule: 'rule 1',
    breaks: 'PreVote is granted although the voter is in contact with a leader.',
  },
  {
    name: 'prevote-silent',
    rule: 'rule 1',
    breaks:
      'PreVote is dropped instead of rejected while the voter is in contact with a leader, so the sender never learns the term.',
  },
  {
    name: 'no-term-adoption',
    rule: 'rule 1',
    breaks:
      'The term in a PreVote rejection is not adopted: a long log with a low term and a short log with a high term block each other forever.',
  },
  {
    name: 'transfer-respects-lease',
    rule: 'rule 2',
    breaks:
      'Vote with `transfer` is dropped by voters that are in contact with the old leader, so a transfer never completes.',
  },
  {
    name: 'transfer-to-laggard',
    rule: 'rule 2',
    breaks:
      'The target of a transfer campaigns without the latest entries of the leader, which wastes an election and a term.',
  },
  {
    name: 'transfer-to-standby',
    rule: 'rule 2',
    breaks: 'Leadership may be transferred to a non-voting member.',
  },
  {
    name: 'vote-while-hearing-leader',
    rule: 'rule 3',
    breaks: 'A Vote request is processed although the voter is in contact with a leader.',
  },
  {
    name: 'no-check-quorum',
    rule: 'rule 4',
    breaks: 'A leader without a majority never steps down.',
  },
  {
    name: 'check-quorum-by-receipt',
    rule: 'rule 4',
    breaks:
      'CheckQuorum uses the arrival time of a reply instead of the send time of the Append, so late replies keep a leader in place.',
  },
  {
    name: 'remember-leadership',
    rule: 'rule 5',
    breaks:
      'A leader that stepped down still counts itself as the live leader and refuses PreVotes.',
  },
  {
    name: 'noop-skipped',
    rule: 'rule 6',
    breaks:
      'A new leader appends no Noop: entries of earlier terms stay uncommitted and reads may be stale.',
  },
  {
    name: 'commit-old-term',
    rule: 'rule 6',
    breaks: 'Entries of earlier terms are committed by counting replicas (figure 8 of the paper).',
  },
  {
    name: 'config-before-noop',
    rule: 'rule 6',
    breaks: 'A configuration change is appended before the Noop of this term is committed.',
  },
  {
    name: 'read-before-noop',
    rule: 'rule 6',
    breaks: 'ReadIndex is answered before the Noop of this term is committed.',
  },
  {
    name: 'joint-not-finished',
    rule: 'rule 6',
    breaks:
      'The final configuration is never appended, so the cell stays in joint consensus forever.',
  },
  {
    name: 'full-timeout-retry',
    rule: 'rule 7',
    breaks: 'After a failed election a whole election timeout passes before the next one.',
  },
  {
    name: 'no-fast-path',
    rule: 'rule 8',
    breaks: 'A refused redial of the leader is ignored: every crash costs an election timeout.',
  },
  {
    name: 'fast-path-unchecked',
    rule: 'rule 8',
    breaks:
      'PreVote with `lostLeader` is trusted without checking the local connection to the leader, so one broken link deposes a leader.',
  },
  {
    name: 'nonvoter-campaigns',
    rule: 'rule 9',
    breaks: 'A member that is not a voter in its own configuration campaigns.',
  },
  {
    name: 'removed-accepted',
    rule: 'rule 9',
    breaks: 'Messages of removed members are processed like any other.',
  },
  {
    name: 'ack-own-last-index',
    rule: 'rule 10',
    breaks:
      'AppendReply acknowledges the entire log of the follower instead of the entries that the Append covered.',
  },
  {
    name: 'no-turns',
    rule: 'rule 11',
    breaks:
      'The followers of a silent leader each wait a random time of up to two election timeouts.',
  },
  {
    name: 'reply-before-sync-term',
    rule: 'fsync (a)',
    breaks: 'A reply with a new term is sent before the term is synced.',
  },
  {
    name: 'reply-before-sync-vote',
    rule: 'fsync (b)',
    breaks:
      'A granted vote is sent, and a candidate counts its own vote, before the vote is synced.',
  },
  {
    name: 'reply-before-sync-append',
    rule: 'fsync (c)',
    breaks: 'An accepted Append is acknowledged before its entries are synced.',
  },
  {
    name: 'reply-before-sync-snapshot',
    rule: 'fsync (d)',
    breaks: 'A snapshot is acknowledged before it is installed on disk.',
  },
  {
    name: 'leader-counts-unsynced',
    rule: 'fsync (c)',
    breaks: 'The leader counts its own copy of an entry before it is synced.',
  },
  {
    name: 'single-majority-in-joint',
    rule: 'raft: membership',
    breaks: 'During joint consensus, only the new majority counts for votes and commits.',
  },
  {
    name: 'final-by-outsider',
    rule: 'raft: membership',
    breaks: 'A leader that is not in the new voters appends the final configuration itself.',
  },
  {
    name: 'final-to-demoted',
    rule: 'raft: membership',
    breaks:
      'Demoted members receive the final configuration before it is committed, which can leave no member electable.',
  },
  {
    name: 'promote-unsynced',
    rule: 'raft: membership',
    breaks: 'A member becomes a voter without having caught up.',
  },
  {
    name: 'vote-without-log-check',
    rule: 'Raft §5.4.1',
    breaks: 'A vote is granted to a candidate whose log is behind.',
  },
  {
    name: 'snapshot-drops-acked-tail',
    rule: 'Raft §7',
    breaks:
      'A snapshot that the log already contains still resets it, so acknowledged entries after it are lost.',
  },
  {
    name: 'read-unconfirmed',
    rule: 'ReadIndex',
    breaks:
      'ReadIndex is answered without confirmation from a quorum, so a deposed leader serves stale reads.',
  },
  {
    name: 'lease-forever',
    rule: 'planner lease',
    breaks: 'The planner lease lasts for the whole term, even if no follower replies.',
  },
  {
    name: 'window-unbounded',
    rule: 'S26',
    breaks:
      'The in-flight window is unbounded, so the leader keeps sending to a follower that never replies and tracks every Append.',
  },
  {
    name: 'terms-not-skipped',
    rule: 'rule 12',
    breaks:
      'An election after a start takes the next term, which a restored disk may have forgotten.',
  },
  {
    name: 'committed-entries-given-up',
    rule: 'rule 13',
    breaks: 'A restarted member lets a leader overwrite entries that it knew to be committed.',
  },
  {
    name: 'renewed-term-unsynced',
    rule: 'rule 14',
    breaks:
      'The only voter sends entries of a renewed term before that term is synced, so it can use the term again after a crash.',
  },
] as const;
