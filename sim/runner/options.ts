/**
 * Draws all settings of a simulation from its seed. They are printed before the simulation starts.
 */
import { timingProfiles, type ProfileName } from '../../src/options/timing.ts';
import type { StorageTuning, Timing } from '../../src/runtime/init.ts';
import { CHECKPOINTED_MS } from '../workload/checkpoints.ts';
import { drawFaults, NO_FAULTS, type FaultMix } from '../faults/faults.ts';
import {
  withoutPartingConflicts,
  drawParting,
  type PartingMix,
  type PartingMode,
} from '../faults/split-brain.ts';
import { drawHttpWorkers } from '../http-workers/fleet.ts';
import { PIPELINE_MIX } from '../workload/pipelines.ts';
import { drawPolicies } from '../workload/policies.ts';
import { Prng } from '../kernel/prng.ts';
import { drawRepeats } from '../workload/repeating.ts';
import { drawContainers } from '../workload/containers.ts';
import { drawGpus } from '../workload/gpus.ts';
import { drawSecrets } from '../workload/secrets.ts';
import { CLIENT_ACTIVITY, type WorkloadMix } from '../workload/workload.ts';
import { drawJobWindows, drawStoredJobs } from '../workload/stored-jobs.ts';
import { drawBatches } from '../workload/batches.ts';
import {
  drawUnattended,
  UNATTENDED_TIMING,
  type UnattendedMix,
} from '../workload/unattended/mix.ts';

export interface SimArguments {
  readonly seed: string;
  readonly nodes: number;
  /** Length of the fault phase in virtual minutes. */
  readonly minutes: number;
  /**
   * Whether to inject faults. Disable it to get a healthy cluster for comparison.
   * @default true
   */
  readonly faults?: boolean;
  /**
   * Whether the sides of a partition continue independently and merge later.
   * @default false
   */
  readonly parting?: PartingMode;
  /**
   * Whether to include HTTP workers, with many modules for them.
   * @default the seed decides
   */
  readonly httpWorkers?: boolean;
  /**
   * Whether runs have long lists of short items, which fill the nodes' queues.
   * @default false
   */
  readonly batches?: boolean;
  /**
   * Whether runs have deadlines, and modules with `foreach: nodes`.
   * @default false
   */
  readonly everyNode?: boolean;
  /**
   * Whether runs have long lists of submitted files, whose copies are spread over the nodes.
   * @default false
   */
  readonly fileLists?: boolean;
  /** Whether every run has stages over a table, with independent rows. */
  readonly rows?: boolean;
  /** Whether clients also start jobs of deployed tasks, most of which wait as records. */
  readonly storedJobs?: boolean;
  /** Whether CPUs become slow. With `storedJobs`, some bursts then exceed what a node admits at once. */
  readonly slowCpus?: boolean;
  /**
   * Whether triggers and their mishaps take the place of the usual clients and faults.
   * @default false
   */
  readonly triggers?: boolean;
  /**
   * Whether to leave out what was added after most regression seeds were recorded, such as awkward
   * data, so that they keep their histories.
   * @default false
   */
  readonly basic?: boolean;
  /**
   * The largest cluster with a full mesh. A low value tests the sparse mesh with few nodes.
   * @default the production limit
   */
  readonly fullMeshNodesMax?: number;
  readonly mutants?: ReadonlySet<string>;
  readonly print?: (line: string) => void;
}

export interface SimOptions {
  readonly seed: string;
  readonly nodes: number;
  readonly faultMs: number;
  readonly profile: ProfileName;
  readonly timing: Timing;
  readonly slots: number;
  /**
   * Storage limits, much smaller than in production so that snapshots and new segments are
   * frequent.
   */
  readonly storage: StorageTuning;
  /**
   * Blob retention period. Undefined selects the production value, which is longer than any
   * simulation.
   */
  readonly blobRetentionMs: number | undefined;
  readonly faults: FaultMix;
  readonly parting: PartingMix | undefined;
  readonly workload: WorkloadMix;
  /** Set with `--triggers`, which leaves `workload` unused. */
  readonly unattended?: UnattendedMix;
}

/**
 * Choices for the mean interval between submits. Runs are expensive to simulate, so half of the
 * seeds submit rarely, which leaves more CPU time for faults.
 */
const SUBMIT_EVERY_MS = [400, 1000, 3000, 3000, 10_000, 10_000, 10_000, 10_000];
/**
 * `--parting` seeds submit few, long runs, because only runs in progress during a partition or
 * merge matter there. `--batches`, `--file-lists`, `--rows` and `--stored-jobs` seeds do the same.
 */
const PARTING_SUBMIT_EVERY_MS = [2000, 5000, 5000];
/** Mean number of modules in a pipeline. */
const MODULES_MEAN = 4.5;
/**
 * With 0, a snapshot is taken after a fixed number of entries even if the state is large. That is
 * the most expensive setting to simulate, so it is drawn rarely.
 */
