/**
 * Validates and truncates a reported outcome, so that anything a worker sends can be stored, hashed
 * and forwarded.
 */
import { keptNames } from '../../spec/files/file-names.ts';
import { jsonProblem, utf8Length } from '../../../lib/json-text.ts';
import { own } from '../../../lib/own.ts';
import {
  digestedOutputs,
  digestsProblem,
  filesOfFailure,
  filesProblem,
  isSoundLog,
} from '../../spec/files/files.ts';
import { listedOutputs } from '../../state/foreach.ts';
import { specOf } from '../../state/accessors.ts';
import {
  DURATION_MS_MAX,
  ERROR_CODE_LENGTH_MAX,
  ERROR_MESSAGE_LENGTH_MAX,
  LOG_INDEX_INLINE_LENGTH_MAX,
  MEMORY_BYTES_MAX,
  NAME_LENGTH_MAX,
  NOW_MAX_MS,
  TAIL_LENGTH_MAX,
  VALUES_PER_MODULE_BYTES_MAX,
  VALUES_PER_RUN_BYTES_MAX,
  VALUE_BYTES_MAX,
  LEGACY_FOREACH_ITEMS_MAX,
} from '../../spec/limits.ts';
import { moduleError } from '../../spec/encoding/module-error.ts';
import { clip } from '../../state/mutate.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../state/state.ts';
import type { Beginning, EarlierExecution, ModuleError, Outcome } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { hashedAhead, heldValues, valueBytes } from '../../../lib/values/output-values.ts';
import { isTaskModule } from '../../spec/task-modules.ts';
import { mutant } from '../../../lib/mutants.ts';

const noValues: Outcome['values'] = {};

/** The bits that it keeps. */
const STORED_UNREAD = 0b11_1100;

export type ReportedValues = Pick<Outcome, 'values' | 'keepsOrder'>;

export interface KeptOutcome {
  readonly outcome: Outcome;
  readonly valuesBytes: number;
}

function within(value: number, max: number): number {
  return value >= 0 && value <= max ? value : 0;
}

/**
 * Returns the size of the output values in bytes, or an error message if they are invalid or too
 * large.
 */
function sizeOfValues(run: RunRecord, values: Outcome['values']): string | number {
  let bytes = 0;
  for (const [name, value] of Object.entries(values)) {
    if (name.length > NAME_LENGTH_MAX || !name.isWellFormed())
      return sentence('outputNameInvalid', { max: NAME_LENGTH_MAX });
    const problem = jsonProblem(value);
    if (problem !== undefined) return sentence('outputInvalid', { output: name, problem });
    const size = valueBytes(value);
    if (size > VALUE_BYTES_MAX)
      return sentence('outputTooLarge', { output: name, bytes: size, max: VALUE_BYTES_MAX });
    bytes += size + utf8Length(name);
  }
  if (bytes > VALUES_PER_MODULE_BYTES_MAX)
    return sentence('outputsTooLarge', { bytes, max: VALUES_PER_MODULE_BYTES_MAX });
  if (run.valuesBytes + bytes > VALUES_PER_RUN_BYTES_MAX)
    return sentence('runOutputsTooLarge', { max: VALUES_PER_RUN_BYTES_MAX });
  return bytes;
}

/** Large values may have been reported parsed, and are held as text. */
function keptValues(values: Outcome['values']): Outcome['values'] {
  return hashedAhead(heldValues(values));
}

function keptError(error: ModuleError | null): ModuleError | null {
  return error === null
    ? null
    : moduleError(
        clip(error.code, ERROR_CODE_LENGTH_MAX),
        clip(error.message, ERROR_MESSAGE_LENGTH_MAX),
        clip(error.step ?? '', NAME_LENGTH_MAX),
        clip(error.keptDirectory ?? '', ERROR_MESSAGE_LENGTH_MAX),
      );
}

/**
 * Returns the outputs whose digests a result must have. They are optional for a long list, whose
 * items otherwise depend on the whole list.
 */
