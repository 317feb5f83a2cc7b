/** Drills for partitions and merges. See docs/internals/merges.md. */
import { cancelOnTheWay } from '../scenarios/cancel-on-the-way.ts';
import { cellsMeet } from '../scenarios/cells-meet.ts';
import { doneApart } from '../scenarios/done-apart.ts';
import { rerunApart } from '../scenarios/rerun-apart.ts';
import { failureApart } from '../scenarios/failure-apart.ts';
import { replacedKey } from '../scenarios/replaced-key.ts';
import { cleanShutdown } from '../scenarios/clean-shutdown.ts';
import { roamingLaptop } from '../scenarios/roaming-laptop.ts';
import { secondNight } from '../scenarios/second-night.ts';
import { eitherOfTwo } from '../scenarios/either-of-two.ts';
import { replacedInTurn } from '../scenarios/replaced-in-turn.ts';
import { heldUpStandby } from '../scenarios/held-up-standby.ts';
import { largeRun } from '../scenarios/large-run.ts';
import { joinBrokenOff } from '../scenarios/join-broken-off.ts';
import { joinWithEmptyLog } from '../scenarios/join-with-empty-log.ts';
import { lateNetwork } from '../scenarios/late-network.ts';
import { retentionApart } from '../scenarios/retention-apart.ts';
import { workerLosesPower } from '../scenarios/worker-loses-power.ts';
import { leftInTheOldCell } from '../scenarios/left-in-the-old-cell.ts';
import { vouchRepeated } from '../scenarios/vouch-repeated.ts';
import { workerAtMinority } from '../scenarios/worker-at-minority.ts';
import { minorityWaits } from '../scenarios/minority-waits.ts';
import { levelMissed } from '../scenarios/level-missed.ts';
import { damagedLeftBehind } from '../scenarios/damaged-left-behind.ts';
import { damageHidesVote } from '../scenarios/damage-hides-vote.ts';
import { abandonedRequests } from '../scenarios/abandoned-requests.ts';
import { oneNumberTwice } from '../scenarios/one-number-twice.ts';
import { partMeetsStrangers } from '../scenarios/part-meets-strangers.ts';
import { replacedLongAgo } from '../scenarios/replaced-long-ago.ts';
import { threeApart } from '../scenarios/three-apart.ts';
import { longApart } from '../scenarios/long-apart.ts';
import { withdrawnApart } from '../scenarios/withdrawn-apart.ts';
import { expiredApart } from '../scenarios/expired-apart.ts';
import { removedApart } from '../scenarios/removed-apart.ts';
import { shutMidMerge } from '../scenarios/shut-mid-merge.ts';
import { twinsMoveOn } from '../scenarios/twins-move-on.ts';
import { workGoesAlong } from '../scenarios/work-goes-along.ts';
import { wrongClocksMeet } from '../scenarios/wrong-clocks-meet.ts';
import { resumeApart } from '../scenarios/resume-apart.ts';
import { notifiedAgain } from '../scenarios/notified-again.ts';
import { notifiedApart } from '../scenarios/notified-apart.ts';
import { pinsApart } from '../scenarios/pins-apart.ts';
import { gpusApart } from '../scenarios/gpus-apart.ts';
import { secretsApart } from '../scenarios/secrets-apart.ts';
import { idleCluster } from '../scenarios/idle-cluster.ts';
import { offlineListed } from '../scenarios/offline-listed.ts';
import { schedulesApart } from '../scenarios/schedules-apart.ts';
import { triggerEditsRace } from '../scenarios/trigger-edits-race.ts';
import { restoredTriggers } from '../scenarios/restored-triggers.ts';
import { filesApart } from '../scenarios/files-apart.ts';
import { imagesApart } from '../scenarios/images-apart.ts';
import { rowsWithoutRuns } from '../scenarios/rows-without-runs.ts';
import { cancelResent } from '../scenarios/cancel-resent.ts';
import { publishedApart } from '../scenarios/published-apart.ts';
import { groupApart } from '../scenarios/group-apart.ts';
import { overtakenApart } from '../scenarios/overtaken-apart.ts';
import { duplicateEnds } from '../scenarios/duplicate-ends.ts';
import { groupMidMerge } from '../scenarios/group-mid-merge.ts';
import { keyReused } from '../scenarios/key-reused.ts';
import { resumeAfterFailure } from '../scenarios/resume-after-failure.ts';
import { duplicateHeld } from '../scenarios/duplicate-held.ts';
import { duplicateApart } from '../scenarios/duplicate-apart.ts';
import { takeoverKeepsId } from '../scenarios/takeover-keeps-id.ts';
import { modulesOf } from '../runner/stage.ts';
import type { Drill } from './drill.ts';
import { nodesSleep } from '../scenarios/nodes-sleep.ts';
import { sleepApart } from '../scenarios/sleep-apart.ts';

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
  levelMissed,
  damagedLeftBehind,
  damageHidesVote,
  workGoesAlong,
  doneApart,
  failureApart,
  rerunApart,
  partMeetsStrangers,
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
  pinsApart,
  gpusApart,
  rowsWithoutRuns,
  filesApart,
  restoredTriggers,
  imagesApart,
  schedulesApart,
  triggerEditsRace,
  offlineListed,
  idleCluster,
  notifiedAgain,
  notifiedApart,
  nodesSleep,
  sleepApart,
  cancelResent,
  publishedApart,
  groupApart,
  overtakenApart,
  duplicateApart,
  duplicateHeld,
  resumeAfterFailure,
  keyReused,
  groupMidMerge,
  duplicateEnds,
  takeoverKeepsId,
  replacedInTurn,
};
