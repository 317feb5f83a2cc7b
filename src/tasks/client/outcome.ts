/** Turns a run that has ended into a result or an error. */
import { SkeinError } from '../../errors.ts';
import { decodeError, ERROR_OUTPUT } from '../../executor/shared/error-value.ts';
import type { RunResultsJson } from '../../http/views/results.ts';
import type { ModuleJson, RunJson } from '../../http/views/runs.ts';
import { valueOf, type EndedModule } from '../results.ts';
import { TaskError } from '../task-error.ts';
import type { PipelineResult } from './types.ts';

export function failureOf({ runId, name, phase, reason, moduleList }: RunJson): TaskError {
  const failed = firstFailed(moduleList);
  const isLate = reason.startsWith('RUN_DEADLINE');
  if (phase === 'cancelled' || isLate || !failed?.error) {
    const [verb, code] =
      phase === 'cancelled' ? ['was cancelled', 'RUN_CANCELLED'] : ['failed', 'RUN_FAILED'];
    const message = `the run of "${name}" ${verb}${reason === '' ? '' : `: ${reason}`}`;
    return new TaskError(message, { runId, code: isLate ? 'RUN_DEADLINE' : code });
  }
  const { code, message } = failed.error;
  // The cause has the stack.
  const summary = code === 'MODULE_THREW' ? message.replace(/\n {4}at [^]*/, '') : message;
  const where = failed.node === '' ? '' : ` on ${failed.node}`;
  return new TaskError(`task "${failed.name}" failed${where}: ${summary}`, {
    runId,
    code,
    task: failed.item?.of ?? failed.name,
    module: failed.name,
    index: failed.item?.index,
    cause: code === 'MODULE_THREW' ? thrownBy(failed, message) : undefined,
  });
}

/** Prefers an item to its parent, which fails only because of it. */
function firstFailed(modules: readonly ModuleJson[]): ModuleJson | undefined {
  const tolerated = new Set(modules.filter((one) => one.continueOnError).map(({ name }) => name));
  const failed = modules.filter(
    ({ phase, item, name }) => phase === 'failed' && !tolerated.has(item?.of ?? name),
  );
  const [first] = failed;
  return failed.find(({ item }) => item?.of === first!.name) ?? first;
}

/** A process that was killed has left only a message. */
function thrownBy({ values }: ModuleJson, message: string): unknown {
  return values[ERROR_OUTPUT] === undefined
    ? new Error(message)
    : decodeError(values[ERROR_OUTPUT]);
}

export function pipelineResultOf({ moduleList }: RunJson): PipelineResult {
  const missing = moduleList.find(({ valuesUnavailable }) => valuesUnavailable);
  if (missing !== undefined) throw missingResult(missing.name);
  return Object.fromEntries(moduleList.map(({ name, values }) => [name, values]));
}

/** A call that failed under `continue-on-error` has the result undefined. */
export function mapResultOf({ rows }: RunResultsJson, task: string, count: number): unknown[] {
  const byName = new Map(rows.map((row) => [row.name, row]));
  return Array.from({ length: count }, (_, index) => {
    const name = `${task}[${index}]`;
    const row = byName.get(name);
    if (row === undefined) throw missingResult(name);
    checkRow(row);
    return valueOf(row);
  });
}

/** @throws SkeinError BLOB_NOT_FOUND if the values of one of the modules are missing */
export function checkValuesKept({ rows }: RunResultsJson, modules: readonly EndedModule[]): void {
  const names = new Set(modules.map(({ name }) => name));
  for (const row of rows) if (names.has(row.name)) checkRow(row);
}

function checkRow({
  name,
  valuesDropped,
  valuesUnavailable,
}: RunResultsJson['rows'][number]): void {
  if (valuesUnavailable) throw missingResult(name);
  if (valuesDropped)
    throw new SkeinError(
      'BLOB_NOT_FOUND',
      `the result of "${name}" was not kept when the run finished`,
      { hint: 'Run it again.' },
    );
}

function missingResult(module: string): SkeinError {
  return new SkeinError('BLOB_NOT_FOUND', `no online node has the result of "${module}"`);
}
