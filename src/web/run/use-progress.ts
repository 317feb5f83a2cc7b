/** Polls the progress that a run's modules report, and the estimates derived from it. */
import type { RunProgressJson } from '../../http/views/events.ts';
import { get, nodeNow } from '../api/api.ts';
import { useLoaded } from '../api/use-query.ts';
import type { RunModel } from './run-model.ts';
import { hasLiveTimes } from './run-store.ts';

const EVERY_MS = 2000;

export interface Progress {
  readonly report: RunProgressJson;
  /** When the report arrived. Its estimates count from this time. */
  readonly at: number;
}

/** Returns undefined until the first report arrives, while the run is stalled, and after it. */
export function useProgress({ runId }: RunModel, isLive: boolean): Progress | undefined {
  const load = async (): Promise<Progress | undefined> =>
    isLive
      ? { report: await get('runs/{run}/progress', { run: runId }), at: nodeNow() }
      : undefined;
  const { value, error } = useLoaded(load, { key: runId, everyMs: isLive ? EVERY_MS : 0 });
  return isLive && hasLiveTimes.value && error === '' ? value : undefined;
}
