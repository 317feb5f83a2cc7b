/** The client's methods that start runs. */
import { setTimeout as pause } from 'node:timers/promises';
import { errorMessage, tryOr } from '../../errors.ts';
import type { AcceptedJson } from '../../http/views/runs.ts';
import { warnProcess } from '../../terminal/process-warning.ts';
import { definitionOf, isMappable } from '../definition.ts';
import { loadLazyParts } from '../load-lazy-parts.ts';
import type { AnyTask } from '../types.ts';
import { decode } from '../values/decode.ts';
import { encode } from '../values/encode.ts';
import { abortable } from './abortable.ts';
import { checkNodejs } from './check-nodejs.ts';
import { ClusterRun, type Origin } from './cluster-run.ts';
import type { Batchable } from './batcher.ts';
import { Connection, type Started } from './connection.ts';
import { DebounceOrder } from './debounce-order.ts';
import { inputParams } from '../results.ts';
import { httpClientFor } from './http-client.ts';
import { mapInRuns } from './map-in-runs.ts';
import { checkOptions, checkText } from './options.ts';
import type { Submitter, Work } from './submitter.ts';
import type {
  ConnectOptions,
  JobOptions,
  PipelineResult,
  Run,
  RunOptions,
  SubmitOptions,
  TaskClient,
} from './types.ts';
import { jobFields, jobOptionNames } from '../../pipeline/jobs/job-fields.ts';
import { localJobs } from '../local/local-jobs.ts';
import { refuseInTask } from '../node/child-jobs.ts';
import { triggerBody } from './trigger-body.ts';
import { isLargeInput } from '../../pipeline/jobs/text-input.ts';

/**
 * An aborted call waits this long for the cancellation, because its program may exit at once. After
 * that, the cancellation continues in the background.
 */
const CANCEL_WAIT_MS_MAX = 2000;

/** Returns a client. It sends no request until it is used. */
export function connect(options: ConnectOptions = {}): TaskClient {
  checkOptions('connect', options, ['api', 'dataDir', 'token', 'tlsFingerprint', 'ca']);
  return new ClusterClient(new Connection(httpClientFor(options)), options) as TaskClient;
}

class ClusterClient {
  readonly #connection: Connection;
  readonly #options: ConnectOptions;
  readonly #order = new DebounceOrder();
  #submitter: Promise<Submitter> | undefined;

  constructor(connection: Connection, options: ConnectOptions) {
    this.#options = options;
    this.#connection = connection;
  }

  async run(
    task: AnyTask,
    input?: unknown,
    options: RunOptions & JobOptions = {},
  ): Promise<unknown> {
    checkOptions('run', options, ['key', 'signal', ...jobOptionNames]);
    const { name } = definitionOf(task);
    const work = jobOf(task, input, options);
    return this.#runToEnd(work, { kind: 'task', name }, options);
  }

