/** One process's work on a batch of `skein exec`: its run, the delivery, and the exit code. */
import { constants } from 'node:os';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { formatCount } from '../../../core/text/count.ts';
import { isSkeinError } from '../../../errors.ts';
import type { RunJson } from '../../../http/views/runs.ts';
import type { Client } from '../../../client/client.ts';
import { exitCodes, EXEC_FAILED } from '../../exit-codes.ts';
import { isLive, line, type CliIo, type StopSignal } from '../../io.ts';
import { warningLines } from '../../output/module-warnings.ts';
import { secondCopiesHint } from '../../hints/second-copies.ts';
import type { Batch, Command } from './batches/batch.ts';
import type { Compiled, Plan } from './compile.ts';
import type { ExecFlags } from './flags.ts';
import { layoutOfPlan } from './delivery/layout.ts';
import { reportFailures } from './outcome.ts';
import { mixedBuildsWarning, recordPins } from './batches/packages.ts';
import { Delivery } from './delivery/results.ts';
import { say, resumeCommand, warnOfEditedInputs } from './batches/resume.ts';
import type { Mention } from './command/findings.ts';
import type { Invocation } from './invocation.ts';
import { OrderedStdout } from './delivery/stdout.ts';
import { syncResults } from './delivery/sync-results.ts';
import { BatchStream } from './streaming/batch-stream.ts';
import type { BatchFit } from './streaming/capacity.ts';
import { cancelRun, watchRun } from './watch.ts';
import { checkUnedited } from './batches/share-items.ts';
import { changedTimesNote } from './delivery/changed-times.ts';
import { removedInputsNote } from './delivery/removed-inputs.ts';
import { ownDirectories, recordOwnDirectories } from './delivery/own-directories.ts';
import { withheldBits } from './delivery/withheld-bits.ts';
import { BatchProgress } from './progress.ts';
import { summaryText } from './progress-text.ts';
import type { RunUpload } from '../../client/submission/run-upload.ts';

/** The commands that are to run. */
export interface Job {
  readonly flags: ExecFlags;
  readonly invocation: Invocation;
  readonly plan: Plan;
  /** A time before the local files were read. */
  readonly foundMs: number;
  /** The environment variables without which an item must not run. */
  readonly variables: readonly string[];
  readonly absoluteResults: readonly Mention[];
  /** The corrected line, if it has relative paths in place of all those. */
  readonly relativeLine?: string | undefined;
  /** The line that was advised before the start, because the command may lack something. */
  readonly advisedLine?: string | undefined;
}

export class Session {
  readonly io: CliIo;
  readonly client: Client;
  readonly batch: Batch;
  readonly delivery: Delivery;
  /** The specification that the cluster has accepted. */
  submitted: RunSpec | undefined;
  /** The items of the batch that the user has listed, in order. */
  #numbers: readonly number[];
  readonly #command: Command;
  /** What earlier runs of the command have made. */
  readonly #ownDirectories: ReadonlySet<string>;
  readonly #stdout: OrderedStdout;
  /** Aborted by the first stop signal. What has finished is still delivered. */
  readonly #interrupt = new AbortController();
  readonly #abandoned = Promise.withResolvers<undefined>();
  /** The run that this process has submitted. */
  #shortId: string | undefined;
  /** Only a batch on a terminal has a progress line and a summary. */
  #progress: BatchProgress | undefined;
  #summary: string | undefined;
  #stream: BatchStream | undefined;
  #isFollowing = false;
  #needsOtherCommand = false;
  #held: ReadonlySet<number> = new Set();

