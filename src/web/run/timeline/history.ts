/** Derives the totals and the notable events of a run from its executions. */
import type { RunModel } from '../run-model.ts';
import { isEarlier, moduleOf, nodeOf, stateOfExecution, type Times } from './executions.ts';
import type { Outage } from './outages.ts';

/** Returns the time that all modules together spent in each activity, in ms. */
export function totalsOf(
  model: RunModel,
  times: Times,
  now: number,
): Record<'queued' | 'running' | 'fetching' | 'discarded', number> {
  const { ready, from, fetched, to } = times;
  const totals = { queued: 0, running: 0, fetching: 0, discarded: 0 };
  // A module is not queued while one of its earlier executions runs.
  const reached = new Float64Array(model.names.length);
  for (const execution of times.order) {
    const module = moduleOf(model, execution);
    totals.queued += Math.max(0, from[execution]! - Math.max(ready[execution]!, reached[module]!));
    reached[module] = Math.max(reached[module]!, to[execution]!);
    totals.fetching += fetched[execution]! - from[execution]!;
    const state = stateOfExecution(model, execution);
    const isDiscarded =
      isEarlier(model, execution) && (state === 'failed' || state === 'cancelled');
    totals[isDiscarded ? 'discarded' : 'running'] += to[execution]! - fetched[execution]!;
  }
  for (let module = 0; module < model.phases.length; module++)
    if (model.phases[module] === 'ready' && model.readyAt[module] !== 0 && model.isListed(module))
      totals.queued += Math.max(0, now - Math.max(model.readyAt[module]!, reached[module]!));
  return totals;
}

export interface RunEvent {
  readonly at: number;
  readonly kind: 'failed' | 'requeued' | 'restarted' | 'offline' | 'online' | 'succeeded';
  /** The module or node that the event is about. */
  readonly subject: string;
  readonly text: string;
}

/** Returns the failures, interruptions, restarts and outages, newest first. */
export function eventsOf(model: RunModel, times: Times, outages: readonly Outage[]): RunEvent[] {
  const events = outages.flatMap(({ node: subject, from, to, end }): RunEvent[] => {
    const left: RunEvent = { at: from, kind: 'offline', subject, text: 'went offline' };
    return end === 'returned'
      ? [left, { at: to, kind: 'online', subject, text: 'came back online' }]
      : [left];
  });
  const unfinished = new Set<number>();
  for (const execution of times.order) {
    const module = moduleOf(model, execution);
    const add = (kind: RunEvent['kind'], at: Float64Array, verb: string): void => {
      const node = nodeOf(model, execution);
      events.push({
        at: at[execution]!,
        kind,
        subject: model.titles[module]!,
        text: node === '' ? verb : `${verb} on ${node}`,
      });
    };
    if (unfinished.delete(module)) add('restarted', times.from, 'started again');
    const end = isEarlier(model, execution)
      ? model.past.state[execution - model.phases.length]
      : model.phases[module];
    if (end === 'failed') add('failed', times.to, 'failed');
    else if (end === 'lost') add('failed', times.to, 'was interrupted');
    else if (end === 'returned') add('requeued', times.to, 'was stopped and requeued');
    else continue;
    unfinished.add(module);
  }
  return events.toReversed().toSorted((a, b) => b.at - a.at);
}

/**
 * Adds the latest successes on the critical path to the events, until there are `wanted` events.
 * Successes never displace a failure or an outage.
 */
export function withMilestones(
  events: readonly RunEvent[],
  model: RunModel,
  { to }: Times,
  path: readonly number[],
  wanted: number,
): RunEvent[] {
  const milestones = path
    .filter((execution) => model.phases[execution] === 'succeeded')
    .toReversed()
    .slice(0, Math.max(0, wanted - events.length))
    .map((module): RunEvent => {
      const node = model.nodeOf(module);
      const text = node === '' ? 'succeeded' : `succeeded on ${node}`;
      return { at: to[module]!, kind: 'succeeded', subject: model.titles[module]!, text };
    });
  return [...milestones, ...events].toSorted((a, b) => b.at - a.at);
}
