/**
 * The wire format of a run specification. A module's fields other than its name and `needs` form a
 * template, and each distinct template is stored once. A run of 10,000 similar modules therefore
 * does not repeat those fields.
 */
import { IMAGES_PER_RUN_MAX, PINNED_NAME_LENGTH_MAX, type ImagePin } from '../records/image-pin.ts';
import { SERVICE_NAME_LENGTH_MAX, SERVICES_MAX } from '../records/limits.ts';
import { errorFields, moduleError } from '../core/cell/spec/encoding/module-error.ts';
import type {
  Beginning,
  FilesRef,
  LogRef,
  ServiceLogRef,
  ModuleError,
  ModuleSpec,
  Outcome,
  RunSpec,
} from '../core/cell/spec/types.ts';
import { nodeCapabilities } from '../records/capabilities.ts';
import { moduleTemplate } from '../records/module.ts';
import { readEntireList } from '../records/positional.ts';
import { runRest } from '../records/run.ts';
import {
  DIGEST_BYTES,
  FOREACH_ITEMS_MAX,
  LEGACY_FOREACH_ITEMS_MAX,
  LISTED_NAMES_LENGTH_MAX,
  LOG_INDEX_INLINE_LENGTH_MAX,
} from '../core/cell/spec/limits.ts';
import {
  bundleBlobs,
  encodeLogRef,
  knownFields,
  submittedFiles,
} from '../core/cell/spec/files/files.ts';
import { jsonText } from '../core/lib/json-text.ts';
import { runToCompletion, type Slice } from '../core/lib/slice.ts';
import type { Cid } from '../core/lib/ids.ts';
import { readCid } from './blobs/cid.ts';
import { MODULES_MAX, TEXT_LENGTH_MAX, VALUE_BYTES_MAX } from './limits.ts';
import { flat, invalid, type Reader, type Surplus } from './encoding/reader.ts';
import { codecOf } from './record-codec.ts';
import { SlicedReader } from './encoding/sliced-reader.ts';
import { SlicedWriter } from './encoding/sliced-writer.ts';
import { isTaskModule } from '../core/cell/spec/task-modules.ts';
import { isSoundShare } from '../core/cell/spec/shares/share-files.ts';
import { TaskSpecs, type OwnField } from './task-specs.ts';
import { readValues, valuesFields } from './values-codec.ts';
import { CborCursor } from './encoding/wire-cbor.ts';
import { containsMarkBytes } from '../core/lib/byte-order-mark.ts';
import { runOccasion, runTrigger } from '../records/automation/trigger.ts';

const template = codecOf(moduleTemplate);
const restCodec = codecOf(runRest);
/** The number of fields that precede those of `runRest`. */
const MAIN_FIELDS = 7;
const REST_FIELDS_MAX = Object.keys(runRest.fields).length;
export const capabilitiesCodec = codecOf(nodeCapabilities);

const encodedSpecs = new WeakMap<RunSpec, Uint8Array>();
const encodedTasks = new TaskSpecs([
  ownField('trigger', codecOf(runTrigger)),
  ownField('occasion', codecOf(runOccasion)),
]);
const decodedTasks = new TaskSpecs();

function ownField<Name extends 'trigger' | 'occasion'>(
  name: Name,
  codec: { fields(value: NonNullable<RunSpec[Name]>): unknown[] },
): OwnField {
  const position = MAIN_FIELDS + Object.keys(runRest.fields).indexOf(name);
  // A trailing field that is present is a list of one.
  return { name, position, write: (spec) => [codec.fields(spec[name]!)] };
}

/** Encoding one module costs 40 steps of the `Slice` work budget. */
const MODULE_STEPS = 40;

/**
 * Encodes a specification, caching the result per object. Equal specifications produce equal bytes
 * regardless of key order. This matters because replicas keep these bytes for finished runs, and
 * restoring from a snapshot changes the key order.
 */
