/** Turns a run that has ended into a result or an error. */
import { SkeinError } from '../../errors.ts';
import { decodeError, ERROR_OUTPUT } from '../../executor/shared/error-value.ts';
import type { RunResultsJson } from '../../http/views/results.ts';
import type { ModuleJson, RunJson } from '../../http/views/runs.ts';
import { RESULT_OUTPUT } from '../names.ts';
import { TaskError } from '../task-error.ts';
import { decode } from '../values/decode.ts';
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

/** An older node reports only the message. */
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
    if (row === undefined || row.valuesDropped) throw missingResult(name);
    const text = row.values[RESULT_OUTPUT];
    return typeof text === 'string' ? decode(text, `the result of "${name}"`) : undefined;
  });
}

function missingResult(module: string): SkeinError {
  return new SkeinError('BLOB_NOT_FOUND', `no online node has the result of "${module}"`);
}
