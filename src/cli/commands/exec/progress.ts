/** Shows the progress of a batch in one transient line on the terminal. */
import type { StatusLine } from '../../../terminal/output.ts';
import type { RunTracker, TrackedModule, Transition } from '../../client/following/tracker.ts';
import type { RunUpload } from '../../client/submission/run-upload.ts';
import type { CliIo } from '../../io.ts';
import type { Batch } from './batches/batch.ts';
import type { Task } from './compile.ts';
import { outputFileOf } from './delivery/stdout.ts';
import { progressText, type ActiveItem, type Activity } from './progress-text.ts';

const REPAINT_MS = 500;

interface BatchProgressInit {
  readonly io: CliIo;
  readonly batch: Batch;
  readonly tasks: readonly Task[];
  readonly upload: RunUpload;
}

export class BatchProgress {
  readonly #init: BatchProgressInit;
  readonly #items: ReadonlyMap<string, string>;
  readonly #failed = new Set<string>();
  /** When each running item started, by this host's clock. */
  readonly #startedAt = new Map<string, number>();
  readonly #deliveredEarlier: number;
  readonly #beganAt: number;
  #isStopped = false;
  #timer: NodeJS.Timeout | undefined;
  #line: StatusLine | undefined;

  constructor(init: BatchProgressInit) {
    this.#init = init;
    this.#items = new Map(init.tasks.map(({ module, item }) => [module, item!.argument]));
    this.#deliveredEarlier = init.batch.ended.size;
    this.#beganAt = init.io.now();
  }

  start(tracker: RunTracker): void {
    if (this.#isStopped) return;
    const { io } = this.#init;
    // What goes into a pipe often reaches the terminal too.
    this.#line = io.stderr.statusLine(outputFileOf(io) === undefined ? [io.stdout] : []);
    this.#timer = setInterval(() => this.#paint(tracker), REPAINT_MS);
  }

  record({ module: { name, phase } }: Transition): void {
    if (!this.#items.has(name)) return;
    if (phase === 'failed') this.#failed.add(name);
    else this.#failed.delete(name);
    if (phase === 'claimed' || phase === 'running') this.#startedAt.set(name, this.#init.io.now());
    else this.#startedAt.delete(name);
  }

  /** Erases the line. It may be called more than once. */
  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
    this.#line?.end();
  }

  #paint(tracker: RunTracker): void {
    const progress = {
      total: this.#items.size,
      done: tracker.counts.done,
      failed: this.#failed.size,
      leftMs: this.#leftMs(tracker),
      activity: this.#activity(tracker),
    };
    this.#line!.paint(progressText(progress, this.#init.io.stderr.columns - 1));
  }

  /** The cluster has no estimate for a long list, and does not know how long an upload takes. */
  #leftMs({ counts: { done }, etaMs }: RunTracker): number | undefined {
    const { io, upload } = this.#init;
    const left = this.#items.size - done;
    // Until an item has ended, the cluster's estimate comes from other commands.
    if (done === 0 || left === 0) return undefined;
    // An estimate of 0 means that the last items are overdue.
    if (etaMs !== undefined && upload.filesLeft === 0) return etaMs > 0 ? etaMs : undefined;
    return ((io.now() - this.#beganAt) / done) * left;
  }

  #activity(tracker: RunTracker): Activity {
    const { io, batch, upload } = this.#init;
    const [oldest] = tracker.running;
    if (oldest !== undefined) {
      const { name, node } = oldest;
      const forMs = io.now() - (this.#startedAt.get(name) ?? io.now());
      return { kind: stageOf(tracker, oldest), item: this.#items.get(name) ?? name, node, forMs };
    }
    if (upload.filesLeft > 0)
      return { kind: 'uploading', files: upload.filesLeft, sentBytes: upload.meter.sentBytes };
    const { done } = tracker.counts;
    if (done < this.#items.size) return { kind: 'queued' };
    return { kind: 'downloading', items: done - (batch.ended.size - this.#deliveredEarlier) };
  }
}

function stageOf(tracker: RunTracker, { name }: TrackedModule): ActiveItem['kind'] {
  const report = tracker.progressOf(name);
  if (report?.isPreparing === true) return 'preparing';
  // The cluster reports an item as complete while its results wait for a second copy.
  if (report?.fraction === 1) return 'copying';
  return report?.filesAt === null ? 'fetching' : 'running';
}
