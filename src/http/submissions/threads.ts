/**
 * A pool of threads that parse submissions. Threads start on demand and are kept for a while,
 * because starting one takes longer than most jobs.
 */
import { Worker } from 'node:worker_threads';
import { SkeinError } from '../../errors.ts';
import type { OfferedNode } from '../../core/plan/explain/unplaceable.ts';
import type { Registration } from '../../pipeline/compile/registration.ts';
import type { EncodedSpec } from '../../protocol/spec-codec.ts';
import { programPath } from '../../programs.ts';
import type { PipelineCheckJson } from '../views/pipelines.ts';
import type { CommitTask, Compilation } from '../../features/repositories/io/git/compile-commit.ts';
import { TOO_LARGE_HINT } from '../../io/submissions/check-size.ts';
import type { SubmissionStore } from '../../io/submissions/compile-text.ts';
import {
  SMALL_SUBMISSION_BYTES_MAX,
  SUBMISSION_MEMORY_MIB_MAX,
  SUBMISSION_READ_MS_MAX,
  SUBMISSION_THREADS_MAX,
  SUBMISSIONS_WAITING_MAX,
} from '../../io/submissions/limits.ts';
import {
  failed,
  valueOf,
  type FromThread,
  type StoreMethod,
  type Result,
  type ToThread,
} from './messages.ts';

/** An idle thread is terminated after this long. */
const IDLE_MS = 300_000;

type Task = Exclude<ToThread, { type: 'placed' }> & { readonly body: Uint8Array<ArrayBuffer> };
type Answer = EncodedSpec | PipelineCheckJson | Registration | Compilation;

interface Job {
  readonly task: Task;
  readonly isLarge: boolean;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: unknown) => void;
}

export interface SubmissionThreadsInit {
  readonly place: SubmissionStore;
  /** @default SUBMISSION_READ_MS_MAX */
  readonly readMsMax?: number;
  /** @default SUBMISSION_MEMORY_MIB_MAX */
  readonly memoryMibMax?: number;
}

export class SubmissionThreads {
  readonly #init: SubmissionThreadsInit;
  readonly #waiting: Job[] = [];
  readonly #threads = new Set<SubmissionThread>();
  #closed = false;

  constructor(init: SubmissionThreadsInit) {
    this.#init = init;
  }

  /**
   * @param body Transferred to the thread, so the caller must not use it afterwards.
   * @throws SkeinError as `specOfSubmission` does; REQUEST_TOO_LARGE if parsing takes too much time
   * or memory; LIMIT_EXCEEDED
   */
  read(body: Uint8Array<ArrayBuffer>): Promise<EncodedSpec> {
    return this.#perform({ type: 'read', body }) as Promise<EncodedSpec>;
  }

  /**
   * @param body Transferred to the thread, so the caller must not use it afterwards.
   * @throws SkeinError as `checkPipelineText` and `read` do
   */
  check(body: Uint8Array<ArrayBuffer>, nodes: readonly OfferedNode[]): Promise<PipelineCheckJson> {
    return this.#perform({ type: 'check', body, nodes }) as Promise<PipelineCheckJson>;
  }

  /**
   * @param body Transferred to the thread, so the caller must not use it afterwards.
   * @throws SkeinError as `compileTriggerText` and `read` do
   */
  compileTrigger(body: Uint8Array<ArrayBuffer>): Promise<Registration> {
    return this.#perform({ type: 'trigger', body }) as Promise<Registration>;
  }

  /** @throws SkeinError as `compileCommit` and `read` do */
  compileCommit(task: CommitTask): Promise<Compilation> {
    const body = new TextEncoder().encode(JSON.stringify(task));
    return this.#perform({ type: 'commit', body }) as Promise<Compilation>;
  }

