/**
 * Declares the replicated tables: cluster-wide state that survives snapshots, takeovers and merges
 * (`core/cell/tables`). A new kind of cluster-wide object is one entry in `tables`.
 */
import { tokenValue } from './access.ts';
import { backfillValue, triggerTimes } from './automation/backfill.ts';
import { COMMIT_STATUSES_MAX, commitStatus } from './automation/commit-status.ts';
import { knownRefs, REF_ROWS, repositoryState } from './automation/build-queue.ts';
import { sleeperValue } from './automation/elastic.ts';
import { seenFiles, watcherProblem } from './automation/files.ts';
import { SECRETS_MAX, secretValue } from './automation/secret.ts';
import { nodeCapabilities } from './capabilities.ts';
import { HISTORY_SEGMENTS_MAX, historyMark, historySegment } from './history.ts';
import { WORKERS_MAX, workerValue } from './http-workers.ts';
import {
  CPU_PER_MODULE_MAX,
  KEPT_RUNS_MAX,
  NAME_LENGTH_MAX,
  OFFLINE_NODES_MAX,
  OWED_MAX,
  EXPIRED_RESULTS_MAX,
  RECEIVERS_MAX,
  RERUN_EFFECTS_LENGTH_MAX,
  RETENTION_OVERRIDES_MAX,
} from './limits.ts';
import { PLACEMENT_KEY, placementPolicies } from './placement.ts';
import { choice, flag, struct, text, whole, type StructShape, trailing } from './shape.ts';
import {
  owedValue,
  receiverValue,
  streakValue,
  burstSummaryValue,
  undeliveredValue,
} from './automation/notifications.ts';
import { BACKFILLS_MAX, TRIGGERS_MAX } from './automation/trigger-limits.ts';
import { problemCodes, triggerAlert, triggerMark } from './automation/trigger-problems.ts';
import {
  triggerHold,
  triggerPause,
  triggerProgress,
  triggerValue,
  triggerWithdrawals,
} from './automation/trigger.ts';
import { uploadValue } from './upload.ts';
import {
  keptRunValue,
  resultExpiry,
  RETENTION_KEY,
  retentionOverride,
  retentionSettings,
} from './retention.ts';
import { FENCE_GRANTS_MAX, FENCE_TIMEOUT_KEY, OVERLOAD_KEY, fenceTime } from './fence-timeout.ts';

export interface TableDefinition {
  /**
   * Determines the effect of writing to a key that already exists. In an `object` table, the write
   * edits the existing row. In a `flag` table, it creates a new row with the original value, so
   * that a concurrent deletion of the old row does not undo the write.
   */
  readonly kind: 'flag' | 'object';
  /** Describes the key, for messages and the API reference. */
  readonly key: string;
  readonly value: StructShape;
  /**
   * Maximum number of keys; writes beyond it are refused. A merge may exceed the limit, because
   * merges never drop rows.
   */
  readonly keysMax: number;
  /** Set if a row can be created and deleted, but never edited. */
  readonly isWriteOnce?: true;
  /** Set if a write replaces all rows of its key, so that it also settles what a merge has left. */
  readonly isSetting?: true;
  /** The level from which commands may write the table, if the previous release lacks it. */
  readonly since?: number;
  /** Set if the table has its own routes, and the generic ones must neither show nor change it. */
  readonly isPrivate?: true;
  /**
   * The top-level fields of the value that hold encrypted text or ''. After the cluster key has
   * changed, they are encrypted again (`runtime/secrets/resealer.ts`).
   */
  readonly sealedFields?: readonly string[];
}

/** Maximum length of the reason for a pause, in characters. */
const PAUSE_REASON_LENGTH_MAX = 240;
/** Maximum number of nodes that can be drained at the same time. */
export const DRAINED_NODES_MAX = 10_000;
/** Maximum number of token names. */
const TOKENS_MAX = 1000;
/** Number of replacements of cached results that are remembered after their runs are removed. */
const EPOCHS_MAX = 20_000;

/** The number of tombstones in each row of `removedRuns`, which makes about 50,000 in all. */
export const RUN_TOMBSTONES_PER_ROW = 200;
/** The length of one tombstone, in characters. */
export const RUN_TOMBSTONE_LENGTH = 33;

/** The only key in the `pauses` table. Its row exists while the queue is paused. */
export const PAUSE_KEY = 'queue';

/** The only key in the `backlogs` table. */
export const BACKLOG_KEY = 'backlog';

/** Number of requests whose cancel or pause is remembered. */
const REQUEST_FACTS_MAX = 10_000;