  async map(task: AnyTask, given: readonly unknown[], options: RunOptions = {}): Promise<unknown> {
    checkOptions('map', options, ['key', 'signal']);
    const { name } = definitionOf(task);
    if (!Array.isArray(given)) throw new TypeError('the inputs of map() must be an array');
    options.signal?.throwIfAborted();
    const inputs = Array.from(given, (input, index) => copyOf(input, `inputs[${index}]`));
    if (inputs.length === 0) return [];
    if (!isMappable(task))
      return mapInRuns(inputs, options, (input, own) => this.run(task, input, own));
    return this.#runToEnd(
      { kind: 'map', task, inputs },
      { kind: 'map', name, count: inputs.length },
      options,
    );
  }

  async submit(task: AnyTask, input?: unknown, options: JobOptions = {}): Promise<Run<unknown>> {
    checkOptions('submit', options, ['key', ...jobOptionNames]);
    const { name } = definitionOf(task);
    const started = await this.#submit(jobOf(task, input, options), options);
    return this.#runOf(started, { kind: 'task', name });
  }

  async submitFile(
    file: string,
    params: object = {},
    options: SubmitOptions = {},
  ): Promise<Run<PipelineResult>> {
    checkOptions('submitFile', options, ['key']);
    const { runId } = await this.#submit(
      { kind: 'file', file, params: structuredClone(params) },
      options,
    );
    return new ClusterRun(this.#connection, runId, { kind: 'file' });
  }

  async trigger(name: string, input?: unknown, options: JobOptions = {}): Promise<Run<unknown>> {
    const jobs = localJobs();
    if (jobs !== undefined) return jobs.trigger(this.#options, name, input, options);
    checkNodejs();
    const body = triggerBody(name, input, options);
    const { key } = options;
    const { client, waiter } = this.#connection;
    const send = (requestKey: string): Promise<AcceptedJson> =>
      client.call('POST /api/v1/triggers/{trigger}:run', {
        trigger: name,
        body,
        requestKey,
        isRepeatable: true,
      });
    const job: Batchable = {
      task: name,
      job: body,
      send: (batch, call) =>
        client.call('POST /api/v1/triggers/{trigger}:batch', {
          ...call,
          trigger: name,
          body: { jobs: batch },
        }),
    };
    const started = await this.#order.send(name, body.debounce, () =>
      waiter.starting(name, false, () =>
        this.#connection.start(key, send, isLargeInput(body.params?.['input']) ? undefined : job),
      ),
    );
    const { task } = started;
    return this.#runOf(
      started,
      task === undefined ? { kind: 'unknown' } : { kind: 'task', name: task },
    );
  }

  attach(...args: [id: string] | [task: AnyTask, id: string]): Run<unknown> {
    if (localJobs() !== undefined) refuseInTask();
    const id = args.at(-1);
    checkText(id, 'the ID of the run');
    const expected = args.length === 2 && { name: definitionOf(args[0]).name };
    return new ClusterRun(this.#connection, id, { kind: 'unknown', ...expected });
  }

  async #runToEnd(work: Work, origin: Origin, options: RunOptions): Promise<unknown> {
    options.signal?.throwIfAborted();
    const submission = this.#submit(work, options, true);
    try {
      const run = this.#runOf(await abortable(options.signal, () => submission), origin);
      return await run.result({ signal: options.signal });
    } catch (error) {
      if (options.signal?.aborted)
        await Promise.race([
          this.#cancel(work, submission, error),
          pause(CANCEL_WAIT_MS_MAX, undefined, { ref: false }),
        ]);
      throw error;
    }
  }

  /** @param reason The submission fails with this if it was aborted before it was sent. */
  async #cancel(work: Work, submission: Promise<AcceptedJson>, reason: unknown): Promise<void> {
    try {
      const { runId, duplicate } = await submission;
      // The job that `unique` has returned belongs to another call.
      if (duplicate && work.kind === 'task' && work.options.unique !== undefined) return;
      await this.#connection.cancel(runId);
    } catch (error) {
      if (error !== reason)
        warnProcess(`An aborted run could not be cancelled: ${errorMessage(error)}`);
    }
  }

  #runOf({ runId, duplicate, sentAt }: Started, origin: Origin): Run<unknown> {
    return new ClusterRun(this.#connection, runId, origin, duplicate ? -Infinity : sentAt);
  }

  #submit(work: Work, { key, signal }: RunOptions, isAwaited = false): Promise<Started> {
    if (localJobs() !== undefined) refuseInTask();
    checkNodejs();
    const send = async (requestKey: string): Promise<AcceptedJson> => {
      signal?.throwIfAborted();
      const accepted = await (await this.#loadSubmitter()).submit(work, requestKey, signal);
      for (const warning of accepted.warnings ?? []) warnProcess(warning);
      return accepted;
    };
    if (work.kind !== 'task') return this.#connection.start(key, send);
    const { name } = work.task;
    return this.#order.send(name, work.options.debounce, () =>
      this.#connection.waiter.starting(name, isAwaited, () =>
        this.#connection.start(key, send, this.#batchable(work, signal)),
      ),
    );
  }

  /** Returns undefined if the input must be uploaded as a file. */
  #batchable(
    { task, input, options }: Extract<Work, { kind: 'task' }>,
    signal: AbortSignal | undefined,
  ): Batchable | undefined {
    const params = tryOr(() => inputParams(input), undefined);
    const send: Batchable['send'] = async (jobs, call) =>
      (await this.#loadSubmitter()).submitBatch(task, jobs, call);
    if (params === undefined || isLargeInput(params['input'])) return undefined;
    return { task, job: { params, ...options }, signal, send };
  }

  #loadSubmitter(): Promise<Submitter> {
    this.#submitter ??= loadLazyParts().then(
      (parts) => new parts.Submitter(this.#connection.client),
    );
    return this.#submitter;
  }
}

function jobOf(task: AnyTask, input: unknown, options: JobOptions): Work {
  return { kind: 'task', task, input: copyOf(input, 'input'), options: jobFields(options) };
}

/** A submission may wait for its turn, and must not see what the caller changes meanwhile. */
function copyOf(input: unknown, path: string): unknown {
  return typeof input === 'object' ? decode(encode(input, path), path) : input;
}
