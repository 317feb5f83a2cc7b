/**
 * Downgrades messages and log commands for older protocol levels. For example, level 0 supports
 * neither file metadata nor the original spelling of numbers in `foreach` items, and logs below
 * level 2 have no execution timings.
 */
import { bareFiles, bareOutcome, digestedOutputs, isSound } from '../core/cell/spec/files/files.ts';
import { withoutLongTexts } from '../core/cell/spec/lists/long-lists.ts';
import { supports } from '../core/cell/spec/level.ts';
import type { ItemSource } from '../core/cell/state/foreach.ts';
import type { Command, ModuleSpec, ResultItem, RunSpec } from '../core/cell/spec/types.ts';
import { kindOf } from '../records/actions.ts';
import { atLevel, changed } from '../records/level.ts';
import { specAtLevel } from '../records/run.ts';
import { uploadValue } from '../records/upload.ts';
import { NAME_LENGTH_MAX } from './limits.ts';
import type { AssignItem, WorkMessage } from './messages.ts';
import {
  LEGACY_FOREACH_ITEMS_MAX,
  LEGACY_VALUES_PER_MODULE_BYTES_MAX,
} from '../core/cell/spec/limits.ts';
import { utf8Length } from '../core/lib/json-text.ts';
import { withoutTypes } from '../core/lib/value-types.ts';
import { plainValues } from '../core/lib/values/output-values.ts';
import { hasLeadingMark, withoutLeadingMarks } from '../core/lib/byte-order-mark.ts';
import { withOutputError } from './read-back.ts';

/** Removes the fields of a command that a cell's log may not contain at this level. */
export function commandAtLevel(given: Command, level: number): Command {
  const reported = given.type === 'upload' ? atLevel(uploadValue, level)(given) : given;
  const retried = supports(level, 'finalFailures') ? reported : withoutFinalFlags(reported);
  const marked = supports(level, 'opaqueValues') ? retried : withPlainValues(retried);
  const parsed = supports(level, 'oneForm') ? marked : withoutMarks(marked);
  const command = supports(level, 'packs') ? parsed : withoutLargeValues(parsed);
  const recent = level >= 5 ? command : withoutLogDetails(withoutWriteId(command));
  const plain = level >= 6 ? recent : withoutPackages(recent);
  const known = level >= 3 ? plain : beforeLevel3(plain);
  if (level < 1) return commandAtLevel0(known);
  if (level >= 2 || known.type !== 'results') return known;
  return { ...known, items: changed(known.items, withoutTimes) };
}

/** Stands in for a newer kind of action. Such a module requires a tool that older nodes lack. */
const UNKNOWN_ACTION = {
  type: 'run',
  command: 'echo "This module needs a newer version of Skein" >&2; exit 1',
} as const;

/**
 * Returns a specification that a worker of this level can decode. The worker receives all modules of
 * a run, including those that it could not execute.
 */
export function specForWorker(given: RunSpec, level: number): RunSpec {
  const listed = supports(level, 'everyNode') ? given : withoutNodeLists(given);
  const spec = supports(level, 'longLists') ? listed : withoutLongTexts(listed);
  const modules = changed(spec.modules, (module) =>
    (kindOf(module.action).since ?? 0) > level ? { ...module, action: UNKNOWN_ACTION } : module,
  );
  return specAtLevel(modules === spec.modules ? spec : { ...spec, modules }, level);
}

/** An older worker is never assigned such a module, because it lacks `EVERY_NODE_TOOL`. */
function withoutNodeLists(spec: RunSpec): RunSpec {
  const modules = changed(spec.modules, (module): ModuleSpec => {
    const { foreach } = module;
    if (foreach?.source.type !== 'nodes') return module;
    const source = { type: 'list', values: [] } as const;
    return { ...module, action: UNKNOWN_ACTION, foreach: { ...foreach, source } };
  });
  return modules === spec.modules ? spec : { ...spec, modules };
}

