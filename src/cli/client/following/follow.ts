/** Follows a run until it finishes, for `skein run` and `skein runs watch`. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { unreachable } from '../../../core/lib/assert.ts';
import { streamingNotice } from '../../../core/text/streaming.ts';
import { SkeinError, usageError } from '../../../errors.ts';
import type { RunEventJson } from '../../../http/views/events.ts';
import type { ModuleJson, RunJson } from '../../../http/views/runs.ts';
import { printedIncomplete } from '../available.ts';
import type { Client } from '../../../client/client.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { painter } from '../../output/format.ts';
import { printError } from '../../errors.ts';
import { hasColour, isLive, line, type CliIo } from '../../io.ts';
import { isHumanReadable, printData, type Format } from '../../output/output.ts';
import { followPrinter, type FollowPrinter } from '../../output/printers.ts';
import { failureBlocks } from '../../output/failures.ts';
import { summaryBlock } from '../../output/render.ts';
import { taskResultLine } from '../../output/task-result.ts';
import { LogFollower, jsonLines, LogReader, namedLines, serviceNotes } from './run-logs.ts';
import { runNews, type RunNews, type Stall } from './run-news.ts';
import { canSkipUnplaceable, type StallReason } from '../waits/stall-reason.ts';
import { RunTracker, type Transition } from './tracker.ts';
import { warningLines } from '../../output/module-warnings.ts';
import type { FlagsOf } from '../../flags.ts';
import { logsOption, outputOption, timeoutOptions } from '../../options.ts';
import { writer } from '../writes/write.ts';
import { failureAdvice } from '../../hints/failure-advice.ts';
import { isFailedJob } from '../is-job.ts';
import { independentRowsHint } from '../../output/row-lines.ts';

export interface FollowOptions {
  readonly format: Format;
  /**
   * Stops following after this long, with exit code 124. The run continues. Undefined means no
   * timeout.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Stops following, with exit code 5, when no module could be scheduled for this long. Undefined
   * means no timeout.
   */
  readonly placeTimeoutMs?: number | undefined;
  /** Whether to stream the output of the modules as well. */
  readonly logs?: boolean | undefined;
  /** The run's specification, if the caller has it. */
  readonly spec?: RunSpec;
  /** The pipeline file as the user typed it, for the commands that the summary suggests. */
  readonly file?: string | undefined;
  /** The value of `--out`, for the same commands. */
  readonly out?: string | undefined;
  /** The command that adds the run's trigger again and runs it, which the summary suggests. */
  readonly triggerUpdate?: string | undefined;
  /**
   * Whether the run is on the private node of `--local`. It cannot outlive the command, so Ctrl-C
   * cancels it, and no later commands are suggested.
   */
  readonly isLocal?: boolean;
  /** Is awaited before anything is printed. The events that happen meanwhile are still shown. */
  readonly beforeOutput?: () => Promise<void>;
  /** Receives the artifacts of each module that finishes, if the node sends them with its events. */
  readonly onArtifacts?: ((module: string, files: ModuleJson['files']) => void) | undefined;
}

export function followOptionsOf(
  flags: FlagsOf<typeof outputOption & typeof logsOption & typeof timeoutOptions>,
): FollowOptions {
  const { output, timeout, placeTimeout, logs } = flags;
  return { format: output, timeoutMs: timeout, placeTimeoutMs: placeTimeout, logs };
}

/**
 * Checks that `--logs` is compatible with `--detach` and `--output`.
 * @throws SkeinError OPTION_INVALID
 */
export function checkLogs({
  logs = false,
  detach = false,
  output,
}: {
  readonly logs?: boolean;
  readonly detach?: boolean;
  readonly output: Format;
}): void {
  if (logs && detach)
    throw usageError(
      '--logs cannot be used with --detach, which exits before the run prints anything',
      'Follow the output later with `skein logs -f RUN`.',
    );
  if (logs && !isHumanReadable(output) && output !== 'jsonl')
    throw new SkeinError(
      'OPTION_INVALID',
      `--logs cannot be used with -o ${output}, which prints only the final result; use table, wide or jsonl`,
    );
}

/** A second Ctrl-C within this time cancels the run. */
const CANCEL_WINDOW_MS = 2000;

const nothing: StallReason = { text: '', key: 'nothing' };

