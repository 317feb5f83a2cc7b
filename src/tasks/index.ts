/** The entry point `skein/tasks`. On a node, `node/index.ts` takes its place. */
export { connect } from './client/connect.ts';
export type * from './client/types.ts';
export { defineTasks } from './define-tasks.ts';
export { runLocally } from './local/run-locally.ts';
export type * from './local/types.ts';
export { RetryLater } from './retry-later.ts';
export { TaskError } from './task-error.ts';
export type {
  Artifact,
  Exec,
  ExecOptions,
  ExecResult,
  InputOf,
  ItemContext,
  PipelineOptions,
  ResultOf,
  Task,
  TaskBuilder,
  TaskContext,
  TaskWithFiles,
} from './types.ts';