/**
 * Removes the byte order marks at the start of texts. A node below level 8 could read them, but
 * would lose them when it writes them to its log or snapshot. An assignment is never written there.
 */
export function withoutMarks<M extends Command | WorkMessage>(message: M): M {
  if (message.type === 'assign' || !hasLeadingMark(message)) return message;
  if (message.type !== 'results') return withoutLeadingMarks(message);
  const items = changed(message.items, resultWithUsableFileNames);
  const unmarked = withoutLeadingMarks({ ...message, items });
  return { ...unmarked, items: changed<ResultItem>(unmarked.items, resultWithoutMarkedKeys) };
}

/** Fails a success if one of its files would be left without a valid name. */
function resultWithUsableFileNames(item: ResultItem): ResultItem {
  const { ok, files = {} } = item.outcome;
  const [output] =
    Object.entries(files).find(([, ref]) => isSound(ref) && !isSound(withoutLeadingMarks(ref))) ??
    [];
  if (!ok || output === undefined) return item;
  const message = `the file name of output ${output} is invalid without its byte order mark, which cannot be stored until all nodes are upgraded`;
  return { ...item, outcome: withOutputError(item.outcome, message) };
}

function resultWithoutMarkedKeys(item: ResultItem): ResultItem {
  const [output] = Object.entries(item.outcome.values).find(hasLeadingMark) ?? [];
  if (output === undefined) return item;
  const message = `output ${output} has two keys that differ only in a byte order mark, which cannot be stored until all nodes are upgraded`;
  return { ...item, outcome: withOutputError(item.outcome, message) };
}

/** Parses the output values that are held as text, which a node below level 7 cannot read. */
export function withPlainValues<M extends Command | WorkMessage>(message: M): M {
  if (message.type === 'assign')
    return { ...message, items: changed(message.items, withPlainInputs) };
  if (message.type !== 'results') return message;
  const items = changed(message.items, (item) => {
    const values = plainValues(item.outcome.values);
    return values === item.outcome.values
      ? item
      : { ...item, outcome: { ...item.outcome, values } };
  });
  return items === message.items ? message : { ...message, items };
}

/** Shortens the error messages of a claim's dependencies, because a node below level 9 would drop the claim. */
export function withShortFailures(claim: AssignItem): AssignItem {
  const needEnds = claim.needEnds?.map((end) => ({
    ...end,
    failures: end.failures.map(shortened),
  }));
  return needEnds === undefined ? claim : { ...claim, needEnds };
}

/** Keeps both ends, by which workers recognise `LOST_FILES_TEXT`. */
function shortened(text: string): string {
  if (text.length <= NAME_LENGTH_MAX) return text;
  const half = NAME_LENGTH_MAX / 2;
  return `${text.slice(0, half)}…${text.slice(1 - half)}`.toWellFormed();
}

export function withPlainInputs(claim: AssignItem): AssignItem {
  const needs = changed(claim.needs, plainValues);
  if (claim.item?.text !== undefined) {
    const { text: _text, ...item } = claim.item;
    return { ...claim, needs, item };
  }
  return needs === claim.needs ? claim : { ...claim, needs };
}

/**
 * Fails the results whose values may not fit into a log entry below level 6, and removes the digests
 * and names of long lists of files.
 */
export function withoutLargeValues<M extends Command | WorkMessage>(message: M): M {
  if (message.type !== 'results') return message;
  const items = changed(changed(message.items, resultWithoutLongLists), resultWithoutLargeValues);
  return items === message.items ? message : { ...message, items };
}

function resultWithoutLongLists(item: ResultItem): ResultItem {
  if (item.outcome.digests === undefined) return item;
  const { digests, names = {}, ...outcome } = item.outcome;
  const listed = Object.keys(digests).sort();
  const due = digestedOutputs(listed, outcome.files, LEGACY_FOREACH_ITEMS_MAX);
  if (due.length === listed.length) return item;
  if (due.length === 0) return { ...item, outcome };
  const kept = <T>(all: Readonly<Record<string, T>>): Record<string, T> =>
    Object.fromEntries(Object.entries(all).filter(([output]) => due.includes(output)));
  return { ...item, outcome: { ...outcome, digests: kept(digests), names: kept(names) } };
}

