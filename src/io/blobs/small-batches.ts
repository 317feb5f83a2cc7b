/**
 * Collects the small-file operations of one event loop turn and sends them to a worker thread if
 * there are enough to justify the round trip.
 */
import { Worker } from 'node:worker_threads';
import { programPath } from '../../programs.ts';
import type { SmallJob, SmallOutcome, SmallResult } from './small-io.ts';

/**
 * The minimum number of operations for using the worker thread. Writes count together if they are
 * less than `BURST_GAP_MS` apart, because each would take seven round trips to the thread pool.
 */
const BATCH_MIN = 8;
const BURST_GAP_MS = 500;
/**
 * The maximum number of files per job, so that one request does not wait for thousands of others.
 */
const BATCH_MAX = 128;
/** An idle worker thread is terminated after this long. */
const IDLE_MS = 10_000;

interface Wanted {
  readonly name: string;
  readonly length: number;
  /** The content to write; undefined for other operations. */
  readonly bytes: Uint8Array | undefined;
  /**
   * @param outcome Undefined if the worker thread did not handle the operation, so the caller must
   * perform it.
   */
  readonly done: (outcome: SmallOutcome | undefined, bytes: Uint8Array) => void;
}

const NOTHING = new Uint8Array(0);

export class SmallBatches {
  readonly #folder: string;
  readonly #through: string;
  readonly #waiting: Readonly<Record<SmallJob['op'], Wanted[]>> = {
    read: [],
    write: [],
    look: [],
  };
  readonly #underWay: (readonly Wanted[])[] = [];
  #worker: Worker | undefined;
  #planned = false;
  /** The writes of the current burst, and the time of its last one. */
  #burst = { at: -Infinity, count: 0 };
  #idle: NodeJS.Timeout | undefined;

  /** @param through The directory for temporary files. */
  constructor(folder: string, through: string) {
    this.#folder = folder;
    this.#through = through;
  }

  read(
    name: string,
    length: number,
    done: (outcome: SmallOutcome | undefined, bytes: Uint8Array) => void,
  ): void {
    this.#add('read', { name, length, bytes: undefined, done });
  }

  write(name: string, bytes: Uint8Array, done: (outcome: SmallOutcome | undefined) => void): void {
    this.#add('write', { name, length: bytes.byteLength, bytes, done });
  }

  /**
   * Looks up a file.
   * @param done Receives the modification time in ms.
   */
  look(name: string, done: (outcome: SmallOutcome | undefined) => void): void {
    this.#add('look', { name, length: 0, bytes: undefined, done });
  }

  close(): void {
    clearTimeout(this.#idle);
    this.#end(this.#worker);
  }

  #add(op: SmallJob['op'], wanted: Wanted): void {
    this.#waiting[op].push(wanted);
    if (this.#planned) return;
    this.#planned = true;
    setImmediate(() => {
      this.#planned = false;
      for (const each of ['read', 'write', 'look'] as const) this.#start(each);
    });
  }

  #start(op: SmallJob['op']): void {
    const waiting = this.#waiting[op].splice(0);
    if (waiting.length === 0) return;
    if (!this.#isWorthThread(op, waiting.length)) {
      for (const { done } of waiting) done(undefined, NOTHING);
      return;
    }
    for (let at = 0; at < waiting.length; at += BATCH_MAX)
      this.#send(op, waiting.slice(at, at + BATCH_MAX));
  }

  #isWorthThread(op: SmallJob['op'], count: number): boolean {
    if (op !== 'write') return count >= BATCH_MIN;
    const now = performance.now();
    const before = now - this.#burst.at < BURST_GAP_MS ? this.#burst.count : 0;
    this.#burst = { at: now, count: before + count };
    return this.#worker !== undefined || this.#burst.count >= BATCH_MIN;
  }

  #send(op: SmallJob['op'], batch: readonly Wanted[]): void {
    const names = batch.map(({ name }) => name);
    const lengths = batch.map(({ length }) => length);
    this.#underWay.push(batch);
    clearTimeout(this.#idle);
    const worker = (this.#worker ??= this.#begin());
    worker.ref();
    if (op !== 'write')
      return worker.postMessage(
        { op, folder: this.#folder, names, lengths } satisfies SmallJob,
        [],
      );
    const bytes = new Uint8Array(lengths.reduce((sum, length) => sum + length, 0));
    let at = 0;
    for (const wanted of batch) {
      bytes.set(wanted.bytes!, at);
      at += wanted.length;
    }
    worker.postMessage(
      {
        op,
        folder: this.#folder,
        through: this.#through,
        names,
        lengths,
        bytes,
      } satisfies SmallJob,
      [bytes.buffer],
    );
  }

  #begin(): Worker {
    const worker = new Worker(programPath('small-io-thread'));
    // Ignore late results from a terminated worker. Its operations have already been retried on the
    // thread pool.
    worker.on('message', (result: SmallResult) => worker === this.#worker && this.#came(result));
    // If the worker fails to start or runs out of memory, its callers fall back to the thread pool.
    worker.on('error', () => this.#end(worker));
    worker.on('exit', () => this.#end(worker));
    return worker;
  }

  #came({ outcomes, bytes }: SmallResult): void {
    const batch = this.#underWay.shift() ?? [];
    let at = 0;
    for (const [i, { length, bytes: written, done }] of batch.entries()) {
      const outcome = outcomes[i];
      done(
        outcome,
        written === undefined && typeof outcome === 'number'
          ? bytes.subarray(at, at + outcome)
          : NOTHING,
      );
      at += length;
    }
    if (this.#underWay.length > 0) return;
    this.#worker?.unref();
    clearTimeout(this.#idle);
    this.#idle = setTimeout(() => this.#end(this.#worker), IDLE_MS).unref();
  }

  #end(worker: Worker | undefined): void {
    if (worker === undefined || worker !== this.#worker) return;
    this.#worker = undefined;
    void worker.terminate();
    for (const batch of this.#underWay.splice(0))
      for (const { done } of batch) done(undefined, NOTHING);
  }
}
