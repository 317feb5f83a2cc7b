/**
 * The codec for claims assigned to a worker. It is hand-written for speed, because the leader
 * encodes one claim per module.
 */
import type { SealedSecret } from '../core/cell/secrets/lookup.ts';
import {
  HOLDERS_MAX,
  NEED_FAILURES_MAX,
  REUSABLE_PACKAGES_MAX,
  ROW_VALUE_LENGTH_MAX,
} from '../core/cell/spec/limits.ts';
import { results, type NeedEnd } from '../core/cell/state/dependency-results.ts';
import type { ItemSource } from '../core/cell/state/foreach.ts';
import type { FilesRef } from '../core/cell/spec/types.ts';
import { roundTasks, type Round, type RoundPart } from '../core/cell/streams/round-report.ts';
import { assert } from '../core/lib/assert.ts';
import type { Fence, NodeId, RunNumber } from '../core/lib/ids.ts';
import { TrailingFields } from '../records/trailing-fields.ts';
import type { Reader } from './encoding/reader.ts';
import { filesRefFields, readFilesRef } from './spec-codec.ts';
import { readParsedValue, readValues, valuesFields } from './values-codec.ts';
import type { OutputValues } from '../core/lib/values/output-values.ts';
import { utf8 } from './encoding/bytes.ts';

/**
 * One claim assigned to a worker, with all the information that is not in the run's specification.
 */
export interface AssignItem {
  readonly run: RunNumber;
  readonly module: number;
  readonly fence: Fence;
  readonly generation: number;
  readonly attempt: number;
  readonly inputsHash: string;
  /** The output values of each dependency, in the order of the module's `needs`. */
  readonly needs: readonly OutputValues[];
  /**
   * The files of each input, in the order of the module's `files.inputs`. An input has one
   * reference, or one per item if its producer uses `foreach`.
   */
  readonly inputs: ReadonlyArray<readonly FilesRef[]>;
  /**
   * Hints of which nodes have each input, in the order of `inputs`. For a `foreach` item over
   * files, one more entry lists the nodes that have the file list.
   */
  readonly inputHolders: ReadonlyArray<readonly NodeId[]>;
  /** The checkpoint saved by an earlier execution, or null if there is none. */
  readonly checkpoint: FilesRef | null;
  /**
   * Set if the claim is for a `foreach` item. `template` is the position of the `foreach` module in
   * the specification, `number` is the item's position in the list, and `source` is its value or
   * file.
   */
  readonly item: {
    readonly template: number;
    readonly number: number;
    readonly source: ItemSource;
    /** The JSON text of a large value, which is sent in its place. */
    readonly text?: string;
  } | null;
  /**
   * The result of each dependency, in the order of the module's `needs`.
   * @default all succeeded
   */
  readonly needEnds?: readonly NeedEnd[];
  /**
   * The memory to reserve, in bytes, if the request was raised after the module ran out of memory.
   * @default the amount in the module's specification
   */
  readonly memory?: number;
  /**
   * The value of `SKEIN_IDEMPOTENCY_KEY`.
   * @default `legacyKey` in `core/cell/state/requests/idempotency.ts`
   */
  readonly idempotencyKey?: string;
  /** The encrypted secrets that the module names, and their `secretsVersion`. */
  readonly secrets?: { readonly version: string; readonly list: readonly SealedSecret[] };
  /** The digests of installed packages for which there is a cached result. */
  readonly reusablePackages?: readonly string[];
  /** The run's `submitterOf`, for a function that runs in a warm process. */
  readonly submitter?: string;
  /**
   * Identifies `needs` if all items of a `foreach` share them. `needs` is empty if
   * an earlier claim has carried them.
   */
  readonly needsKey?: string;
  /** When the run was accepted, in the log's time, for a publisher. */
  readonly submittedAt?: number;
  /** For a publisher, the name of the item that made each of its own `inputs`. */
  readonly inputItems?: ReadonlyArray<readonly string[]>;
  /** For a row of a written table, the columns that are tested as booleans. */
  readonly booleanColumns?: readonly string[];
  /** Set if an item of `skein exec` on a share cannot have run before. */
  readonly isFirstExecution?: true;
  /** For a publisher in a run that streams, what it does with each of its `inputs`. */
  readonly round?: Round;
  /** Set for the other modules of a run that streams. */
  readonly streams?: true;
  /** Set if the job's code has been updated. The worker needs the spec with this `codeEditOf`. */
  readonly codeEdit?: number;
}

