/**
 * The faults that a seed injects and their rates, drawn once per seed. Each kind is enabled
 * independently, because a simulation with few kinds reaches states that one with all kinds never
 * does (swarm testing).
 */
import type { Channel } from '../../src/ports/transport.ts';
import { WIRED, type NetworkOptions } from '../ports/network-options.ts';
import { PARTITION_SHAPES, type PartitionShape } from './partitions.ts';
import type { Prng } from '../kernel/prng.ts';

export interface FaultMix {
  readonly network: NetworkOptions;
  /**
   * Each `…EveryMs` field is the mean interval between two faults of that kind; 0 disables the
   * fault.
   */
  readonly partitionEveryMs: number;
  readonly partitionMeanMs: number;
  readonly partitionShapes: readonly PartitionShape[];
  readonly crashEveryMs: number;
  readonly downMeanMs: number;
  /** Fraction of crashes that are power losses: unsynced writes are lost and dials time out. */
  readonly powerLossRate: number;
  /** Fraction of crashes that hit the whole cluster at once. */
  readonly blackoutRate: number;
  readonly pauseEveryMs: number;
  readonly pauseMeanMs: number;
  /** A machine is suspended: its monotonic clock stops and it does not respond. */
  readonly suspendEveryMs: number;
  readonly suspendMeanMs: number;
  /** A node becomes slow: each event-loop turn takes up to `slowTurnMs`. */
  readonly slowEveryMs: number;
  readonly slowMeanMs: number;
  readonly slowTurnMs: number;
  /** The CPU of one node or of all becomes slow. Only `--slow-cpus` enables this. */
  readonly slowCpuEveryMs: number;
  /**
   * Mean interval at which a node loses a local prerequisite, such as a mount. Modules then fail on
   * that node immediately.
   */
  readonly lackEveryMs: number;
  readonly lackMeanMs: number;
  /** Maximum relative drift of each node's clocks. Above `DRIFT_MAX`, S20 is not guaranteed. */
  readonly clockDrift: number;
  /** Maximum initial error of each node's wall clock. */
  readonly clockOffsetMs: number;
  readonly clockJumpEveryMs: number;
  readonly clockJumpMaxMs: number;
  /** A node's supervisor is killed together with its executions. */
  readonly supervisorLostEveryMs: number;
  /**
   * The probability that a claim or a result enters the log a second time. For other commands the
   * probability is higher.
   */
  readonly resendRate: number;
  /** Mean duration of one write and sync. */
  readonly diskMeanMs: number;
  /** A write or sync fails, so the node exits and is restarted. */
  readonly diskErrorEveryMs: number;
  readonly diskStallEveryMs: number;
  readonly diskStallMeanMs: number;
  readonly diskFullEveryMs: number;
  readonly diskFullMeanMs: number;
  /** A bit flips on a disk, anywhere except in the last frame of the log. */
  readonly flipEveryMs: number;
  readonly wipeEveryMs: number;
  /** A disk is restored from an older backup. Later violations are counted but are not failures. */
  readonly rollbackEveryMs: number;
  /** A node's disk is replaced with a copy of another node's disk. */
  readonly cloneEveryMs: number;
  /** A blob is deleted from the disk of a running node. */
  readonly blobTakenEveryMs: number;
  /** A node is killed and restarts without any of its blobs. */
  readonly blobsWipedEveryMs: number;
  readonly blobsFullEveryMs: number;
  readonly blobsFullMeanMs: number;
  /** A user pins a blob, which must then be kept. This is not a fault. */
  readonly blobPinnedEveryMs: number;
  /**
   * Mean interval at which a disk starts to report a size that barely fits its blobs, or is too
   * small for them.
   */
  readonly blobsTightEveryMs: number;
  readonly blobsTightMeanMs: number;
  /** A bit flips in a blob on a running or stopped node. */
  readonly blobRottenEveryMs: number;
  /** Another program writes to a blob's file. */
  readonly blobWrittenEveryMs: number;
  /** Mean interval at which a node leaves gracefully. The node restarts later. */
  readonly leaveEveryMs: number;
  /** Number of nodes that first start during the fault phase, one at a time. */
  readonly lateNodes: number;
  readonly joinEveryMs: number;
  /**
   * Mean interval between node upgrades. If it is not 0, all nodes start on the previous release.
   */
  readonly upgradeEveryMs: number;
}