/** Number of repairs above which those of expired failures are forgotten. */
const REPAIRED_RUNS_MAX = 12_000;

/** Number of lists of started jobs. A run has up to 16. */
const STARTED_JOB_LISTS_MAX = 300_000;

const requestFacts = {
  kind: 'flag',
  key: 'request key',
  value: struct({
    reason: text(PAUSE_REASON_LENGTH_MAX),
    /** The run that the user named. */
    runId: text(NAME_LENGTH_MAX),
    /** 1 if it covers the clean-up after a failure, 2 also after a cancel, and otherwise 0. */
    stage: whole(0, 2),
  }),
  keysMax: REQUEST_FACTS_MAX,
  isPrivate: true,
} as const;

/** The fields of the `nodes` table that the leader also sends to nodes without a log. */
export const joinedNodeFields = {
  name: text(NAME_LENGTH_MAX),
  os: text(NAME_LENGTH_MAX),
  arch: text(NAME_LENGTH_MAX),
  slots: whole(0, CPU_PER_MODULE_MAX),
  /** When the node's session last began or ended, in wall-clock ms. */
  seenAt: whole(0, Number.MAX_SAFE_INTEGER),
  /** Whether the node left gracefully. */
  stopped: flag,
  /** Set if the node runs with `--roaming`. */
  roaming: trailing(flag),
} as const;

