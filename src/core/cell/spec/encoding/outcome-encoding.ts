/** The encoded form of an outcome in a snapshot. */
import { isRecord } from '../../../../records/json.ts';
import { TrailingFields } from '../../../../records/trailing-fields.ts';
import { damaged, EncodedReader, type EncodedValue } from '../../../lib/encoded-value.ts';
import {
  encodeDigests,
  encodeLogRef,
  encodeOutcomeFiles,
  readDigests,
  readLogRef,
  readOutcomeFiles,
} from '../files/files.ts';
import type { DeliveryMark } from '../run-types.ts';
import { errorFields, moduleError } from './module-error.ts';
import { recordText, textsOf } from './record-encoding.ts';
import type { Beginning, ModuleError, Outcome, MemoryTaken, PackRef } from '../types.ts';
import type { Cid } from '../../../lib/ids.ts';
import { hashedAhead, parseValues, stringify } from '../../../lib/values/output-values.ts';

export function encodeMemory({ memoryUsed, memoryAsked = 0 }: MemoryTaken): EncodedValue[] {
  return memoryUsed === undefined ? [] : [memoryUsed, memoryAsked];
}

export function encodeBeginning(beginning: Beginning | undefined): EncodedValue {
  return beginning === undefined ? null : [beginning.filesMs, beginning.beganMs];
}

export function encodeOutcome(outcome: Outcome): EncodedValue {
  const {
    ok,
    values,
    error,
    exitCode,
    tail,
    startedAt,
    durationMs,
    files,
    valuesCut,
    log,
    digests,
  } = outcome;
  const fields: EncodedValue[] = [
    ok,
    outcome.keepsOrder ? orderedText(values) : recordText(values),
    error === null ? null : errorFields(error),
    exitCode,
    tail,
    startedAt,
    durationMs,
    encodeOutcomeFiles(files),
    valuesCut === true,
    encodeLogRef(log),
    encodeDigests(digests),
  ];
  return withTrailingFields(fields, outcome);
}

/** Keeps the order of the outputs, and of the keys inside their values. */
function orderedText(values: Outcome['values']): string {
  const members = Object.keys(values).map(
    (name) => `${JSON.stringify(name)}:${stringify(values[name])}`,
  );
  return `{${members.join()}}`;
}

/** Appends the optional fields of an outcome. Add a new one last, and read it in `readOutcome`. */
function withTrailingFields(fields: EncodedValue[], outcome: Outcome): EncodedValue[] {
  const { beginning, names, memoryUsed, memoryAsked = 0, logIndex } = outcome;
  const { packedValues, packedLog, unread, memoryExact, cpuMs, milliCpuAsked = 0 } = outcome;
  const { inputsDiffered = false, keepsOrder = false, delivery, isFinal = false } = outcome;
  const isPacked = (packedValues ?? packedLog) !== undefined;
  return new TrailingFields(fields)
    .row(beginning !== undefined, encodeBeginning(beginning))
    .row(names !== undefined, names === undefined ? null : sortedPairs(names))
    .row(memoryUsed !== undefined, memoryUsed ?? 0, memoryAsked)
    .row(logIndex !== undefined, logIndex ?? '')
    .row(isPacked, encodePackRef(packedValues), encodePackRef(packedLog))
    .row(unread !== undefined, unread ?? 0)
    .row(memoryExact !== undefined, memoryExact === true)
    .row(cpuMs !== undefined, cpuMs ?? null, milliCpuAsked)
    .row(inputsDiffered, inputsDiffered)
    .row(keepsOrder, keepsOrder)
    .row(
      delivery !== undefined,
      delivery ? [delivery.at, delivery.outputs, delivery.unchecked] : null,
    )
    .row(isFinal, isFinal)
    .cut();
}

export function encodePackRef(ref: PackRef | undefined): EncodedValue {
  return ref === undefined ? null : [ref.cid, ref.size, ref.key];
}

/** Reads an optional trailing reference. */
export function readPackRef(reader: EncodedReader): PackRef | undefined {
  const plain = reader.remaining === 0 ? null : reader.listOrNull();
  if (plain === null) return undefined;
  const fields = new EncodedReader(plain, 'reference to a pack');
  const ref = { cid: fields.text() as Cid, size: fields.count(), key: fields.text() };
  fields.end();
  return ref;
}