  async #perform(task: Task): Promise<Answer> {
    if (this.#closed) throw new SkeinError('NODE_STOPPING', 'the node is shutting down');
    if (this.#waiting.length >= SUBMISSIONS_WAITING_MAX)
      throw new SkeinError(
        'LIMIT_EXCEEDED',
        `${SUBMISSIONS_WAITING_MAX} large submissions are already waiting to be parsed on this node`,
        { retryable: true },
      );
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    this.#waiting.push({
      task,
      isLarge: task.body.byteLength > SMALL_SUBMISSION_BYTES_MAX,
      resolve,
      reject,
    });
    this.#next();
    return promise;
  }

  close(): void {
    this.#closed = true;
    const error = new SkeinError('NODE_STOPPING', 'the node is shutting down');
    for (const job of this.#waiting.splice(0)) job.reject(error);
    for (const thread of this.#threads) thread.end(error);
  }

  /**
   * Starts the next job. Parsing uses many times more memory than the body's size, so only one
   * large body is parsed at a time. This also keeps a thread free for small bodies.
   */
  #next(): void {
    const threads = [...this.#threads];
    const hasLarge = threads.some((thread) => thread.hasLargeJob);
    const at = this.#waiting.findIndex(({ isLarge }) => !isLarge || !hasLarge);
    if (at === -1) return;
    const take = (): Job => this.#waiting.splice(at, 1)[0]!;
    const free = threads.find((thread) => !thread.busy);
    if (free !== undefined) free.begin(take());
    else if (this.#threads.size < SUBMISSION_THREADS_MAX) {
      const thread: SubmissionThread = new SubmissionThread(
        this.#init,
        () => this.#next(),
        () => {
          this.#threads.delete(thread);
          this.#next();
        },
      );
      this.#threads.add(thread);
      thread.begin(take());
    }
  }
}

class SubmissionThread {
  readonly #init: SubmissionThreadsInit;
  readonly #free: () => void;
  readonly #ended: () => void;
  readonly #worker: Worker;
  #job: Job | undefined;
  #timer: NodeJS.Timeout | undefined;
  /**
   * The number of this thread's pending requests to the main thread. The time limit for parsing is
   * suspended while a request is pending.
   */
  #asked = 0;

  constructor(init: SubmissionThreadsInit, free: () => void, ended: () => void) {
    this.#init = init;
    this.#free = free;
    this.#ended = ended;
    const memoryMibMax = init.memoryMibMax ?? SUBMISSION_MEMORY_MIB_MAX;
    this.#worker = new Worker(programPath('submission-thread'), {
      resourceLimits: { maxOldGenerationSizeMb: memoryMibMax },
    });
    this.#worker.on('message', (message: FromThread) => this.#heard(message));
    this.#worker.on('error', (error: NodeJS.ErrnoException) =>
      this.end(
        error.code === 'ERR_WORKER_OUT_OF_MEMORY'
          ? tooLarge(`more than ${memoryMibMax} MiB of memory`)
          : error,
      ),
    );
    this.#worker.on('exit', () => this.end(new Error('the submission thread exited unexpectedly')));
  }

  get busy(): boolean {
    return this.#job !== undefined;
  }

  get hasLargeJob(): boolean {
    return this.#job?.isLarge === true;
  }

  begin(job: Job): void {
    this.#job = job;
    this.#worker.ref();
    this.#watch();
    this.#tell(job.task, [job.task.body.buffer]);
  }

  end(error: Error): void {
    clearTimeout(this.#timer);
    void this.#worker.terminate();
    this.#job?.reject(error);
    this.#job = undefined;
    this.#ended();
  }

  #watch(): void {
    clearTimeout(this.#timer);
    const readMsMax = this.#init.readMsMax ?? SUBMISSION_READ_MS_MAX;
    if (this.#asked === 0)
      this.#timer = setTimeout(
        () => this.end(tooLarge(`longer than ${readMsMax / 1000} s`)),
        readMsMax,
      ).unref();
  }

  #heard(message: FromThread): void {
    if (message.type === 'place') return void this.#place(message);
    const job = this.#job;
    this.#job = undefined;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.end(new Error('idle')), IDLE_MS).unref();
    this.#worker.unref();
    try {
      job?.resolve(valueOf(message.result));
    } catch (error) {
      job?.reject(error);
    }
    this.#free();
  }

  async #place({ id, method, argument }: Extract<FromThread, { type: 'place' }>): Promise<void> {
    this.#asked += 1;
    this.#watch();
    let result: Result<unknown>;
    try {
      result = { ok: true, value: await callStore(this.#init.place, method, argument as never) };
    } catch (error) {
      result = failed(error);
    }
    this.#asked -= 1;
    if (!this.busy) return;
    this.#watch();
    this.#tell({ type: 'placed', id, result });
  }

  #tell(message: ToThread, transfer: readonly ArrayBuffer[] = []): void {
    this.#worker.postMessage(message, transfer);
  }
}

function tooLarge(what: string): SkeinError {
  return new SkeinError('REQUEST_TOO_LARGE', `Parsing this submission takes ${what}`, {
    hint: TOO_LARGE_HINT,
  });
}

function callStore(
  place: SubmissionStore,
  method: StoreMethod,
  argument: never,
): Promise<unknown> | undefined {
  if (method === 'shareMounts') return place.shares?.mounts?.() ?? Promise.resolve([]);
  if (method !== 'listShares' && method !== 'readShare') return place[method]?.(argument);
  if (place.shares === undefined)
    throw new SkeinError('REQUEST_INVALID', 'This node cannot list shares');
  if (method === 'listShares') return place.shares.list(argument);
  const { file, bytesMax } = argument;
  return place.shares.read(file, bytesMax);
}
