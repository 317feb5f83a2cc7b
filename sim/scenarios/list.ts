/** The list of all scenarios. A new scenario needs a file in this directory and a line here. */
import { suggest } from '../../src/pipeline/text/suggest.ts';
import { addedWhileDown } from './added-while-down.ts';
import { appliedOnce } from './applied-once.ts';
import { blackout } from './blackout.ts';
import { blockedLeader } from './blocked-leader.ts';
import { busyMachines } from './busy-machines.ts';
import { capabilitySelection } from './capability-selection.ts';
import { clonedDirectory } from './cloned-directory.ts';
import { computingFunction } from './computing-function.ts';
import { damagedAlone } from './damaged-alone.ts';
import { damagedLog } from './damaged-log.ts';
import { cellsMeet } from './cells-meet.ts';
import { minorityWorks } from './minority-works.ts';
import { vouchRepeated } from './vouch-repeated.ts';
import { workerAtMinority } from './worker-at-minority.ts';
import { minorityWaits } from './minority-waits.ts';
import { levelMissed } from './level-missed.ts';
import { oldLogLeftAlone } from './old-log-left-alone.ts';
import { damagedLeftBehind } from './damaged-left-behind.ts';
import { abandonedRequests } from './abandoned-requests.ts';
import { twoApart } from './two-apart.ts';
import { cableForAMoment } from './cable-for-a-moment.ts';
import { threeApart } from './three-apart.ts';
import { longApart } from './long-apart.ts';
import { withdrawnApart } from './withdrawn-apart.ts';
import { expiredApart } from './expired-apart.ts';
import { removedApart } from './removed-apart.ts';
import { shutMidMerge } from './shut-mid-merge.ts';
import { twinComesLate } from './twin-comes-late.ts';
import { twinsMoveOn } from './twins-move-on.ts';
import { workerFailover } from './worker-failover.ts';
import { workerLateResult } from './worker-late-result.ts';
import { workerPollClosed } from './worker-poll-closed.ts';
import { workersApart } from './workers-apart.ts';
import { workGoesAlong } from './work-goes-along.ts';
import { doneApart } from './done-apart.ts';
import { rerunApart } from './rerun-apart.ts';
import { failureApart } from './failure-apart.ts';
import { partMeetsStrangers } from './part-meets-strangers.ts';
import { cancelOnTheWay } from './cancel-on-the-way.ts';
import { wrongClocksMeet } from './wrong-clocks-meet.ts';
import { leftInTheOldCell } from './left-in-the-old-cell.ts';
import { imagesApart } from './images-apart.ts';
import { joinAsWorker } from './join-as-worker.ts';
import { joinBrokenOff } from './join-broken-off.ts';
import { joinWithEmptyLog } from './join-with-empty-log.ts';
import { replacedApart } from './replaced-apart.ts';
import { resumeAfterFailure } from './resume-after-failure.ts';
import { resumeApart } from './resume-apart.ts';
import { nodesSleep } from './nodes-sleep.ts';
import { sleepApart } from './sleep-apart.ts';
import { noInbound } from './no-inbound.ts';
import { notifiedAgain } from './notified-again.ts';
import { notifiedApart } from './notified-apart.ts';
import { pinsApart } from './pins-apart.ts';
import { gpusApart } from './gpus-apart.ts';
import { secretsApart } from './secrets-apart.ts';
import { idleCluster } from './idle-cluster.ts';
import { offlineListed } from './offline-listed.ts';
import { schedulesApart } from './schedules-apart.ts';
import { triggerEditsRace } from './trigger-edits-race.ts';
import { restoredTriggers } from './restored-triggers.ts';
import { filesApart } from './files-apart.ts';
import { rowsWithoutRuns } from './rows-without-runs.ts';
import { triggerInLastLog } from './trigger-in-last-log.ts';
import { cancelResent } from './cancel-resent.ts';
import { publishedApart } from './published-apart.ts';
import { groupApart } from './group-apart.ts';
import { overtakenApart } from './overtaken-apart.ts';
import { duplicateEnds } from './duplicate-ends.ts';
import { groupMidMerge } from './group-mid-merge.ts';
import { keyReused } from './key-reused.ts';
import { duplicateHeld } from './duplicate-held.ts';
import { duplicateApart } from './duplicate-apart.ts';
import { temporaryNodes } from './temporary-nodes.ts';
import { takeoverKeepsId } from './takeover-keeps-id.ts';
import { heldUpStandby } from './held-up-standby.ts';
import { lateNetwork } from './late-network.ts';
import { retentionApart } from './retention-apart.ts';
import { workerLosesPower } from './worker-loses-power.ts';
import { oneNumberTwice } from './one-number-twice.ts';
import { replacedLongAgo } from './replaced-long-ago.ts';
import { replacedKey } from './replaced-key.ts';
import { cleanShutdown } from './clean-shutdown.ts';
import { roamingLaptop } from './roaming-laptop.ts';
import { damageHidesVote } from './damage-hides-vote.ts';
import { handOverApart } from './hand-over-apart.ts';
import { secondNight } from './second-night.ts';
import { eitherOfTwo } from './either-of-two.ts';
import { demotedNode } from './demoted-node.ts';
import { flippedSnapshot } from './flipped-snapshot.ts';
import { hubChained } from './hub-chained.ts';
import { hubConstrained } from './hub-constrained.ts';
import { hubQuorumLoss } from './hub-quorum-loss.ts';
import { hundredConcurrent } from './hundred-concurrent.ts';
import { hungDisk } from './hung-disk.ts';
import { largeRun } from './large-run.ts';
import { largeSnapshot } from './large-snapshot.ts';
import { lockContention } from './lock-contention.ts';
import { lopsidedLogs } from './lopsided-logs.ts';
import { lostIdentity } from './lost-identity.ts';
import { manyJobs } from './many-jobs.ts';
import { mixedSettings } from './mixed-settings.ts';
import { networkPartition } from './network-partition.ts';
import { nodeByNode } from './node-by-node.ts';
import { oldPackets } from './old-packets.ts';
import { oldTermCommit } from './old-term-commit.ts';
import { oneWayLink } from './one-way-link.ts';
import { orphans } from './orphans.ts';
import { partitionKillRemove } from './partition-kill-remove.ts';
import { powerLossAndPauses } from './power-loss-and-pauses.ts';
import { prevoteDeadlock } from './prevote-deadlock.ts';
import { queueAtHolder } from './queue-at-holder.ts';
import { reconfigurePartitioned } from './reconfigure-partitioned.ts';
import { recoveryRedistribution } from './recovery-redistribution.ts';
import { removedReturns } from './removed-returns.ts';
import { resetEffectful } from './reset-effectful.ts';
import { restartAlone } from './restart-alone.ts';
import { restartEveryOrder } from './restart-every-order.ts';
import { replacedInTurn } from './replaced-in-turn.ts';
import { retryElsewhere } from './retry-elsewhere.ts';
import type { Scenario } from './scenario.ts';
import { slowFollower } from './slow-follower.ts';
import { slowLink } from './slow-link.ts';
import { snapshotCrash } from './snapshot-crash.ts';
import { stateSurvives } from './state-survives.ts';
import { suspendedLaptop } from './suspended-laptop.ts';
import { transferRacesHeartbeat } from './transfer-races-heartbeat.ts';
import { twoConfigChanges } from './two-config-changes.ts';
import { vanishingMembers } from './vanishing-members.ts';
import { voterBehind } from './voter-behind.ts';
import { wholeLan } from './whole-lan.ts';
import { wipedVoter } from './wiped-voter.ts';
import { workerFailure } from './worker-failure.ts';
import { longApproval } from './long-approval.ts';
import { rejectedApart } from './rejected-apart.ts';
import { skippedApart } from './skipped-apart.ts';
import { largeResults } from './large-results.ts';
import { largeResultsApart } from './large-results-apart.ts';

