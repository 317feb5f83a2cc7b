/** Follows the run of `skein exec` and shows its output. It prints nothing else while all is well. */
import { usageError } from '../../../errors.ts';
import type { RunEventJson } from '../../../http/views/events.ts';
import type { RunJson } from '../../../http/views/runs.ts';
import type { Client } from '../../client/client.ts';
import { OutageWatch } from '../../client/outage-watch.ts';
import { LogFollower, LogReader, namedLines, type Print } from '../../client/run-logs.ts';
import { isCheckDue, PLACEMENT_CHECK_MS, stallReason } from '../../client/stall-reason.ts';
import { RunTracker } from '../../client/tracker.ts';
import { printError } from '../../errors.ts';
import { line, type CliIo } from '../../io.ts';
import { LogLines } from '../../output/log-lines.ts';
import type { Task } from './compile.ts';

export interface Watched {
  readonly runId: string;
  readonly tasks: readonly Task[];
  /** Whether the logs hold only standard error. */
  readonly capturesStdout: boolean;
  readonly isLocal: boolean;
  readonly signal: AbortSignal;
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
  );
  const outages = new OutageWatch(client, (notice, isNews) => {
    if (isNews && notice !== '') line(io.stderr, `skein: ${notice}`);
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
  const timer = setInterval(() => void checkStall().catch(() => undefined), PLACEMENT_CHECK_MS);
  outages.start();
  try {
    for await (const { event, data } of client.runEvents(runId, signal)) {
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
      tracker.apply(change);
    }
    over.signal.throwIfAborted();
    return undefined;
  } finally {
    clearInterval(timer);
    outages.stop();
    over.abort();
  }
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