export const NO_FAULTS: FaultMix = {
  network: WIRED,
  partitionEveryMs: 0,
  partitionMeanMs: 0,
  partitionShapes: [],
  crashEveryMs: 0,
  downMeanMs: 0,
  powerLossRate: 0,
  blackoutRate: 0,
  pauseEveryMs: 0,
  pauseMeanMs: 0,
  suspendEveryMs: 0,
  suspendMeanMs: 0,
  slowEveryMs: 0,
  slowMeanMs: 0,
  slowTurnMs: 0,
  slowCpuEveryMs: 0,
  lackEveryMs: 0,
  lackMeanMs: 0,
  clockDrift: 0,
  clockOffsetMs: 0,
  clockJumpEveryMs: 0,
  clockJumpMaxMs: 0,
  supervisorLostEveryMs: 0,
  resendRate: 0,
  diskMeanMs: 0.2,
  diskErrorEveryMs: 0,
  diskStallEveryMs: 0,
  diskStallMeanMs: 0,
  diskFullEveryMs: 0,
  diskFullMeanMs: 0,
  flipEveryMs: 0,
  wipeEveryMs: 0,
  rollbackEveryMs: 0,
  cloneEveryMs: 0,
  blobTakenEveryMs: 0,
  blobsWipedEveryMs: 0,
  blobsFullEveryMs: 0,
  blobsFullMeanMs: 0,
  blobPinnedEveryMs: 0,
  blobsTightEveryMs: 0,
  blobsTightMeanMs: 0,
  blobRottenEveryMs: 0,
  blobWrittenEveryMs: 0,
  leaveEveryMs: 0,
  lateNodes: 0,
  joinEveryMs: 0,
  upgradeEveryMs: 0,
};

/**
 * Largest drift that keeps any two clocks within 10 % of each other. See S20 in
 * sim/checkers/scheduling/claims.ts.
 */
export const DRIFT_MAX = 0.045;
/** A fault that cannot be injected now is retried within this many virtual ms. */
export const RETRY_MS_MAX = 300;
const [SECOND_MS, MINUTE_MS, HOUR_MS] = [1000, 60_000, 3_600_000];
/** Longer than the retention of finished runs and files. */
const MONTH_MS = 30 * 24 * HOUR_MS;
/** The clock error of a machine without a clock battery, which starts in 1970. */
const DECADES_MS = 50 * 12 * MONTH_MS;

export function drawFaults(random: Prng, nodes: number): FaultMix {
  const network = drawNetwork(random.fork('network'));
  const [partitions, crashes, pauses] = [
    random.chance(0.75),
    random.chance(0.75),
    random.chance(0.5),
  ];
  const shapes = PARTITION_SHAPES.filter(() => random.chance(0.4));
  return {
    network,
    partitionEveryMs: partitions ? random.between(4000, 25_000) : 0,
    partitionMeanMs: random.between(500, 9000),
    partitionShapes: shapes.length > 0 ? shapes : PARTITION_SHAPES,
    crashEveryMs: crashes ? random.between(4000, 25_000) : 0,
    downMeanMs: random.between(200, 8000),
    powerLossRate: random.pick([0, 0.5, 1]),
    blackoutRate: random.pick([0, 0, 0.1, 0.3]),
    pauseEveryMs: pauses ? random.between(5000, 25_000) : 0,
    pauseMeanMs: random.between(100, 6000),
    diskMeanMs: random.pick([0.2, 2, 20]),
    ...drawClocks(random.fork('clocks')),
    ...drawDisks(random.fork('disks'), nodes),
    ...drawMembership(random.fork('membership'), nodes),
    ...drawBlobs(random.fork('blobs')),
    ...drawRot(random.fork('rot')),
    ...drawTight(random.fork('tight')),
    ...drawLacks(random.fork('lacks')),
    slowCpuEveryMs: 0,
    supervisorLostEveryMs: drawSupervisors(random.fork('supervisors')),
    resendRate: random.fork('resends').pick([0, 0.01, 0.05]),
    blobPinnedEveryMs: random.fork('pinned').chance(0.25) ? 4000 : 0,
    upgradeEveryMs: drawUpgrades(random.fork('upgrades')),
  };
}

function drawLacks(random: Prng): Pick<FaultMix, 'lackEveryMs' | 'lackMeanMs'> {
  return {
    lackEveryMs: random.chance(0.3) ? random.between(4000, 20_000) : 0,
    lackMeanMs: random.pick([2000, 10_000, 60_000]),
  };
}

function drawSupervisors(random: Prng): number {
  return random.chance(0.25) ? random.between(5000, 25_000) : 0;
}

function drawUpgrades(random: Prng): number {
  return random.chance(0.2) ? random.between(1000, 10_000) : 0;
}

function drawTight(random: Prng): Pick<FaultMix, 'blobsTightEveryMs' | 'blobsTightMeanMs'> {
  return {
    blobsTightEveryMs: random.chance(0.25) ? random.between(3000, 15_000) : 0,
    blobsTightMeanMs: random.pick([3000, 20_000]),
  };
}

function drawRot(random: Prng): Pick<FaultMix, 'blobRottenEveryMs' | 'blobWrittenEveryMs'> {
  const sometimes = (share: number): number =>
    random.chance(share) ? random.between(1000, 10_000) : 0;
  return { blobRottenEveryMs: sometimes(0.25), blobWrittenEveryMs: sometimes(0.25) };
}

function drawBlobs(
  random: Prng,
): Pick<
  FaultMix,
  'blobTakenEveryMs' | 'blobsWipedEveryMs' | 'blobsFullEveryMs' | 'blobsFullMeanMs'