function resultWithoutLargeValues(item: ResultItem): ResultItem {
  const { outcome } = item;
  const bytes = utf8Length(JSON.stringify(outcome.values));
  // The reducer applies the exact limits.
  if (bytes <= 2 * LEGACY_VALUES_PER_MODULE_BYTES_MAX) return item;
  const message = `the output values total ${bytes} bytes; the limit is ${LEGACY_VALUES_PER_MODULE_BYTES_MAX} until all nodes are upgraded`;
  return { ...item, outcome: withOutputError(outcome, message) };
}

/** Removes `isFinal` from results, which a node below level 9 cannot read. */
export function withoutFinalFlags<M extends Command | WorkMessage>(message: M): M {
  if (message.type !== 'results') return message;
  const items = changed(message.items, (item: ResultItem) => {
    if (item.outcome.isFinal === undefined) return item;
    const { isFinal: _isFinal, ...outcome } = item.outcome;
    return { ...item, outcome };
  });
  return items === message.items ? message : { ...message, items };
}

function withoutWriteId(command: Command): Command {
  if (!('write' in command)) return command;
  const { write: _write, ...rest } = command;
  return rest;
}

/**
 * Removes what level 5 added to results: the log index, the failed step, the kept directory, the
 * unread files, the version of the secrets and the images.
 */
export function withoutLogDetails<M extends Command | WorkMessage>(message: M): M {
  if (message.type !== 'results') return message;
  const items = changed(changed(message.items, resultWithoutServices), resultWithoutLogDetails);
  return items === message.items ? message : { ...message, items };
}

/** Removes the logs of services, and reports a service's failure as earlier levels do. */
function resultWithoutServices(item: ResultItem): ResultItem {
  let { outcome } = item;
  if (outcome.log?.services !== undefined) {
    const { services: _services, ...log } = outcome.log;
    outcome = { ...outcome, log };
  }
  if (outcome.error?.code === 'MODULE_SERVICE')
    outcome = { ...outcome, exitCode: 1, error: { ...outcome.error, code: 'MODULE_EXIT' } };
  return outcome === item.outcome ? item : { ...item, outcome };
}

function resultWithoutLogDetails(item: ResultItem): ResultItem {
  const { logIndex, unread, secretsVersion, images, log, error, ...rest } = item.outcome;
  if (
    (logIndex ??
      unread ??
      secretsVersion ??
      images ??
      log?.index ??
      error?.step ??
      error?.keptDirectory) === undefined
  )
    return item;
  const outcome = {
    ...rest,
    error: error && { code: error.code, message: error.message },
    ...(log && { log: { cid: log.cid, size: log.size, cut: log.cut, cutAt: log.cutAt } }),
  };
  return { ...item, outcome };
}

/**
 * Removes what level 6 added to assignments and results: the submitter, the digests of packages,
 * the exact usage, `inputsDiffered` and the summary.
 */
export function withoutPackages<M extends Command | WorkMessage>(message: M): M {
  if (message.type === 'assign')
    return {
      ...message,
      items: message.items.map(({ reusablePackages: _all, submitter: _by, ...item }) => item),
    };
  if (message.type !== 'results') return message;
  const items = changed(changed(message.items, resultWithoutSummary), (item: ResultItem) => {
    const { packages, memoryExact, cpuMs, inputsDiffered, ...outcome } = item.outcome;
    const isOld = (packages ?? memoryExact ?? cpuMs ?? inputsDiffered) === undefined;
    return isOld ? item : { ...item, outcome };
  });
  return items === message.items ? message : { ...message, items };
}

