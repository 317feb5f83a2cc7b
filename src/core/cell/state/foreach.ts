/**
 * Run-time fan-out. A module with `foreach` is one module of the specification, the template. When its needs have
 * succeeded its list is known: each item becomes a module of the run with a claim, retries and a result of its own. The
 * template is open until all of them are final; its end is what those that need it wait for.
 */
import { assert } from '../../lib/assert.ts';
import { Hasher } from '../../lib/hash.ts';
import { jsonProblem, jsonText } from '../../lib/json-text.ts';
import type { NodeId, RunNumber } from '../../lib/ids.ts';
import { combinationsOfValue, MatrixProblem } from '../../lib/matrix.ts';
import { own } from '../../lib/own.ts';
import { notedList, parseNoted, type Noted } from '../../lib/written.ts';
import { specOf } from './accessors.ts';
import { namesIn } from '../spec/file-names.ts';
import { contentText, filesOfParam } from '../spec/files.ts';
import { DIGEST_BYTES, FOREACH_ITEMS_MAX } from '../spec/limits.ts';
import type { Requirement } from '../spec/matching.ts';
import { newModule, shared } from './run-record.ts';
import { isFinal, type Expansion, type ModuleRecord, type RunRecord } from './state.ts';
import { requiresOfItems, type ForeachSource, type ForeachSpec } from '../spec/foreach-spec.ts';
import type { FilesRef, Json, Limit, ModuleSpec, Outcome } from '../spec/types.ts';
import { ownKey } from '../spec/policy.ts';
import { sentence } from '../spec/sentences.ts';

/** What one item is: a value, or the file at this position of an output. */
export type ItemSource =
  | ({ readonly type: 'value' } & Noted)
  | { readonly type: 'file'; readonly files: FilesRef; readonly position: number };

const NAMES_SHOWN_MAX = 5;

/** Why a list cannot be used, in words. */
interface ListProblem {
  readonly problem: string;
}

function isProblem(list: NotedList | ListProblem): list is ListProblem {
  return 'problem' in list;
}

/** Those whose results a need stands for: itself, or its items in their order. */
export function producersOf(run: RunRecord, position: number): readonly ModuleRecord[] {
  const expansion = run.expansions.get(position);
  return expansion === undefined
    ? run.modules.slice(position, position + 1)
    : itemsOf(run, expansion);
}

export function itemsOf(
  { modules }: RunRecord,
  { first, count }: Expansion,
): readonly ModuleRecord[] {
  return modules.slice(first, first + count);
}

/** By the outcome of the module with `foreach`, where some items may have failed. */
const giversByOutcome = new WeakMap<Outcome, readonly ModuleRecord[]>();

/** Those of them that others get something from: what failed, or was not executed, gives nothing. */
function giversOf(run: RunRecord, position: number): readonly ModuleRecord[] {
  if (run.flow === null) return producersOf(run, position);
  const { outcome } = run.modules[position]!;
  const known = outcome === null ? undefined : giversByOutcome.get(outcome);
  if (known !== undefined) return known;
  const givers = producersOf(run, position).filter(mayGive);
  if (outcome !== null) giversByOutcome.set(outcome, givers);
  return givers;
}

/** One of them, without a list of all. */
function giverAt(run: RunRecord, position: number, at: number): ModuleRecord | undefined {
  return run.flow === null
    ? run.modules[(run.expansions.get(position)?.first ?? position) + at]
    : giversOf(run, position)[at];
}

/** One that is made again gives something later. */
function mayGive({ phase }: ModuleRecord): boolean {
  return phase === 'succeeded' || !isFinal(phase);
}

/** The files of an output: one of each of those that left it. */
export function filesOfNeed(run: RunRecord, position: number, output: string): FilesRef[] {
  return giversOf(run, position).flatMap(({ outcome }) => own(outcome?.files, output) ?? []);
}

/** By the outcome of the module with `foreach`, when its items have ended; one that was cancelled has none, and stands for it. */
const gathered = new WeakMap<Outcome | ModuleRecord, Outcome['values']>();

