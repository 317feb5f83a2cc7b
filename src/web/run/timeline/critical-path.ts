/** Finds the critical path of a run and summarizes where its time went. */
import { grouped } from '../../../core/text/count.ts';
import { shortDuration } from '../../../core/text/duration.ts';
import { isEarlier, moduleOf, type Times } from './executions.ts';
import type { RunModel } from '../run-model.ts';
import { groupName } from '../steps.ts';

/**
 * Returns the executions on the critical path, in time order. The predecessor of each execution is
 * whatever it waited for longest: a dependency, or an earlier execution of the same module.
 */
export function criticalPath(model: RunModel, { from, to, order }: Times): number[] {
  const { needs, itemOf } = model;
  const lastItem = new Map<number, number>();
  const earlier = new Map<number, number[]>();
  let last = -1;
  for (const execution of order) {
    if (isEarlier(model, execution)) {
      const module = moduleOf(model, execution);
      earlier.set(module, [...(earlier.get(module) ?? []), execution]);
      continue;
    }
    if (last === -1 || to[execution]! >= to[last]!) last = execution;
    const of = itemOf[execution]!;
    const known = lastItem.get(of);
    if (of !== -1 && (known === undefined || to[execution]! > to[known]!))
      lastItem.set(of, execution);
  }
  /**
   * Returns the execution that this one waited for, or -1. That is the module's previous execution
   * if it has one, or else the dependency that ended last. A dependency that never ran is replaced
   * by its own dependencies.
   */
  const before = (execution: number): number => {
    const module = moduleOf(model, execution);
    let found = -1;
    for (const one of earlier.get(module) ?? [])
      if (
        // Executions of no length would otherwise precede each other.
        (one < execution || from[one]! < from[execution]! || !isEarlier(model, execution)) &&
        to[one]! <= from[execution]! &&
        (found === -1 || to[one]! > to[found]!)
      )
        found = one;
    if (found !== -1) return found;
    const seen = new Set<number>();
    const rest = [itemOf[module] === -1 ? module : itemOf[module]!];
    for (let next = rest.pop(); next !== undefined; next = rest.pop())
      for (const need of needs[next]!) {
        if (seen.has(need)) continue;
        seen.add(need);
        const ended = lastItem.get(need) ?? need;
        // A dependency that ran again later, to restore its artifacts, did not delay this execution.
        if (from[ended] === 0 || from[ended]! > from[execution]!) rest.push(need);
        else if (found === -1 || to[ended]! > to[found]!) found = ended;
      }
    return found;
  };
  const path: number[] = [];
  for (; last !== -1; last = before(last)) path.push(last);
  return path.toReversed();
}

export interface Summary {
  readonly headline: string;
  readonly detail: string;
}

/**
 * Describes the largest use of time on the critical path. It states measurements only. The run does
 * not record why a module waited, and shortening one module may just make another path critical.
 * @param now The current time, which counts while an unfinished run has nothing running.
 */
export function summaryOf(
  model: RunModel,
  times: Times,
  path: readonly number[],
  now: number,
): Summary | undefined {
  const { from, fetched, to, begin } = times;
  const uses = new Map<string, Use>();
  const add = (kind: Use['kind'], execution: number, ms: number): void => {
    const module = moduleOf(model, execution);
    const group = kind === 'ran' || kind === 'repeated' ? groupName(model.names[module]!) : '';
    const use = uses.get(`${kind} ${group}`) ?? {
      kind,
      group,
      ms: 0,
      count: 0,
      longestMs: -1,
      longest: module,
    };
    uses.set(`${kind} ${group}`, use);
    use.ms += Math.max(0, ms);
    use.count += 1;
    if (ms > use.longestMs) [use.longestMs, use.longest] = [ms, module];
  };
  let reached = begin;
  for (const execution of path) {
    add('waited', execution, from[execution]! - reached);
    add('fetched', execution, fetched[execution]! - Math.max(reached, from[execution]!));
    const ranMs = to[execution]! - Math.max(reached, fetched[execution]!);
    add(isEarlier(model, execution) ? 'repeated' : 'ran', execution, ranMs);
    reached = Math.max(reached, to[execution]!);
  }
  const { running, ready, waiting } = model.counts;
  // A run that is stalled, such as at an approval, is still adding to its critical path.
  const stalledMs = running === 0 && ready + waiting > 0 ? Math.max(0, now - reached) : 0;
  if (stalledMs > 0 && path.length > 0) {
    add('waited', path.at(-1)!, stalledMs);
    reached = now;
  }
  const [most] = [...uses.values()].toSorted((a, b) => b.ms - a.ms);
  if (most === undefined || reached <= begin) return undefined;
  const title = model.titles[most.longest]!;
  const name = most.count === 1 ? title : most.group;
  const activity = {
    waited: 'waiting to start',
    fetched: 'fetching inputs',
    repeated: `on executions of ${name} that were repeated`,
    ran:
      most.count === 1
        ? `running ${name}`
        : `running ${grouped(most.count)} ${name} modules in sequence`,
  }[most.kind];
  const wait =
    stalledMs > 0 && stalledMs === most.longestMs ? 'is still in progress' : `was before ${title}`;
  const longest =
    most.kind === 'waited' ? ` The longest wait, ${shortDuration(most.longestMs)}, ${wait}.` : '';
  const percent = Math.round((100 * most.ms) / (reached - begin));
  const soFar = running + ready + waiting > 0 ? ' so far' : '';
  return {
    headline: `${percent}% of the critical path${soFar} was spent ${activity}.`,
    detail: `That is ${shortDuration(most.ms)} of ${shortDuration(reached - begin)}.${longest}`,
  };
}

/** One use of time on the critical path, summed over its executions. */
interface Use {
  readonly kind: 'waited' | 'fetched' | 'repeated' | 'ran';
  /** The name shared by similar modules, or '' if the use is summed over all modules. */
  readonly group: string;
  ms: number;
  count: number;
  longestMs: number;
  /** The module with the largest share. */
  longest: number;
}
