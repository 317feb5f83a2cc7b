/**
 * Extracts the data that drivers and the supervisor need from an execution. File lists are built in
 * file-sender.ts.
 */
import { filesOf } from '../../../core/cell/spec/files.ts';
import { isExclusive } from '../../../core/cell/spec/policy.ts';
import type { ModuleSpec } from '../../../core/cell/spec/types.ts';
import { LOST_FILES_TEXT, succeededNeed } from '../../../core/cell/state/dependency-results.ts';
import type { ModuleContext } from '../../../ports/module-function.ts';
import type { Execution, ExecutionItem } from '../../../ports/executor.ts';
import type { EvaluatedItem, EvaluateEnv } from '../shared/environment.ts';
import { ITEM_PATH_VARIABLE, type JobHead } from '../shared/messages.ts';
import { inputPath } from '../workdir/working-directory.ts';

/**
 * Returns the `env` of the pipeline and the module, with expressions evaluated.
 * @param folderOf Returns the directory that will hold the execution's files.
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

/**
 * Returns the value of `item` in expressions.
 * @param folder Returns the execution's directory.
 */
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
    shaped[name] = { outputs: needs[name] ?? {}, ...(needEnds?.[name] ?? succeededNeed) };
  return shaped;
}

/**
 * Returns the leader's notes about dependencies whose artifacts are lost. Lost artifacts are not
 * rebuilt for a cleanup module; the module runs without them.
 */
export function lostFilesOf({ needEnds = {} }: Execution): string[] {
  const { prefix, suffix } = LOST_FILES_TEXT;
  return Object.values(needEnds).flatMap(({ failures }) =>
    failures.filter((text) => text.startsWith(prefix) && text.endsWith(suffix)),
  );
}

type CommonHead = Pick<
  JobHead,
  'driver' | 'timeoutMs' | 'graceMs' | 'exclusive' | 'effectful' | 'outputs' | 'outputsOnFailure'
>;

/** Returns the fields of `JobHead` that come from the module's spec. */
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
