/**
 * Re-exports the types that a cell's members agree on: run specs, commands, replies and events.
 * Times in commands are wall-clock milliseconds set by the leader; the reducer itself has no clock.
 */

export type { Capabilities } from '../../../records/capabilities.ts';
export type { GpuDevice } from '../../../records/gpus.ts';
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
export type { InvocationSpec } from '../../../records/invocation.ts';
export type { Concurrency, GitFacts, RunPolicy } from '../../../records/run.ts';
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
export type { CommitStatus } from '../../../records/automation/commit-status.ts';
export type { NotifyFormat, Occurrence } from '../../../records/automation/notifications.ts';
export type { PushCoverage } from '../../../records/automation/build-queue.ts';
export type {
  BuildEvent,
  Forge,
  RepositorySettings,
  Revision,
} from '../../../records/automation/repository.ts';
export type { TriggerSettings } from '../../../records/automation/trigger.ts';
