/**
 * Compiles and submits runs. This file has the compiler, so it is loaded at the first submission, and
 * stays out of an application's bundle.
 */
import path from 'node:path';
import type { Client } from '../../client/client.ts';
import { postRun } from '../../client/submission/post-run.ts';
import { remoteBlobStore } from '../../client/submission/remote-blobs.ts';
import type { Json, RunSpec } from '../../core/cell/spec/types.ts';
import { isSkeinError } from '../../errors.ts';
import type { AcceptedJson } from '../../http/views/runs.ts';
import { Uploads } from '../../io/blobs/uploads.ts';
import { cacheRoot } from '../../io/paths.ts';
import { runWarnings } from '../../pipeline/check/warnings.ts';
import { compileRun } from '../../pipeline/compile/compile.ts';
import { withOrigin } from '../../pipeline/compile/origin.ts';
import { withParamPaths } from '../../pipeline/compile/params/param-paths.ts';
import { loadPipeline } from '../../pipeline/load.ts';
import { withGiven } from '../../pipeline/params/given.ts';
import { warnProcess } from '../../terminal/process-warning.ts';
import { TaskCompiler } from '../compile.ts';
import type { AnyTask } from '../types.ts';
import type { BatchAnswerJson, BatchedJob } from '../../http/submissions/job-batch.ts';
import type { BatchCall } from './batcher.ts';
import { SharedWork } from './shared-work.ts';
import type { JobFields } from '../../pipeline/jobs/job-fields.ts';
import { withJobOptions } from '../../pipeline/jobs/with-job-options.ts';

/** The node that received a run's files may fail before the submission, so they are sent again. */
const ATTEMPTS_MAX = 3;

export type Work =
  | {
      readonly kind: 'task';
      readonly task: AnyTask;
      readonly input: unknown;
      readonly options: JobFields;
    }
  | { readonly kind: 'map'; readonly task: AnyTask; readonly inputs: readonly unknown[] }
  | { readonly kind: 'file'; readonly file: string; readonly params: object };

export class Submitter {
  readonly #client: Client;
  readonly #place: Uploads;
  readonly #compiler: TaskCompiler;
  readonly #uploads = new SharedWork();

  constructor(client: Client) {
    this.#client = client;
    const store = remoteBlobStore(client, undefined, () => this.#uploads.signal);
    this.#place = new Uploads(store, path.join(cacheRoot(process.env), 'files'));
    this.#compiler = new TaskCompiler(this.#place);
  }

  /** @param signal Prevents the request, but does not interrupt it: only its response names the run. */
  async submit(work: Work, requestKey: string, signal?: AbortSignal): Promise<AcceptedJson> {
    for (let attempt = 1; ; attempt++) {
      try {
        const spec = await this.#uploads.join(() => this.#compile(work), signal);
        signal?.throwIfAborted();
        return await postRun(this.#client, spec, requestKey, true, signal);
      } catch (error) {
        if (attempt === ATTEMPTS_MAX || !isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
        if (work.kind !== 'file') this.#compiler.forgetUploads(work.task);
      }
    }
  }

  /** Returns undefined if each run of the task must be compiled. */
  async submitBatch(
    task: AnyTask,
    jobs: BatchedJob[],
    call: BatchCall,
  ): Promise<BatchAnswerJson | undefined> {
    const spec = await this.#uploads.join(
      () => this.#compiler.withoutInput(task),
      call.signalUntilSent,
    );
    call.signalUntilSent.throwIfAborted();
    return spec && this.#client.call('POST /api/v1/runs:batch', { ...call, body: { spec, jobs } });
  }

  async #compile(work: Work): Promise<RunSpec> {
    switch (work.kind) {
      case 'task': {
        const spec = await this.#compiler.run(work.task, work.input);
        return withJobOptions(spec, work.options, { name: spec.name, now: Date.now() });
      }
      case 'map':
        return this.#compiler.map(work.task, work.inputs);
      case 'file':
        return this.#compileFile(work.file, work.params as Record<string, Json>);
    }
  }

  async #compileFile(file: string, params: Record<string, Json>): Promise<RunSpec> {
    const place = this.#place;
    const pipeline = await loadPipeline(file);
    const doubts: string[] = [];
    const spec = await compileRun(pipeline, params, {
      place,
      recordsGit: true,
      directory: process.cwd(),
      onDoubt: (doubt) => void doubts.push(doubt),
    });
    for (const warning of runWarnings(spec, doubts)) warnProcess(warning);
    const whole = withParamPaths(withGiven(spec, params), pipeline, params);
    return withOrigin(whole, pipeline, params, place);
  }
}