/**
 * The output values of a need; of one with `foreach` each is a list with what the items gave, null for those that
 * gave none.
 */
export function valuesOfNeed(run: RunRecord, position: number): Outcome['values'] {
  const module = run.modules[position]!;
  const { outcome, phase } = module;
  if (!isFinal(phase) || !run.expansions.has(position)) return outcome?.values ?? {};
  const known = gathered.get(outcome ?? module);
  if (known !== undefined) return known;
  const items = giversOf(run, position);
  const names = new Set(items.flatMap((item) => Object.keys(item.outcome?.values ?? {})));
  const values = Object.fromEntries(
    Array.from(names)
      .sort()
      .map((name) => [name, items.map((item) => own(item.outcome?.values, name) ?? null)]),
  );
  gathered.set(outcome ?? module, values);
  return values;
}

/** Call when an item of a module that has ended gets another result. */
export function forgetGathered(template: ModuleRecord): void {
  const { outcome } = template;
  gathered.delete(outcome ?? template);
  if (outcome === null) return;
  giversByOutcome.delete(outcome);
  startsByOutcome.delete(outcome);
}

/** The values that an item gets from one of its needs, without the list that it is an item of. */
export function valuesForItem(item: ModuleRecord, position: number): Outcome['values'] {
  const values = valuesOfNeed(item.run, position);
  const spec = specOf(item);
  const list = Object.keys(values).find((name) => isOnlyList(spec, position, name));
  if (list === undefined) return values;
  const { [list]: _list, ...rest } = values;
  return rest;
}

/** @returns how many items there are, or why there can be none. The needs have succeeded. */
export function countItems(run: RunRecord, { source }: ForeachSpec): number | ListProblem {
  const count = isFiles(source) ? countFiles(run, source) : countValues(run, source);
  if (typeof count !== 'number' || count <= FOREACH_ITEMS_MAX) return count;
  return { problem: sentence('listTooLong', { count, max: FOREACH_ITEMS_MAX }) };
}

type ValueSource = Extract<ForeachSource, { type: 'value' }>;
type FilesSource = Extract<ForeachSource, { type: 'files' | 'param' }>;

export function isFiles(source: ForeachSource): source is FilesSource {
  return source.type === 'files' || source.type === 'param';
}

/** One of the lists that together are the whole, and the position in it. */
interface ListedFile {
  readonly files: FilesRef;
  readonly position: number;
  /** Digests of the files, one after the other; undefined when the module that left them told none. */
  readonly digests: Uint8Array | undefined;
  /** Nodes that have them, as far as the log knows. */
  readonly holders: readonly NodeId[];
  /** Who left them; undefined for what came with the run. */
  readonly producer: ModuleRecord | undefined;
}

function countFiles(run: RunRecord, source: FilesSource): number {
  return source.type === 'param'
    ? (filesOfParam(run.spec.params, source.param)?.count ?? 0)
    : startsOf(run, source).at(-1)!;
}

/**
 * Where in the list the files of each item begin, and where the list ends; by the outcome of their module, which is
 * another one when an item was made again.
 */
const startsByOutcome = new WeakMap<Outcome, Map<string, readonly number[]>>();

function startsOf(
  run: RunRecord,
  source: Extract<FilesSource, { type: 'files' }>,
): readonly number[] {
  const outcome = run.modules[source.module]?.outcome ?? null;
  const known = outcome === null ? undefined : startsByOutcome.get(outcome)?.get(source.output);
  if (known !== undefined) return known;
  const starts = [0];
  for (const producer of giversOf(run, source.module))
    starts.push(starts.at(-1)! + (own(producer.outcome?.files, source.output)?.count ?? 0));
  if (outcome !== null)
    startsByOutcome.set(
      outcome,
      (startsByOutcome.get(outcome) ?? new Map<string, readonly number[]>()).set(
        source.output,
        starts,
      ),
    );
  return starts;
}

