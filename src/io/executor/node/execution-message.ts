/** What the supervisor is told of an execution, besides its files. */
import { filesOf } from '../../../core/cell/spec/files.ts';
import { isExclusive } from '../../../core/cell/spec/policy.ts';
import type { ModuleSpec } from '../../../core/cell/spec/types.ts';
import type { Execution } from '../../../ports/executor.ts';
import { evaluatedItem, type EvaluateEnv } from '../shared/environment.ts';
import type { RunHead } from '../shared/messages.ts';
import { needsOf } from '../drivers/registered/driver.ts';

/**
 * Environment of the pipeline and the module, with expressions resolved.
 * @param folderOf gives the folder in which the files of the execution will be.
 */
export function environmentOf(
  execution: Execution,
  evaluate: EvaluateEnv | undefined,
  folderOf: () => string,
): Readonly<Record<string, string>> {
  const { env, spec, params, runId, runName, item } = execution;
  const own = Object.keys(spec.env).length === 0 ? env : { ...env, ...spec.env };
  if (evaluate === undefined || !Object.values(own).some((value) => value.includes('${{')))
    return own;
  return evaluate(own, {
    params,
    needs: needsOf(execution),
    run: { id: runId, name: runName },
    ...(item === undefined ? {} : { item: evaluatedItem(item, folderOf) }),
  });
}

/** What the leader says of files that nobody has any more, and that are not made again for whoever cleans up. */
export function lostFilesOf({ needEnds = {} }: Execution): string[] {
  return Object.values(needEnds).flatMap(({ failures }) =>
    failures.filter((text) => /^the files of .* are lost$/s.test(text)),
  );
}

type CommonHead = Pick<
  RunHead,
  'timeoutMs' | 'graceMs' | 'exclusive' | 'effectful' | 'outputs' | 'outputsOnFailure'
>;

/** What commands and functions have in common. */
export function headOf(spec: ModuleSpec): CommonHead {
  const { timeoutMs, graceMs, effectful, outputsOnFailure } = spec;
  return {
    timeoutMs,
    ...(graceMs === undefined ? {} : { graceMs }),
    exclusive: isExclusive(spec),
    effectful,
    outputs: filesOf(spec).outputs,
    ...(outputsOnFailure === true ? { outputsOnFailure } : {}),
  };
}

/** The plain data of a function's `ModuleContext`, as JSON text. */
export function contextOf(execution: Execution, env: Readonly<Record<string, string>>): string {
  const { params, attempt, fence, runId, runName, idempotencyKey, spec, item } = execution;
  return JSON.stringify({
    params,
    needs: needsOf(execution),
    env,
    attempt,
    fence,
    runId,
    runName,
    module: spec.name,
    idempotencyKey,
    ...(item === undefined ? {} : { item: item.value, itemIndex: item.index }),
  });
}

/** Whether the pipeline looks at MODULE_MEMORY. What was written before there was any finds the ends that there were. */
export function tellsMemory({ retry }: ModuleSpec): boolean {
  const { only = [], never = [], memoryFactor } = retry;
  return memoryFactor !== undefined || [...only, ...never].includes('MODULE_MEMORY');
}
