/**
 * Groups a run's modules into steps. Modules form one step if their names differ only in numbers
 * and they depend on the same steps.
 */
import { noCounts, stateOf, type RunModel, type State } from './run-model.ts';

export interface Step {
  /** The name of the step's first module. It is unique and identifies the step in URLs. */
  readonly key: string;
  /**
   * The display name, such as `encode` for encode-0001, encode-0002 and so on. A step with one
   * module uses that module's full name.
   */
  readonly name: string;
  /** The positions of the step's modules, in order. */
  readonly members: readonly number[];
  /** The positions of the steps that this step depends on. */
  readonly needs: readonly number[];
}

export interface Steps {
  readonly list: readonly Step[];
  /** Maps a module's position to its step's position. */
  readonly stepOf: Int32Array;
}

type Shape = Pick<RunModel, 'names' | 'needs' | 'itemOf'>;

const folded = new WeakMap<Shape['names'], Steps>();

/** Returns the steps of a run. The result is cached until the run gains modules. */
export function stepsOf(run: Shape): Steps {
  const known = folded.get(run.names);
  if (known !== undefined) return known;
  const steps = fold(run);
  folded.set(run.names, steps);
  return steps;
}

function fold({ names, needs, itemOf }: Shape): Steps {
  const stepOf = new Int32Array(names.length).fill(-1);
  /**
   * A two-level index of the steps found so far. The outer key lists a step's dependencies, and the
   * inner key is its module name without numbers.
   */
  const positions = new Map<string, Map<string, number>>();
  const needsOf: (readonly number[])[] = [];
  for (const module of inOrder(needs, itemOf)) {
    const needed = stepsNeeded(needs[module]!, stepOf);
    const key = needed.length === 1 ? String(needed[0]) : needed.join(' ');
    let alike = positions.get(key);
    if (alike === undefined) positions.set(key, (alike = new Map()));
    const stem = stemOf(names[module]!);
    let step = alike.get(stem);
    if (step === undefined) {
      step = needsOf.push(needed) - 1;
      alike.set(stem, step);
    }
    stepOf[module] = step;
  }
  const hasItems = new Uint8Array(names.length);
  for (const of of itemOf) if (of !== -1) hasItems[of] = 1;
  const members = needsOf.map((): number[] => []);
  for (let module = 0; module < names.length; module++) {
    const of = itemOf[module]!;
    if (of !== -1) stepOf[module] = stepOf[of]!;
    if (hasItems[module] === 0) members[stepOf[module]!]!.push(module);
  }
  return { list: named(members, needsOf, names, itemOf), stepOf };
}

function stepsNeeded(needs: readonly number[], stepOf: Int32Array): readonly number[] {
  // Most modules of a large run have at most one dependency, so avoid allocating a set for them.
  if (needs.length === 0) return needs;
  if (needs.length === 1) return [stepOf[needs[0]!]!];
  const steps = new Set<number>();
  for (const need of needs) steps.add(stepOf[need]!);
  return [...steps].toSorted((a, b) => a - b);
}

/**
 * Returns the modules in topological order. Items are omitted, because they take the place of their
 * `foreach` module.
 */
export function inOrder(needs: Shape['needs'], itemOf: Shape['itemOf']): Int32Array {
  const { length } = needs;
  const missing = new Int32Array(length);
  // The dependents of all modules are stored in one flat array. Once it is filled, those of module
  // m are at `neededBy[ends[m]]` up to, but excluding, `neededBy[ends[m + 1]]`.
  const ends = new Int32Array(length + 1);
  for (let module = 0; module < length; module++) {
    const list = needs[module]!;
    missing[module] = list.length;
    for (const need of list) ends[need]! += 1;
  }
  for (let module = 1; module <= length; module++) ends[module]! += ends[module - 1]!;
  const neededBy = new Int32Array(ends[length]!);
  for (let module = length - 1; module >= 0; module--)
    for (const need of needs[module]!) neededBy[(ends[need]! -= 1)] = module;
  const ready = new Int32Array(length);
  let found = 0;
  for (let module = 0; module < length; module++)
    if (missing[module] === 0) ready[found++] = module;
  // `ready` is a queue that grows during the loop.
  for (let index = 0; index < found; index++) {
    const module = ready[index]!;
    for (let at = ends[module]!; at < ends[module + 1]!; at++)
      if ((missing[neededBy[at]!]! -= 1) === 0) ready[found++] = neededBy[at]!;
  }
  return ready.subarray(0, found).filter((module) => itemOf[module] === -1);
}

