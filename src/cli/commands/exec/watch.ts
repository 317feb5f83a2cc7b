/** Follows the run of `skein exec`, and shows its output and why it waits. */
import { isSkeinError, usageError } from '../../../errors.ts';
import type { RunEventJson } from '../../../http/views/events.ts';
import type { RunJson } from '../../../http/views/runs.ts';
import { availableRun } from '../../client/available.ts';
import type { Client } from '../../../client/client.ts';
import { OutageWatch } from '../../client/following/outage-watch.ts';
import { LogFollower, LogReader, namedLines, type Print } from '../../client/following/run-logs.ts';
import { isCheckDue, PLACEMENT_CHECK_MS, stallReason } from '../../client/waits/stall-reason.ts';
import { RunTracker } from '../../client/following/tracker.ts';
import { writer } from '../../client/writes/write.ts';
import { printError } from '../../errors.ts';
import { line, type CliIo } from '../../io.ts';
import { LogLines } from '../../output/log-lines.ts';
import type { Task } from './compile.ts';
import type { Announced } from './delivery/results.ts';
import { PreparationLines } from '../../output/preparation-lines.ts';
import type { BatchProgress } from './progress.ts';

/** The log of an item is followed once it has run for this long. Shorter items need no request. */
const ITEM_LOG_DELAY_MS = 500;

export interface Watched {
  readonly runId: string;
  readonly tasks: readonly Task[];
  /** Whether the logs hold only standard error. */
  readonly capturesStdout: boolean;
  readonly isLocal: boolean;
  readonly hasPackages: boolean;
  readonly signal: AbortSignal;
  readonly progress?: BatchProgress | undefined;
  /** Called for each module that succeeds or fails, possibly more than once. */
  readonly onEnded: (module: Announced) => void;
}

/**
 * Returns the finished run, or undefined if the signal aborts first.
 * @throws SkeinError OPTION_INVALID if the private node cannot run the command
 */
export async function watchRun(
  io: CliIo,
  client: Client,
  watched: Watched,
): Promise<RunJson | undefined> {
  const { runId, isLocal } = watched;
  const over = new AbortController();
  const signal = AbortSignal.any([watched.signal, over.signal]);
  const view = await client.call('GET /api/v1/runs/{run}', { run: runId });
  const tracker = new RunTracker(view);
  const logs = new LogFollower(
    new LogReader(client, runId, { follow: true, signal }),
    logPrinter(io, view, watched),
    watched.tasks[0]?.item === undefined ? 0 : ITEM_LOG_DELAY_MS,
  );
  const outages = new OutageWatch(client, (notice, isNews) => {
    if (isNews)
      line(io.stderr, `skein: ${notice === '' ? 'The cluster is reachable again.' : notice}`);
  });
  let idleChecks = 0;
  let shownKey = '';
  const checkStall = async (): Promise<void> => {
    const { running, ready } = tracker.counts;
    idleChecks = running > 0 || ready === 0 ? 0 : idleChecks + 1;
    if (idleChecks === 0 || !isCheckDue(idleChecks)) return;
    const { text, key, isUnfit } = await stallReason(client, runId, signal);
    if (isLocal && isUnfit === true && idleChecks > 1)
      over.abort(usageError(`This host cannot run ${text}`));
    else if (key !== shownKey) line(io.stderr, `skein: waiting: ${text}`);
    shownKey = key;
  };
  const preparation = new PreparationLines();
  const showPreparation = async (): Promise<void> => {
    if (!watched.hasPackages || tracker.counts.running === 0) return;
    const call = { run: runId, signal, isOptional: true } as const;
    const report = await client.call('GET /api/v1/runs/{run}/progress', call);
    const text = preparation.next(report, io.now());
    if (text !== undefined) line(io.stderr, `skein: ${text}`);
  };
  const timer = setInterval(
    () => void Promise.allSettled([checkStall(), showPreparation()]),
    PLACEMENT_CHECK_MS,
  );
  outages.start();
  watched.progress?.start(tracker);
  try {
    for await (const { event, data } of client.runEvents(runId, signal, true)) {
      outages.heard();
      if (event === 'final') {
        const final = JSON.parse(data) as RunJson;
        clearInterval(timer);
        outages.stop();
        await logs.ended(final).catch((error: unknown) => printError(io, error));
        return final;
      }
      const change = JSON.parse(data) as RunEventJson;
      if (change.type === 'module') logs.onModuleEvent(change);
      const transition = tracker.apply(change);
      if (transition !== undefined) watched.progress?.record(transition);
      const { type, module: name, phase, result } = change;
      if (type === 'module' && (phase === 'succeeded' || phase === 'failed'))
        watched.onEnded({ name, phase, files: result?.files });
    }
    over.signal.throwIfAborted();
    return undefined;
  } finally {
    clearInterval(timer);
    outages.stop();
    logs.stop();
    over.abort();
  }
}

/** Cancels a run unless it has ended, and returns its last state. */
export async function cancelRun(io: CliIo, client: Client, runId: string): Promise<RunJson> {
  await writer(io, client)('POST /api/v1/runs/{run}:cancel', {
    run: runId,
    body: { reason: '`skein exec` was interrupted' },
    command: `\`skein cancel ${runId.split('-')[0]}\``,
  }).catch((error: unknown) => {
    if (!isSkeinError(error, 'RUN_FINAL')) throw error;
  });
  return availableRun(client, runId, { query: { consistency: 'strong' } });
}

function logPrinter(io: CliIo, view: RunJson, { tasks, capturesStdout }: Watched): Print {
  const target = capturesStdout ? { ...io, stdout: io.stderr } : io;
  if (tasks[0]?.item === undefined) {
    const lines = new LogLines({ io: target, name: '', width: 0, colour: 'cyan', tail: undefined });
    return (_module, event) => lines.take(event);
  }
  const titles = new Map(tasks.map(({ module, item }) => [module, item!.argument || "''"]));
  return namedLines(target, view, {
    titles: { titleOf: (module) => titles.get(module) ?? module },
  });
}
