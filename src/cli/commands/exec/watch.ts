/** Follows the run of `skein exec`, and shows its output and why it waits. */
import { unreachable } from '../../../core/lib/assert.ts';
import type { ReasonCode } from '../../../core/plan/explain/reason-code.ts';
import { isSkeinError, usageError } from '../../../errors.ts';
import type { RunJson } from '../../../http/views/runs.ts';
import { availableRun } from '../../client/available.ts';
import type { Client } from '../../../client/client.ts';
import { LogFollower, LogReader, namedLines, type Print } from '../../client/following/run-logs.ts';
import { runNews, type RunNews } from '../../client/following/run-news.ts';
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
/** The same for a single command. A log that is followed ends only at its node's next poll. */
const COMMAND_LOG_DELAY_MS = 200;

/** Items wait for these between any two others of a healthy batch, so each is shown only once. */
const ROUTINE_REASONS: ReadonlySet<string> = new Set<ReasonCode>(['inputs', 'delivery', 'soon']);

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
  const { runId, progress } = watched;
  const over = new AbortController();
  const signal = AbortSignal.any([watched.signal, over.signal]);
  try {
    const view = await client.call('GET /api/v1/runs/{run}', { run: runId, signal });
    const tracker = new RunTracker(view);
    const logs = new LogFollower(
      new LogReader(client, runId, { follow: true, signal }),
      logPrinter(io, view, watched),
      watched.tasks[0]?.item === undefined ? COMMAND_LOG_DELAY_MS : ITEM_LOG_DELAY_MS,
    );
    const show = newsPrinter(io, watched);
    const withProgress = watched.hasPackages || progress !== undefined;
    const following = { tracker, logs, signal, withResults: true, withOutages: true, withProgress };
    let final: RunJson | undefined;
    progress?.start(tracker);
    for await (const news of runNews(client, following))
      if (news.type === 'ended') final = news.final;
      else show(news);
    if (final !== undefined)
      await logs.ended(final).catch((error: unknown) => printError(io, error));
    return final;
  } catch (error) {
    if (watched.signal.aborted && error === watched.signal.reason) return undefined;
    throw error;
  } finally {
    over.abort();
  }
}

export function newsPrinter(
  io: CliIo,
  {
    isLocal,
    hasPackages,
    progress,
    onEnded,
  }: Pick<Watched, 'isLocal' | 'hasPackages' | 'progress' | 'onEnded'>,
): (news: Exclude<RunNews, { type: 'ended' }>) => void {
  const say = (text: string): void => line(io.stderr, `skein: ${text}`);
  const preparation = new PreparationLines();
  let shownKey = '';
  const shownCodes = new Set<string>();
  return (news) => {
    switch (news.type) {
      case 'changed': {
        if (news.transition !== undefined) progress?.record(news.transition);
        const { type, module: name, phase, result } = news.event;
        if (type === 'module' && (phase === 'succeeded' || phase === 'failed'))
          onEnded({ name, phase, files: result?.files });
        return;
      }
      case 'stalled': {
        if (news.reason === undefined) return;
        const { text, key, isUnfit = false, codes = [] } = news.reason;
        if (isLocal && isUnfit && news.isLasting) throw usageError(`This host cannot run ${text}`);
        const isRepeated = codes.every((code) => ROUTINE_REASONS.has(code) && shownCodes.has(code));
        if (key !== shownKey && !(codes.length > 0 && isRepeated)) say(`waiting: ${text}`);
        for (const code of codes) shownCodes.add(code);
        shownKey = key;
        return;
      }
      case 'outage':
        if (news.isNews) say(news.notice === '' ? 'The cluster is reachable again.' : news.notice);
        return;
      case 'progress': {
        const text = hasPackages ? preparation.next(news.report, io.now()) : undefined;
        if (text !== undefined) say(text);
        return;
      }
      default:
        return unreachable(news);
    }
  };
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