  constructor(
    io: CliIo,
    client: Client,
    batch: Batch,
    numbers: readonly number[],
    command: Command,
  ) {
    this.#command = command;
    this.#ownDirectories = ownDirectories(io, command);
    this.io = io;
    this.client = client;
    this.batch = batch;
    this.#numbers = numbers;
    const onProgress = (): void => {
      // Standard output may be a file that `--in` is about to send.
      if (this.#shortId !== undefined) this.#stdout.advance();
      this.#stream?.advance();
    };
    this.delivery = new Delivery({ io, client, batch, home: io.cwd, onProgress });
    this.#stdout = new OrderedStdout(io, client, batch, numbers, this.delivery.staging.signal);
  }

  /** Aborts when the user interrupts the command. */
  get signal(): AbortSignal {
    return this.#interrupt.signal;
  }

  /** Notes the unfinished items that must not run, and so keep the batch from succeeding. */
  hold(numbers: ReadonlySet<number>): void {
    this.#held = numbers;
  }

  /** Leaves items out, as if the user had not listed them. Call this before any output is written. */
  skip(numbers: ReadonlySet<number>): void {
    this.#numbers = this.#numbers.filter((number) => !numbers.has(number));
    this.#stdout.skip(numbers);
  }

  /**
   * Returns the exit code of `work`, or 128 plus the number of a stop signal. A second signal ends
   * the wait for `work`.
   */
  async perform(work: () => Promise<number>): Promise<number> {
    const { io, batch } = this;
    let signalled: number | undefined;
    const names: StopSignal[] = ['SIGINT', 'SIGTERM', 'SIGHUP'];
    const offs = names.map((name) =>
      io.onSignal(name, () => {
        // Closing a terminal can send SIGHUP several times.
        if (name === 'SIGHUP' && (io.ignoresHangup || signalled !== undefined)) return;
        if (signalled !== undefined || !this.#isFollowing) this.#abandoned.resolve(undefined);
        signalled ??= 128 + constants.signals[name];
        this.#progress?.stop();
        this.#interrupt.abort();
      }),
    );
    batch.add({ type: 'start', pid: process.pid, staging: this.delivery.staging.directory });
    let code: number | undefined;
    try {
      code = await Promise.race([work(), this.#abandoned.promise]);
      return signalled ?? code!;
    } catch (error) {
      if (signalled === undefined || isSkeinError(error)) throw error;
      return signalled;
    } finally {
      this.#progress?.stop();
      await this.#close(signalled !== undefined, code === undefined);
      if (this.#summary !== undefined) say(io, this.#summary);
      for (const off of offs) off();
    }
  }

  async #close(isSignalled: boolean, isCutShort: boolean): Promise<void> {
    const { io, batch } = this;
    await this.delivery.close();
    const made = new Set([...this.#ownDirectories, ...this.delivery.made]);
    recordOwnDirectories(io, this.#command, made);
    const isDelivered = (number: number): boolean =>
      batch.isDone(number) &&
      (batch.ended.get(number)!.stdout === undefined || batch.written.has(number));
    const left = this.#numbers.filter((number) => !batch.isDone(number)).length;
    batch.add({ type: 'stop', isInterrupted: isSignalled || isCutShort });
    const canResume = batch.journal?.isOpen === true;
    batch.journal?.close(batch.lines.every((_, at) => isDelivered(at + 1)));
    if (canResume && this.delivery.hasFailedWrites)
      line(io.stderr, `skein: to deliver the results once that is repaired: ${resumeCommand(io)}`);
    if (!canResume || (!isSignalled && this.#shortId === undefined)) return;
    const finished = `${this.#numbers.length - left} of ${formatCount(this.#numbers.length, 'item')}`;
    if (isSignalled) line(io.stderr, `skein: interrupted; ${finished} finished`);
    if (this.#needsOtherCommand && left === this.#numbers.length) return;
    if (left > this.#held.size || (isSignalled && !this.#numbers.every(isDelivered)))
      line(io.stderr, `skein: to run the rest: ${resumeCommand(io)}`);
  }

  /** Call this before any file is uploaded. */
  openStream({ plan }: Job, upload: RunUpload, fit: BatchFit): BatchStream {
    const { io, client, batch, delivery } = this;
    const init = { io, client, batch, delivery, stdout: this.#stdout, plan, upload };
    return (this.#stream = new BatchStream(init, fit));
  }

  /**
   * Submits the run, follows it, delivers its results and returns the exit code.
   * @param submit Returns the ID of the run.
   */
  async run(
    job: Job,
    sent: Compiled['sent'],
    submit: () => Promise<string>,
    upload: RunUpload,
  ): Promise<number> {
    const { io, batch } = this;
    this.signal.throwIfAborted();
    checkUnedited(batch, job.plan.tasks, sent);
    this.#isFollowing = true;
    const runId = await submit();
    const shortId = runId.split('-')[0]!;
    this.#shortId = shortId;
    const layout = {
      ...layoutOfPlan(io.cwd, runId, job.invocation, job.plan, sent),
      withheldBits: withheldBits(this.submitted!),
    };
    batch.add({
      type: 'run',
      layout,
      foundMs: job.foundMs,
      packages: job.plan.packages,
      requestKey: this.#stream?.requestKey,
    });
    this.delivery.begin(layout);
    this.#stream?.follow(runId);
    this.#stdout.advance();
    if (job.plan.local.items !== undefined && isLive(io, io.stderr))
      this.#progress = new BatchProgress({
        io,
        batch,
        tasks: job.plan.tasks,
        upload,
      });
    try {
      const final = await watchRun(io, this.client, {
        ...job.invocation,
        runId,
        tasks: job.plan.tasks,
        isLocal: job.flags.local === true,
        hasPackages: job.plan.packages !== undefined,
        signal: this.signal,
        progress: this.#progress,
        onEnded: (module) => this.delivery.offer(module),
      }).finally(() => this.#stream?.stop());
      return await (final === undefined
        ? this.#cancel(job, runId)
        : this.#conclude(job, runId, final));
    } catch (error) {
      if (job.flags.local !== true && !this.delivery.staging.signal.aborted)
        line(
          io.stderr,
          `skein: run ${shortId} is still in the cluster: skein runs view ${shortId}`,
        );
      throw error;
    }
  }

  /** Runs `work`, which itself ends its run after the first stop signal. */
  async follow(work: () => Promise<number>): Promise<number> {
    this.signal.throwIfAborted();
    this.#isFollowing = true;
    return work();
  }

  /** Writes the remaining standard output and the problems. Returns whether there were none. */
  async finish(): Promise<boolean> {
    const isComplete = this.delivery.report();
    const warning = mixedBuildsWarning(this.batch);
    if (warning !== undefined) line(this.io.stderr, `skein: ${warning}`);
    await this.#stdout.finish();
    // A resume that submits nothing may have delivered the results of such a run too.
    if (this.submitted === undefined || this.submitted.isReaderLocal === true)
      await syncResults(this.io, this.delivery);
    return isComplete && this.#held.size === 0;
  }

  async #cancel({ plan, flags }: Job, runId: string): Promise<number> {
    const { io, batch } = this;
    const view = await cancelRun(io, this.client, runId);
    recordPins(batch, view);
    if (plan.local.items === undefined) {
      if (batch.ended.size === 0) line(io.stderr, 'skein: cancelled; no results were downloaded');
      return exitCodes.interrupted;
    }
    line(io.stderr, 'skein: cancelled; saving the finished items (Ctrl-C again to stop)');
    await this.delivery.complete(
      view.moduleList.filter(({ phase }) => phase === 'succeeded'),
      false,
    );
    await this.finish();
    if (flags.local === true) await this.#stdout.keepWaiting();
    await this.#stream?.finish(view);
    return exitCodes.interrupted;
  }

  async #conclude(
    { plan, invocation, flags, foundMs, advisedLine }: Job,
    runId: string,
    final: RunJson,
  ): Promise<number> {
    const { io } = this;
    recordPins(this.batch, final);
    // With the only command, there is nothing that a signal should wait for.
    this.#isFollowing = plan.local.items !== undefined;
    const results = new Map(final.moduleList.map((module) => [module.name, module]));
    // The items of a module that was cancelled before it expanded have no results of their own.
    const ended = plan.tasks.map((task) => ({
      ...task,
      result: results.get(task.module) ?? results.get(task.module.split('[')[0]!)!,
    }));
    await this.delivery.complete(ended.map(({ module, result }) => ({ ...result, name: module })));
    this.#progress?.stop();
    const command = typedCommand(invocation, flags, final.runId);
    await this.delivery.sweep({ action: flags.leftovers, command });
    const isComplete = await this.finish();
    await this.#stream?.finish(final);
    const notes = [
      removedInputsNote(final.moduleList),
      changedTimesNote(this.delivery.changedTimes),
    ];
    for (const note of notes) if (note !== undefined) say(io, note);
    for (const warning of warningLines(final, (_colour, text) => text))
      line(io.stderr, `skein: ${warning}`);
    const hint = this.submitted && (await secondCopiesHint(this.client, this.submitted, final));
    if (hint !== undefined) line(io.stderr, `skein: ${hint}`);
    const { code, needsOtherCommand } = reportFailures(
      { io, plan, ended, advisedLine, batch: this.batch },
      invocation,
    );
    this.#needsOtherCommand = needsOtherCommand;
    await warnOfEditedInputs(io, this.batch, runId);
    if (this.#progress !== undefined)
      this.#summary = summaryText(
        ended.map(({ result }) => result),
        io.now() - foundMs,
      );
    return isComplete ? code : EXEC_FAILED;
  }
}

/** Returns a text that is equal only for the runs of one command. */
function typedCommand({ words, env }: Invocation, flags: ExecFlags, runId: string): string {
  // Standard input has no name, and may be another script or archive each time.
  if (flags.stdin === true) return runId;
  const { shell, container, packages, secret, label, node } = flags;
  const settings = { shell, container, packages, secret, label, node };
  return JSON.stringify([words, [...env], flags.in, flags.out, settings]);
}