export function encodeSpec(spec: RunSpec): Uint8Array {
  return encodedSpecs.get(spec) ?? runToCompletion((slice) => encodeSpecInSlices(spec, slice));
}

/**
 * An encoded run specification. `params` and `bundles` repeat its file references, so that a node
 * can check them before forwarding the specification to the leader.
 */
export interface EncodedSpec {
  /** The name of the run. Under load, runs with one name wait for each other. */
  readonly name?: string;
  readonly bytes: Uint8Array;
  readonly params: RunSpec['params'];
  readonly bundles: RunSpec['bundles'];
  /** Set if the run calls a task of `skein/tasks`. */
  readonly hasTasks?: true;
}

export function encodedSpec(spec: RunSpec): EncodedSpec {
  return {
    name: spec.name,
    bytes: encodeSpec(spec),
    params: Object.fromEntries(
      Array.from(submittedFiles(spec.params), ([param, ref]) => [param, { ...ref }]),
    ),
    bundles: Object.fromEntries(bundleBlobs(spec.bundles)),
    ...(spec.modules.some(isTaskModule) && { hasTasks: true }),
  };
}

export function* encodeSpecInSlices(spec: RunSpec, slice: Slice): Generator<undefined, Uint8Array> {
  const known = encodedSpecs.get(spec) ?? encodedTasks.encode(spec);
  if (known !== undefined) return known;
  const templates = new Map<string, number>();
  const table: unknown[] = [];
  const numbers = new Int32Array(spec.modules.length);
  for (const [index, module] of spec.modules.entries()) {
    const fields = template.fields(module);
    const key = keyOf(module, index, fields);
    let number = templates.get(key);
    if (number === undefined) {
      number = table.length;
      templates.set(key, number);
      table.push(fields);
    }
    numbers[index] = number;
    if (slice.spent(MODULE_STEPS)) yield undefined;
  }
  const writer = new SlicedWriter();
  const rest = restCodec.fields(spec);
  writer.list(MAIN_FIELDS + rest.length);
  for (const field of [
    spec.name,
    flat(spec.params),
    flat(spec.env),
    flat(textsOf(spec.bundles)),
    flat(Object.fromEntries(bundleBlobs(spec.bundles)), filesRefFields),
  ])
    writer.value(field);
  yield* writer.items(table.length, (i) => table[i], 1, slice);
  yield* writer.items(
    spec.modules.length,
    (i) => [spec.modules[i]!.name, spec.modules[i]!.needs, numbers[i]],
    1,
    slice,
  );
  for (const field of rest) writer.value(field);
  const bytes = yield* writer.bytes(slice);
  encodedSpecs.set(spec, bytes);
  encodedTasks.remember(spec, bytes);
  return bytes;
}

/**
 * Returns a text that identifies equal templates. A module with a long list gets a template of its
 * own, because comparing the list would take as long as encoding it.
 */
function keyOf({ foreach }: ModuleSpec, index: number, fields: unknown): string {
  if (foreach?.source.type !== 'list') return JSON.stringify(fields);
  // The CBOR encoder sorts the keys of objects in the list, so their order must not count here.
  return foreach.source.values.length > LEGACY_FOREACH_ITEMS_MAX ? String(index) : jsonText(fields);
}

/** Returns the bundles that are stored inline in the log, as opposed to blobs. */
function textsOf(bundles: RunSpec['bundles']): Record<string, string> {
  return Object.fromEntries(
    Object.entries(bundles).filter(
      (entry): entry is [string, string] => typeof entry[1] === 'string',
    ),
  );
}

/** @throws SkeinError FRAME_INVALID */
export function decodeSpec(bytes: Uint8Array): RunSpec {
  return runToCompletion((slice) => decodeSpecInSlices(bytes, slice));
}

/**
 * Decodes a run specification incrementally.
 * @throws SkeinError FRAME_INVALID, possibly after yielding.
 */