type Ending = 'final' | 'interrupt' | 'timeout' | 'unplaced';

export async function followRun(
  client: Client,
  io: CliIo,
  run: string,
  options: FollowOptions,
): Promise<ExitCode> {
  const view = await client.call('GET /api/v1/runs/{run}', { run });
  await options.beforeOutput?.();
  const follower = new Follower(client, io, view, options);
  return follower.follow(printsLines(io, options) ? await loopsOf(client, view, options.spec) : []);
}

/** Whether the run is shown as one line per change instead of as a live block or as data. */
function printsLines(io: CliIo, { format, logs = false }: FollowOptions): boolean {
  return isHumanReadable(format) && (logs || !isLive(io));
}

/**
 * Returns the names of a run's `foreach` and matrix modules. The view identifies only those that
 * have been expanded, so it is used only if the run has finished or its specification is unavailable.
 */
async function loopsOf(client: Client, view: RunJson, known?: RunSpec): Promise<string[]> {
  const spec =
    known ??
    (view.finishedAt === null
      ? await client.call('GET /api/v1/runs/{run}/spec', { run: view.runId }).catch(() => undefined)
      : undefined);
  const loops =
    spec?.modules.filter(({ foreach }) => foreach !== undefined) ??
    view.moduleList.filter(({ items }) => items !== null);
  return loops.map(({ name }) => name);
}

class Follower {
  readonly #client: Client;
  readonly #io: CliIo;
  readonly #view: RunJson;
  readonly #options: FollowOptions;
  readonly #tracker: RunTracker;
  readonly #printer: FollowPrinter;
  /** Streams the output of the modules. It is undefined without `--logs`. */
  readonly #logs: LogFollower | undefined;
  readonly #over = new AbortController();
  /** Resolves to true if Ctrl-C is pressed a second time within `CANCEL_WINDOW_MS`. */
  readonly #again = Promise.withResolvers<boolean>();
  #ending: Ending = 'final';
  #final: RunJson | undefined;
  #why: StallReason = nothing;
  #paused = false;
  #canSkip: Promise<boolean> | undefined;
  #isCancelled = false;
  #hasNotedStreaming = false;

  constructor(client: Client, io: CliIo, view: RunJson, options: FollowOptions) {
    this.#client = client;
    this.#io = io;
    this.#view = view;
    this.#options = options;
    this.#tracker = new RunTracker(view);
    const { format, logs = false } = options;
    this.#printer = followPrinter(
      io,
      format === 'jsonl'
        ? 'jsonl'
        : !isHumanReadable(format)
          ? 'silent'
          : printsLines(io, options)
            ? 'lines'
            : 'live',
    );
    if (logs)
      this.#logs = new LogFollower(
        new LogReader(client, view.runId, {
          follow: true,
          steps: format !== 'jsonl',
          withServices: format !== 'jsonl',
          onOmittedService: serviceNotes(io, view),
          signal: this.#over.signal,
        }),
        format === 'jsonl' ? jsonLines(io) : namedLines(io, view, { titles: this.#tracker }),
      );
  }

  async follow(loops: readonly string[]): Promise<ExitCode> {
    const { timeoutMs } = this.#options;
    const offInterrupt = this.#io.onSignal('SIGINT', () => {
      if (this.#options.isLocal === true && !this.#isCancelled) this.#cancelLocal();
      else if (this.#over.signal.aborted) this.#again.resolve(true);
      else this.#end('interrupt');
    });
    const timeout =
      timeoutMs === undefined ? undefined : setTimeout(() => this.#end('timeout'), timeoutMs);
    try {
      this.#printer.begin(this.#view, this.#tracker, loops);
      for await (const news of this.#news()) this.#show(news);
      await this.#readLogs();
      this.#noteStreaming(this.#final ?? {});
      this.#printer.end();
      clearTimeout(timeout);
      const code = await this.#finish();
      return this.#isCancelled ? exitCodes.interrupted : code;
    } finally {
      this.#printer.end();
      clearTimeout(timeout);
      offInterrupt();
    }
  }

  #end(ending: Ending): void {
    this.#ending = ending;
    this.#over.abort();
  }

  /** Cancels the run but keeps following it, so that its cleanup modules can finish. */
  #cancelLocal(): void {
    this.#isCancelled = true;
    line(this.#io.stderr, 'Cancelling the run. Press Ctrl-C again to skip its cleanup.');
    const body = { reason: 'cancelled by Ctrl-C' };
    // The request fails only if the run has finished or its node has stopped.
    writer(this.#io, this.#client)('POST /api/v1/runs/{run}:cancel', {
      run: this.#view.runId,
      body,
    }).catch(() => undefined);
  }

