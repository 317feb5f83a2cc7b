/** Removes from a `wait` module the settings that its pipeline gives to every module. */
import { anyRequires } from '../../core/cell/spec/matching.ts';
import type { ModuleSpec } from '../../core/cell/spec/types.ts';
import { DURATION_MS_MAX } from '../../records/limits.ts';

export function withoutExecution(module: ModuleSpec): ModuleSpec {
  const { wait } = module;
  if (wait === undefined) return module;
  const { files: _files, policy: _policy, ...rest } = module;
  // The planner and the dry run predict a duration, but cannot know when an answer will come.
  const durationMs = Math.min(wait.durationMs, DURATION_MS_MAX);
  return { ...rest, env: {}, requires: { ...anyRequires, cpu: 0 }, durationMs };
}
