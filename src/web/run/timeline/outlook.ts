/** What the timeline shows besides executions: outages, and the forecast. */
import type { RunProgressJson } from '../../../http/views/events.ts';
import { stateOf, type RunModel } from '../run-model.ts';
import type { Lane } from './lanes.ts';
import type { Outage } from './outages.ts';

/** The row for modules that have not started. Their nodes are not known yet. */
export const FORECAST_LANE: Lane = { name: 'Not started', executions: [] };

export interface Forecast {
  /** The estimated end of each running module that has an estimate. */
  readonly ends: ReadonlyMap<number, number>;
  /** The number of modules that have not started, and the estimated end of the run. */
  readonly rest: { readonly count: number; readonly to: number } | undefined;
  /** The latest time in the forecast. */
  readonly end: number;
}

export interface Outlook extends Forecast {
  /** The current time, or undefined if the run has finished. */
  readonly now: number | undefined;
  readonly outages: readonly Outage[];
}

export function forecastOf(
  model: RunModel,
  progress: { readonly report: RunProgressJson; readonly at: number } | undefined,
  now: number,
): Forecast {
  const ends = new Map<number, number>();
  if (progress === undefined) return { ends, rest: undefined, end: now };
  const { report, at } = progress;
  let end = now;
  for (const { module, etaMs } of report.modules) {
    const position = model.positionOf(module);
    if (position === undefined || etaMs === null || at + etaMs <= now) continue;
    if (stateOf(model.phases[position]!) !== 'running') continue;
    ends.set(position, at + etaMs);
    end = Math.max(end, at + etaMs);
  }
  const count = model.counts.ready + model.counts.waiting;
  const to = report.etaMs === null ? now : at + report.etaMs;
  return count > 0 && to > now
    ? { ends, rest: { count, to }, end: Math.max(end, to) }
    : { ends, rest: undefined, end };
}
