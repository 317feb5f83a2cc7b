/** Translates the contexts that describe a job: `matrix`, `strategy` and `needs`. */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { hasExpression } from '../../../pipeline/expressions/syntax.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { quote } from '../../../pipeline/text/problems.ts';
import { needOf, property } from '../../expression-text.ts';
import type { Notes } from '../../notes.ts';
import { Untranslatable } from '../../untranslatable.ts';
import { itemsOf, peek, subtreeText, textOf, textsOf, type YamlValue } from '../../yaml-access.ts';
import { namedEntries } from '../typed-values.ts';
import { empty, unsupported } from './github-values.ts';
import {
  call,
  concatenated,
  constant,
  either,
  entryNamed,
  EXAMPLE,
  indexed,
  logical,
  oneOf,
  reference,
  SYSTEM,
  textReference,
  UNKNOWN,
  type Known,
  type Term,
} from './term.ts';

/** The most combinations of a matrix job whose outputs other jobs can read. */
const COMBINATIONS_MAX = 32;
export const RESULTS = oneOf('success', 'failure', 'cancelled', 'skipped');

export class JobValues {
  readonly #root: InputNode;
  readonly #job: InputNode;
  readonly #notes: Notes;
  readonly #matrix: InputNode | undefined;
  #keys: ReadonlyMap<string, Known> | undefined;
  #readsFailedItems = false;

  constructor(root: InputNode, job: InputNode, notes: Notes) {
    this.#root = root;
    this.#job = job;
    this.#notes = notes;
    this.#matrix = peek(job, 'strategy', 'matrix');
  }

  /** Whether an expression has read the outputs of a matrix job whose combinations may fail. */
  get readsFailedItems(): boolean {
    return this.#readsFailedItems;
  }