export const scenarios: readonly Scenario[] = [
  powerLossAndPauses,
  blackout,
  partitionKillRemove,
  flippedSnapshot,
  damagedLog,
  damagedAlone,
  cellsMeet,
  oneNumberTwice,
  cableForAMoment,
  heldUpStandby,
  replacedLongAgo,
  lateNetwork,
  retentionApart,
  workerLosesPower,
  workGoesAlong,
  doneApart,
  failureApart,
  rerunApart,
  partMeetsStrangers,
  twinComesLate,
  removedApart,
  expiredApart,
  withdrawnApart,
  longApart,
  shutMidMerge,
  twinsMoveOn,
  threeApart,
  cancelOnTheWay,
  wrongClocksMeet,
  leftInTheOldCell,
  joinBrokenOff,
  joinWithEmptyLog,
  joinAsWorker,
  eitherOfTwo,
  secondNight,
  handOverApart,
  roamingLaptop,
  cleanShutdown,
  replacedKey,
  replacedInTurn,
  twoApart,
  resumeApart,
  secretsApart,
  pinsApart,
  gpusApart,
  resumeAfterFailure,
  replacedApart,
  rowsWithoutRuns,
  triggerInLastLog,
  filesApart,
  restoredTriggers,
  imagesApart,
  schedulesApart,
  triggerEditsRace,
  offlineListed,
  idleCluster,
  nodesSleep,
  sleepApart,
  notifiedAgain,
  notifiedApart,
  cancelResent,
  publishedApart,
  groupApart,
  overtakenApart,
  duplicateApart,
  duplicateHeld,
  keyReused,
  groupMidMerge,
  duplicateEnds,
  rejectedApart,
  skippedApart,
  longApproval,
  takeoverKeepsId,
  temporaryNodes,
  minorityWorks,
  minorityWaits,
  workerAtMinority,
  vouchRepeated,
  abandonedRequests,
  levelMissed,
  oldLogLeftAlone,
  damagedLeftBehind,
  damageHidesVote,
  lostIdentity,
  wipedVoter,
  removedReturns,
  restartAlone,
  twoConfigChanges,
  vanishingMembers,
  oldTermCommit,
  prevoteDeadlock,
  mixedSettings,
  hubChained,
  noInbound,
  hubConstrained,
  hubQuorumLoss,
  oneWayLink,
  hungDisk,
  blockedLeader,
  computingFunction,
  suspendedLaptop,
  snapshotCrash,
  appliedOnce,
  addedWhileDown,
  demotedNode,
  retryElsewhere,
  reconfigurePartitioned,
  voterBehind,
  resetEffectful,
  orphans,
  manyJobs,
  workerFailure,
  recoveryRedistribution,
  hundredConcurrent,
  networkPartition,
  stateSurvives,
  lockContention,
  capabilitySelection,
  queueAtHolder,
  busyMachines,
  clonedDirectory,
  largeSnapshot,
  largeRun,
  largeResults,
  largeResultsApart,
  lopsidedLogs,
  nodeByNode,
  oldPackets,
  restartEveryOrder,
  slowFollower,
  slowLink,
  transferRacesHeartbeat,
  wholeLan,
  workerPollClosed,
  workerFailover,
  workerLateResult,
  workersApart,
];

/** @throws Error with a suggestion if there is no scenario of this name. */
export function scenarioNamed(name: string): Scenario {
  const scenario = scenarios.find((one) => one.name === name);
  if (scenario !== undefined) return scenario;
  const near = suggest(
    name,
    scenarios.map((one) => one.name),
  );
  throw new Error(
    `--scenario ${name}: unknown scenario${near === undefined ? '.' : `, did you mean ${near}?`} Use --list to see all scenarios`,
  );
}
