/**
 * Extracts the data that drivers and the supervisor need from an execution. File lists are built in
 * file-sender.ts.
 */
import { hasContext, newerNamesOf } from '../../records/expression-names.ts';
import { kindOf } from '../../records/actions.ts';
import { filesOf } from '../../core/cell/spec/files/files.ts';
import { isExclusive } from '../../core/cell/spec/policy.ts';
import type { Json, ModuleSpec } from '../../core/cell/spec/types.ts';
import { lostFilesIn, succeededNeed } from '../../core/cell/state/dependency-results.ts';
import type { Execution, ExecutionItem } from '../../ports/executor.ts';
import type { EvaluatedItem, EvaluateEnv, ModuleExpressionContext } from '../shared/environment.ts';
import { ITEM_PATH_VARIABLE, type JobHead } from '../shared/messages.ts';
import { executionPaths, inputPath } from '../workdir/working-directory.ts';
import { resolveOutputs, type ResolvedOutput } from '../shared/computed-outputs.ts';
import { itemBase } from '../../core/cell/spec/files/item-files.ts';
import { itemFileOf } from '../../core/lib/paths/item-file.ts';
import { driverTypeOf } from '../../records/actions.ts';
import { isCleanup } from '../../core/cell/state/failed-values/rule.ts';
import { SkeinError } from '../../errors.ts';
import type { Needs } from '../drivers/driver.ts';
import { takesFailedFiles } from '../../core/cell/state/failed-files/rule.ts';
import { sentence } from '../../core/cell/spec/sentences.ts';

/** Where an execution runs. */
export interface ExecutionSite {
  readonly nodeName: string;
  /** Returns the directory that will hold the execution's files. */
  readonly folderOf: () => string;
}

/** Returns the `env` of the pipeline and the module, with expressions evaluated. */
export function environmentOf(
  execution: Execution,
  evaluate: EvaluateEnv | undefined,
  site: ExecutionSite,
): Readonly<Record<string, string>> {
  const { env, spec } = execution;
  const own = Object.keys(spec.env).length === 0 ? env : { ...env, ...spec.env };
  if (evaluate === undefined || !Object.values(own).some((value) => value.includes('${{')))
    return own;
  return evaluate(own, expressionContextOf(execution, site));
}

/** Evaluates one text whose expressions may read the `env` of the pipeline and the module. */
export function evaluateText(
  template: string,
  execution: Execution,
  evaluate: EvaluateEnv | undefined,
  site: ExecutionSite,
): string {
  if (evaluate === undefined || !template.includes('${{')) return template;
  const variables = { ...execution.env, ...execution.spec.env, SKEIN_TEXT: template };
  return evaluate(variables, expressionContextOf(execution, site))['SKEIN_TEXT']!;
}

/** Returns the values that the expressions of an execution can read. */
export function expressionContextOf(
  execution: Execution,
  { nodeName, folderOf }: ExecutionSite,
): ModuleExpressionContext {
  const { spec, params, runId, runName, item, secrets = [] } = execution;
  // The first entry of a name is the current value.
  const current = secrets.toReversed().map(({ name, value }) => [name, value] as const);
  return {
    params,
    ...(current.length > 0 && { secrets: Object.fromEntries(current) }),
    ...(execution.deniedSecrets && { deniedSecrets: execution.deniedSecrets }),
    needs: needsOf(execution),
    completeNeeds: completeNeedsOf(execution),
    run: { id: runId, name: runName },
    ...(execution.trigger && { trigger: execution.trigger }),
    ...(item === undefined
      ? {}
      : { item: evaluatedItem(withRowPaths(item, execution, folderOf), spec, folderOf) }),
    ...identityOf(execution, nodeName),
    // A registered function runs inside the node, and has no directories.
    ...(readsPaths(execution) && {
      paths: kindOf(spec.action).killable ? executionPaths(folderOf()) : { work: '', temp: '' },
    }),
  };
}

export function readsPaths({ spec, env }: Execution): boolean {
  return hasContext(newerNamesOf(spec, env), 'paths');
}

/** Returns the contexts `module` and `node`. */
export function identityOf(
  { spec }: Execution,
  nodeName: string,
): Pick<ModuleExpressionContext, 'module' | 'node'> {
  return {
    module: { name: spec.name },
    node: { name: nodeName, os: process.platform, arch: process.arch },
  };
}

/** Returns the templates of the variables of a module and of its steps, under distinct keys. */
export function variablesOf({ action, env }: ModuleSpec): Readonly<Record<string, string>> {
  if (action.type !== 'steps') return env;
  const ofSteps = action.steps.flatMap((step) =>
    Object.values({ ...step.env, ...step.expressions }),
  );
  return { ...env, ...Object.fromEntries(ofSteps.entries()) };
}

/**
 * Returns the value of `item` in expressions.
 * @param folder Returns the execution's directory.
 */