  matrix([name, ...rest]: readonly string[]): Term {
    if (this.#matrix === undefined) return empty(this.#notes, 'matrix', 'the job has no matrix');
    if (name === undefined) return reference('matrix');
    const found = entryNamed((this.#keys ??= keysOf(this.#matrix)), name);
    const isOpen = this.#matrix.kind !== 'map' || peek(this.#matrix, 'include')?.kind === 'scalar';
    if (found === undefined && !isOpen)
      return empty(this.#notes, `matrix.${name}`, 'the matrix has no such key');
    const [key, known] = found ?? [name, UNKNOWN];
    return below(reference(property('matrix', key), isOpen ? either(known, UNKNOWN) : known), rest);
  }

  strategy(name: string): Term {
    const setting = peek(this.#job, 'strategy', name);
    if (name === 'job-index' && this.#matrix === undefined) return constant(0);
    // A matrix key named `index` hides the position of the combination.
    if (name === 'job-index' && !(this.#keys ??= keysOf(this.#matrix!)).has('index'))
      return reference('item.index', SYSTEM);
    if (name === 'fail-fast' && setting === undefined) return constant(true);
    if (setting?.kind === 'scalar' && typeof setting.value !== 'string')
      return constant(setting.value);
    const isProduct = ['include', 'exclude'].every((key) => peek(this.#matrix, key) === undefined);
    const total = this.#matrix === undefined ? 1 : combinationsAtMost(this.#matrix);
    if (name === 'job-total' && isProduct && Number.isFinite(total)) return constant(total);
    throw unsupported(`strategy.${name}`);
  }

  /**
   * A module's `needs` has the modules of a called workflow in place of the call, and may have more
   * jobs behind one. In a workflow with calls, the context is therefore rebuilt from its members.
   */
  #allNeeds(): Term {
    const jobs = namedEntries(peek(this.#root, 'jobs'));
    const isCall = (job: InputNode | undefined): boolean => peek(job, 'uses') !== undefined;
    const ids = textsOf(peek(this.#job, 'needs'));
    if (ids.length === 0 || !jobs.some(([, job]) => isCall(job))) return reference('needs');
    const parts = ids.flatMap((id, at) => {
      const [key = id, job] = entryNamed(jobs, id) ?? [];
      if (isCall(job) && /\bneeds(?:\.\*\.outputs|\[[^'])/i.test(subtreeText(this.#job)))
        throw unsupported(`needs.${id}.outputs`);
      const start = needOf(key);
      const outputs = isCall(job) ? '{}' : call('toJSON', reference(`${start}.outputs`));
      const head = `${at === 0 ? '{' : ','}${JSON.stringify(key)}:{"result":"`;
      return [head, reference(`${start}.result`), '","outputs":', outputs, '}'];
    });
    return call('fromJSON', concatenated([...parts, '}']));
  }

  needs([name, section, output, ...rest]: readonly string[]): Term {
    if (name === undefined) return this.#allNeeds();
    const id = textsOf(peek(this.#job, 'needs')).find(
      (each) => each.toLowerCase() === name.toLowerCase(),
    );
    const absent = (path: string, why: string): Term =>
      empty(this.#notes, `needs.${name}${path}`, why);
    if (id === undefined) return absent('', 'the job does not need it');
    const [key = id, job] = entryNamed(namedEntries(peek(this.#root, 'jobs')), id) ?? [];
    const start = needOf(key);
    if (section === undefined) return reference(start);
    if (section.toLowerCase() === 'result' && output === undefined)
      return textReference(`${start}.result`, RESULTS);
    if (section.toLowerCase() !== 'outputs')
      return absent(`.${section}`, 'a job has only `result` and `outputs`');
    const matrix = peek(job, 'strategy', 'matrix');
    if (output === undefined && matrix !== undefined) throw unsupported(`needs.${name}.outputs`);
    if (output === undefined) return reference(`${start}.outputs`);
    const [declared] = entryNamed(namedEntries(peek(job, 'outputs')), output) ?? [];
    if (declared === undefined && peek(job, 'uses') === undefined)
      return absent(`.outputs.${output}`, 'that job declares no such output');
    // GitHub also keeps the outputs of a combination that has failed.
    if (matrix !== undefined && peek(job, 'continue-on-error') !== undefined)
      this.#readsFailedItems = true;
    const value = reference(property(`${start}.outputs`, declared ?? output));
    return below(
      matrix === undefined ? { ...value, isText: true } : lastValue(value, matrix, key),
      rest,
    );
  }
}

/** A module with a matrix has a list of values, of which GitHub keeps the last that is not empty. */
function lastValue(list: Term, matrix: InputNode, id: string): Term {
  const count = combinationsAtMost(matrix);
  if (count > COMBINATIONS_MAX || count === 0)
    throw new Untranslatable(
      `the outputs of the matrix job ${quote(id)} are lists with one value per combination`,
      'select an element of the list',
    );
  return logical(
    '||',
    Array.from({ length: count }, (_, at) => indexed(list, constant(count - 1 - at))),
  );
}

export function below(term: Term, path: readonly string[]): Term {
  return path.reduce(
    (base, name) => indexed(base, constant(/^\d+$/.test(name) ? Number(name) : name)),
    term,
  );
}

function dimensionsOf(matrix: InputNode): (readonly [string, InputNode])[] {
  return namedEntries(matrix).filter(([key]) => key !== 'include' && key !== 'exclude');
}

function combinationsAtMost(matrix: InputNode): number {
  const lengthOf = (list: InputNode): number =>
    list.kind === 'list' ? list.items.length : Infinity;
  if (matrix.kind !== 'map') return Infinity;
  const sizes = dimensionsOf(matrix).map(([, list]) => lengthOf(list));
  const include = peek(matrix, 'include');
  const product = sizes.length === 0 ? 0 : sizes.reduce((a, b) => a * b);
  return product + (include === undefined ? 0 : lengthOf(include));
}

/** Returns the values of each key of a matrix, with null if a combination may lack the key. */
function keysOf(matrix: InputNode): ReadonlyMap<string, Known> {
  const dimensions = new Map(dimensionsOf(matrix));
  const includes = itemsOf(peek(matrix, 'include'));
  const nodes = new Map(Array.from(dimensions, ([key, list]) => [key, [...itemsOf(list)]]));
  const listed = new Map(
    Array.from(nodes, ([key, items]) => [key, new Set(items.map(subtreeText))]),
  );
  /** The number of entries that may add a combination, in total and with each key. */
  let added = 0;
  const counts = new Map<string, number>();
  for (const entries of includes.map(namedEntries)) {
    const isNew =
      dimensions.size === 0 ||
      peek(matrix, 'exclude') !== undefined ||
      entries.some(([key, value]) => listed.get(key)?.has(subtreeText(value)) === false);
    if (isNew) added++;
    for (const [key, value] of entries) {
      getOrCreate(nodes, key, () => []).push(value);
      if (isNew) counts.set(key, (counts.get(key) ?? 0) + 1);
    }
  }
  return new Map(
    Array.from(nodes, ([key, items]) => {
      const isEverywhere =
        (dimensions.size === 0 || dimensions.has(key)) && (counts.get(key) ?? 0) === added;
      const isLiteral = !items.some((item) => hasExpression(subtreeText(item)));
      const values = [...items.map(exampleOf), ...(isEverywhere ? [] : [null])];
      return [key, either({ values, origin: isLiteral ? 'file' : 'outside' })];
    }),
  );
}

function exampleOf(node: InputNode): YamlValue {
  if (node.kind === 'list') return node.items.map(exampleOf);
  if (node.kind === 'map')
    return Object.fromEntries(namedEntries(node).map(([key, value]) => [key, exampleOf(value)]));
  if (node.kind === 'other') return null;
  if (typeof node.value !== 'string') return node.value;
  const [start, ...rest] = textOf(node)!.split('${{');
  return [start, ...rest.map((text) => text.slice(text.indexOf('}}') + 2))].join(EXAMPLE);
}