function resultWithoutSummary(item: ResultItem): ResultItem {
  if (item.outcome.log?.summary === undefined) return item;
  const { summary: _summary, ...log } = item.outcome.log;
  return { ...item, outcome: { ...item.outcome, log } };
}

/** Removes the types of values from assignments to nodes below level 6. */
export function withoutValueTypes(message: WorkMessage): WorkMessage {
  if (message.type !== 'assign') return message;
  const items = message.items.map((claim): AssignItem => {
    const needs = claim.needs.map(withoutTypes);
    if (claim.item?.source.type !== 'value') return { ...claim, needs };
    const { types: _types, ...source } = claim.item.source;
    return { ...claim, needs, item: { ...claim.item, source } };
  });
  return { ...message, items };
}

/** Removes idempotency keys from assignments to older nodes, which compute the key themselves. */
export function withoutIdempotencyKeys(message: WorkMessage): WorkMessage {
  if (message.type !== 'assign') return message;
  return { ...message, items: message.items.map(({ idempotencyKey: _key, ...item }) => item) };
}

/**
 * Removes the fields added in level 3: the names of files in lists, result remarks, memory usage
 * and raised memory requests.
 */
export function beforeLevel3<M extends Command | WorkMessage>(message: M): M {
  if (message.type === 'assign')
    return { ...message, items: message.items.map(({ memory: _memory, ...item }) => item) };
  if (message.type !== 'results') return message;
  const items = changed(message.items, resultBeforeLevel3);
  return items === message.items ? message : { ...message, items };
}

function resultBeforeLevel3(item: ResultItem): ResultItem {
  const { names, remark, memoryUsed, ...outcome } = item.outcome;
  const { error, exitCode } = outcome;
  if (error?.code === 'MODULE_MEMORY') {
    const code = exitCode === null ? 'MODULE_SIGNAL' : 'MODULE_EXIT';
    return { ...item, outcome: { ...outcome, error: { ...error, code } } };
  }
  return (names ?? remark ?? memoryUsed) === undefined ? item : { ...item, outcome };
}

function withoutTimes(item: ResultItem): ResultItem {
  const { beginning, ...outcome } = item.outcome;
  return beginning === undefined ? item : { ...item, outcome };
}

export function commandAtLevel0(command: Command): Command {
  switch (command.type) {
    case 'results':
      return { ...command, items: command.items.map(bareResult) };
    case 'checkpoint':
      return { ...command, files: bareFiles(command.files) };
    default:
      return command;
  }
}

export function messageAtLevel0(message: WorkMessage): WorkMessage {
  switch (message.type) {
    case 'results':
      return { ...message, items: message.items.map(bareResult) };
    case 'checkpoint':
      return { ...message, files: bareFiles(message.files) };
    case 'assign':
      return { ...message, items: message.items.map(bareAssign) };
    default:
      return message;
  }
}

/**
 * Removes dependency results from assignments, because level 1 nodes would misinterpret the
 * trailing fields.
 */
export function withoutNeedEnds(message: WorkMessage): WorkMessage {
  if (message.type !== 'assign' || message.items.every(({ needEnds }) => needEnds === undefined))
    return message;
  const items = message.items.map(({ needEnds: _ends, ...item }) => item);
  return { ...message, items };
}

function bareResult(item: ResultItem): ResultItem {
  return { ...item, outcome: bareOutcome(item.outcome) };
}

function bareAssign(assigned: AssignItem): AssignItem {
  const { inputs, checkpoint, item } = assigned;
  return {
    ...assigned,
    inputs: inputs.map((files) => files.map(bareFiles)),
    checkpoint: checkpoint && bareFiles(checkpoint),
    item: item && { ...item, source: bareSource(item.source) },
  };
}

function bareSource(source: ItemSource): ItemSource {
  return source.type === 'file'
    ? { ...source, files: bareFiles(source.files) }
    : { type: 'value', value: source.value };
}