  #news(): AsyncIterable<RunNews> {
    const { format, onArtifacts, placeTimeoutMs } = this.#options;
    return runNews(this.#client, {
      tracker: this.#tracker,
      logs: this.#logs,
      signal: this.#over.signal,
      withResults: onArtifacts !== undefined,
      withOutages: isHumanReadable(format),
      withProgress: isHumanReadable(format),
      // The run is waiting for another run in its concurrency group.
      expectsStall: (this.#view.concurrency?.waitsFor ?? '') !== '',
      stallTimeoutMs: placeTimeoutMs,
      advise: (reason) => this.#withSkipAdvice(reason),
    });
  }

  #show(news: RunNews): void {
    switch (news.type) {
      case 'changed':
        return this.#take(news.event, news.transition);
      case 'stalled':
        return this.#takeStall(news);
      case 'outage':
        return this.#printer.outage(news.notice, news.isNews);
      case 'progress':
        this.#noteStreaming(news.report);
        return this.#printer.progress?.(news.report);
      case 'ended':
        this.#final = news.final;
        for (const transition of this.#tracker.reconcile(news.final))
          this.#printer.changed(transition, undefined);
        return;
      default:
        return unreachable(news);
    }
  }

  /**
   * Reads the remaining module output. A read error is printed but does not change the exit code.
   */
  async #readLogs(): Promise<void> {
    if (this.#over.signal.aborted) return;
    await this.#logs?.ended(this.#final).catch((error: unknown) => printError(this.#io, error));
  }

  #take(event: RunEventJson, transition: Transition | undefined): void {
    if (event.result !== undefined) this.#options.onArtifacts?.(event.module, event.result.files);
    if (event.type === 'run') return this.#takeRunEvent(event);
    if (event.type === 'copy') return this.#printer.copy(event);
    if (transition === undefined) return;
    if (this.#why.text !== '' && this.#tracker.counts.running > 0) this.#tellWhy(nothing);
    this.#printer.changed(transition, event);
  }

  #noteStreaming({ streams }: Pick<RunJson, 'streams'>): void {
    if (streams !== true || this.#hasNotedStreaming) return;
    this.#hasNotedStreaming = true;
    this.#printer.notice(`note: ${streamingNotice(this.#view)}`);
  }

  #takeRunEvent(event: RunEventJson): void {
    const paused = event.phase === 'paused';
    // After a reconnect, the new node replays the submission event first. That event must not count
    // as a resume.
    if (paused !== this.#paused && (paused || event.at !== this.#view.submittedAt)) {
      this.#paused = paused;
      this.#printer.paused(paused, event.note);
    }
    this.#printer.runEvent(event);
  }

  #takeStall({ reason = nothing, isLasting, hasTimedOut }: Stall): void {
    if (!this.#paused) this.#tellWhy(reason);
    // No other node can join a private one.
    const isHopeless = this.#options.isLocal === true && reason.isUnfit === true && isLasting;
    if (isHopeless || hasTimedOut) this.#end('unplaced');
  }

  /** Suggests `--skip-unplaceable` if that would skip something. */
  async #withSkipAdvice(why: StallReason): Promise<StallReason> {
    if (why.hasUnfit !== true) return why;
    const { spec } = this.#options;
    this.#canSkip ??= canSkipUnplaceable(this.#client, this.#view.runId, spec).catch(() => false);
    if (!(await this.#canSkip)) return why;
    return {
      ...why,
      text: `${why.text}. To skip such modules, use \`skein run --skip-unplaceable\``,
    };
  }

  #tellWhy(why: StallReason): void {
    if (why.text === this.#why.text) return;
    const isNews = why.key !== this.#why.key || why.text === '';
    this.#why = why;
    this.#printer.waits(why.text, isNews);
  }

  async #finish(): Promise<ExitCode> {
    const { shortId } = this.#view;
    const watchCommand = `skein runs watch ${shortId}`;
    // The run has finished; the timeout or interrupt only cut short the reading of its logs.
    if (this.#final !== undefined)
      return this.#ending === 'interrupt' ? exitCodes.interrupted : this.#summary();
    if (this.#options.isLocal === true && this.#ending !== 'final') return this.#abandon();
    switch (this.#ending) {
      case 'final':
        return this.#summary();
      case 'timeout':
        line(this.#io.stderr, `Timed out; the run continues. Watch it: ${watchCommand}`);
        return exitCodes.timeout;
      case 'unplaced':
        line(
          this.#io.stderr,
          `No module could be scheduled: ${this.#why.text}\nThe run stays queued. Watch it: ${watchCommand}`,
        );
        return exitCodes.unplaced;
      case 'interrupt':
        line(
          this.#io.stderr,
          `Detached; the run continues. Watch it: ${watchCommand}\nPress Ctrl-C again now to cancel the run.`,
        );
        return this.#mayCancel();
      default:
        return unreachable(this.#ending);
    }
  }

  /** Reports that a run on a private node ends with this command. */
  #abandon(): ExitCode {
    if (this.#ending === 'interrupt') return exitCodes.interrupted;
    const isTimeout = this.#ending === 'timeout';
    const why = isTimeout ? 'Timed out' : `No module could be scheduled: ${this.#why.text}`;
    line(this.#io.stderr, `${why}\nThe run is stopped, because its node ends with this command.`);
    return isTimeout ? exitCodes.timeout : exitCodes.unplaced;
  }

  async #mayCancel(): Promise<ExitCode> {
    const timer = setTimeout(() => this.#again.resolve(false), CANCEL_WINDOW_MS);
    const cancel = await this.#again.promise;
    clearTimeout(timer);
    if (!cancel) return exitCodes.interrupted;
    await writer(this.#io, this.#client)('POST /api/v1/runs/{run}:cancel', {
      run: this.#view.runId,
      body: { reason: 'cancelled by Ctrl-C' },
      command: `\`skein cancel ${this.#view.shortId}\``,
    });
    line(this.#io.stderr, `Run ${this.#view.shortId} is cancelled.`);
    return exitCodes.interrupted;
  }

  async #summary(): Promise<ExitCode> {
    const final = this.#final;
    if (final === undefined)
      throw new SkeinError('API_UNREACHABLE', 'The event stream ended before the run did');
    const { format } = this.#options;
    const io = this.#io;
    if (format === 'json' || format === 'yaml') printData(io, format, final);
    else if (format === 'name') line(io.stdout, final.runId);
    else if (format !== 'jsonl') await this.#tellPeople(final);
    for (const warning of warningLines(final, painter(hasColour(io, io.stderr))))
      line(io.stderr, warning);
    // Here `jsonl` prints only events.
    if (format !== 'jsonl' && printedIncomplete(io, format, final)) return exitCodes.runFailed;
    return final.phase === 'succeeded' ? exitCodes.ok : exitCodes.runFailed;
  }

  async #tellPeople(final: RunJson): Promise<void> {
    const io = this.#io;
    const paint = painter(hasColour(io, io.stdout));
    const { spec, file, out, triggerUpdate, isLocal = false } = this.#options;
    for (const block of failureBlocks(final, paint, {
      groups: io.env['GITHUB_ACTIONS'] === 'true',
      tails: this.#logs === undefined,
      advice: await failureAdvice(this.#client, final, isLocal),
      isLocal,
    }))
      line(io.stdout, block);
    const hint = spec && independentRowsHint(spec, final);
    if (hint !== undefined) line(io.stdout, hint);
    const isJob = file === undefined && (await isFailedJob(this.#client, final));
    const origin = { file, out, triggerUpdate, isLocal, isJob };
    const summary = summaryBlock(final, io.now(), paint, origin);
    line(io.stdout, `\n${summary}`);
    const result = spec && taskResultLine(spec, final);
    if (result !== undefined) line(io.stdout, result);
    if (isLocal) return;
    const { httpUrl } = await this.#client
      .call('GET /api/v1/status')
      .catch(() => ({ httpUrl: '' }));
    line(
      io.stdout,
      httpUrl === ''
        ? `view: skein runs view ${final.shortId}`
        : `view: ${this.#client.origin ?? httpUrl}/runs/${final.runId}`,
    );
  }
}
