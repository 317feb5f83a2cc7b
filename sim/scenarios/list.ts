/** The list of all scenarios. A new scenario needs a file in a subdirectory and a line here. */
import { suggest } from '../../src/pipeline/text/suggest.ts';
import { addedWhileDown } from './membership/added-while-down.ts';
import { appliedOnce } from './consensus/applied-once.ts';
import { blackout } from './storage/blackout.ts';
import { blockedLeader } from './consensus/blocked-leader.ts';
import { busyMachines } from './scheduling/busy-machines.ts';
import { capabilitySelection } from './scheduling/capability-selection.ts';
import { clonedDirectory } from './membership/cloned-directory.ts';
import { computingFunction } from './scheduling/computing-function.ts';
import { damagedAlone } from './storage/damaged-alone.ts';
import { damagedLog } from './storage/damaged-log.ts';
import { cellsMeet } from './merges/cells-meet.ts';
import { minorityWorks } from './partitions/minority-works.ts';
import { vouchRepeated } from './partitions/vouch-repeated.ts';
import { workerAtMinority } from './partitions/worker-at-minority.ts';
import { minorityWaits } from './partitions/minority-waits.ts';
import { damagedLeftBehind } from './storage/damaged-left-behind.ts';
import { abandonedRequests } from './scheduling/abandoned-requests.ts';
import { twoApart } from './partitions/two-apart.ts';
import { cableForAMoment } from './partitions/cable-for-a-moment.ts';
import { threeApart } from './partitions/three-apart.ts';
import { longApart } from './partitions/long-apart.ts';
import { backfillApart } from './automation/backfill-apart.ts';
import { backfillFailover } from './automation/backfill-failover.ts';
import { backfillRepairApart } from './automation/backfill-repair-apart.ts';
import { withdrawnApart } from './automation/withdrawn-apart.ts';
import { expiredApart } from './merged-runs/retention/expired-apart.ts';
import { removedApart } from './merged-runs/retention/removed-apart.ts';
import { failedJobsApart } from './merged-runs/retention/failed-jobs-apart.ts';
import { keptApart } from './merged-runs/retention/kept-apart.ts';
import { cacheAgeApart } from './merged-runs/cache/cache-age-apart.ts';
import { streamApart } from './streams/stream-apart.ts';
import { streamKills } from './streams/stream-kills.ts';
import { fullDiskStubs } from './streams/full-disk-stubs.ts';
import { outOfSpace } from './streams/out-of-space.ts';
import { streamStalled } from './streams/stream-stalled.ts';
import { waitForSpace } from './streams/wait-for-space.ts';
import { lastingFiles } from './storage/lasting-files.ts';
import { shutMidMerge } from './merges/shut-mid-merge.ts';
import { twinComesLate } from './merges/twin-comes-late.ts';
import { twinsMoveOn } from './merges/twins-move-on.ts';
import { workerFailover } from './http-workers/worker-failover.ts';
import { workerLateResult } from './http-workers/worker-late-result.ts';
import { workerPollClosed } from './http-workers/worker-poll-closed.ts';
import { workersApart } from './http-workers/workers-apart.ts';
import { workGoesAlong } from './merges/work-goes-along.ts';
import { doneApart } from './merged-runs/done-apart.ts';
import { rerunApart } from './merged-runs/requests/rerun-apart.ts';
import { failureApart } from './merged-runs/failure-apart.ts';
import { partMeetsStrangers } from './merges/part-meets-strangers.ts';
import { cancelOnTheWay } from './merges/cancel-on-the-way.ts';
import { wrongClocksMeet } from './merges/wrong-clocks-meet.ts';
import { leftInTheOldCell } from './merges/left-in-the-old-cell.ts';
import { imagesApart } from './merged-runs/environments/images-apart.ts';
import { joinAsWorker } from './membership/join-as-worker.ts';
import { joinBrokenOff } from './membership/join-broken-off.ts';
import { joinWithEmptyLog } from './membership/join-with-empty-log.ts';
import { publishApart } from './merged-runs/shares/publish-apart.ts';
import { groupsApart } from './merged-runs/foreach/groups-apart.ts';
import { rowsApart } from './merged-runs/foreach/rows-apart.ts';
import { failedFilesApart } from './merged-runs/failed-files-apart.ts';
import { missingProgram } from './scheduling/missing-program.ts';
import { editOnShare } from './merged-runs/shares/edit-on-share.ts';
import { sharesApart } from './merged-runs/shares/shares-apart.ts';
import { replacedApart } from './merged-runs/cache/replaced-apart.ts';
import { repeatedReruns } from './scheduling/repeated-reruns.ts';
import { resumeAfterFailure } from './scheduling/resume-after-failure.ts';
import { resumeApart } from './merged-runs/resume-apart.ts';
import { nodesSleep } from './membership/nodes-sleep.ts';
import { sleepApart } from './partitions/sleep-apart.ts';
import { noInbound } from './consensus/no-inbound.ts';
import { notifiedAgain } from './automation/notified-again.ts';
import { replacedVoter } from './automation/replaced-voter.ts';
import { rewindAfterFailedFetch } from './automation/rewind-after-failed-fetch.ts';
import { followedRepository } from './automation/followed-repository.ts';
import { triggersInTrouble } from './automation/triggers-in-trouble.ts';
import { notifiedApart } from './automation/notified-apart.ts';
import { packagesApart } from './merged-runs/environments/packages-apart.ts';
import { pinsApart } from './merged-runs/environments/pins-apart.ts';
import { gpusApart } from './merged-runs/environments/gpus-apart.ts';
import { everyNode } from './scheduling/every-node.ts';
import { everyNodeApart } from './merged-runs/foreach/every-node-apart.ts';
import { continuedRepairs } from './automation/continued-repairs.ts';
import { childJobs } from './automation/child-jobs.ts';
import { secretLimitsApart } from './automation/secret-limits-apart.ts';
import { secretsApart } from './automation/secrets-apart.ts';
import { namedNodeApart } from './scheduling/named-node-apart.ts';
import { fixedPathApart } from './scheduling/fixed-path-apart.ts';
import { placementApart } from './scheduling/placement-apart.ts';
import { idleCluster } from './membership/idle-cluster.ts';
import { offlineListed } from './membership/offline-listed.ts';
import { shareSchedule } from './automation/share-schedule.ts';
import { triggeredOnce } from './automation/triggered-once.ts';
import { keptDeliveriesApart } from './automation/kept-deliveries-apart.ts';
import { keptDeliveriesFailover } from './automation/kept-deliveries-failover.ts';
import { schedulesApart } from './automation/schedules-apart.ts';
import { triggerEditsRace } from './automation/trigger-edits-race.ts';
import { restoredTriggers } from './automation/restored-triggers.ts';
import { filesApart } from './merged-runs/shares/files-apart.ts';
import { rowsWithoutRuns } from './automation/rows-without-runs.ts';
import { triggerInLastLog } from './automation/trigger-in-last-log.ts';
import { cancelResent } from './merges/cancel-resent.ts';
import { publishedApart } from './merged-runs/published-apart.ts';
import { jobsFullRate } from './scheduling/jobs-full-rate.ts';
import { jobsNextYear } from './scheduling/jobs-next-year.ts';
import { jobsRate } from './scheduling/jobs-rate.ts';
import { jobsUnique } from './scheduling/jobs-unique.ts';
import { jobsUpdatedApart } from './scheduling/jobs-updated-apart.ts';
import { jobsUpdatedRetry } from './scheduling/jobs-updated-retry.ts';
import { jobsApart } from './scheduling/jobs-apart.ts';
import { jobsBehindABacklog } from './scheduling/jobs-behind-a-backlog.ts';
import { jobsCorrectedClock } from './scheduling/jobs-corrected-clock.ts';
import { jobsWrongClock } from './scheduling/jobs-wrong-clock.ts';
import { jobsWrongClockApart } from './scheduling/jobs-wrong-clock-apart.ts';
import { jobsFailover } from './scheduling/jobs-failover.ts';
import { batchesApart } from './stored-jobs/batches-apart.ts';
import { storedJobsFailover } from './stored-jobs/stored-jobs-failover.ts';
import { cancelledJobsApart } from './stored-jobs/cancelled-jobs-apart.ts';
import { postponedJobsApart } from './stored-jobs/postponed-jobs-apart.ts';
import { postponedJobsFailover } from './stored-jobs/postponed-jobs-failover.ts';
import { storedJobsApart } from './stored-jobs/stored-jobs-apart.ts';
import { storedJobsMinority } from './stored-jobs/stored-jobs-minority.ts';
import { storedJobsSourceRestored } from './stored-jobs/stored-jobs-source-restored.ts';
import { storedJobsMidMerge } from './stored-jobs/stored-jobs-mid-merge.ts';
import { storedJobsRestored } from './stored-jobs/stored-jobs-restored.ts';
import { taskPausedApart } from './scheduling/task-paused-apart.ts';
import { repairedApart } from './merged-runs/requests/repaired-apart.ts';
import { jobsStartedApart } from './scheduling/jobs-started-apart.ts';
import { groupApart } from './merged-runs/group-apart.ts';
import { overtakenApart } from './merged-runs/overtaken-apart.ts';
import { duplicateEnds } from './merged-runs/requests/duplicate-ends.ts';
import { staleSessionMidMerge } from './merges/stale-session-mid-merge.ts';
import { wakeMidMerge } from './merges/wake-mid-merge.ts';
import { groupMidMerge } from './merges/group-mid-merge.ts';
import { keyReused } from './merged-runs/requests/key-reused.ts';
import { duplicateHeld } from './merged-runs/requests/duplicate-held.ts';
import { duplicateApart } from './merged-runs/requests/duplicate-apart.ts';
import { temporaryNodes } from './membership/temporary-nodes.ts';
import { restoredLeader } from './restores/restored-leader.ts';
import { restoredTermReused } from './restores/restored-term-reused.ts';
import { restoredAfterStop } from './restores/restored-after-stop.ts';
import { restoredAfterTakeover } from './restores/restored-after-takeover.ts';
import { restoredSplitsOnce } from './restores/restored-splits-once.ts';
import { restoredRepeatsEffects } from './restores/restored-repeats-effects.ts';
import { restoredAfterLostContacts } from './restores/restored-after-lost-contacts.ts';
import { replacedAfterLostContacts } from './restores/replaced-after-lost-contacts.ts';
import { revertedLeader } from './restores/reverted-leader.ts';
import { revertedUnawares } from './restores/reverted-unawares.ts';
import { revertedAndRestarted } from './restores/reverted-and-restarted.ts';
import { revertedBriefly } from './restores/reverted-briefly.ts';
import { revertedLeavesAlone } from './restores/reverted-leaves-alone.ts';
import { revertedWhileAlone } from './restores/reverted-while-alone.ts';
import { lostContacts } from './restores/lost-contacts.ts';
import { mergeAcrossDroppingLink } from './restores/merge-across-dropping-link.ts';
import { mergeBesideDroppingLink } from './restores/merge-beside-dropping-link.ts';
import { restoredStandby } from './restores/restored-standby.ts';
import { restoredVoter } from './restores/restored-voter.ts';
import { restoredFounder } from './restores/restored-founder.ts';
import { restoredSendsSnapshot } from './restores/restored-sends-snapshot.ts';
import { restoredRemovesStandby } from './restores/restored-removes-standby.ts';
import { restoredUnnoticedCancels } from './restores/restored-unnoticed-cancels.ts';
import { restoredUnnoticed } from './restores/restored-unnoticed.ts';
import { restoredWithoutVote } from './restores/restored-without-vote.ts';
import { restoredMidMerge } from './restores/restored-mid-merge.ts';
import { restoredWhileJoining } from './restores/restored-while-joining.ts';
import { restoredMergeTarget } from './restores/restored-merge-target.ts';
import { takeoverKeepsId } from './partitions/takeover-keeps-id.ts';
import { heldUpStandby } from './partitions/held-up-standby.ts';
import { lateNetwork } from './partitions/late-network.ts';
import { retentionApart } from './merged-runs/retention/retention-apart.ts';
import { workerLosesPower } from './scheduling/worker-loses-power.ts';
import { oneNumberTwice } from './merges/one-number-twice.ts';
import { replacedLongAgo } from './membership/replaced-long-ago.ts';
import { replacedKey } from './membership/replaced-key.ts';
import { cleanShutdown } from './membership/clean-shutdown.ts';
import { roamingLaptop } from './partitions/roaming-laptop.ts';
import { damageHidesVote } from './storage/damage-hides-vote.ts';
import { handOverApart } from './partitions/hand-over-apart.ts';
import { secondNight } from './partitions/second-night.ts';
import { eitherOfTwo } from './partitions/either-of-two.ts';
import { demotedNode } from './membership/demoted-node.ts';
import { flippedSnapshot } from './storage/flipped-snapshot.ts';
import { hubChained } from './consensus/hub-chained.ts';
import { hubConstrained } from './consensus/hub-constrained.ts';
import { hubQuorumLoss } from './consensus/hub-quorum-loss.ts';
import { hundredConcurrent } from './scheduling/hundred-concurrent.ts';
import { hungDisk } from './storage/hung-disk.ts';
import { largeRun } from './scheduling/large-run.ts';
import { largeSnapshot } from './storage/large-snapshot.ts';
import { lockContention } from './scheduling/lock-contention.ts';
import { lopsidedLogs } from './consensus/lopsided-logs.ts';
import { lostIdentity } from './storage/lost-identity.ts';
import { manyJobs } from './scheduling/many-jobs.ts';
import { mixedSettings } from './consensus/mixed-settings.ts';
import { mixedTimeouts } from './consensus/mixed-timeouts.ts';
import { networkPartition } from './partitions/network-partition.ts';
import { nodeByNode } from './membership/node-by-node.ts';
import { oldPackets } from './consensus/old-packets.ts';
import { oldTermCommit } from './consensus/old-term-commit.ts';
import { oneWayLink } from './consensus/one-way-link.ts';
import { orphans } from './scheduling/orphans.ts';
import { partitionKillRemove } from './membership/partition-kill-remove.ts';
import { powerLossAndPauses } from './storage/power-loss-and-pauses.ts';
import { prevoteDeadlock } from './consensus/prevote-deadlock.ts';
import { queueAtHolder } from './scheduling/queue-at-holder.ts';
import { reconfigurePartitioned } from './membership/reconfigure-partitioned.ts';
import { recoveryRedistribution } from './scheduling/recovery-redistribution.ts';
import { removedReturns } from './membership/removed-returns.ts';
import { resetEffectful } from './scheduling/reset-effectful.ts';
import { restartAlone } from './storage/restart-alone.ts';
import { restartEveryOrder } from './storage/restart-every-order.ts';
import { replacedInTurn } from './membership/replaced-in-turn.ts';
import { retryElsewhere } from './scheduling/retry-elsewhere.ts';
import type { Scenario } from './scenario.ts';
import { slowFollower } from './consensus/slow-follower.ts';
import { slowLink } from './consensus/slow-link.ts';
import { snapshotCrash } from './storage/snapshot-crash.ts';
import { stateSurvives } from './storage/state-survives.ts';
import { suspendedLaptop } from './scheduling/suspended-laptop.ts';
import { smallVoter } from './consensus/small-voter.ts';
import { transferRacesHeartbeat } from './consensus/transfer-races-heartbeat.ts';
import { twoConfigChanges } from './membership/two-config-changes.ts';
import { vanishingMembers } from './membership/vanishing-members.ts';
import { voterBehind } from './consensus/voter-behind.ts';
import { inviterStaysOff } from './membership/inviter-stays-off.ts';
import { longPartitionWithoutMulticast } from './membership/long-partition-without-multicast.ts';
import { wholeLan } from './membership/whole-lan.ts';
import { wipedVoter } from './storage/wiped-voter.ts';
import { workerFailure } from './scheduling/worker-failure.ts';
import { longApproval } from './automation/long-approval.ts';
import { nobodyLooks } from './automation/nobody-looks.ts';
import { rejectedApart } from './automation/rejected-apart.ts';
import { auditApart } from './automation/audit-apart.ts';
import { tokensApart } from './automation/tokens-apart.ts';
import { skippedApart } from './merged-runs/skipped-apart.ts';
import { largeResults } from './scheduling/large-results.ts';
import { largeResultsApart } from './merged-runs/large-results-apart.ts';
import { usersShareSlots } from './scheduling/users-share-slots.ts';
import { callStreams } from './scheduling/call-streams.ts';
import { claimsAhead } from './scheduling/claims-ahead.ts';
import { historyApart } from './history/history-apart.ts';
import { historySurvives } from './history/history-survives.ts';
import { effectThroughMerge } from './stalls/effect-through-merge.ts';
import { fenceTimeoutApart } from './stalls/fence-timeout-apart.ts';
import { fenceTimeout } from './stalls/fence-timeout.ts';
import { loneStalls } from './stalls/lone-stalls.ts';
import { minorityPolls } from './stalls/minority-polls.ts';
import { burstOnSlowCpus } from './stalls/burst-on-slow-cpus.ts';
import { lateTurns } from './stalls/late-turns.ts';
import { slowElections } from './stalls/slow-elections.ts';
import { stallAfterGrowth } from './stalls/stall-after-growth.ts';
import { crashingModule } from './scheduling/crashing-module.ts';
import { rowLostBesideFailure } from './merged-runs/foreach/row-lost-beside-failure.ts';
import { rowsAheadApart } from './merged-runs/foreach/rows-ahead-apart.ts';
import { rowUsedApart } from './merged-runs/foreach/row-used-apart.ts';
import { independentRowsApart } from './merged-runs/foreach/independent-rows-apart.ts';
import { independentGroupsApart } from './merged-runs/foreach/independent-groups-apart.ts';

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
  keptApart,
  failedJobsApart,
  lastingFiles,
  streamKills,
  streamApart,
  streamStalled,
  fullDiskStubs,
  outOfSpace,
  waitForSpace,
  cacheAgeApart,
  expiredApart,
  withdrawnApart,
  backfillFailover,
  backfillApart,
  backfillRepairApart,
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
  secretLimitsApart,
  childJobs,
  continuedRepairs,
  placementApart,
  namedNodeApart,
  fixedPathApart,
  loneStalls,
  stallAfterGrowth,
  slowElections,
  burstOnSlowCpus,
  lateTurns,
  minorityPolls,
  fenceTimeout,
  fenceTimeoutApart,
  effectThroughMerge,
  pinsApart,
  packagesApart,
  gpusApart,
  crashingModule,
  everyNode,
  everyNodeApart,
  resumeAfterFailure,
  repeatedReruns,
  replacedApart,
  sharesApart,
  editOnShare,
  missingProgram,
  rowsApart,
  failedFilesApart,
  groupsApart,
  independentRowsApart,
  independentGroupsApart,
  rowLostBesideFailure,
  rowsAheadApart,
  rowUsedApart,
  publishApart,
  rowsWithoutRuns,
  triggerInLastLog,
  filesApart,
  restoredTriggers,
  imagesApart,
  schedulesApart,
  keptDeliveriesApart,
  keptDeliveriesFailover,
  triggeredOnce,
  shareSchedule,
  triggerEditsRace,
  offlineListed,
  idleCluster,
  nodesSleep,
  sleepApart,
  notifiedAgain,
  notifiedApart,
  triggersInTrouble,
  followedRepository,
  rewindAfterFailedFetch,
  replacedVoter,
  cancelResent,
  publishedApart,
  groupApart,
  jobsApart,
  jobsUnique,
  jobsRate,
  jobsFullRate,
  jobsNextYear,
  jobsUpdatedApart,
  jobsUpdatedRetry,
  jobsStartedApart,
  jobsFailover,
  jobsBehindABacklog,
  jobsCorrectedClock,
  jobsWrongClock,
  jobsWrongClockApart,
  storedJobsFailover,
  batchesApart,
  storedJobsApart,
  cancelledJobsApart,
  storedJobsMinority,
  storedJobsMidMerge,
  storedJobsSourceRestored,
  storedJobsRestored,
  postponedJobsFailover,
  postponedJobsApart,
  taskPausedApart,
  repairedApart,
  overtakenApart,
  duplicateApart,
  duplicateHeld,
  keyReused,
  groupMidMerge,
  staleSessionMidMerge,
  wakeMidMerge,
  duplicateEnds,
  rejectedApart,
  auditApart,
  tokensApart,
  skippedApart,
  longApproval,
  nobodyLooks,
  takeoverKeepsId,
  restoredLeader,
  restoredTermReused,
  restoredAfterTakeover,
  restoredAfterStop,
  restoredSplitsOnce,
  restoredRepeatsEffects,
  restoredAfterLostContacts,
  replacedAfterLostContacts,
  revertedLeader,
  revertedUnawares,
  revertedAndRestarted,
  revertedBriefly,
  revertedLeavesAlone,
  revertedWhileAlone,
  lostContacts,
  mergeAcrossDroppingLink,
  mergeBesideDroppingLink,
  restoredStandby,
  restoredVoter,
  restoredFounder,
  restoredSendsSnapshot,
  restoredRemovesStandby,
  restoredUnnoticed,
  restoredUnnoticedCancels,
  restoredWithoutVote,
  restoredMergeTarget,
  restoredMidMerge,
  restoredWhileJoining,
  temporaryNodes,
  minorityWorks,
  minorityWaits,
  workerAtMinority,
  vouchRepeated,
  abandonedRequests,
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
  mixedTimeouts,
  hubChained,
  noInbound,
  hubConstrained,
  hubQuorumLoss,
  oneWayLink,
  hungDisk,
  blockedLeader,
  smallVoter,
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
  claimsAhead,
  callStreams,
  usersShareSlots,
  busyMachines,
  clonedDirectory,
  largeSnapshot,
  largeRun,
  largeResults,
  historySurvives,
  historyApart,
  largeResultsApart,
  lopsidedLogs,
  nodeByNode,
  oldPackets,
  restartEveryOrder,
  slowFollower,
  slowLink,
  transferRacesHeartbeat,
  wholeLan,
  inviterStaysOff,
  longPartitionWithoutMulticast,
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
