/** All drills by name. */
import type { Scenario } from '../scenarios/scenario.ts';
import { workerFailover } from '../scenarios/http-workers/worker-failover.ts';
import { workerLateResult } from '../scenarios/http-workers/worker-late-result.ts';
import { workerPollClosed } from '../scenarios/http-workers/worker-poll-closed.ts';
import type { Drill } from './drill.ts';
import { cellDrills } from './drills-cells.ts';
import { clockDrills } from './drills-clocks.ts';
import { diskDrills } from './drills-disks.ts';
import { fileDrills } from './drills-files.ts';
import { electionDrills } from './drills-elections.ts';
import { levelDrills } from './drills-levels.ts';
import { logDrills } from './drills-log.ts';
import { conditionDrills } from './drills-conditions.ts';
import { policyDrills } from './drills-policies.ts';
import { repositoryDrills } from './drills-repositories.ts';
import { workDrills } from './drills-work.ts';
import { waitDrills } from './drills-waits.ts';
import { inviterStaysOff } from '../scenarios/membership/inviter-stays-off.ts';
import { longPartitionWithoutMulticast } from '../scenarios/membership/long-partition-without-multicast.ts';
import { fenceTimeoutApart } from '../scenarios/stalls/fence-timeout-apart.ts';
import { fenceTimeout } from '../scenarios/stalls/fence-timeout.ts';
import { loneStalls } from '../scenarios/stalls/lone-stalls.ts';
import { minorityPolls } from '../scenarios/stalls/minority-polls.ts';
import { burstOnSlowCpus } from '../scenarios/stalls/burst-on-slow-cpus.ts';
import { lateTurns } from '../scenarios/stalls/late-turns.ts';
import { slowElections } from '../scenarios/stalls/slow-elections.ts';
import { stallAfterGrowth } from '../scenarios/stalls/stall-after-growth.ts';

export const drills = {
  ...electionDrills,
  ...logDrills,
  ...workDrills,
  ...policyDrills,
  ...conditionDrills,
  ...diskDrills,
  ...clockDrills,
  ...levelDrills,
  ...cellDrills,
  ...fileDrills,
  ...waitDrills,
  ...repositoryDrills,
  workerPollClosed,
  workerFailover,
  workerLateResult,
  loneStalls,
  stallAfterGrowth,
  slowElections,
  burstOnSlowCpus,
  lateTurns,
  minorityPolls,
  fenceTimeout,
  fenceTimeoutApart,
  inviterStaysOff,
  longPartitionWithoutMulticast,
} satisfies Readonly<Record<string, Drill | Scenario>>;

export type DrillName = keyof typeof drills;
