/** Claims for a worker, by hand: the leader writes one for each module that it hands out. */
import { HOLDERS_MAX, NEED_FAILURES_MAX } from '../core/cell/spec/limits.ts';
import { results, type NeedEnd } from '../core/cell/state/dependency-results.ts';
import type { ItemSource } from '../core/cell/state/foreach.ts';
import type { FilesRef, Json } from '../core/cell/spec/types.ts';
import type { Fence, NodeId, RunNumber } from '../core/lib/ids.ts';
import { flat, type Reader } from './reader.ts';
import { filesRefFields, readFilesRef } from './spec-codec.ts';

/** One claim for a worker: everything that the run's specification does not say. */
export interface AssignItem {
  readonly run: RunNumber;
  readonly module: number;
  readonly fence: Fence;
  readonly generation: number;
  readonly attempt: number;
  readonly inputsHash: string;
  /** Output values of each needed module, in the order of the module's `needs`. */
  readonly needs: ReadonlyArray<Readonly<Record<string, Json>>>;
  /** Files of each input, in the order of the module's `files.inputs`: one, or of a module with `foreach` one for each item. */
  readonly inputs: ReadonlyArray<readonly FilesRef[]>;
  /** Nodes that have them, in the same order, and then those that have the list of an item. A hint. */
  readonly inputHolders: ReadonlyArray<readonly NodeId[]>;
  /** What an earlier execution got so far; null = nothing. */
  readonly checkpoint: FilesRef | null;
  /** Of an item of a `foreach`: position of its specification, position in its list, and what it is. */
  readonly item: {
    readonly template: number;
    readonly number: number;
    readonly source: ItemSource;
  } | null;
  /** How each needed module has ended, in the same order. @default all have succeeded */
  readonly needEnds?: readonly NeedEnd[];
  /** What it asks for after it had too little, bytes. @default what its specification says */
  readonly memory?: number;
  /** `SKEIN_IDEMPOTENCY_KEY`. @default `legacyKey` in `core/cell/state/idempotency.ts` */
  readonly idempotencyKey?: string;
}

export function assignFields(item: AssignItem): unknown[] {
  const needs = item.needs.map((values) => flat(values));
  const source = item.item?.source;
  const written = source?.type === 'value' ? source.written : undefined;
  return [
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
    ...lastFields(written ?? null, item.needEnds?.map(endFields), item),
  ];
}

/** Up to the last that there is. */
function lastFields(
  written: unknown,
  needEnds: unknown,
  { memory, idempotencyKey }: AssignItem,
): unknown[] {
  if (idempotencyKey !== undefined) return [written, needEnds ?? [], memory ?? 0, idempotencyKey];
  if (memory !== undefined) return [written, needEnds ?? [], memory];
  if (needEnds !== undefined) return [written, needEnds];
  return written === null ? [] : [written];
}

function endFields({ result, outcome, failures }: NeedEnd): unknown {
  return [results.indexOf(result), results.indexOf(outcome), failures];
}

function readEnd(r: Reader): NeedEnd {
  const [result, outcome] = [r.oneOf(results), r.oneOf(results)];
  return { result, outcome, failures: r.strings(NEED_FAILURES_MAX) };
}

export function readAssign(r: Reader): AssignItem {
  const claim: AssignItem = {
    run: r.int(),
    module: r.int(),
    fence: r.int(),
    generation: r.int(),
    attempt: r.int(),
    inputsHash: r.string(),
    needs: r.list((values) => {
      const entries: Array<[string, Json]> = [];
      while (values.remaining > 0) entries.push([values.string(), values.json()]);
      return Object.fromEntries(entries);
    }),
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
  const idempotencyKey = r.remaining === 0 ? undefined : r.text();
  const ended = {
    ...claim,
    ...(needEnds.length === 0 ? {} : { needEnds }),
    ...(memory === 0 ? {} : { memory }),
    ...(idempotencyKey === undefined ? {} : { idempotencyKey }),
  };
  const { item } = claim;
  if (written === null || item?.source.type !== 'value') return ended;
  return { ...ended, item: { ...item, source: { ...item.source, written } } };
}

function itemFields(item: AssignItem['item']): unknown {
  if (item === null) return null;
  const { template, number, source } = item;
  return source.type === 'value'
    ? [template, number, source.value]
    : [template, number, filesRefFields(source.files), source.position];
}

function readItem(r: Reader): NonNullable<AssignItem['item']> {
  const template = r.int();
  const number = r.int();
  const source: ItemSource =
    r.remaining === 1
      ? { type: 'value', value: r.json() }
      : { type: 'file', files: readFilesRef(r.sub()), position: r.int() };
  r.end();
  return { template, number, source };
}
