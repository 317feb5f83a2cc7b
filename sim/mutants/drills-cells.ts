/** Drills for partitions and merges. See src/core/cell/merge/DESIGN.md. */
import { cancelOnTheWay } from '../scenarios/merges/cancel-on-the-way.ts';
import { cellsMeet } from '../scenarios/merges/cells-meet.ts';
import { doneApart } from '../scenarios/merged-runs/done-apart.ts';
import { rerunApart } from '../scenarios/merged-runs/requests/rerun-apart.ts';
import { failureApart } from '../scenarios/merged-runs/failure-apart.ts';
import { replacedKey } from '../scenarios/membership/replaced-key.ts';
import { cleanShutdown } from '../scenarios/membership/clean-shutdown.ts';
import { roamingLaptop } from '../scenarios/partitions/roaming-laptop.ts';
import { secondNight } from '../scenarios/partitions/second-night.ts';
import { eitherOfTwo } from '../scenarios/partitions/either-of-two.ts';
import { replacedInTurn } from '../scenarios/membership/replaced-in-turn.ts';
import { heldUpStandby } from '../scenarios/partitions/held-up-standby.ts';
import { largeRun } from '../scenarios/scheduling/large-run.ts';
import { joinBrokenOff } from '../scenarios/membership/join-broken-off.ts';
import { joinWithEmptyLog } from '../scenarios/membership/join-with-empty-log.ts';
import { lateNetwork } from '../scenarios/partitions/late-network.ts';
import { retentionApart } from '../scenarios/merged-runs/retention/retention-apart.ts';
import { workerLosesPower } from '../scenarios/scheduling/worker-loses-power.ts';
import { leftInTheOldCell } from '../scenarios/merges/left-in-the-old-cell.ts';
import { vouchRepeated } from '../scenarios/partitions/vouch-repeated.ts';
import { workerAtMinority } from '../scenarios/partitions/worker-at-minority.ts';
import { minorityWaits } from '../scenarios/partitions/minority-waits.ts';
import { damagedLeftBehind } from '../scenarios/storage/damaged-left-behind.ts';
import { damageHidesVote } from '../scenarios/storage/damage-hides-vote.ts';
import { abandonedRequests } from '../scenarios/scheduling/abandoned-requests.ts';
import { oneNumberTwice } from '../scenarios/merges/one-number-twice.ts';
import { partMeetsStrangers } from '../scenarios/merges/part-meets-strangers.ts';
import { replacedLongAgo } from '../scenarios/membership/replaced-long-ago.ts';
import { threeApart } from '../scenarios/partitions/three-apart.ts';
import { longApart } from '../scenarios/partitions/long-apart.ts';
import { backfillApart } from '../scenarios/automation/backfill-apart.ts';
import { backfillFailover } from '../scenarios/automation/backfill-failover.ts';
import { withdrawnApart } from '../scenarios/automation/withdrawn-apart.ts';
import { expiredApart } from '../scenarios/merged-runs/retention/expired-apart.ts';
import { removedApart } from '../scenarios/merged-runs/retention/removed-apart.ts';
import { keptApart } from '../scenarios/merged-runs/retention/kept-apart.ts';
import { cacheAgeApart } from '../scenarios/merged-runs/cache/cache-age-apart.ts';
import { streamKills } from '../scenarios/streams/stream-kills.ts';
import { fullDiskStubs } from '../scenarios/streams/full-disk-stubs.ts';
import { outOfSpace } from '../scenarios/streams/out-of-space.ts';
import { streamStalled } from '../scenarios/streams/stream-stalled.ts';
import { lastingFiles } from '../scenarios/storage/lasting-files.ts';
import { shutMidMerge } from '../scenarios/merges/shut-mid-merge.ts';
import { twinsMoveOn } from '../scenarios/merges/twins-move-on.ts';
import { workGoesAlong } from '../scenarios/merges/work-goes-along.ts';
import { wrongClocksMeet } from '../scenarios/merges/wrong-clocks-meet.ts';
import { resumeApart } from '../scenarios/merged-runs/resume-apart.ts';
import { notifiedAgain } from '../scenarios/automation/notified-again.ts';
import { followedRepository } from '../scenarios/automation/followed-repository.ts';
import { triggersInTrouble } from '../scenarios/automation/triggers-in-trouble.ts';
import { nobodyLooks } from '../scenarios/automation/nobody-looks.ts';
import { notifiedApart } from '../scenarios/automation/notified-apart.ts';
import { pinsApart } from '../scenarios/merged-runs/environments/pins-apart.ts';
import { gpusApart } from '../scenarios/merged-runs/environments/gpus-apart.ts';
import { failedJobsApart } from '../scenarios/merged-runs/retention/failed-jobs-apart.ts';
import { cancelledJobsApart } from '../scenarios/stored-jobs/cancelled-jobs-apart.ts';
import { continuedRepairs } from '../scenarios/automation/continued-repairs.ts';
import { childJobs } from '../scenarios/automation/child-jobs.ts';
import { secretLimitsApart } from '../scenarios/automation/secret-limits-apart.ts';
import { secretsApart } from '../scenarios/automation/secrets-apart.ts';
import { idleCluster } from '../scenarios/membership/idle-cluster.ts';
import { everyNode } from '../scenarios/scheduling/every-node.ts';
import { offlineListed } from '../scenarios/membership/offline-listed.ts';
import { jobsUpdatedApart } from '../scenarios/scheduling/jobs-updated-apart.ts';
import { triggeredOnce } from '../scenarios/automation/triggered-once.ts';
import { keptDeliveriesApart } from '../scenarios/automation/kept-deliveries-apart.ts';
import { keptDeliveriesFailover } from '../scenarios/automation/kept-deliveries-failover.ts';
import { schedulesApart } from '../scenarios/automation/schedules-apart.ts';
import { triggerEditsRace } from '../scenarios/automation/trigger-edits-race.ts';
import { restoredTriggers } from '../scenarios/automation/restored-triggers.ts';
import { filesApart } from '../scenarios/merged-runs/shares/files-apart.ts';
import { imagesApart } from '../scenarios/merged-runs/environments/images-apart.ts';
import { rowsWithoutRuns } from '../scenarios/automation/rows-without-runs.ts';
import { cancelResent } from '../scenarios/merges/cancel-resent.ts';
import { publishedApart } from '../scenarios/merged-runs/published-apart.ts';
import { groupApart } from '../scenarios/merged-runs/group-apart.ts';
import { overtakenApart } from '../scenarios/merged-runs/overtaken-apart.ts';
import { duplicateEnds } from '../scenarios/merged-runs/requests/duplicate-ends.ts';
import { staleSessionMidMerge } from '../scenarios/merges/stale-session-mid-merge.ts';
import { groupMidMerge } from '../scenarios/merges/group-mid-merge.ts';
import { keyReused } from '../scenarios/merged-runs/requests/key-reused.ts';
import { repeatedReruns } from '../scenarios/scheduling/repeated-reruns.ts';
import { resumeAfterFailure } from '../scenarios/scheduling/resume-after-failure.ts';
import { duplicateHeld } from '../scenarios/merged-runs/requests/duplicate-held.ts';
import { duplicateApart } from '../scenarios/merged-runs/requests/duplicate-apart.ts';
import { restoredTermReused } from '../scenarios/restores/restored-term-reused.ts';
import { revertedLeader } from '../scenarios/restores/reverted-leader.ts';
import { restoredFounder } from '../scenarios/restores/restored-founder.ts';
import { restoredSendsSnapshot } from '../scenarios/restores/restored-sends-snapshot.ts';
import { restoredRemovesStandby } from '../scenarios/restores/restored-removes-standby.ts';
import { restoredUnnoticed } from '../scenarios/restores/restored-unnoticed.ts';
import { restoredWithoutVote } from '../scenarios/restores/restored-without-vote.ts';
import { restoredMergeTarget } from '../scenarios/restores/restored-merge-target.ts';
import { takeoverKeepsId } from '../scenarios/partitions/takeover-keeps-id.ts';
import { modulesOf } from '../workload/modules.ts';
import type { Drill } from './drill.ts';
import { smallVoter } from '../scenarios/consensus/small-voter.ts';
import { nodesSleep } from '../scenarios/membership/nodes-sleep.ts';
import { sleepApart } from '../scenarios/partitions/sleep-apart.ts';
import { callStreams } from '../scenarios/scheduling/call-streams.ts';
import { claimsAhead } from '../scenarios/scheduling/claims-ahead.ts';
import { usersShareSlots } from '../scenarios/scheduling/users-share-slots.ts';
import { historySurvives } from '../scenarios/history/history-survives.ts';
import { crashingModule } from '../scenarios/scheduling/crashing-module.ts';
import { batchesApart } from '../scenarios/stored-jobs/batches-apart.ts';
import { storedJobsFailover } from '../scenarios/stored-jobs/stored-jobs-failover.ts';
import { postponedJobsApart } from '../scenarios/stored-jobs/postponed-jobs-apart.ts';
import { storedJobsApart } from '../scenarios/stored-jobs/stored-jobs-apart.ts';
import { storedJobsSourceRestored } from '../scenarios/stored-jobs/stored-jobs-source-restored.ts';
import { taskPausedApart } from '../scenarios/scheduling/task-paused-apart.ts';
import { repairedApart } from '../scenarios/merged-runs/requests/repaired-apart.ts';