function fileAt(run: RunRecord, source: FilesSource, item: number): ListedFile | undefined {
  if (source.type === 'param') {
    const files = filesOfParam(run.spec.params, source.param);
    return files === undefined || item >= files.count
      ? undefined
      : { files, position: item, digests: undefined, holders: [], producer: undefined };
  }
  const starts = startsOf(run, source);
  if (item >= starts.at(-1)!) return undefined;
  // The last one that begins there: those before it left nothing.
  let [from, to] = [0, starts.length - 1];
  while (to - from > 1) {
    const middle = (from + to) >> 1;
    if (starts[middle]! <= item) from = middle;
    else to = middle;
  }
  const producer = giverAt(run, source.module, from)!;
  const { outcome, holders } = producer;
  return {
    files: own(outcome?.files, source.output)!,
    position: item - starts[from]!,
    digests: own(outcome?.digests, source.output),
    holders,
    producer,
  };
}

function countValues(
  run: RunRecord,
  source: Exclude<ForeachSource, FilesSource>,
): number | ListProblem {
  if (source.type === 'list') return source.values.length;
  const expansion = run.expansions.get(source.module);
  if (expansion !== undefined)
    return run.flow === null ? expansion.count : giversOf(run, source.module).length;
  const list = listOf(run, source);
  return isProblem(list) ? list : list.values.length;
}

interface NotedList {
  readonly values: readonly Json[];
  readonly written?: readonly Json[];
}

/** Lists that came as text; an outcome never changes. */
const parsedLists = new WeakMap<Outcome, Map<string, NotedList | ListProblem>>();

function listOf(
  run: RunRecord,
  { module: position, output, noted = false, matrix = false }: ValueSource,
): NotedList | ListProblem {
  const { outcome } = run.modules[position]!;
  const value = own(outcome?.values, output);
  if (Array.isArray(value) && !matrix) return { values: value as readonly Json[] };
  const what = { output, module: run.spec.modules[position]!.name };
  if (value === undefined || outcome === null) return { problem: missingText(what, outcome) };
  if (typeof value !== 'string' && !matrix) return { problem: sentence('notList', what) };
  const key = `${output} ${matrix ? 'matrix' : noted ? 'noted' : ''}`;
  const known = parsedLists.get(outcome)?.get(key);
  if (known !== undefined) return known;
  const text = typeof value === 'string' ? value : jsonText(value);
  const list = matrix ? parsedMatrix(text, what) : parsedList(text, what, noted);
  const lists = parsedLists.get(outcome) ?? new Map<string, NotedList | ListProblem>();
  parsedLists.set(outcome, lists.set(key, list));
  return list;
}

/** Names an output of a module in error messages. */
type OutputName = { readonly output: string; readonly module: string };

function missingText(what: OutputName, outcome: Outcome | null): string {
  const names = Object.keys(outcome?.values ?? {}).sort();
  if (names.length === 0) return sentence('listMissing', what);
  const some = names.slice(0, NAMES_SHOWN_MAX).join(', ');
  const more = names.length > NAMES_SHOWN_MAX ? ' …' : '';
  return sentence('listMissingAmong', { ...what, names: some + more });
}

function parsedList(text: string, what: OutputName, noted: boolean): NotedList | ListProblem {
  let value: Json;
  let written: Json | undefined;
  try {
    ({ value, written } = parseNoted(text));
    // What is counted and compared is what versions before the first level see.
    if (!noted) value = JSON.parse(text) as Json;
  } catch {
    return { problem: sentence('listNotJson', what) };
  }
  if (!Array.isArray(value)) return { problem: sentence('notList', what) };
  const problem = jsonProblem(value as Json);
  if (problem !== undefined) return { problem: sentence('listInvalid', { ...what, problem }) };
  const values = value as readonly Json[];
  return written === undefined ? { values } : { values, written: written as readonly Json[] };
}

function parsedMatrix(text: string, what: OutputName): NotedList | ListProblem {
  try {
    const given = parseNoted(text);
    const problem = jsonProblem(given.value);
    return problem === undefined
      ? notedList(combinationsOfValue(given, FOREACH_ITEMS_MAX))
      : { problem: sentence('listInvalid', { ...what, problem }) };
  } catch (error) {
    if (error instanceof MatrixProblem)
      return { problem: sentence('matrixInvalid', { ...what, problem: error.message }) };
    return { problem: sentence('matrixNotJson', what) };
  }
}

