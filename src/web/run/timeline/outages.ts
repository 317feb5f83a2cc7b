/** Finds the periods in which the nodes of a run were offline. */
import type { RunModel } from '../run-model.ts';
import { isEarlier, nodeOf, type Times } from './executions.ts';
import type { Span } from './time-axis.ts';

export interface Outage extends Span {
  readonly node: string;
  /**
   * What `to` means. `returned`: the node came back then. `open`: it is still offline. `unknown`:
   * the cluster does not record when it came back, and the outage may have ended earlier.
   */
  readonly end: 'returned' | 'open' | 'unknown';
}

/** The current state of a node. The times are in ms since the epoch. */
export interface Presence {
  readonly name: string;
  readonly offlineSince?: number;
  readonly onlineSince?: number;
}

/**
 * Returns the outages that began before `until`. A past outage is known only if it interrupted an
 * execution of this run, and begins when the cluster gave that execution up.
 */
export function outagesOf(
  model: RunModel,
  times: Times,
  nodes: readonly Presence[],
  until: number,
): Outage[] {
  const outages: Outage[] = [];
  const presences = new Map(nodes.map((node) => [node.name, node]));
  const losses = lossesOf(model, times);
  for (const node of model.nodes) {
    const { offlineSince = Infinity, onlineSince = 0 } = presences.get(node) ?? {};
    for (const { from, to: usedAt } of losses.get(node) ?? []) {
      if (from >= offlineSince) break;
      const latest = Math.min(usedAt, offlineSince, until);
      const hasReturned = onlineSince >= from && onlineSince <= latest;
      outages.push(
        hasReturned
          ? { node, from, to: onlineSince, end: 'returned' }
          : { node, from, to: latest, end: 'unknown' },
      );
    }
    if (offlineSince > model.submittedAt && offlineSince < until)
      outages.push({ node, from: offlineSince, to: until, end: 'open' });
  }
  return outages;
}

/**
 * Returns, for each node, the periods from a lost execution to the next execution that it was given.
 * The end is Infinity if there was none. Executions that were lost together share one period.
 */
function lossesOf(model: RunModel, { order, from, to }: Times): Map<string, Span[]> {
  const losses = new Map<string, { from: number; to: number }[]>();
  if (!model.past.state.includes('lost')) return losses;
  for (const execution of order) {
    const node = nodeOf(model, execution);
    const last = losses.get(node)?.at(-1);
    if (last?.to === Infinity && from[execution]! >= last.from) last.to = from[execution]!;
    if (!isEarlier(model, execution)) continue;
    if (model.past.state[execution - model.phases.length] !== 'lost') continue;
    const lost = { from: to[execution]!, to: Infinity };
    if (last === undefined) losses.set(node, [lost]);
    else if (last.to === Infinity) last.from = Math.min(last.from, lost.from);
    else losses.get(node)!.push(lost);
  }
  return losses;
}