function dueOutputs(
  { run, template }: ModuleRecord,
  { files, digests }: Outcome,
): readonly string[] {
  const listed = listedOutputs(run.spec.modules, template);
  if (listed.length === 0) return listed;
  const required = digestedOutputs(listed, files, LEGACY_FOREACH_ITEMS_MAX);
  return digestedOutputs(listed, files).filter(
    (output) => required.includes(output) || own(digests, output) !== undefined,
  );
}

/**
 * Returns the file digests to store: only those of the outputs in `due`, which a `foreach` of this
 * run iterates over.
 */
function keptDigests(due: readonly string[], { digests }: Outcome): Outcome['digests'] {
  if (due.length === 0) return undefined;
  const kept = due.flatMap((output): [string, Uint8Array][] => {
    const given = own(digests, output);
    return given === undefined ? [] : [[output, given]];
  });
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

/**
 * Returns the log index to store. It is dropped if it does not fit, or if all that remains of the
 * log is a shortened tail, to which its offsets do not apply.
 */
function keptIndex(reported: Outcome, keptTail: string): Pick<Outcome, 'logIndex'> {
  const { logIndex, log, tail } = reported;
  if (logIndex === undefined || !logIndex.isWellFormed()) return {};
  const fits = logIndex.length <= LOG_INDEX_INLINE_LENGTH_MAX;
  return fits && (isSoundLog(log) || keptTail === tail) ? { logIndex } : {};
}

/** Returns the start-up times to store. They are omitted if the execution started immediately. */
function keptBeginning(beginning: Beginning): Pick<Outcome, 'beginning'> {
  const filesMs = within(beginning.filesMs, DURATION_MS_MAX);
  const beganMs = Math.max(filesMs, within(beginning.beganMs, DURATION_MS_MAX));
  return beganMs === 0 ? {} : { beginning: { filesMs, beganMs } };
}

/**
 * Stores the requested memory next to the memory used, because a finished run no longer has its
 * full spec.
 */
function keptMemory(
  { requirement }: ModuleRecord,
  used: number,
): Pick<Outcome, 'memoryUsed' | 'memoryAsked'> {
  const memoryUsed = Math.floor(within(used, MEMORY_BYTES_MAX));
  return memoryUsed === 0 ? {} : { memoryUsed, memoryAsked: requirement.memory };
}

/**
 * Returns the size of an outcome's file digests and names. They count against the same budget as
 * output values.
 */
export function listedBytes({
  digests,
  names,
}: {
  readonly [field in 'digests' | 'names']?: Outcome[field] | undefined;
}): number {
  if (digests === undefined && names === undefined) return 0;
  return [...Object.values(digests ?? {}), ...Object.values(names ?? {})].reduce(
    (bytes, { length }) => bytes + length,
    0,
  );
}

/**
 * Returns the outcome to store. A success whose outputs are invalid becomes a failure with
 * MODULE_OUTPUT.
 */
export function keptOutcome(
  { hooks }: CellState,
  module: ModuleRecord,
  reported: Outcome,
): KeptOutcome {
  const { run } = module;
  const due = reported.ok ? dueOutputs(module, reported) : [];
  const filesWrong = reported.ok
    ? filesProblem(specOf(module), reported.files) || digestsProblem(due, reported)
    : '';
  const size = !reported.ok
    ? 0
    : filesWrong === ''
      ? sizeOfValues(run, reported.values)
      : filesWrong;
  const ok = reported.ok && typeof size === 'number';
  const tail = reported.tail.slice(-TAIL_LENGTH_MAX);
  const digests = ok ? keptDigests(due, reported) : undefined;
  const names = ok ? keptNames(due, reported) : undefined;
  let error = ok
    ? null
    : (keptError(reported.error) ?? { code: 'MODULE_THREW', message: sentence('noReason') });
  const files = ok ? reported.files : filesOfFailure(specOf(module), reported.files);
  if (typeof size === 'string')
    error = { code: 'MODULE_OUTPUT', message: clip(size, ERROR_MESSAGE_LENGTH_MAX) };
  const outcome: { -readonly [Field in keyof Outcome]: Outcome[Field] } = {
    ok,
    values: ok && size !== 0 ? keptValues(reported.values) : noValues,
    error,
    exitCode:
      reported.exitCode !== null && Number.isSafeInteger(reported.exitCode)
        ? reported.exitCode
        : null,
    tail: clip(tail, TAIL_LENGTH_MAX),
    startedAt: within(reported.startedAt, NOW_MAX_MS),
    durationMs: within(reported.durationMs, DURATION_MS_MAX),
  };
  // Optional fields are assigned, because spreading is slow and this runs for every result.
  if (isSoundLog(reported.log)) outcome.log = reported.log;
  if (reported.packedLog !== undefined) outcome.packedLog = reported.packedLog;
  if (reported.logIndex !== undefined) Object.assign(outcome, keptIndex(reported, tail));
  if (reported.beginning !== undefined) Object.assign(outcome, keptBeginning(reported.beginning));
  if (reported.memoryUsed !== undefined)
    Object.assign(outcome, keptMemory(module, reported.memoryUsed));
  if (reported.memoryExact === true && outcome.memoryUsed !== undefined) outcome.memoryExact = true;
  if (reported.cpuMs !== undefined) {
    outcome.cpuMs = Math.floor(within(reported.cpuMs, Number.MAX_SAFE_INTEGER));
    outcome.milliCpuAsked = module.requirement.milliCpu;
  }
  const unread = (reported.unread ?? 0) & STORED_UNREAD;
  if (unread !== 0 && ok && module.item !== -1) outcome.unread = unread;
  if (reported.inputsDiffered === true) outcome.inputsDiffered = true;
  if (reported.keepsOrder === true && ok) outcome.keepsOrder = true;
  if (!ok && !mutant(hooks, 'final-failure-retried')) {
    const isResultRefused = reported.ok && filesWrong === '' && isTaskModule(specOf(module));
    if (reported.isFinal === true || isResultRefused) outcome.isFinal = true;
  }
  if (files !== undefined) outcome.files = files;
  if (digests !== undefined) outcome.digests = digests;
  if (names !== undefined) outcome.names = names;
  return {
    outcome,
    valuesBytes: typeof size === 'number' ? size + listedBytes({ digests, names }) : 0,
  };
}

/**
 * Returns the outcome of a module's last failed attempt with the values that it reported, for the
 * dependants that run anyway. Values that exceed a limit are dropped, and the error says so.
 */
export function withFailedValues(
  { run }: ModuleRecord,
  outcome: Outcome,
  { values, keepsOrder }: ReportedValues,
): KeptOutcome {
  const size = sizeOfValues(run, values);
  if (size === 0) return { outcome, valuesBytes: 0 };
  if (typeof size === 'number') {
    const kept = { ...outcome, values: keptValues(values), ...(keepsOrder && { keepsOrder }) };
    return { outcome: kept, valuesBytes: size };
  }
  const { error } = outcome;
  const noted = error && keptError({ ...error, message: `${error.message}; ${size}` });
  return { outcome: { ...outcome, error: noted }, valuesBytes: 0 };
}

/** Returns the log tail and log reference to keep for an execution whose result does not count. */
export function logOfOutcome(
  outcome: Outcome,
): Pick<EarlierExecution, 'tail' | 'log' | 'logIndex'> {
  const { tail, log } = outcome;
  return {
    ...keptIndex(outcome, tail.slice(-TAIL_LENGTH_MAX)),
    tail: clip(tail.slice(-TAIL_LENGTH_MAX), TAIL_LENGTH_MAX),
    log: isSoundLog(log) ? log : null,
  };
}

/**
 * Returns the outcome for a failure that the reducer detects itself, as opposed to one that a
 * worker reports.
 */
export function ownFailure(code: string, message: string): Outcome {
  return {
    ok: false,
    values: noValues,
    error: { code, message },
    exitCode: null,
    tail: '',
    startedAt: 0,
    durationMs: 0,
  };
}

// This gives outcomes a general layout, for the reason that `state/run-record.ts` explains.
Object.assign(keptOutcome, {
  generalLayout: Object.assign(ownFailure('', ''), { startedAt: null, durationMs: null }),
});