export function* decodeSpecInSlices(
  bytes: Uint8Array,
  slice: Slice,
): Generator<undefined, RunSpec> {
  const surplus: Surplus = { found: false };
  const reader = new SlicedReader(bytes, surplus);
  const first = reader.fields(2);
  const name = first.string();
  const params = first.record((field) => field.json());
  // Check the CIDs of submitted files here. The reducer validates the other fields of a `FilesRef`,
  // but it cannot parse CIDs.
  for (const { cid } of submittedFiles(params).values())
    if (readCid(cid) === undefined) throw invalid(`${JSON.stringify(cid)} is not a valid CID`);
  const earlier = decodedTasks.withSameBytes(name, bytes, reader.position);
  if (earlier !== undefined && !surplus.found && !containsMarkBytes(bytes)) {
    const copy = { ...earlier, params };
    encodedSpecs.set(copy, bytes);
    return copy;
  }
  const head = reader.fields(3);
  const env = head.record((field) => field.string(VALUE_BYTES_MAX));
  const texts = head.record((field) => field.string(4 * VALUE_BYTES_MAX), 1024);
  const blobs = head.record((field) => readFilesRef(field.sub()), 1024);
  const templates = yield* reader.list(
    // Copying a whole module is much faster than adding the template's fields to a new object.
    (fields): ModuleSpec => ({ name: '', needs: [], ...readEntireList(template, fields) }),
    MODULES_MAX,
    slice,
  );
  const modules = yield* reader.list((fields) => readModule(fields, templates), MODULES_MAX, slice);
  const rest = restCodec.read(reader.upTo(REST_FIELDS_MAX));
  reader.end();
  const spec: RunSpec = {
    name,
    params,
    env,
    bundles: { ...texts, ...blobs },
    modules,
    ...rest,
  };
  // Do not cache bytes with unknown fields from a later version. They do not match the decoded
  // specification and must not enter the log.
  if (surplus.found) return spec;
  // Nor do the bytes match if they were stored with a byte order mark written only once.
  if (containsMarkBytes(bytes)) yield* encodeSpecInSlices(spec, slice);
  else {
    encodedSpecs.set(spec, bytes);
    decodedTasks.remember(spec, bytes);
  }
  return spec;
}

/**
 * Whether an encoded specification has `resumes`. This is faster than decoding it.
 * @throws SkeinError FRAME_INVALID, possibly after yielding.
 */
export function* hasResumes(bytes: Uint8Array, slice: Slice): Generator<undefined, boolean> {
  const position = MAIN_FIELDS + Object.keys(runRest.fields).indexOf('resumes');
  const cursor = new CborCursor(bytes);
  if (cursor.list() <= position) return false;
  yield* cursor.skip(position, slice);
  return cursor.isAtList;
}

function readModule(fields: Reader, templates: readonly ModuleSpec[]): ModuleSpec {
  const name = fields.string();
  const needs = fields.ints(MODULES_MAX);
  const shared = templates[fields.int()];
  fields.end();
  if (shared === undefined)
    throw invalid(`module ${name} refers to a template that does not exist`);
  return { ...shared, name, needs };
}

