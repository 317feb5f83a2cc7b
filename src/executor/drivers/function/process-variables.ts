/**
 * Decides which environment variables a JavaScript process has from before it loads its bundle. Code
 * outside the function may keep their values, so only calls that agree on them share a process.
 */
import { hash } from 'node:crypto';
import { isTaskModule } from '../../../core/cell/spec/task-modules.ts';
import type { Task } from '../driver.ts';
import type { CallHead } from './messages.ts';

/** The variables with this prefix tell a bundle which task to call, and how. */
const TASK_PREFIX = '_SKEIN_';
const READS_SECRET = /\bsecrets[.[]/;

export function processVariablesOf({ execution, env }: Task): Pick<CallHead, 'processVariables'> {
  const { spec } = execution;
  // A plain function takes its arguments in `env`, and a matrix must not need a process for each.
  const ofModule = Object.keys(spec.env).filter((name) =>
    isTaskModule(spec) ? !name.startsWith(TASK_PREFIX) : READS_SECRET.test(spec.env[name]!),
  );
  const ofPipeline = Object.keys(execution.env).filter((name) => !Object.hasOwn(spec.env, name));
  const declared = [...ofPipeline, ...ofModule, ...(spec.variableSecrets ?? [])];
  if (declared.length === 0) return {};
  const names = [...new Set(declared)].filter((name) => Object.hasOwn(env, name)).sort();
  const digest = hash('sha256', JSON.stringify(names.map((name) => [name, env[name]])));
  return { processVariables: { names, digest } };
}