export function assignFields(item: AssignItem): unknown[] {
  const needs = item.needs.map((values) => valuesFields(values));
  // No claim has both the fields of a publisher and those of a row.
  assert(
    item.submittedAt === undefined ||
      (item.booleanColumns ?? item.isFirstExecution ?? item.streams) === undefined,
    'a publisher must not have the fields of other modules',
  );
  const fields: unknown[] = [
    item.run,
    item.module,
    item.fence,
    item.generation,
    item.attempt,
    item.inputsHash,
    needs,
    item.inputs.map((files) => files.map(filesRefFields)),
    item.inputHolders,
    item.checkpoint === null ? null : filesRefFields(item.checkpoint),
    itemFields(item.item),
  ];
  return withTrailingFields(fields, item);
}

/**
 * Appends the optional fields of an assignment. Add a new one last, and read it in `readAssign`.
 */
function withTrailingFields(fields: unknown[], claim: AssignItem): unknown[] {
  const { needEnds, memory, idempotencyKey, secrets, reusablePackages, submitter, needsKey } =
    claim;
  const {
    submittedAt,
    inputItems,
    booleanColumns,
    isFirstExecution = false,
    streams = false,
  } = claim;
  const source = claim.item?.source.type === 'value' ? claim.item.source : undefined;
  const written = source?.written ?? null;
  return new TrailingFields(fields)
    .row(written !== null, written)
    .row(needEnds !== undefined, needEnds?.map(endFields) ?? [])
    .row(memory !== undefined, memory ?? 0)
    .row(idempotencyKey !== undefined, idempotencyKey ?? '')
    .row(secrets !== undefined, secrets?.version ?? '', secrets?.list.map(secretFields) ?? [])
    .row(reusablePackages !== undefined, reusablePackages ?? [])
    .row(submitter !== undefined, submitter ?? '')
    .row(source?.types !== undefined, source?.types ?? null)
    .row(needsKey !== undefined, needsKey ?? '')
    .row(submittedAt !== undefined, submittedAt ?? 0)
    .row(inputItems !== undefined, inputItems ?? [])
    .row(booleanColumns !== undefined, booleanColumns ?? [])
    .row(isFirstExecution, isFirstExecution)
    .row(claim.round !== undefined, claim.round ? roundFields(claim.round) : null)
    .row(streams, streams)
    .row(claim.codeEdit !== undefined, claim.codeEdit ?? 0)
    .cut();
}

function roundFields({ isLast, parts }: Round): unknown {
  const partFields = ({ module, task }: RoundPart): number[] => [module, roundTasks.indexOf(task)];
  return [isLast, parts.map((ofInput) => ofInput.flatMap(partFields))];
}

function readRound(r: Reader): Round {
  const isLast = r.boolean();
  const parts = r.list((ofInput) => {
    const read: RoundPart[] = [];
    while (ofInput.remaining > 0)
      read.push({ module: ofInput.int(), task: ofInput.oneOf(roundTasks) });
    return read;
  });
  return { isLast, parts };
}

function secretFields({ name, count, sealed }: SealedSecret): unknown {
  return [name, count, ...sealed];
}

function endFields({ result, outcome, failures }: NeedEnd): unknown {
  return [results.indexOf(result), results.indexOf(outcome), failures];
}

function readEnd(r: Reader): NeedEnd {
  const [result, outcome] = [r.oneOf(results), r.oneOf(results)];
  return { result, outcome, failures: r.strings(NEED_FAILURES_MAX, Infinity) };
}

function readNames(r: Reader): string[] {
  return Array.from({ length: r.remaining }, () => r.text());
}

