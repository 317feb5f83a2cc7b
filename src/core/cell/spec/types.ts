/**
 * What a cell agrees on: the specification of runs, the commands in the log, the events that applying them causes, and
 * the views that people and programs read. Times in commands are wall-clock milliseconds stamped by the leader; the
 * reducer itself has no clock.
 */

export type { Capabilities } from '../../../records/capabilities.ts';
export type { Json } from '../../../records/json.ts';
export type {
  CheckpointSpec,
  Condition,
  InputSpec,
  KeyedCache,
  Limit,
  ModuleAction,
  ModuleFiles,
  ModulePolicy,
  ModuleSpec,
  OutputSpec,
  Requires,
  RetrySpec,
} from '../../../records/module.ts';
export type { Concurrency, RunPolicy } from '../../../records/run.ts';
export type {
  ClaimItem,
  Command,
  Decision,
  HolderItem,
  LostItem,
  ReleaseReason,
  ResultItem,
  RunningClaim,
} from './commands.ts';
export type { Reply, ResultVerdict } from './reply.ts';
export type * from './events.ts';
export type * from './run-types.ts';
