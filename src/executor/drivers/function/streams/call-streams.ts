/**
 * The supervisor's side of `CallStream`: it begins the jobs of each stream one after the other. See
 * "Call streams" in ../DESIGN.md.
 */
import { trimOldest } from '../../../../core/lib/collections/trim-oldest.ts';
import type { JobTools } from '../../job.ts';
import { CallJob, type JobStreams } from '../call-job.ts';
import type { HostPool } from '../host-pool.ts';
import type { PooledHost } from '../pooled-host.ts';

/** A stream is closed if no call begins for this long, so that other slots can take its calls. */
export const STALL_MS = 50;
/** A stream is closed if the inputs of its waiting calls are longer, so that the node sends fewer. */
const QUEUED_LENGTH_MAX = 4 * 1024 * 1024;
/** A closed stream is remembered because of the calls that the node may still be sending. */
const CLOSED_REMEMBERED_MAX = 4096;

interface Stream {
  readonly id: number;
  /** The job that holds the slot. */
  current: CallJob | undefined;
  /** The process of the latest job that has started. */
  host: PooledHost | undefined;
  /** The jobs that have not begun, in order. `host` may have the first ones. */
  readonly queued: Set<CallJob>;
  readonly stallTimer: NodeJS.Timeout;
  isAdvanceDue: boolean;
}

export class CallStreams implements JobStreams {
  readonly #pool: HostPool;
  readonly #jobs: JobTools['jobs'];
  /** The open streams that have a job. */
  readonly #streams = new Map<number, Stream>();
  readonly #closed = new Set<number>();

  constructor(pool: HostPool, { jobs }: JobTools) {
    this.#pool = pool;
    this.#jobs = jobs;
  }

  add(job: CallJob): void {
    if (this.#closed.has(job.stream)) return job.withdraw();
    const stream = this.#streams.get(job.stream) ?? this.#open(job.stream);
    stream.queued.add(job);
    if (isOverfull(stream)) this.close(stream.id);
    else this.#advanceSoon(stream);
  }

  started(job: CallJob): void {
    const stream = this.#streams.get(job.stream);
    if (stream === undefined) return;
    stream.current = job;
    stream.stallTimer.refresh();
    if (!stream.queued.delete(job)) stream.host = this.#pool.hostOf(job);
    this.#advanceSoon(stream);
  }

  released(job: CallJob): void {
    const stream = this.#streams.get(job.stream);
    if (stream?.current !== job) return;
    stream.current = undefined;
    this.#advanceSoon(stream);
  }

  close(id: number): void {
    this.#closed.add(id);
    trimOldest(this.#closed, CLOSED_REMEMBERED_MAX);
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    this.#remove(stream);
    const { host, queued } = stream;
    if (hasCallsAhead(stream)) host!.takeBack();
    for (const job of queued) if (host?.hasAhead(job) !== true) job.withdraw();
  }

  #open(id: number): Stream {
    const first = this.#jobs.get(id);
    const current = first instanceof CallJob && first.holdsSlot ? first : undefined;
    const stream: Stream = {
      id,
      current,
      host: current && this.#pool.hostOf(current),
      queued: new Set(),
      stallTimer: setTimeout(() => this.close(id), STALL_MS),
      isAdvanceDue: false,
    };
    this.#streams.set(id, stream);
    return stream;
  }

  #remove({ id, stallTimer }: Stream): void {
    clearTimeout(stallTimer);
    this.#streams.delete(id);
  }

  /** The delay lets the calls of one message share a write, and a process become free first. */
  #advanceSoon(stream: Stream): void {
    if (stream.isAdvanceDue) return;
    stream.isAdvanceDue = true;
    process.nextTick(() => {
      stream.isAdvanceDue = false;
      if (this.#streams.get(stream.id) === stream) this.#advance(stream);
    });
  }

  #advance(stream: Stream): void {
    const { current, host, queued } = stream;
    if (hasCallsAhead(stream) || (current !== undefined && host?.runs(current) === true)) {
      const unsent = [...queued].filter((job) => !host!.hasAhead(job));
      if (unsent.length > 0) this.#pool.sendAhead(host!, unsent);
    } else if (current === undefined) {
      const [next] = queued;
      if (next === undefined) return this.#remove(stream);
      queued.delete(next);
      stream.current = next;
      next.begin();
    }
  }
}

function isOverfull({ queued }: Stream): boolean {
  let length = 0;
  for (const { context } of queued) length += context.length;
  return length > QUEUED_LENGTH_MAX;
}

function hasCallsAhead({ host, queued: [next] }: Stream): boolean {
  return next !== undefined && host?.hasAhead(next) === true;
}