export function readAssign(r: Reader): AssignItem {
  const claim: AssignItem = {
    run: r.int(),
    module: r.int(),
    fence: r.int(),
    generation: r.int(),
    attempt: r.int(),
    inputsHash: r.string(),
    needs: r.list(readValues),
    inputs: r.list((files) => {
      const refs: FilesRef[] = [];
      while (files.remaining > 0) refs.push(readFilesRef(files.sub()));
      return refs;
    }),
    inputHolders: r.list((list) => list.rest(HOLDERS_MAX) as NodeId[]),
    checkpoint: r.maybe(readFilesRef),
    item: r.maybe(readItem),
  };
  if (r.remaining === 0) return claim;
  const written = r.json();
  const needEnds = r.remaining === 0 ? [] : r.list(readEnd);
  const memory = r.remaining === 0 ? 0 : r.int();
  const idempotencyKey = r.remaining === 0 ? '' : r.text();
  const secrets = r.remaining === 0 ? undefined : { version: r.string(), list: r.list(readSecret) };
  const reusablePackages = r.remaining === 0 ? [] : r.strings(REUSABLE_PACKAGES_MAX);
  const submitter = r.remaining === 0 ? '' : r.string();
  const types = r.remaining === 0 ? null : r.json();
  const needsKey = r.remaining === 0 ? '' : r.string();
  const submittedAt = r.remaining === 0 ? undefined : r.int();
  const inputItems = r.remaining === 0 ? undefined : r.list(readNames);
  const booleanColumns = r.remaining === 0 ? undefined : readNames(r.sub());
  const isFirstExecution = r.remaining > 0 && r.boolean();
  const round = r.remaining === 0 ? null : r.maybe(readRound);
  const streams = r.remaining > 0 && r.boolean();
  const codeEdit = r.remaining === 0 ? 0 : r.int();
  const hasLaterField = booleanColumns !== undefined && round === null;
  // A time of 0 only fills the place before a later field.
  const isPublisher = submittedAt !== undefined && (submittedAt !== 0 || !hasLaterField);
  const ended = {
    ...claim,
    ...(needEnds.length === 0 ? {} : { needEnds }),
    ...(memory === 0 ? {} : { memory }),
    ...(idempotencyKey === '' ? {} : { idempotencyKey }),
    ...(secrets === undefined || secrets.version === '' ? {} : { secrets }),
    ...(reusablePackages.length > 0 && { reusablePackages }),
    ...(submitter !== '' && { submitter }),
    ...(needsKey !== '' && { needsKey }),
    ...(isPublisher && { submittedAt }),
    ...(isPublisher && inputItems !== undefined && { inputItems }),
    ...(booleanColumns !== undefined && booleanColumns.length > 0 && { booleanColumns }),
    ...(isFirstExecution && { isFirstExecution }),
    ...(round && { round }),
    ...(streams && { streams }),
    ...(codeEdit > 0 && { codeEdit }),
  };
  const { item } = claim;
  if ((written ?? types) === null || item?.source.type !== 'value') return ended;
  const source = {
    ...item.source,
    ...(written !== null && { written }),
    ...(types !== null && { types }),
  };
  return { ...ended, item: { ...item, source } };
}

function readSecret(r: Reader): SealedSecret {
  const [name, count] = [r.string(), r.int()];
  const sealed: string[] = [];
  while (r.remaining > 0) sealed.push(r.string(ROW_VALUE_LENGTH_MAX));
  return { name, count, sealed };
}

function itemFields(item: AssignItem['item']): unknown {
  if (item === null) return null;
  const { template, number, source, text } = item;
  if (text !== undefined) return [template, number, utf8(text)];
  return source.type === 'value'
    ? [template, number, source.value]
    : [template, number, filesRefFields(source.files), source.position];
}

function readItem(r: Reader): NonNullable<AssignItem['item']> {
  const template = r.int();
  const number = r.int();
  const source: ItemSource =
    r.remaining === 1
      ? { type: 'value', value: readParsedValue(r) }
      : { type: 'file', files: readFilesRef(r.sub()), position: r.int() };
  r.end();
  return { template, number, source };
}