function sortedPairs(texts: Readonly<Record<string, string>>): EncodedValue {
  return Object.keys(texts)
    .sort()
    .flatMap((name) => [name, texts[name]!]);
}

export function readMemory(reader: EncodedReader): MemoryTaken {
  return reader.remaining === 0 ? {} : { memoryUsed: reader.count(), memoryAsked: reader.count() };
}

export function readBeginning(reader: EncodedReader): Beginning | undefined {
  const plain = reader.listOrNull();
  if (plain === null) return undefined;
  const times = new EncodedReader(plain, 'beginning of an execution');
  const beginning = { filesMs: times.number(), beganMs: times.number() };
  times.end();
  return beginning;
}

export function readOutcome(reader: EncodedReader): Outcome {
  const ok = reader.flag();
  const values = readValues(reader.text());
  const error = reader.listOrNull();
  const exitCode = reader.numberOrNull();
  const tail = reader.text();
  const startedAt = reader.number();
  const durationMs = reader.number();
  const files = readOutcomeFiles(reader.listOrNull());
  const valuesCut = reader.flag();
  const log = readLogRef(reader.listOrNull());
  const digests = readDigests(reader.listOrNull());
  const beginning = reader.remaining === 0 ? undefined : readBeginning(reader);
  const names = reader.remaining === 0 ? null : reader.listOrNull();
  const memory = readMemory(reader);
  const logIndex = reader.remaining === 0 ? undefined : reader.text();
  // An empty index only fills the place before a later field.
  const hasIndex = logIndex !== undefined && (logIndex !== '' || reader.remaining === 0);
  const packedValues = readPackRef(reader);
  const packedLog = readPackRef(reader);
  const unread = reader.remaining === 0 ? 0 : reader.count();
  const memoryExact = reader.remaining > 0 && reader.flag();
  const [cpuMs, milliCpuAsked] =
    reader.remaining === 0 ? [null, 0] : [reader.numberOrNull(), reader.count()];
  const inputsDiffered = reader.remaining > 0 && reader.flag();
  const keepsOrder = reader.remaining > 0 && reader.flag();
  const delivery = reader.remaining === 0 ? null : reader.listOrNull();
  const isFinal = reader.remaining > 0 && reader.flag();
  reader.end();
  return {
    ok,
    values,
    error: error === null ? null : readError(new EncodedReader(error, 'error')),
    exitCode,
    tail,
    startedAt,
    durationMs,
    ...(files === undefined ? {} : { files }),
    ...(valuesCut ? { valuesCut } : {}),
    ...(log === null ? {} : { log }),
    ...(digests === undefined ? {} : { digests }),
    ...(names === null ? {} : { names: readNames(names) }),
    ...(beginning === undefined ? {} : { beginning }),
    // A memory use of 0 only fills the place before a later field.
    ...(memory.memoryUsed === 0 ? {} : memory),
    ...(hasIndex && { logIndex }),
    ...(packedValues && { packedValues }),
    ...(packedLog && { packedLog }),
    ...(unread !== 0 && { unread }),
    ...(memoryExact && { memoryExact }),
    ...(cpuMs !== null && { cpuMs, milliCpuAsked }),
    ...(inputsDiffered && { inputsDiffered }),
    ...(keepsOrder && { keepsOrder }),
    ...(isFinal && { isFinal }),
    ...(delivery && { delivery: readDelivery(new EncodedReader(delivery, 'delivery')) }),
  };
}

function readDelivery(reader: EncodedReader): DeliveryMark {
  const delivery = {
    at: reader.count(),
    outputs: textsOf(reader.list()),
    unchecked: textsOf(reader.list()),
  };
  reader.end();
  return delivery;
}

function readNames(plain: readonly EncodedValue[]): Record<string, string> {
  const reader = new EncodedReader(plain, 'names of files');
  const names: [string, string][] = [];
  while (reader.remaining > 0) names.push([reader.text(), reader.text()]);
  return Object.fromEntries(names);
}

function readValues(text: string): Outcome['values'] {
  if (text === '') return {};
  const values = new EncodedReader([text], 'values').json(parseValues);
  if (!isRecord(values)) throw damaged('the output values are not a JSON object');
  return hashedAhead(values as Outcome['values']);
}

function readError(reader: EncodedReader): ModuleError {
  const optional = (): string => (reader.remaining === 0 ? '' : reader.text());
  const error = moduleError(reader.text(), reader.text(), optional(), optional());
  reader.end();
  return error;
}
