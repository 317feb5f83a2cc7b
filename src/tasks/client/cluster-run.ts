/** The handle of one run. It sends no request until a method is called. */
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { usageError } from '../../errors.ts';
import { RESULT_OUTPUT } from '../names.ts';
import { finalModule, resultModules, resultOf, showsNoValues } from '../results.ts';
import { decode } from '../values/decode.ts';
import { abortable } from './abortable.ts';
import { checkNodejs } from './check-nodejs.ts';
import type { Connection } from './connection.ts';
import { throwWithHint, withHint } from './hints.ts';
import { logLines } from './log-lines.ts';
import { checkOptions } from './options.ts';
import { checkValuesKept, failureOf, mapResultOf, pipelineResultOf } from './outcome.ts';
import { hasEnded, taskOfModule } from './run-facts.ts';
import type { Ending } from './shared-stream.ts';
import type { DownloadOptions, LogLine, Run, RunProgress, WaitOptions } from './types.ts';

const WATCH_MS_MIN = 250;
const WATCH_MS_MAX = 5000;
/** The progress of a large run is expensive, so `watch` pauses for this many times a read's duration. */
const WATCH_PAUSE_FACTOR = 4;

/** What was submitted, which decides how the result is read. */
export type Origin =
  | { readonly kind: 'task'; readonly name: string }
  | { readonly kind: 'map'; readonly name: string; readonly count: number }
  | { readonly kind: 'file'; readonly name?: undefined }
  | { readonly kind: 'unknown'; readonly name?: string };

export class ClusterRun<R> implements Run<R> {
  readonly id: string;
  readonly #connection: Connection;
  readonly #origin: Origin;
  readonly #submittedAt: number | undefined;

  /** @param submittedAt See `StreamedRun`. */
  constructor(connection: Connection, id: string, origin: Origin, submittedAt?: number) {
    this.id = id;
    this.#connection = connection;
    this.#origin = origin;
    this.#submittedAt = submittedAt;
  }

  async result(options: WaitOptions = {}): Promise<R> {
    checkOptions('result', options, ['signal']);
    return (await abortable(options.signal, (signal) => this.#result(signal)).catch(
      throwWithHint,
    )) as R;
  }

  async #result(signal: AbortSignal | undefined): Promise<unknown> {
    const { reader } = this.#connection;
    const origin = this.#origin;
    const ending = await this.#wait(signal);
    if (ending.phase === 'succeeded') {
      const text = ending.values?.[RESULT_OUTPUT];
      if (origin.kind === 'task' && typeof text === 'string')
        return decode(text, `the result of "${origin.name}"`);
      if (origin.kind === 'map')
        return mapResultOf(await reader.results(this.id, signal), origin.name, origin.count);
    }
    const view = ending.view ?? (await reader.ended(this.id, signal));
    if (origin.name !== undefined && finalModule(view)?.name !== origin.name)
      throw usageError(`${this.id} is a run of "${view.name}", not of the task "${origin.name}"`);
    if (view.phase !== 'succeeded') throw failureOf(view);
    const isTask =
      origin.kind === 'unknown' ? await reader.isOfTasks(this.id, signal) : origin.kind === 'task';
    // Only the rows of results tell dropped values from a module that returned nothing.
    const empty = (isTask ? resultModules(view) : view.moduleList).filter(showsNoValues);
    if (empty.length > 0) checkValuesKept(await reader.results(this.id, signal), empty);
    return isTask ? resultOf(view) : pipelineResultOf(view);
  }

  #wait(signal: AbortSignal | undefined): Promise<Ending> {
    const { kind, name } = this.#origin;
    return this.#connection.waiter.wait(
      {
        id: this.id,
        name: kind === 'task' ? name : undefined,
        submittedAt: this.#submittedAt,
        isLarge: kind === 'map',
      },
      signal,
    );
  }

  progress(): Promise<RunProgress> {
    return this.#progress(undefined).catch(throwWithHint);
  }

  async #progress(signal: AbortSignal | undefined): Promise<RunProgress> {
    checkNodejs();
    const { reader } = this.#connection;
    const { phase, modules } = await reader.summary(this.id, signal);
    const running = hasEnded(phase) ? [] : (await reader.progress(this.id, signal)).modules;
    return {
      phase,
      done: modules.total - modules.waiting - modules.ready - modules.claimed,
      total: modules.total,
      running: running.map(({ module, fraction, message }) => ({
        task: taskOfModule(module),
        module,
        fraction,
        message,
      })),
    };
  }

  async *watch(options: WaitOptions = {}): AsyncGenerator<RunProgress, void, void> {
    checkOptions('watch', options, ['signal']);
    let previous: RunProgress | undefined;
    for (;;) {
      const began = performance.now();
      const progress = await abortable(options.signal, (signal) => this.#progress(signal)).catch(
        throwWithHint,
      );
      const pauseMs = Math.min(
        WATCH_MS_MAX,
        Math.max(WATCH_MS_MIN, WATCH_PAUSE_FACTOR * (performance.now() - began)),
      );
      if (!isDeepStrictEqual(progress, previous)) yield progress;
      if (hasEnded(progress.phase)) return;
      previous = progress;
      await abortable(options.signal, (signal) => pause(pauseMs, undefined, { signal }));
    }
  }

  async *logs(options: WaitOptions = {}): AsyncGenerator<LogLine, void, void> {
    checkOptions('logs', options, ['signal']);
    const { client, reader } = this.#connection;
    const { signal = new AbortController().signal } = options;
    try {
      // The stream would wait for an unknown run to appear.
      const { runId } = await abortable(signal, (own) => reader.summary(this.id, own));
      yield* logLines(client.events(`/api/v1/runs/${runId}/log?follow=true`, 0, signal));
    } catch (error) {
      throw withHint(error);
    }
    signal.throwIfAborted();
  }

  async download(directory: string, options: DownloadOptions = {}): Promise<string[]> {
    checkOptions('download', options, ['task', 'output', 'signal']);
    const { client, reader } = this.#connection;
    const folder = path.resolve(directory);
    return abortable(options.signal, async (signal) => {
      const view = (await this.#wait(signal)).view ?? (await reader.ended(this.id, signal));
      const hasFailed = view.phase !== 'succeeded';
      if (hasFailed && (options.task ?? options.output) === undefined) throw failureOf(view);
      const { downloadFiles } = await import('./download.ts');
      const files = await downloadFiles(client, view, folder, { ...options, signal });
      if (hasFailed && files.length === 0) throw failureOf(view);
      return files;
    }).catch(throwWithHint);
  }

  cancel(): Promise<void> {
    return this.#connection.cancel(this.id);
  }
}
