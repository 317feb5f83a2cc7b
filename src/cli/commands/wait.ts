/** `skein runs wait`: waits for a run to finish without showing its progress. */
import type { RunEventJson } from '../../http/views/events.ts';
import type { RunJson } from '../../http/views/runs.ts';
import type { Client } from '../../client/client.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { pausedText } from '../output/format.ts';
import { line, type CliIo } from '../io.ts';

const QUEUE_CHECK_MS = 5000;
/**
 * How long to wait before printing that a run is paused. A node replays past events in a burst, so
 * if the pause is already over, its resume event arrives within this time.
 */
const HISTORY_MS = 200;

export interface WaitOptions {
  /** If false, returns the current state without waiting. */
  readonly wait: boolean;
  readonly timeoutMs: number | undefined;
}

export async function waitForRun(
  client: Client,
  io: CliIo,
  run: string,
  options: WaitOptions,
): Promise<{ readonly ending: ExitCode; readonly view: RunJson }> {
  const first = await client.call('GET /api/v1/runs/{run}', { run });
  if (first.finishedAt !== null) return { ending: endingOf(first), view: first };
  if (!options.wait) return { ending: exitCodes.pending, view: first };
  const over = new AbortController();
  let ending: ExitCode = exitCodes.interrupted;
  const off = io.onSignal('SIGINT', () => over.abort());
  const timer =
    options.timeoutMs === undefined
      ? undefined
      : setTimeout(() => {
          ending = exitCodes.timeout;
          over.abort();
        }, options.timeoutMs);
  const queue = watchQueue(client, io, over.signal);
  const pauses = new PauseNotice(io, `run ${first.shortId}`);
  if (first.paused !== null) pauses.paused(first.paused);
  try {
    for await (const event of client.runEvents(first.runId, over.signal)) {
      if (event.event === 'run') {
        const { phase, note, at } = JSON.parse(event.data) as RunEventJson;
        if (phase === 'paused') pauses.paused({ at, reason: note });
        else pauses.resumed(at === first.submittedAt);
      }
      if (event.event !== 'final') continue;
      const view = JSON.parse(event.data) as RunJson;
      return { ending: endingOf(view), view };
    }
    return { ending, view: first };
  } finally {
    clearInterval(queue);
    pauses.resumed(false);
    clearTimeout(timer);
    off();
  }
}

/**
 * Prints one notice each time a run or the queue is paused. Nothing is printed if a resume follows
 * within `HISTORY_MS`, since both are then replayed past events.
 */
class PauseNotice {
  readonly #io: CliIo;
  readonly #what: string;
  #known = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(io: CliIo, what: string) {
    this.#io = io;
    this.#what = what;
  }

  paused(pause: { readonly at: string | null; readonly reason: string }): void {
    if (this.#known) return;
    this.#known = true;
    this.#timer = setTimeout(
      () =>
        line(
          this.#io.stderr,
          `${this.#what} is paused ${pausedText(pause, this.#io.now())}; still waiting`,
        ),
      HISTORY_MS,
    );
  }

  /**
   * Records that the pause has ended.
   * @param submitted True for the run's submission event, which a node replays after a reconnect.
   * That event is not a resume, so the call does nothing.
   */
  resumed(submitted: boolean): void {
    if (submitted) return;
    clearTimeout(this.#timer);
    this.#known = false;
  }
}

/** Polls the cluster status and prints a notice each time the queue becomes paused. */
function watchQueue(client: Client, io: CliIo, signal: AbortSignal): NodeJS.Timeout {
  const words = new PauseNotice(io, 'the queue');
  const look = async (): Promise<void> => {
    const { queuePaused } = await client.call('GET /api/v1/status', { signal });
    if (signal.aborted) return;
    if (queuePaused === null) words.resumed(false);
    else words.paused(queuePaused);
  };
  const quietly = (): void => void look().catch(() => undefined);
  quietly();
  return setInterval(quietly, QUEUE_CHECK_MS);
}

function endingOf(run: RunJson): ExitCode {
  return run.phase === 'succeeded' ? exitCodes.ok : exitCodes.runFailed;
}