/** What this item is. Its list was counted when it was made of it. */
export function itemSource(item: ModuleRecord): ItemSource {
  const { run } = item;
  const { source } = foreachOf(item);
  if (!isFiles(source)) return valueItem(run, source, item.item);
  const found = fileAt(run, source, item.item);
  assert(found !== undefined, 'the files of a list were counted');
  return { type: 'file', files: found.files, position: found.position };
}

function valueItem(
  run: RunRecord,
  source: Exclude<ForeachSource, FilesSource>,
  at: number,
): ItemSource {
  if (source.type === 'list') return valueAt(source, at);
  if (run.expansions.has(source.module)) {
    const giver = giverAt(run, source.module, at);
    return { type: 'value', value: own(giver?.outcome?.values, source.output) ?? null };
  }
  const list = listOf(run, source);
  return isProblem(list) ? { type: 'value', value: null } : valueAt(list, at);
}

/** What the items will be of a list of values, before they are made; none where the list cannot be used. */
export function itemsAhead(run: RunRecord, foreach: ForeachSpec): readonly ItemSource[] {
  const { source } = foreach;
  const count = countItems(run, foreach);
  if (isFiles(source) || typeof count !== 'number') return [];
  return Array.from({ length: count }, (_, at) => valueItem(run, source, at));
}

function valueAt({ values, written }: NotedList, position: number): ItemSource {
  const value = values[position] ?? null;
  const text = written?.[position] ?? value;
  // Most items hold no such numbers.
  return written === undefined || jsonText(text) === jsonText(value)
    ? { type: 'value', value }
    : { type: 'value', value, written: text };
}

/** What the files of a list are called, '' where nobody told. */
export function namesOfFiles(run: RunRecord, source: FilesSource): readonly string[] {
  if (source.type === 'param') return namesIn(source.names ?? '').slice(0, countFiles(run, source));
  return giversOf(run, source.module).flatMap(({ outcome }) => {
    const count = own(outcome?.files, source.output)?.count ?? 0;
    const names = own(outcome?.names, source.output);
    return names === undefined ? Array.from({ length: count }, () => '') : namesIn(names);
  });
}

/** Where the file is that an item is; undefined for a value. */
export function listedFile(
  item: ModuleRecord,
): Pick<ListedFile, 'files' | 'holders' | 'producer'> | undefined {
  const { source } = foreachOf(item);
  return isFiles(source) ? fileAt(item.run, source, item.item) : undefined;
}

function foreachOf(item: ModuleRecord): ForeachSpec {
  const { foreach } = specOf(item);
  assert(item.item >= 0 && foreach !== undefined, 'only items of a foreach have a list');
  return foreach;
}

/** Adds what tells this item from the others: the value itself, or the digest of its file. */
export function hashItem(hasher: Hasher, item: ModuleRecord): void {
  const { source } = foreachOf(item);
  const isNoted = source.type === 'list' || (source.type === 'value' && source.noted === true);
  if (!isFiles(source)) {
    const itself = itemSource(item);
    if (itself.type !== 'value') return;
    hasher.word(1).text(jsonText(itself.value));
    if (isNoted && itself.written !== undefined) hasher.text(jsonText(itself.written));
    return;
  }
  const found = fileAt(item.run, source, item.item);
  if (found === undefined) return;
  const { files, digests, position } = found;
  hasher.word(2);
  if (digests === undefined) hasher.text(contentText(files)).word(position);
  else hasher.bytes(digests.subarray(position * DIGEST_BYTES, (position + 1) * DIGEST_BYTES));
}

/** Whether an item depends on this output of a need through nothing but its own part of the list. */
export function isOnlyList(spec: ModuleSpec, need: number, output: string): boolean {
  const { foreach, files } = spec;
  if (
    foreach === undefined ||
    !('module' in foreach.source) ||
    foreach.source.module !== need ||
    foreach.source.output !== output
  )
    return false;
  return (
    foreach.source.type === 'value' ||
    !(files?.inputs ?? []).some(
      (input) => 'module' in input && input.module === need && input.output === output,
    )
  );
}

