/**
 * For each mutant (deliberate bug), the drill, invariants and seed that detect it. `npm run
 * sim:mutants` checks all rows. If a code change means that a different seed is needed, it prints
 * that seed.
 */
import type { DrillName } from './drills.ts';

export interface Hunt {
  readonly mutant: string;
  /**
   * A second mutant that must also be enabled, because the rule that it disables would otherwise
   * hide the effect of `mutant`.
   */
  readonly partner?: string;
  /** The invariants (docs/internals/invariants.md) that may detect the mutant first. */
  readonly invariants: readonly string[];
  readonly drill: DrillName;
  /** A seed that catches the mutant. */
  readonly seed: string;
}

export const hunts: readonly Hunt[] = [
  { mutant: 'no-prevote', invariants: ['L10'], drill: 'brokenLink', seed: '1' },
  { mutant: 'prevote-while-hearing-leader', invariants: ['L10'], drill: 'brokenLink', seed: '1' },
  { mutant: 'no-term-adoption', invariants: ['L1'], drill: 'prevoteDeadlock', seed: '1' },
  { mutant: 'transfer-respects-lease', invariants: ['T1'], drill: 'handOver', seed: '1' },
  { mutant: 'transfer-to-laggard', invariants: ['T1'], drill: 'handOverOvertakes', seed: '1' },
  { mutant: 'transfer-to-standby', invariants: ['T1'], drill: 'handOverToStandby', seed: '1' },
  {
    mutant: 'vote-while-hearing-leader',
    partner: 'no-prevote',
    invariants: ['S25'],
    drill: 'brokenLinkLeases',
    seed: '1',
  },
  { mutant: 'no-check-quorum', invariants: ['L1'], drill: 'hub', seed: '1' },
  { mutant: 'check-quorum-by-receipt', invariants: ['S25'], drill: 'lateAnswers', seed: '1' },
  { mutant: 'remember-leadership', invariants: ['T1'], drill: 'stepsDown', seed: '1' },
  { mutant: 'noop-skipped', invariants: ['L5'], drill: 'ordinary', seed: '1' },
  { mutant: 'commit-old-term', invariants: ['S7'], drill: 'ordinary', seed: '1' },
  { mutant: 'config-before-noop', invariants: ['S9'], drill: 'earlyChange', seed: '1' },
  { mutant: 'read-before-noop', invariants: ['S23'], drill: 'earlyRead', seed: '2' },
  { mutant: 'read-unconfirmed', invariants: ['S23'], drill: 'staleRead', seed: '1' },
  { mutant: 'joint-not-finished', invariants: ['L5'], drill: 'ordinary', seed: '1' },
  { mutant: 'full-timeout-retry', invariants: ['T1'], drill: 'failedElection', seed: '1' },
  { mutant: 'no-fast-path', invariants: ['T1'], drill: 'killedLeader', seed: '1' },
  { mutant: 'fast-path-unchecked', invariants: ['L10'], drill: 'refusedDial', seed: '1' },
  { mutant: 'nonvoter-campaigns', invariants: ['S10'], drill: 'silentLeader', seed: '3' },
  { mutant: 'ack-own-last-index', invariants: ['S8'], drill: 'divergentTail', seed: '1' },
  { mutant: 'no-turns', invariants: ['T1'], drill: 'stoppedLeader', seed: '1' },
  { mutant: 'reply-before-sync-term', invariants: ['S8'], drill: 'ordinary', seed: '1' },
  { mutant: 'reply-before-sync-vote', invariants: ['S8'], drill: 'ordinary', seed: '1' },
  { mutant: 'reply-before-sync-append', invariants: ['S8'], drill: 'ordinary', seed: '1' },
  { mutant: 'leader-counts-unsynced', invariants: ['S5'], drill: 'ordinary', seed: '1' },
  {
    mutant: 'single-majority-in-joint',
    invariants: ['S5', 'S10'],
    drill: 'shrinkCutOff',
    seed: '1',
  },
  { mutant: 'final-by-outsider', invariants: ['S9'], drill: 'leaderLeaves', seed: '1' },
  { mutant: 'final-to-demoted', invariants: ['L1'], drill: 'finalOnlyToDemoted', seed: '1' },
  { mutant: 'promote-unsynced', invariants: ['S9'], drill: 'promoteDeaf', seed: '1' },
  { mutant: 'vote-without-log-check', invariants: ['S3'], drill: 'shortLog', seed: '1' },
  {
    mutant: 'lease-forever',
    partner: 'no-check-quorum',
    invariants: ['S25'],
    drill: 'silentBusyLeader',
    seed: '1',
  },
  { mutant: 'removed-accepted', invariants: ['L10'], drill: 'lateAnswerOfRemoved', seed: '1' },
  { mutant: 'window-unbounded', invariants: ['S26'], drill: 'stalledFollower', seed: '1' },
  { mutant: 'stale-fence-accepted', invariants: ['S20', 'crash'], drill: 'lateResult', seed: '1' },
  { mutant: 'effectful-late-result', invariants: ['S20'], drill: 'lateResult', seed: '1' },
  { mutant: 'effectful-released-early', invariants: ['S20'], drill: 'deadSocket', seed: '1' },
  { mutant: 'result-recorded-twice', invariants: ['S18'], drill: 'lostReplyToSuccess', seed: '1' },
  { mutant: 'failure-counted-twice', invariants: ['S18'], drill: 'lostReplyToFailure', seed: '1' },
  { mutant: 'dedupe-off', invariants: ['S21'], drill: 'submitTwice', seed: '1' },
  { mutant: 'dedupe-not-restored', invariants: ['S15'], drill: 'restored', seed: '1' },
  { mutant: 'claim-before-needs', invariants: ['S19'], drill: 'twoNeeds', seed: '1' },
  { mutant: 'copies-not-demanded', invariants: ['S24'], drill: 'outOfReach', seed: '1' },
  { mutant: 'room-freed-twice', invariants: ['S33'], drill: 'outOfReach', seed: '1' },
  { mutant: 'code-not-awaited', invariants: ['S24'], drill: 'codeElsewhere', seed: '1' },
  { mutant: 'no-repair', invariants: ['L13'], drill: 'replacedInTurn', seed: '1' },
  { mutant: 'needs-ignored', invariants: ['S32'], drill: 'oldAndNeeded', seed: '1' },
  { mutant: 'checkpoint-ignores-inputs', invariants: ['S19'], drill: 'madeAgain', seed: '1' },
  { mutant: 'invalidate-keeps-generation', invariants: ['S18'], drill: 'lostFile', seed: '1' },
  { mutant: 'retry-anywhere', invariants: ['S38'], drill: 'machineThatLacks', seed: '1' },
  { mutant: 'foresight-kept', invariants: ['T1'], drill: 'slotFreedOnce', seed: '1' },
  { mutant: 'limit-ignored', invariants: ['S28'], drill: 'onePrinter', seed: '1' },
  { mutant: 'group-ignored', invariants: ['S41'], drill: 'oneDeployment', seed: '1' },
  { mutant: 'group-released-early', invariants: ['S41'], drill: 'deploymentInGrace', seed: '1' },
  { mutant: 'limit-released-early', invariants: ['S28'], drill: 'printerInGrace', seed: '1' },
  { mutant: 'run-pause-ignored', invariants: ['S29'], drill: 'pausedRun', seed: '1' },
  { mutant: 'queue-pause-ignored', invariants: ['S29'], drill: 'pausedQueue', seed: '1' },
  { mutant: 'parallel-ignored', invariants: ['S30'], drill: 'oneAtATime', seed: '1' },
  { mutant: 'fail-fast-ignored', invariants: ['S22'], drill: 'failingList', seed: '1' },
  {
    mutant: 'cache-ignores-inputs',
    invariants: ['S19'],
    drill: 'sameWorkOnOtherInputs',
    seed: '1',
  },
  { mutant: 'cached-files-unconfirmed', invariants: ['S24'], drill: 'forgottenResult', seed: '1' },
  { mutant: 'condition-ignored', invariants: ['S39'], drill: 'passedOver', seed: '1' },
  { mutant: 'clean-up-cancelled', invariants: ['S40'], drill: 'cancelledRun', seed: '1' },
  {
    mutant: 'conditions-left-open',
    invariants: ['L2'],
    drill: 'leaderDiesBeforeCleanUp',
    seed: '1',
  },
  { mutant: 'barrier-ignored', invariants: ['S31'], drill: 'unevenWaves', seed: '1' },
  { mutant: 'assign-before-commit', invariants: ['S17'], drill: 'ordinary', seed: '1' },
  { mutant: 'ack-before-commit', invariants: ['S8'], drill: 'submitTwice', seed: '1' },
  { mutant: 'damage-forgotten', invariants: ['S37'], drill: 'damagedBesideEmpty', seed: '1' },
  { mutant: 'reads-go-back', invariants: ['S23'], drill: 'leftOutReader', seed: '1' },
  { mutant: 'known-cell-forgotten', invariants: ['L5'], drill: 'backFirst', seed: '1' },
  { mutant: 'no-self-fence', invariants: ['S20'], drill: 'silentWorker', seed: '1' },
  { mutant: 'late-start', invariants: ['S20'], drill: 'lateAssign', seed: '1' },
  { mutant: 'disk-watchdog-off', invariants: ['L1'], drill: 'hungLeader', seed: '1' },
  { mutant: 'step-is-sleep', invariants: ['S34'], drill: 'clockSet', seed: '1' },
  { mutant: 'ages-by-log-time', invariants: ['S35'], drill: 'offForWeeks', seed: '1' },
  { mutant: 'level-raised-early', invariants: ['S36'], drill: 'firstUpgraded', seed: '1' },
  { mutant: 'session-never-expires', invariants: ['L3'], drill: 'deadWorker', seed: '1' },
  { mutant: 'session-expires-early', invariants: ['S20'], drill: 'silentWorker', seed: '1' },
  { mutant: 'frame-unsynced', invariants: ['S8', 'S5'], drill: 'ordinary', seed: '1' },
  { mutant: 'hard-state-unsynced', invariants: ['S8'], drill: 'ordinary', seed: '1' },
  { mutant: 'segment-name-unsynced', invariants: ['S8', 'S5'], drill: 'ordinary', seed: '1' },
  { mutant: 'snapshot-unsynced', invariants: ['S8', 'S5'], drill: 'snapshotToLaggard', seed: '1' },
  {
    mutant: 'snapshot-name-unsynced',
    invariants: ['S8', 'S5'],
    drill: 'snapshotToLaggard',
    seed: '1',
  },
  { mutant: 'recovered-unsynced', invariants: ['S8'], drill: 'killedWhileWriting', seed: '1' },
  { mutant: 'identity-unsynced', invariants: ['S5'], drill: 'ordinary', seed: '1' },
  { mutant: 'damage-cut', invariants: ['S3'], drill: 'damagedVoter', seed: '1' },
  { mutant: 'full-disk-is-broken', invariants: ['crash'], drill: 'fullVoter', seed: '1' },
  { mutant: 'orphans-live', invariants: ['S20'], drill: 'killedWorker', seed: '1' },
  { mutant: 'rivals-ignored', invariants: ['S42', 'S20'], drill: 'cable', seed: '1' },
  { mutant: 'yield-ignored', invariants: ['S42'], drill: 'halves', seed: '1' },
  { mutant: 'nobody-goes-on', invariants: ['L3'], drill: 'eitherOfTwo', seed: '1' },
  { mutant: 'held-up-goes-on', invariants: ['L5'], drill: 'heldUpStandby', seed: '1' },
  { mutant: 'stranger-takes-all', invariants: ['S45'], drill: 'replacedLongAgo', seed: '1' },
  { mutant: 'uncertain-ids-kept', invariants: ['S37', 'S21'], drill: 'oneNumberTwice', seed: '1' },
  { mutant: 'no-look-around', invariants: ['S20'], drill: 'lateNetwork', seed: '1' },
  { mutant: 'rival-gone-early', invariants: ['S28'], drill: 'leftInTheOldCell', seed: '1' },
  {
    mutant: 'rivals-left-behind',
    invariants: ['S20', 'S43'],
    drill: 'partMeetsStrangers',
    seed: '1',
  },
  { mutant: 'previous-log-wiped', invariants: ['S37'], drill: 'joinBrokenOff', seed: '1' },
  {
    mutant: 'previous-log-released-early',
    invariants: ['S37'],
    drill: 'joinWithEmptyLog',
    seed: '1',
  },
  {
    mutant: 'merge-target-forgotten',
    invariants: ['S20', 'S43'],
    drill: 'joinBrokenOff',
    seed: '1',
  },
  { mutant: 'move-not-taken-back', invariants: ['L9'], drill: 'cellsMeet', seed: '1' },
  { mutant: 'no-back-pressure', invariants: ['L14'], drill: 'largeRun', seed: '1' },
  { mutant: 'closed-unsent', invariants: ['S37'], drill: 'workGoesAlong', seed: '1' },
  {
    mutant: 'fences-not-raised',
    invariants: ['S16', 'crash'],
    drill: 'wrongClocksMeet',
    seed: '1',
  },
  { mutant: 'fences-not-spread', invariants: ['S17'], drill: 'threeApart', seed: '1' },
  { mutant: 'twins-forgotten', invariants: ['S44'], drill: 'twinComesLate', seed: '1' },
  { mutant: 'twins-end-each-other', invariants: ['L2'], drill: 'twinsMoveOn', seed: '1' },
  { mutant: 'effects-not-taken', invariants: ['S43'], drill: 'doneApart', seed: '1' },
  { mutant: 'foreign-times-kept', invariants: ['L2'], drill: 'wrongClocksMeet', seed: '1' },
  { mutant: 'work-left-behind', invariants: ['S45'], drill: 'workGoesAlong', seed: '1' },
  { mutant: 'events-go-back', invariants: ['L2'], drill: 'workGoesAlong', seed: '1' },
  { mutant: 'tombstones-dropped', invariants: ['S47'], drill: 'resumeApart', seed: '1' },
  { mutant: 'tables-not-sent', invariants: ['S47'], drill: 'resumeApart', seed: '1' },
  { mutant: 'run-pauses-not-merged', invariants: ['S47'], drill: 'resumeApart', seed: '1' },
  { mutant: 'offline-nodes-forgotten', invariants: ['S47'], drill: 'offlineListed', seed: '1' },
  { mutant: 'rows-do-not-establish', invariants: ['S47'], drill: 'rowsWithoutRuns', seed: '1' },
  { mutant: 'resent-write-applied', invariants: ['S40', 'S46'], drill: 'cancelResent', seed: '1' },
  { mutant: 'foreign-success-dropped', invariants: ['S48'], drill: 'publishedApart', seed: '1' },
  { mutant: 'imported-run-goes-last', invariants: ['S49'], drill: 'groupApart', seed: '1' },
  { mutant: 'overtaken-run-continues', invariants: ['S49'], drill: 'overtakenApart', seed: '1' },
  { mutant: 'live-duplicate-continues', invariants: ['S50'], drill: 'duplicateApart', seed: '1' },
  { mutant: 'key-from-run-id', invariants: ['S51'], drill: 'duplicateApart', seed: '1' },
  { mutant: 'commit-mark-ignored', invariants: ['S44'], drill: 'takeoverKeepsId', seed: '1' },
  { mutant: 'number-outlives-cell', invariants: ['S44'], drill: 'cancelOnTheWay', seed: '1' },
];

/**
 * Mutants that no simulation detects, because a second rule makes up for the rule that they
 * disable. These redundant rules are kept in case the second rule is wrong or a member runs an
 * older version. Unit tests cover each of them (test/core/raft/support).
 */
export const redundantSafeguards: readonly { readonly mutant: string; readonly why: string }[] = [
  {
    mutant: 'prevote-silent',
    why: 'A node that hears a leader of a later term has that leader’s Noop, or receives it shortly. The candidate lacks that entry, so it cannot win until it has heard from that leader itself, which also gives it the term.',
  },
  {
    mutant: 'reply-before-sync-snapshot',
    why: 'The runtime stores a snapshot durably before it passes it to the core, and recovery uses the newest intact snapshot even if the log does not refer to it yet. The mutants snapshot-unsynced and snapshot-name-unsynced test the durability of that file.',
  },
  {
    mutant: 'snapshot-drops-acked-tail',
    why: 'A leader sends a snapshot only to a follower whose log ends before the leader’s oldest retained entry, so that log cannot contain the snapshot. A late snapshot is rejected because its index is already applied (snapshot-transfer.ts) or its term has ended.',
  },
];