/** Two nodes are partitioned while one of them runs exclusive modules. */
const cable: Drill = {
  scenery: { nodes: 2, takeover: 'two' },
  play(stage) {
    const first = stage.leader;
    stage.submit(modulesOf(8, { kind: 'ok', durationMs: 15_000 }, { effectful: true }));
    stage.run(100);
    stage.isolate(first);
    stage.run(40_000);
  },
};

/** Two of five nodes are partitioned from the majority, which continues. */
const halves: Drill = {
  scenery: { nodes: 5, takeover: 'two' },
  play(stage) {
    const { leader } = stage;
    stage.submit(modulesOf(60, { kind: 'ok', durationMs: 10_000 }));
    stage.run(1000);
    const minority = stage.others(leader).slice(0, 2);
    for (const node of minority) stage.cut(node, ...stage.others(...minority));
    stage.writeTo(...minority);
    stage.run(40_000);
  },
};

/** Most merge rules need a full scenario, so scenarios serve as drills here. */
export const cellDrills = {
  cable,
  halves,
  minorityWaits,
  workerAtMinority,
  vouchRepeated,
  abandonedRequests,
  damagedLeftBehind,
  damageHidesVote,
  workGoesAlong,
  doneApart,
  failureApart,
  rerunApart,
  partMeetsStrangers,
  removedApart,
  keptApart,
  lastingFiles,
  streamKills,
  streamStalled,
  fullDiskStubs,
  outOfSpace,
  storedJobsFailover,
  batchesApart,
  storedJobsApart,
  storedJobsSourceRestored,
  postponedJobsApart,
  taskPausedApart,
  repairedApart,
  cacheAgeApart,
  historySurvives,
  expiredApart,
  withdrawnApart,
  backfillFailover,
  backfillApart,
  longApart,
  shutMidMerge,
  twinsMoveOn,
  threeApart,
  cancelOnTheWay,
  wrongClocksMeet,
  leftInTheOldCell,
  joinBrokenOff,
  joinWithEmptyLog,
  cellsMeet,
  largeRun,
  lateNetwork,
  retentionApart,
  workerLosesPower,
  heldUpStandby,
  replacedLongAgo,
  oneNumberTwice,
  eitherOfTwo,
  secondNight,
  roamingLaptop,
  cleanShutdown,
  replacedKey,
  resumeApart,
  secretsApart,
  secretLimitsApart,
  childJobs,
  continuedRepairs,
  failedJobsApart,
  cancelledJobsApart,
  pinsApart,
  gpusApart,
  crashingModule,
  claimsAhead,
  callStreams,
  usersShareSlots,
  rowsWithoutRuns,
  filesApart,
  restoredTriggers,
  imagesApart,
  schedulesApart,
  keptDeliveriesApart,
  keptDeliveriesFailover,
  triggeredOnce,
  jobsUpdatedApart,
  triggerEditsRace,
  offlineListed,
  everyNode,
  idleCluster,
  notifiedAgain,
  nobodyLooks,
  notifiedApart,
  triggersInTrouble,
  followedRepository,
  smallVoter,
  nodesSleep,
  sleepApart,
  cancelResent,
  publishedApart,
  groupApart,
  overtakenApart,
  duplicateApart,
  duplicateHeld,
  resumeAfterFailure,
  repeatedReruns,
  keyReused,
  groupMidMerge,
  staleSessionMidMerge,
  duplicateEnds,
  takeoverKeepsId,
  restoredTermReused,
  revertedLeader,
  restoredFounder,
  restoredSendsSnapshot,
  restoredRemovesStandby,
  restoredUnnoticed,
  restoredWithoutVote,
  restoredMergeTarget,
  replacedInTurn,
};
