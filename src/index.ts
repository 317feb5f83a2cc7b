/** The public API that programs, pipeline files and module functions import from `skein`. */

// Pipelines
export { defineModule, definePipeline } from './pipeline/builder.ts';
export type {
  ConcurrencyDefinition,
  DefinedPipeline,
  Duration,
  HedgeDefinition,
  LimitDefinition,
  ModuleDefinition,
  ModulesDefinition,
  NotifyDefinition,
  OutputDefinition,
  FileParam,
  TableDefinition,
  TableParam,
  FileValue,
  ParamDefinition,
  ParamValues,
  PipelineDefinition,
  RequiresDefinition,
  RetryDefinition,
  FilesTriggerDefinition,
  ScheduleDefinition,
  TriggersDefinition,
  WebhookDefinition,
  StepDefinition,
  RetryEnd,
  Size,
} from './pipeline/builder.ts';
export { compileRun } from './pipeline/library.ts';
export type { BlobPlace } from './pipeline/files/params/param-files.ts';
export type { FileOptions } from './pipeline/files/params/submit-files.ts';
export type { GitFacts } from './core/cell/spec/types.ts';
export { expandPipeline, loadPipeline, type PipelineText } from './pipeline/load.ts';
export type { Pipeline, PipelineModule } from './pipeline/model.ts';
export type { ParamSpec } from './pipeline/params/spec.ts';
export { resolveParams } from './pipeline/params/resolve.ts';
export type { Problem } from './pipeline/text/problems.ts';
export { pipelineSchema } from './pipeline/print/schema.ts';
export type { ModuleContext, ModuleFunction } from './ports/module-function.ts';

// Run specifications and errors
export type {
  Json,
  Limit,
  ModulePolicy,
  ModuleSpec,
  RunPolicy,
  RunSpec,
} from './core/cell/spec/types.ts';
export { errorCodes, isSkeinError, SkeinError, type ErrorCode } from './errors.ts';

// Nodes
export { createNode, type CreateNodeOptions } from './start/create-node.ts';
export type { Followed, FollowRequest } from './features/repositories/io/follow-types.ts';
export type { NodeExit, RunningNode, StopMode } from './start/running-node.ts';
export type { Discover, DiscoverRequest, NodeOptions } from './options.ts';
export type {
  ClusterStatus,
  DryRun,
  DryRunOptions,
  Replication,
  ModuleExplanation,
  ModuleView,
  NodeApi,
  NodeView,
  NodeWork,
  PartitionWarning,
  Paused,
  QueueView,
  RowOptions,
  RowView,
  RunEvent,
  RunExplanation,
  RunSummary,
  RunView,
  SubmitAnswer,
  Warned,
  WriteOptions,
} from './runtime/api.ts';