const SNAPSHOT_LOG_BYTES_MAX = [0, 1_000_000, 1_000_000, 1_000_000, 1_000_000, 1_000_000];
/**
 * Allowance per module for hung, repeated and lost executions. It keeps the submit rate low enough
 * for a single node to keep up.
 */
const OVERHEAD_MS = 300;
const AWKWARD_RATES = [0.3, 1];

export function drawOptions(args: SimArguments): SimOptions {
  if (args.triggers !== true) return drawCommon(args);
  const { seed, nodes, minutes } = args;
  return {
    ...drawCommon({ seed, nodes, minutes, faults: false }),
    timing: UNATTENDED_TIMING,
    storage: { ...drawStorage(new Prng(`${seed}/storage`)), ...drawComparisons(args) },
    blobRetentionMs: undefined,
    unattended: drawUnattended(new Prng(`${seed}/triggers`)),
  };
}

const SLOW_CPU_EVERY_MS = 12_000;

function drawCommon(args: SimArguments): SimOptions {
  const { seed, nodes, minutes, faults } = args;
  const random = new Prng(`${seed}/options`);
  const parting = drawParting(random.fork('parting'), nodes, args.parting ?? false);
  const profile = random.pick<ProfileName>(['default', 'default', 'wired']);
  const slots = random.pick([1, 2, 4, 8]);
  const durationMeanMs = random.pick(parting ? [300, 1500, 4000] : [20, 300, 1500]);
  const policies = drawPolicies(random.fork('policies'));
  const secrets = drawSecrets(random.fork('secrets'));
  const containers = drawContainers(random.fork('containers'));
  const gpus = drawGpus(random.fork('gpus'));
  const httpWorkers = drawHttpWorkers(random.fork('http-workers'), args.httpWorkers === true);
  const repeats = drawRepeats(random.fork('repeats'));
  const { blobRetentionMs, ...sweeps } = drawHousekeeping(random.fork('housekeeping'));
  const checkpoints = random.fork('checkpoints');
  const checkpointRate = checkpoints.chance(0.3) ? checkpoints.pick([0.1, 0.4]) : 0;
  const all = faults === false ? NO_FAULTS : drawFaults(random.fork('faults'), nodes);
  const compatible = parting ? withoutPartingConflicts(all, parting) : all;
  const hasJobs = args.storedJobs === true;
  // These modes have no upgrades, which keeps the histories of their pinned seeds.
  const drawn = args.rows === true || hasJobs ? { ...compatible, upgradeEveryMs: 0 } : compatible;
  const hasSlowCpus = args.slowCpus === true;
  const isBasic = args.basic === true;
  const moduleMs = durationMeanMs + OVERHEAD_MS + checkpointRate * CHECKPOINTED_MS;
  const hasLongLists = args.batches === true || args.fileLists === true || args.rows === true;
  const submitEveryMs = Math.max(
    random.pick(parting || hasLongLists || hasJobs ? PARTING_SUBMIT_EVERY_MS : SUBMIT_EVERY_MS),
    (MODULES_MEAN * moduleMs) / slots,
  );
  return {
    seed,
    nodes,
    faultMs: minutes * 60_000,
    profile,
    timing: timingProfiles[profile],
    slots,
    storage: {
      ...drawStorage(random.fork('storage')),
      ...drawComparisons(args),
      ...sweeps,
      ...(hasJobs && { jobWindows: drawJobWindows(random.fork('job-windows')) }),
    },
    blobRetentionMs,
    faults: hasSlowCpus ? { ...drawn, slowCpuEveryMs: SLOW_CPU_EVERY_MS } : drawn,
    parting,
    workload: {
      submitEveryMs,
      cancelRate: random.pick([0, parting ? 0.3 : 0.1]),
      answerTimeoutMs: random.pick([1000, 5000]),
      runsMax: 2000,
      pipelines: {
        ...PIPELINE_MIX,
        durationMeanMs,
        cpuMax: slots,
      },
      curiosity: CLIENT_ACTIVITY,
      checkpointRate,
      ...(!isBasic && { awkwardRate: random.fork('awkward').pick(AWKWARD_RATES) }),
      ...(parting?.extras && { partitioned: parting.extras.clients }),
      ...(policies === undefined ? {} : { policies }),
      ...(secrets && { secrets }),
      ...(containers && { containers }),
      ...(gpus && { gpus }),
      ...(httpWorkers && { httpWorkers }),
      ...(args.batches === true && {
        batches: drawBatches(random.fork('batches'), nodes * slots, submitEveryMs),
      }),
      ...(args.everyNode === true && { everyNode: true }),
      ...(args.fileLists === true && { fileLists: true }),
      ...(args.rows === true && { rows: true }),
      ...(hasJobs && { storedJobs: drawStoredJobs(random.fork('stored-jobs'), hasSlowCpus) }),
      ...(repeats === undefined ? {} : { repeats }),
    },
  };
}

