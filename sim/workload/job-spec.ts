/** Builds the run of a simulated task with the options of a job. */
import { TASK_EXPORT } from '../../src/core/cell/spec/task-modules.ts';
import type { ModuleAction, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { JobFields } from '../../src/pipeline/jobs/job-fields.ts';
import { withJobOptions } from '../../src/pipeline/jobs/with-job-options.ts';
import { modulesOf } from './modules.ts';
import { commandOf } from './behaviour.ts';

export function jobSpec(options: JobFields, durationMs = 500): RunSpec {
  const name = 'job';
  const behaviour = { kind: 'ok', durationMs } as const;
  const sourceName = commandOf(behaviour);
  const action: ModuleAction = { type: 'bundle', bundle: 'code', export: TASK_EXPORT, sourceName };
  const modules = modulesOf(1, behaviour, { name, action });
  const spec = { name, params: {}, env: {}, bundles: { code: 'code' }, modules };
  return withJobOptions(spec, options, { name, now: 0 });
}