const [ZERO, NINE] = [48, 57];

/**
 * Replaces each number in a name with `#`, and removes the item labels of reusable pipelines, so
 * `deploy (eu)/push` becomes `deploy/push`.
 */
function stemOf(whole: string): string {
  const name = whole.includes(')/') ? whole.replaceAll(/ \([^()]*\)(?=\/)/g, '') : whole;
  let stem = '';
  let rest = 0;
  for (let at = 0; at < name.length; at++) {
    if (!isDigit(name, at)) continue;
    stem += `${name.slice(rest, at)}#`;
    while (isDigit(name, at + 1)) at += 1;
    rest = at + 1;
  }
  return rest === 0 ? name : stem + name.slice(rest);
}

function isDigit(text: string, at: number): boolean {
  const code = text.charCodeAt(at);
  return code >= ZERO && code <= NINE;
}

/**
 * Returns the name shared by a group of modules: `encode-0412` → `encode`, `left-3-of-9` →
 * `left-…-of`.
 */
export function groupName(name: string): string {
  const stem = stemOf(name.replace(/\[\d+\]$/, ''))
    .replace(/[-_.:]*#$/, '')
    .replaceAll('#', '…');
  return stem === '' ? name : stem;
}

/**
 * Names the steps. Steps whose names would collide are named after their first and last modules
 * instead.
 */
function named(
  members: readonly number[][],
  needs: readonly (readonly number[])[],
  names: readonly string[],
  itemOf: readonly number[],
): Step[] {
  const short = members.map((list) => {
    const first = names[list[0]!]!;
    return list.length === 1 && itemOf[list[0]!] === -1 ? first : groupName(first);
  });
  const uses = new Map<string, number>();
  for (const name of short) uses.set(name, (uses.get(name) ?? 0) + 1);
  return members.map((list, step) => {
    const [first, last] = [names[list[0]!]!, names[list.at(-1)!]!];
    const range = list.length === 1 ? first : `${first} … ${last}`;
    return {
      key: first,
      name: uses.get(short[step]!) === 1 ? short[step]! : range,
      members: list,
      needs: needs[step]!,
    };
  });
}

export interface StepSum {
  readonly counts: Record<State, number>;
  /** The median duration of the finished modules, or 0 if none has finished. */
  readonly typicalMs: number;
  readonly slowestMs: number;
}

export function sumOf({ members }: Step, { phases, durations }: RunModel): StepSum {
  const counts = noCounts();
  const took = new Float64Array(members.length);
  let ended = 0;
  for (const module of members) {
    const state = stateOf(phases[module]!);
    counts[state] += 1;
    if (state === 'done' || state === 'failed') took[ended++] = durations[module]!;
  }
  const sorted = took.subarray(0, ended).sort();
  return {
    counts,
    typicalMs: sorted[Math.floor((ended - 1) / 2)] ?? 0,
    slowestMs: sorted[ended - 1] ?? 0,
  };
}

/**
 * Returns a step with its dependencies and dependents up to `lines` edges away, nearest first. At
 * most `max` steps are returned.
 */
export function around(steps: readonly Step[], step: number, lines: number, max: number): number[] {
  const neededBy: number[][] = steps.map(() => []);
  for (const [position, { needs }] of steps.entries())
    for (const need of needs) neededBy[need]!.push(position);
  const found = new Set([step]);
  let ends = { before: [step], after: [step] };
  for (let line = 0; line < lines; line++) {
    ends = {
      before: ends.before.flatMap((position) => steps[position]!.needs),
      after: ends.after.flatMap((position) => neededBy[position]!),
    };
    for (const position of [...ends.before, ...ends.after]) {
      if (found.size >= max) return [...found];
      found.add(position);
    }
    ends = { before: [...new Set(ends.before)], after: [...new Set(ends.after)] };
  }
  return [...found];
}
