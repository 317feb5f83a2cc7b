/** What the supervisor is told of an execution, besides its files. */
import { filesOf } from '../../../core/cell/spec/files.ts';
import { isExclusive } from '../../../core/cell/spec/policy.ts';
import type { ModuleSpec } from '../../../core/cell/spec/types.ts';
import { plainSuccess } from '../../../core/cell/state/dependency-results.ts';
import type { ModuleContext } from '../../../ports/module-function.ts';
import type { Execution, ExecutionItem } from '../../../ports/executor.ts';
import type { EvaluatedItem, EvaluateEnv } from '../shared/environment.ts';
import { ITEM_PATH_VARIABLE, type JobHead } from '../shared/messages.ts';
import { inputPath } from '../workdir/working-directory.ts';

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

/** @param folder of the execution. */
function evaluatedItem({ file, ...item }: ExecutionItem, folder: () => string): EvaluatedItem {
  return file === null
    ? item
    : { ...item, path: inputPath(folder(), ITEM_PATH_VARIABLE, file.path) };
}

/** Returns the results of the dependencies in the form that expressions and functions receive. */
export function needsOf({
  needs,
  needEnds,
}: Pick<Execution, 'needs' | 'needEnds'>): ModuleContext['needs'] {
  const shaped: Record<string, ModuleContext['needs'][string]> = {};
  for (const name of Object.keys(needs))
    shaped[name] = { outputs: needs[name] ?? {}, ...(needEnds?.[name] ?? plainSuccess) };
  return shaped;
}

/** What the leader says of files that nobody has any more, and that are not made again for whoever cleans up. */
export function lostFilesOf({ needEnds = {} }: Execution): string[] {
  return Object.values(needEnds).flatMap(({ failures }) =>
    failures.filter((text) => /^the files of .* are lost$/s.test(text)),
  );
}

type CommonHead = Pick<
  JobHead,
  'driver' | 'timeoutMs' | 'graceMs' | 'exclusive' | 'effectful' | 'outputs' | 'outputsOnFailure'
>;

/** What commands and functions have in common. */
export function headOf(spec: ModuleSpec): CommonHead {
  const { timeoutMs, graceMs, effectful, outputsOnFailure } = spec;
  return {
    driver: spec.action.type,
    timeoutMs,
    ...(graceMs === undefined ? {} : { graceMs }),
    exclusive: isExclusive(spec),
    effectful,
    outputs: filesOf(spec).outputs,
    ...(outputsOnFailure === true ? { outputsOnFailure } : {}),
  };
}