/** Makes the members compare their states every few seconds, or as in production with `--triggers`. */
function drawComparisons({ seed, basic, triggers }: SimArguments): StorageTuning {
  if (basic === true) return {};
  const choicesMs = triggers === true ? [30_000] : [100, 500];
  return { comparisonCheckMs: new Prng(`${seed}/comparisons`).pick(choicesMs) };
}

function drawStorage(random: Prng): StorageTuning {
  return {
    snapshotEntries: random.pick([20, 100, 1000]),
    tailEntriesMax: random.pick([0, 10, 1024]),
    segmentBytes: random.pick([2000, 50_000, 16_000_000]),
    stepsPerSlice: random.pick([30, 200, 20_000]),
    snapshotLogBytesMax: random.pick(SNAPSHOT_LOG_BYTES_MAX),
  };
}

/** How long a hashed file is trusted. The hour of production would outlast a simulation. */
const VERIFIED_CHOICES_MS = [500, 2000, 10_000];

/**
 * Draws short blob sweep intervals and retention periods, so that blobs are deleted within a
 * simulation. In production the interval is minutes and the retention is a week.
 */
function drawHousekeeping(random: Prng): Pick<
  StorageTuning,
  'blobSweepMs' | 'blobRecentMs' | 'blobVerifiedMs'
> & {
  readonly blobRetentionMs: number | undefined;
} {
  if (random.chance(0.6))
    return { blobRetentionMs: undefined, blobVerifiedMs: random.pick(VERIFIED_CHOICES_MS) };
  return {
    blobSweepMs: random.pick([1000, 3000, 10_000]),
    blobRecentMs: random.pick([4000, 15_000]),
    blobRetentionMs: random.pick([0, 2000, 10_000]),
    blobVerifiedMs: random.pick(VERIFIED_CHOICES_MS),
  };
}

/**
 * Formats the options as one line of `key=value` pairs. Fault settings appear only if they differ
 * from a healthy cluster.
 */
export function describeOptions(options: SimOptions): string {
  const { faults, workload, seed, nodes, profile, slots, storage, faultMs } = options;
  const parts = [
    `seed=${seed}`,
    `nodes=${nodes}`,
    `minutes=${faultMs / 60_000}`,
    ...(options.unattended === undefined ? [`profile=${profile}`] : []),
    `slots=${slots}`,
    ...Object.entries(storage).map(
      ([name, value]) => `${name}=${typeof value === 'object' ? shortJson(value) : value}`,
    ),
  ];
  if (options.unattended !== undefined)
    return [...parts, `triggers=${shortJson(options.unattended)}`].join(' ');
  parts.push(
    `submitEveryMs=${Math.round(workload.submitEveryMs)}`,
    `cancelRate=${workload.cancelRate}`,
    `durationMeanMs=${workload.pipelines.durationMeanMs}`,
  );
  if (workload.checkpointRate !== 0) parts.push(`checkpointRate=${workload.checkpointRate}`);
  if (workload.awkwardRate !== undefined) parts.push(`awkwardRate=${workload.awkwardRate}`);
  if (options.blobRetentionMs !== undefined)
    parts.push(`blobRetentionMs=${options.blobRetentionMs}`);
  if (workload.policies !== undefined) parts.push(`policies=${shortJson(workload.policies)}`);
  if (workload.containers !== undefined) parts.push(`containers=${shortJson(workload.containers)}`);
  if (workload.secrets !== undefined) parts.push(`secrets=${shortJson(workload.secrets)}`);
  if (workload.gpus !== undefined) parts.push(`gpus=${shortJson(workload.gpus)}`);
  if (workload.httpWorkers !== undefined)
    parts.push(`httpWorkers=${shortJson(workload.httpWorkers)}`);
  if (workload.batches !== undefined) parts.push(`batches=${shortJson(workload.batches)}`);
  if (workload.everyNode === true) parts.push('everyNode=true');
  if (workload.rows === true) parts.push('rows=true');
  if (workload.storedJobs !== undefined) parts.push(`storedJobs=${shortJson(workload.storedJobs)}`);
  if (workload.fileLists === true) parts.push('fileLists=true');
  if (workload.repeats !== undefined) parts.push(`repeats=${shortJson(workload.repeats)}`);
  if (options.parting !== undefined) parts.push(`parting=${shortJson(options.parting)}`);
  const quiet: Readonly<Record<string, unknown>> = { ...NO_FAULTS.network, ...NO_FAULTS };
  for (const [name, value] of Object.entries({ ...faults.network, ...faults })) {
    if (name === 'network' || JSON.stringify(value) === JSON.stringify(quiet[name])) continue;
    const text =
      typeof value === 'number' ? String(Number(value.toPrecision(3))) : shortJson(value);
    parts.push(`${name}=${text}`);
  }
  return parts.join(' ');
}

function shortJson(value: unknown): string {
  return JSON.stringify(value, (_key, item: unknown) =>
    typeof item === 'number' ? Number(item.toPrecision(3)) : item,
  ).replaceAll('"', '');
}