export const tables = {
  drains: { kind: 'flag', key: 'node id', value: struct({}), keysMax: DRAINED_NODES_MAX },
  pauses: {
    kind: 'flag',
    key: `the word "${PAUSE_KEY}"`,
    value: struct({ reason: text(PAUSE_REASON_LENGTH_MAX) }),
    keysMax: 1,
  },
  /** The nodes that have joined. Only the reducer writes these rows (`rules/joined-nodes.ts`). */
  nodes: {
    kind: 'object',
    key: 'node id',
    value: struct({
      ...joinedNodeFields,
      /** What the node offered when its session ended, without its tools. Absent if unknown. */
      capabilities: trailing(nodeCapabilities),
      /** The last known version of each tool, also from earlier sessions. Only cache keys use it. */
      tools: trailing(nodeCapabilities.fields.tools),
    }),
    keysMax: DRAINED_NODES_MAX + OFFLINE_NODES_MAX,
  },
  tokens: {
    kind: 'object',
    key: 'token name',
    value: tokenValue,
    keysMax: TOKENS_MAX,
    isWriteOnce: true,
    isPrivate: true,
  },
  secrets: {
    kind: 'object',
    key: 'secret name',
    value: secretValue,
    keysMax: SECRETS_MAX,
    isPrivate: true,
    sealedFields: ['sealed'],
  },
  receivers: {
    kind: 'object',
    key: 'receiver name',
    value: receiverValue,
    keysMax: RECEIVERS_MAX,
    isPrivate: true,
    sealedFields: ['sealed'],
  },
  /** Only the reducer writes the next three tables (`src/features/notifications`). */
  outbox: {
    kind: 'object',
    key: 'receiver id and notification id',
    value: owedValue,
    keysMax: OWED_MAX,
    isPrivate: true,
  },
  streaks: { kind: 'object', key: 'digest', value: streakValue, keysMax: 10_000, isPrivate: true },
  undelivered: {
    kind: 'object',
    key: 'receiver id',
    value: undeliveredValue,
    keysMax: 2 * RECEIVERS_MAX,
    isPrivate: true,
  },
  triggers: {
    kind: 'object',
    key: 'trigger name',
    value: triggerValue,
    keysMax: TRIGGERS_MAX,
    isPrivate: true,
  },
  triggerPauses: {
    kind: 'flag',
    key: 'trigger id',
    value: triggerPause,
    keysMax: 2 * TRIGGERS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`src/features/triggers/core/occasions/progress.ts`). */
  triggerProgress: {
    kind: 'object',
    key: 'trigger id',
    value: triggerProgress,
    keysMax: 2 * TRIGGERS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`src/features/triggers/core/seen-files.ts`). */
  triggerFiles: {
    kind: 'object',
    key: 'trigger id and start of a digest',
    value: seenFiles,
    keysMax: 256 * TRIGGERS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`src/features/triggers/core/watchers.ts`). */
  triggerWatchers: {
    kind: 'object',
    key: 'trigger id and node id',
    value: watcherProblem,
    keysMax: TRIGGERS_MAX,
    isPrivate: true,
  },
  /** Only a restore or a log recovery writes these rows (`src/features/triggers/core/holds.ts`). */
  triggerHolds: {
    kind: 'object',
    key: 'trigger id',
    value: triggerHold,
    keysMax: 2 * TRIGGERS_MAX,
    isPrivate: true,
  },
  workers: {
    kind: 'object',
    key: 'worker id',
    value: workerValue,
    keysMax: WORKERS_MAX,
    isPrivate: true,
  },
  /** Only the leader writes the next two tables (`src/features/elastic`). */
  sleepers: {
    kind: 'object',
    key: 'node id',
    value: sleeperValue,
    keysMax: DRAINED_NODES_MAX + OFFLINE_NODES_MAX,
    isPrivate: true,
  },
  /** When `--on-backlog` last ran, on the log's clock. */
  backlogs: {
    kind: 'object',
    key: `the word "${BACKLOG_KEY}"`,
    value: struct({ at: whole(0, Number.MAX_SAFE_INTEGER) }),
    keysMax: 1,
    isPrivate: true,
  },
  /** Only the reducer writes the next three (`core/cell/state/requests/facts.ts`). */
  runCancels: requestFacts,
  runPauses: requestFacts,
  runReruns: {
    ...requestFacts,
    value: struct({
      /** The run that was rerun or resumed. */
      runId: text(NAME_LENGTH_MAX),
      /** How far its effectful modules were known to have got (`core/cell/rules/requests/reruns.ts`). */
      effects: text(RERUN_EFFECTS_LENGTH_MAX),
      rerunId: text(NAME_LENGTH_MAX),
      rerunKey: text(NAME_LENGTH_MAX),
      /** What the user asked for. An `explicit` rerun repeats the whole run or named modules. */
      kind: trailing(choice('failed', 'explicit', 'resume', 'backfill')),
      /** Set if the row only links the two runs, because the first left nothing to replace. */
      isLinkOnly: trailing(flag),
    }),
  },
  /** Only the reducer writes these rows (`core/cell/state/lineage/tombstones.ts`). */
  removedRuns: {
    kind: 'object',
    key: 'start of a digest',
    value: struct({ entries: text(RUN_TOMBSTONES_PER_ROW * RUN_TOMBSTONE_LENGTH) }),
    keysMax: 256,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`src/features/triggers/core/withdrawals.ts`). */
  triggerWithdrawals: {
    kind: 'object',
    key: 'trigger id',
    value: triggerWithdrawals,
    keysMax: 2 * TRIGGERS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes the next two (`src/features/triggers`). */
  triggerTimes: {
    kind: 'object',
    key: 'trigger id',
    value: triggerTimes,
    keysMax: 2 * TRIGGERS_MAX,
    isPrivate: true,
  },
  backfills: {
    kind: 'object',
    key: 'backfill id',
    value: backfillValue,
    keysMax: BACKFILLS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`core/cell/state/cache/epochs.ts`). */
  epochs: {
    kind: 'object',
    key: 'digest of a work',
    value: struct({ epoch: whole(1, Number.MAX_SAFE_INTEGER) }),
    keysMax: EPOCHS_MAX,
    isPrivate: true,
  },
  placement: {
    kind: 'object',
    key: `the word "${PLACEMENT_KEY}"`,
    value: struct({ policy: choice(...placementPolicies) }),
    keysMax: 1,
    isSetting: true,
  },
  /** Only the reducer writes these rows (`core/cell/rules/requests/uploads.ts`). */
  uploads: {
    kind: 'object',
    key: 'request key',
    value: uploadValue,
    keysMax: REQUEST_FACTS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`src/features/triggers/core/alerts.ts`). */
  triggerAlerts: {
    kind: 'object',
    key: 'trigger id and code',
    value: triggerAlert,
    keysMax: problemCodes.length * TRIGGERS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`src/features/triggers/core/marks.ts`). */
  triggerMarks: {
    kind: 'object',
    key: 'trigger id and kind of mark',
    value: triggerMark,
    keysMax: 2 * TRIGGERS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes the next three (`src/features/history`). */
  historySegments: {
    kind: 'object',
    key: 'CID',
    value: historySegment,
    keysMax: HISTORY_SEGMENTS_MAX,
    isPrivate: true,
  },
  historyMarks: {
    kind: 'object',
    key: 'the word "mark"',
    value: historyMark,
    keysMax: 1,
    isPrivate: true,
  },
  historyDeletions: { kind: 'flag', key: 'none', value: struct({}), keysMax: 0, isPrivate: true },
  retention: {
    kind: 'object',
    key: `the word "${RETENTION_KEY}"`,
    value: retentionSettings,
    keysMax: 1,
    isSetting: true,
    isPrivate: true,
  },
  /** Only the reducer writes the next two (`core/cell/retention`). */
  keptRuns: {
    kind: 'flag',
    key: 'run id and request key',
    value: keptRunValue,
    keysMax: KEPT_RUNS_MAX,
    isPrivate: true,
  },
  retentionOverrides: {
    kind: 'object',
    key: 'trigger or pipeline name',
    value: retentionOverride,
    keysMax: RETENTION_OVERRIDES_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`src/features/notifications/core/summaries.ts`). */
  burstSummaries: {
    kind: 'object',
    key: 'receiver id and burst',
    value: burstSummaryValue,
    keysMax: 1000,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`core/cell/rules/rerun/approvals.ts`). */
  approvalReruns: {
    kind: 'flag',
    key: 'position of an approval and request key',
    /** The next run that kept the approval. */
    value: struct({ runId: text(NAME_LENGTH_MAX), requestKey: text(NAME_LENGTH_MAX) }),
    keysMax: REQUEST_FACTS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`src/features/notifications/core/statuses.ts`). */
  commitStatuses: {
    kind: 'object',
    key: 'trigger id and digest of a commit and an event',
    value: commitStatus,
    keysMax: COMMIT_STATUSES_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes the next two (`src/features/repositories`). */
  repositories: {
    kind: 'object',
    key: 'trigger id',
    value: repositoryState,
    keysMax: 2 * TRIGGERS_MAX,
    isPrivate: true,
  },
  repositoryRefs: {
    kind: 'object',
    key: 'digest of a trigger id and a URL, and a row number',
    value: knownRefs,
    keysMax: REF_ROWS * TRIGGERS_MAX,
    isPrivate: true,
  },
  fenceTimeout: {
    kind: 'object',
    key: `the word "${FENCE_TIMEOUT_KEY}"`,
    value: fenceTime,
    keysMax: 1,
    isSetting: true,
    isPrivate: true,
  },
  /** Only the leader writes these rows (`runtime/fencing/fence-grants.ts`). */
  fenceGrants: {
    kind: 'object',
    key: `cell id, or the word "${OVERLOAD_KEY}"`,
    value: fenceTime,
    keysMax: FENCE_GRANTS_MAX,
    isSetting: true,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`core/cell/retention/expired-results.ts`). */
  expiredResults: {
    kind: 'object',
    key: 'digest of the names of a pipeline and a module',
    value: resultExpiry,
    keysMax: EXPIRED_RESULTS_MAX,
    isPrivate: true,
  },
  /** The command `taskPause` writes these rows. */
  taskPauses: {
    kind: 'flag',
    key: 'task name',
    value: struct({ reason: text(PAUSE_REASON_LENGTH_MAX) }),
    keysMax: TRIGGERS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`core/cell/state/requests/repairs.ts`). */
  repairedRuns: {
    kind: 'flag',
    key: 'failure id',
    /** The rerun or resume that succeeded. */
    value: struct({ runId: text(NAME_LENGTH_MAX) }),
    keysMax: REPAIRED_RUNS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`core/cell/retention/dropped-failures.ts`). */
  droppedFailures: {
    kind: 'object',
    key: 'task name',
    value: struct({
      count: whole(1, Number.MAX_SAFE_INTEGER),
      at: whole(0, Number.MAX_SAFE_INTEGER),
    }),
    keysMax: TRIGGERS_MAX,
    isPrivate: true,
  },
  /** Only the reducer writes these rows (`core/cell/state/requests/started-jobs.ts`). */
  startedJobs: {
    kind: 'flag',
    key: 'failure id of the parent, and a digit',
    /** The job. */
    value: struct({ runId: text(NAME_LENGTH_MAX) }),
    keysMax: STARTED_JOB_LISTS_MAX,
    since: 11,
    isPrivate: true,
  },
} as const satisfies Readonly<Record<string, TableDefinition>>;

export type TableName = keyof typeof tables;

export const tableNames = Object.keys(tables) as readonly TableName[];

/** The tables that clients may read and write through the generic routes. */
export const publicTableNames = tableNames.filter((name) => !('isPrivate' in tables[name]));

export function isTableName(name: string): name is TableName {
  return Object.hasOwn(tables, name);
}

/** Returns the level that a write to this table needs, or 0 if any level will do. */
export function tableLevel(name: string): number {
  const definition: TableDefinition | undefined = isTableName(name) ? tables[name] : undefined;
  return definition?.since ?? 0;
}