/** Encodes an outcome. Most small modules report only success, which takes about eight bytes. */
export function outcomeFields(outcome: Outcome): unknown[] {
  const { ok, values, error, exitCode, tail, startedAt, durationMs } = outcome;
  const { files, log, digests, beginning, names, remark, memoryUsed, logIndex, unread } = outcome;
  const hasValues = Object.keys(values).length > 0;
  const fields: unknown[] = [
    ok,
    startedAt,
    durationMs,
    tail,
    exitCode,
    hasValues ? valuesFields(values, outcome.keepsOrder) : null,
    error === null ? null : errorFields(error),
  ];
  const { secretsVersion, images, packages, memoryExact, cpuMs } = outcome;
  const more = [
    files,
    log,
    digests,
    beginning,
    names,
    remark,
    memoryUsed,
    logIndex,
    unread,
    secretsVersion,
    images,
    packages,
    memoryExact,
    cpuMs,
    outcome.inputsDiffered,
    outcome.keepsOrder,
    outcome.isFinal,
  ];
  const last = more.findLastIndex((field) => field !== undefined) + 1;
  if (last >= 1) fields.push(files === undefined ? null : flat(files, filesRefFields));
  if (last >= 2) fields.push(encodeLogRef(log));
  if (last >= 3) fields.push(flat(digests ?? {}));
  if (last >= 4)
    fields.push(beginning === undefined ? null : [beginning.filesMs, beginning.beganMs]);
  if (last >= 5) fields.push(flat(names ?? {}));
  if (last >= 6) fields.push(remark ?? '');
  if (last >= 7) fields.push(memoryUsed ?? null);
  if (last >= 8) fields.push(logIndex ?? '');
  if (last >= 9) fields.push(unread ?? 0);
  if (last >= 10) fields.push(secretsVersion ?? '');
  if (last >= 11) fields.push((images ?? []).map(({ name, arch, id }) => [name, arch, id]));
  if (last >= 12) fields.push(packages ?? '');
  if (last >= 13) fields.push(memoryExact === true);
  if (last >= 14) fields.push(cpuMs ?? null);
  if (last >= 15) fields.push(outcome.inputsDiffered === true);
  if (last >= 16) fields.push(outcome.keepsOrder === true);
  if (last >= 17) fields.push(outcome.isFinal === true);
  return fields;
}

export function readOutcome(reader: Reader): Outcome {
  const outcome: Outcome = {
    ok: reader.boolean(),
    startedAt: reader.number(),
    durationMs: reader.number(),
    tail: reader.string(VALUE_BYTES_MAX),
    exitCode: reader.intOrNull(),
    values: reader.maybe(readValues) ?? {},
    error: reader.maybe(readError),
  };
  if (reader.remaining === 0) return outcome;
  const files = reader.maybe((refs) => refs.entries((ref) => readFilesRef(ref.sub())));
  const log = reader.remaining === 0 ? null : reader.maybe(readLogRef);
  const digests =
    reader.remaining === 0
      ? undefined
      : reader.record((list) => list.bytes(DIGEST_BYTES * FOREACH_ITEMS_MAX));
  const beginning = reader.remaining === 0 ? undefined : reader.maybe(readBeginning);
  const names =
    reader.remaining === 0
      ? undefined
      : reader.record((list) => list.string(LISTED_NAMES_LENGTH_MAX));
  const remark = reader.remaining === 0 ? '' : reader.string(VALUE_BYTES_MAX);
  const memoryUsed = reader.remaining === 0 ? null : reader.intOrNull();
  const logIndex = reader.remaining === 0 ? '' : reader.string(LOG_INDEX_INLINE_LENGTH_MAX);
  const unread = reader.remaining === 0 ? 0 : reader.int();
  const secretsVersion = reader.remaining === 0 ? '' : reader.string();
  const images = reader.remaining === 0 ? undefined : reader.list(readImage, IMAGES_PER_RUN_MAX);
  const packages = reader.remaining === 0 ? undefined : reader.string();
  const memoryExact = reader.remaining > 0 && reader.boolean();
  const cpuMs = reader.remaining === 0 ? null : reader.intOrNull();
  const inputsDiffered = reader.remaining > 0 && reader.boolean();
  const keepsOrder = reader.remaining > 0 && reader.boolean();
  const isFinal = reader.remaining > 0 && reader.boolean();
  reader.end();
  const hasDigests = digests !== undefined && Object.keys(digests).length > 0;
  return {
    ...outcome,
    ...(files === null ? {} : { files }),
    ...(log === null ? {} : { log }),
    ...(hasDigests ? { digests } : {}),
    ...(beginning == null ? {} : { beginning }),
    ...(names === undefined || Object.keys(names).length === 0 ? {} : { names }),
    ...(remark === '' ? {} : { remark }),
    ...(memoryUsed === null ? {} : { memoryUsed }),
    ...(logIndex === '' ? {} : { logIndex }),
    ...(unread === 0 ? {} : { unread }),
    ...(secretsVersion === '' ? {} : { secretsVersion }),
    // An empty list only fills the place before the packages.
    ...(images && (images.length > 0 || packages === undefined) && { images }),
    ...(packages === undefined || packages === '' ? {} : { packages }),
    ...(memoryExact && { memoryExact }),
    ...(cpuMs === null ? {} : { cpuMs }),
    ...(inputsDiffered && { inputsDiffered }),
    ...(keepsOrder && { keepsOrder }),
    ...(isFinal && { isFinal }),
  };
}

