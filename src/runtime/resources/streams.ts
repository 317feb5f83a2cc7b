/** Follows the events and logs of runs. */
import { isLatest } from '../../core/cell/state/accessors.ts';
import { SkeinError, isSkeinError } from '../../errors.ts';
import type { LogEvent, RunEvent } from '../api.ts';
import { type ClusterClient, type Resource, STRONG } from '../client/cluster-client.ts';
import type { RunPlace } from '../client/events/run-followers.ts';
import { oneByOne } from '../client/events/watch.ts';
import { promised } from '../client/promised.ts';
import { isRunFinal } from '../../core/cell/state/state.ts';
import type { NodeRuntime } from '../node-runtime.ts';
import { readRun } from './run-reads.ts';

/** The delay before retrying the lookup of a run to follow. */
const RETRY_MS = 1000;

export function streamsApi(client: ClusterClient, runtime: NodeRuntime) {
  function follow(
    run: string,
    afterSequence: number | undefined,
    listener: (events: readonly RunEvent[]) => void,
    scope: 'all' | 'end' = 'all',
  ): () => void {
    if (run === '' && scope === 'end')
      return runtime.watches.follow(0, afterSequence, (events) => {
        const ends = events.filter(isEndOfRun);
        if (ends.length > 0 || events.length === 0) listener(ends);
      });
    if (run === '') return runtime.watches.follow(0, afterSequence, listener);
    let end: (() => void) | undefined;
    let ended = false;
    const begin = (): void => {
      if (ended || runtime.context.stopped) return;
      client.resolve(run).then(
        (found) => {
          if (!ended) end = runtime.followers.follow(found, afterSequence, listener, scope);
        },
        // Retry after temporary errors, such as no node being reachable. Give up if the run does
        // not exist.
        (error: unknown) =>
          void (isSkeinError(error, 'RUN_NOT_FOUND') || runtime.context.after(RETRY_MS, begin)),
      );
    };
    begin();
    return () => {
      ended = true;
      end?.();
    };
  }

  return {
    follow,
    watch: (run, after, listener) => oneByOne((told) => follow(run, after, told), listener),
    followAll: (after, listener) => runtime.watches.followAll(after, listener),
    /** Returns where to follow all runs from, so as to miss no event of this run or a later one. */
    startBefore: (runId: string, awaited: number) => runtime.watches.startBefore(runId, awaited),

    async *log(run, module, options = {}) {
      const { signal } = options;
      // Resolve `latest` once, so that the stream stays with this run if another is submitted.
      const id = isLatest(run) ? (await client.summary(run)).runId : run;
      const follower = runtime.logs.follow(id, module, options);
      try {
        for (;;) {
          const event = await promised<LogEvent | undefined>(signal, (done) => follower.next(done));
          if (event === undefined) return;
          yield event;
        }
      } finally {
        follower.stop();
      }
    },

    async wait(run, signal) {
      const found = await client.resolve(run, { signal });
      const { final, summary } = found;
      if (!final) await finished(runtime, found, signal);
      const view = await readRun(client, summary.runId);
      // The leader may have reported the end of the run before the local replica applied it.
      return isRunFinal(view.phase) ? view : await readRun(client, summary.runId, STRONG);
    },
  } satisfies Resource;
}

function isEndOfRun({ type, phase }: RunEvent): boolean {
  return type === 'run' && isRunFinal(phase);
}

function finished(
  runtime: NodeRuntime,
  run: RunPlace,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { followers, context } = runtime;
  return promised<void>(signal, (done) => {
    const ends: (() => void)[] = [];
    const finish = (error?: SkeinError | Error): void => {
      for (const end of ends.splice(0)) end();
      done(error);
    };
    const aborted = (): void => finish(new Error('aborted'));
    const told = (events: readonly RunEvent[]): void => {
      if (events.some(isEndOfRun)) finish();
    };
    ends.push(
      followers.follow(run, 0, told, 'end', () =>
        finish(new SkeinError('RUN_NOT_FOUND', `run ${run.runId} has been removed`)),
      ),
      context.onStop(() => finish(new SkeinError('NODE_STOPPING', 'the node is shutting down'))),
    );
    signal?.addEventListener('abort', aborted);
    ends.push(() => signal?.removeEventListener('abort', aborted));
  });
}
