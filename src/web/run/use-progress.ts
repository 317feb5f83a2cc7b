/** Polls the progress that a run's modules report, and the estimates derived from it. */
import { useEffect, useState } from 'preact/hooks';
import type { RunProgressJson } from '../../http/views/events.ts';
import { get, nodeNow } from '../api/api.ts';
import type { RunModel } from './run-model.ts';

const EVERY_MS = 2000;

export interface Progress {
  readonly report: RunProgressJson;
  /** When the report arrived. Its estimates count from this time. */
  readonly at: number;
}

/** Returns undefined until the first report arrives, and after the run has finished. */
export function useProgress({ runId }: RunModel, isLive: boolean): Progress | undefined {
  const [progress, setProgress] = useState<Progress>();
  useEffect(() => {
    if (!isLive) return undefined;
    const look = (): void =>
      void get('progress', runId).then(
        (report) => setProgress({ report, at: nodeNow() }),
        () => setProgress(undefined),
      );
    look();
    const timer = setInterval(look, EVERY_MS);
    return () => clearInterval(timer);
  }, [runId, isLive]);
  return isLive && progress?.report.runId === runId ? progress : undefined;
}