function readImage(reader: Reader): ImagePin {
  const name = reader.string(PINNED_NAME_LENGTH_MAX);
  const image = { name, arch: reader.string(), id: reader.string() };
  reader.end();
  return image;
}

function readBeginning(reader: Reader): Beginning {
  const beginning = { filesMs: reader.number(), beganMs: reader.number() };
  reader.end();
  return beginning;
}

/** @param servicesMax The number of service logs that may follow. They have none themselves. */
function readLogRef(reader: Reader, servicesMax = SERVICES_MAX): LogRef {
  const log = { cid: readName(reader), size: reader.int(), cut: reader.int(), cutAt: reader.int() };
  if (reader.remaining === 0) return log;
  const index = reader.maybe(readLogPart);
  const list = reader.sub();
  const summary = reader.remaining === 0 ? undefined : readLogPart(reader.sub());
  reader.end();
  const services: ServiceLogRef[] = [];
  while (list.remaining > 0) {
    if (services.length === servicesMax) throw invalid('a result has too many service logs');
    services.push({ name: list.string(SERVICE_NAME_LENGTH_MAX), log: readLogRef(list.sub(), 0) });
  }
  return {
    ...log,
    ...(index && { index }),
    ...(services.length === 0 ? {} : { services }),
    ...(summary && { summary }),
  };
}

function readLogPart(reader: Reader): Pick<LogRef, 'cid' | 'size'> {
  const part = { cid: readName(reader), size: reader.int() };
  reader.end();
  return part;
}

const filesKinds = ['file', 'program', 'tree'] as const;

export function filesRefFields(files: FilesRef): unknown[] {
  const { kind, cid, name, size, count, share } = files;
  const fields = [filesKinds.indexOf(kind), cid, name, size, count, ...knownFields(files)];
  // Metadata always takes two fields, so a single further one is the share.
  return share === undefined ? fields : [...fields, share];
}

export function readFilesRef(reader: Reader): FilesRef {
  const ref: FilesRef = {
    kind: reader.oneOf(filesKinds),
    cid: readName(reader),
    name: reader.string(),
    size: reader.int(),
    count: reader.int(),
  };
  if (reader.remaining === 0) return ref;
  const known: Partial<FilesRef> =
    reader.remaining === 1
      ? {}
      : ref.kind === 'tree'
        ? { details: { cid: readName(reader), digest: reader.string() } }
        : { marks: { mode: reader.int(), changedUs: reader.int() } };
  if (reader.remaining === 0) return { ...ref, ...known };
  const share = reader.json();
  reader.end();
  if (!isSoundShare(share, ref.kind)) throw invalid('a path on a share is not valid');
  return { ...ref, ...known, share };
}

function readName(reader: Reader): Cid {
  const text = reader.string();
  const read = readCid(text);
  if (read === undefined) throw invalid(`${JSON.stringify(text)} is not a valid CID`);
  return read.cid;
}

function readError(reader: Reader): ModuleError {
  const optional = (): string => (reader.remaining === 0 ? '' : reader.string(TEXT_LENGTH_MAX * 4));
  return moduleError(reader.string(), reader.string(TEXT_LENGTH_MAX * 4), optional(), optional());
}