const listedByModules = new WeakMap<
  readonly ModuleSpec[],
  ReadonlyMap<number, readonly string[]>
>();
const noOutputs: readonly string[] = [];

/** Outputs of this module whose files some `foreach` goes over, sorted. */
export function listedOutputs(modules: readonly ModuleSpec[], template: number): readonly string[] {
  let listed = listedByModules.get(modules);
  if (listed === undefined) listedByModules.set(modules, (listed = allListed(modules)));
  return listed.get(template) ?? noOutputs;
}

function allListed(modules: readonly ModuleSpec[]): ReadonlyMap<number, readonly string[]> {
  const listed = new Map<number, string[]>();
  for (const { foreach } of modules) {
    if (foreach?.source.type !== 'files') continue;
    const { module, output } = foreach.source;
    listed.set(module, [...new Set([...(listed.get(module) ?? []), output])].sort());
  }
  return listed;
}

/** Adds the items to the run. @returns the expansion, all of whose items are ready. */
export function appendItems(run: RunRecord, template: ModuleRecord, count: number): Expansion {
  const expansion = newExpansion(run, template.index, count);
  const modules = run.modules as ModuleRecord[];
  const spec = specOf(template);
  const requirements = requirementsOfItems(spec);
  for (let item = 0; item < count; item++)
    modules.push(
      newModule(run, modules.length, spec, requirements?.[item] ?? template.requirement, {
        template: template.index,
        number: item,
      }),
    );
  (run.expansions as Map<number, Expansion>).set(template.index, expansion);
  return expansion;
}

/** Undefined where all require the same. Equal ones are one object. */
function requirementsOfItems({ action, foreach }: ModuleSpec): readonly Requirement[] | undefined {
  const known = new Map<string, Requirement>();
  return requiresOfItems(foreach)?.map((requires) => shared(known, { action, requires }));
}

function newExpansion(run: RunRecord, template: number, count: number): Expansion {
  const parallelMax = run.spec.modules[template]!.foreach?.parallelMax ?? 0;
  const limits =
    parallelMax === 0 ? [] : [{ key: parallelKey(run.number, template), max: parallelMax }];
  return { template, first: run.modules.length, count, open: count, claimed: 0, failed: 0, limits };
}

function parallelKey(run: RunNumber, template: number): string {
  return ownKey(`${run}/${template}`);
}

const noLimits: readonly Limit[] = [];

/** The `max-parallel` of its `foreach`, of an item. */
export function parallelLimits({ run, template, item }: ModuleRecord): readonly Limit[] {
  return item === -1 ? noLimits : (run.expansions.get(template)?.limits ?? noLimits);
}

/** The expansion that a module is an item of. */
export function expansionOf(item: ModuleRecord): Expansion {
  const expansion = item.run.expansions.get(item.template);
  assert(item.item >= 0 && expansion !== undefined, 'an item belongs to an expansion');
  return expansion;
}

/**
 * Modules as people count them: one with `foreach` is one while its list is unknown, then its items count in its
 * place.
 */
export function shownTotal({ modules, expansions }: RunRecord): number {
  let total = modules.length;
  for (const { count } of expansions.values()) if (count > 0) total--;
  return total;
}

/** How many of the modules in this phase are not shown, since their items are. */
export function hiddenIn({ modules, expansions }: RunRecord, phase: ModuleRecord['phase']): number {
  let hidden = 0;
  for (const { template, count } of expansions.values())
    if (count > 0 && modules[template]!.phase === phase) hidden++;
  return hidden;
}

/** In words, of a module whose items are executed or were. */
export function itemsText({ run, index }: ModuleRecord): string {
  const expansion = run.expansions.get(index);
  if (expansion === undefined) return '';
  const items = itemsOf(run, expansion);
  const failed = expansion.failed === 0 ? '' : `, ${expansion.failed} failed`;
  return `${items.filter(({ phase }) => isFinal(phase)).length} of ${expansion.count} items have ended${failed}`;
}