function evaluatedItem(item: ExecutionItem, spec: ModuleSpec, folder: () => string): EvaluatedItem {
  const portable = portableItem(item, spec);
  return item.file === null
    ? portable
    : {
        ...portable,
        path: item.file.realPath ?? inputPath(folder(), ITEM_PATH_VARIABLE, item.file.path),
      };
}

/** Replaces the cells in the file columns of a row with the paths of their files on this node. */
function withRowPaths(
  { rowFiles, ...item }: ExecutionItem,
  { inputs }: Execution,
  folder: () => string,
): ExecutionItem {
  if (rowFiles === undefined) return item;
  const byVariable = new Map(inputs.map((input) => [input.variable, input]));
  const value = structuredClone(item.value) as Record<string, Json>;
  for (const { column, position, variable } of rowFiles) {
    const { files, realPath } = byVariable.get(variable)!;
    const path = realPath ?? inputPath(folder(), variable, files[0]!.path);
    if (position === undefined) value[column] = path;
    else (value[column] as Json[])[position] = path;
  }
  return { ...item, value };
}

/** Returns the properties of `item` that are the same on every node. */
export function portableItem({ file, ...item }: ExecutionItem, spec: ModuleSpec): EvaluatedItem {
  return file === null ? item : { ...item, file: itemFileOf(file.path, itemBase(spec)) };
}

/**
 * Returns the module's outputs with the expressions in their paths evaluated.
 * @throws SkeinError MODULE_OUTPUT, MODULE_SPAWN
 */
export function outputsOf(
  execution: Execution,
  evaluate: EvaluateEnv | undefined,
  nodeName: string,
): readonly ResolvedOutput[] {
  const { spec, params, runId, runName, item } = execution;
  const outputs = filesOf(spec).outputs.map((output) =>
    execution.itemOutputs?.includes(output.name) === true ? { ...output, isItems: true } : output,
  );
  if (evaluate === undefined) return outputs;
  return resolveOutputs(outputs, (templates) =>
    evaluate(templates, {
      params,
      needs: needsOf(execution),
      completeNeeds: completeNeedsOf(execution),
      run: { id: runId, name: runName },
      ...(execution.trigger && { trigger: execution.trigger }),
      ...(item === undefined ? {} : { item: portableItem(item, spec) }),
      ...identityOf(execution, nodeName),
    }),
  );
}

/** Returns the results of the dependencies in the form that expressions and functions receive. */
export function needsOf({ needs, needEnds }: Pick<Execution, 'needs' | 'needEnds'>): Needs {
  const shaped: Record<string, Needs[string]> = {};
  for (const name of Object.keys(needs))
    shaped[name] = { outputs: needs[name] ?? {}, ...(needEnds?.[name] ?? succeededNeed) };
  return shaped;
}

/** Returns the dependencies whose outputs an expression may insert only if they are set. */
export function completeNeedsOf({ needs, needEnds, listNeeds = [] }: Execution): string[] {
  return Object.keys(needs).filter((name) => {
    const mayBeEmptyList = listNeeds.includes(name) && Object.keys(needs[name]!).length === 0;
    return (needEnds?.[name] ?? succeededNeed).outcome === 'success' && !mayBeEmptyList;
  });
}

/**
 * Returns the leader's notes about dependencies whose artifacts are lost. Lost artifacts are not
 * rebuilt for a cleanup module; the module runs without them.
 */
export function lostFilesOf({ needEnds = {} }: Pick<Execution, 'needEnds'>): string[] {
  return lostFilesIn(Object.values(needEnds));
}

/** Returns the remarks about lost files. They are a warning if the module asked for all files. */
export function lostFilesRemarks(execution: Pick<Execution, 'spec' | 'needEnds'>): string[] {
  const lost = lostFilesOf(execution);
  if (lost.length === 0 || !takesFailedFiles(execution.spec)) return lost;
  const warning = sentence('inputsIncomplete', { losses: lost.join(', ') });
  return [sentence('warning', { warning })];
}

/** @throws SkeinError MODULE_INPUT if a publisher, or a row that expects no failure, lacks lost files. */
export function refuseLostFiles(execution: Execution): void {
  const { spec, publication } = execution;
  if (
    publication === undefined &&
    (spec.rows === undefined || isCleanup(spec) || takesFailedFiles(spec))
  )
    return;
  const [lost] = lostFilesOf(execution);
  if (lost !== undefined)
    throw new SkeinError(
      'MODULE_INPUT',
      `${lost}; rerun the run to ${publication ? 'publish' : 'rebuild'} them`,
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
    driver: driverTypeOf(spec.action),
    timeoutMs,
    ...(graceMs === undefined ? {} : { graceMs }),
    exclusive: isExclusive(spec),
    effectful,
    outputs: filesOf(spec).outputs,
    ...(outputsOnFailure === true ? { outputsOnFailure } : {}),
  };
}