> {
  const sometimes = (share: number): number =>
    random.chance(share) ? random.between(5000, 25_000) : 0;
  return {
    blobTakenEveryMs: sometimes(0.3),
    blobsWipedEveryMs: sometimes(0.2),
    blobsFullEveryMs: sometimes(0.25),
    blobsFullMeanMs: random.pick([2000, 10_000, 60_000]),
  };
}

function drawMembership(
  random: Prng,
  nodes: number,
): Pick<FaultMix, 'leaveEveryMs' | 'lateNodes' | 'joinEveryMs'> {
  const lateNodes = nodes >= 3 && random.chance(0.2) ? random.int(1, Math.floor(nodes / 2)) : 0;
  return {
    leaveEveryMs: random.chance(0.3) ? random.between(6000, 25_000) : 0,
    lateNodes,
    joinEveryMs: lateNodes === 0 ? 0 : random.between(1000, 10_000),
  };
}

type DiskFaults =
  | 'diskErrorEveryMs'
  | 'diskStallEveryMs'
  | 'diskStallMeanMs'
  | 'diskFullEveryMs'
  | 'diskFullMeanMs'
  | 'flipEveryMs'
  | 'wipeEveryMs'
  | 'rollbackEveryMs'
  | 'cloneEveryMs';

function drawDisks(random: Prng, nodes: number): Pick<FaultMix, DiskFaults> {
  const sometimes = (share: number): number =>
    random.chance(share) ? random.between(8000, 30_000) : 0;
  // With a single voter, no other node can repair a damaged disk.
  const repairable = nodes >= 3 ? 1 : 0;
  return {
    diskErrorEveryMs: sometimes(0.2),
    diskStallEveryMs: sometimes(0.2),
    diskStallMeanMs: random.pick([300, 2000, 10_000]),
    diskFullEveryMs: sometimes(0.2),
    diskFullMeanMs: random.between(1000, 10_000),
    flipEveryMs: sometimes(0.2 * repairable),
    wipeEveryMs: sometimes(0.15 * repairable),
    rollbackEveryMs: sometimes(0.03 * repairable),
    cloneEveryMs: sometimes(0.1 * repairable),
  };
}

type ClockFaults =
  | 'suspendEveryMs'
  | 'suspendMeanMs'
  | 'slowEveryMs'
  | 'slowMeanMs'
  | 'slowTurnMs'
  | 'clockDrift'
  | 'clockOffsetMs'
  | 'clockJumpEveryMs'
  | 'clockJumpMaxMs';

function drawClocks(random: Prng): Pick<FaultMix, ClockFaults> {
  return {
    suspendEveryMs: random.chance(0.25) ? random.between(8000, 30_000) : 0,
    suspendMeanMs: random.pick([500, 3000, 15_000]),
    slowEveryMs: random.chance(0.25) ? random.between(8000, 30_000) : 0,
    slowMeanMs: random.between(1000, 10_000),
    slowTurnMs: random.pick([2, 10, 30]),
    clockDrift: random.pick([0, 0, 0.01, DRIFT_MAX, DRIFT_MAX, 0.3]),
    clockOffsetMs: random.pick([0, 0, SECOND_MS, HOUR_MS, MONTH_MS, DECADES_MS]),
    clockJumpEveryMs: random.chance(0.25) ? random.between(8000, 30_000) : 0,
    clockJumpMaxMs: random.pick([SECOND_MS, MINUTE_MS, HOUR_MS, MONTH_MS]),
  };
}

function drawNetwork(random: Prng): NetworkOptions {
  const on = (): boolean => random.chance(0.5);
  const narrow = random.fork('narrow');
  const nasty: readonly Channel[] = random.pick<readonly Channel[]>([
    [],
    ['raft'],
    ['raft', 'bulk'],
  ]);
  return {
    ...WIRED,
    delayMinMs: random.pick([0.1, 0.5, 2, 10]),
    delayJitterMs: random.pick([0.1, 1, 5, 30, 60]),
    resetRate: on() ? random.between(0, 0.002) : 0,
    stallRate: on() ? random.between(0, 0.005) : 0,
    stallMeanMs: random.between(100, 2000),
    // The distribution favours small rates, because a clog rate of 2 % already blocks almost all
    // traffic.
    clogRate: narrow.chance(0.4) ? narrow.scale(0.0001, 0.02) : 0,
    clogMeanMs: narrow.between(100, 3000),
    pathCapacity: narrow.chance(0.4) ? narrow.int(2, 20) : Infinity,
    overflow: narrow.pick(['wait', 'drop']),
    nastyChannels: nasty,
    lossRate: on() ? random.between(0, 0.3) : 0,
    duplicateRate: on() ? random.between(0, 0.3) : 0,
    reorderRate: on() ? random.between(0, 0.3) : 0,
    reorderMeanMs: random.between(5, 300),
    gossipLossRate: random.pick([0, 0.05, 0.3]),
    cutNoticedMinMs: random.pick([500, 2000]),
    cutNoticedMaxMs: random.pick([3000, 6000, 12_000]),
  };
}
