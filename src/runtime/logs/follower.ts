/**
 * Streams a module's log, one execution after another, wherever the module runs. It reads only when
 * the consumer asks for the next event, so nothing is buffered. A running execution is read from
 * its node by offset, so a disconnect or a resuming reader loses nothing. A finished one is read
 * from its recorded blob or tail.
 *
 *     query the state → running: read from its node until it ends → query again
 *                     → ended: read the blob or tail → query again
 *                     → none: end the stream, or wait and query again
 */
import { LOG_INDEX_BYTES_MAX } from '../../core/cell/spec/limits.ts';
import { backoffMs } from '../../core/lib/backoff.ts';
import { truncationMarker } from '../../core/lib/truncation-marker.ts';
import type { Fence } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import type { LogEvent, LogPosition } from '../api.ts';
import type { NodeContext } from '../context.ts';
import { run } from '../flow.ts';
import { LogAnnotations } from './annotations.ts';
import type { LogResponse, LogRequests } from './requests.ts';
import { lastLines, type LastLines, type ReadLogBlob } from './last-lines.ts';
import {
  LOG_LAST_BYTES_MAX,
  LOG_RETRY_MAX_MS,
  LOG_RETRY_MS,
  LOG_PIECE_BYTES,
  LOG_RECORD_WAIT_MS,
} from './limits.ts';
import { servicesOf } from './service-view.ts';
import { partOfTail, placeInBlob, retainedRangeOf, wholeCharacters } from './stored.ts';
import type { ExecutionLog, ModuleLogs } from './view.ts';

/** After this many searches for the last lines, an unreadable execution counts as empty. */
const TAIL_SEARCHES_MAX = 2;

export interface FollowerInit {
  readonly context: NodeContext;
  readonly asks: Pick<LogRequests, 'ask'>;
  readonly look: (done: (error: Error | undefined, logs?: ModuleLogs) => void) => void;
  readonly readBlob: ReadLogBlob;
  /** Whether to continue until the module finishes, instead of stopping at the current end. */
  readonly follow: boolean;
  /** The only attempt to read; 0 for all. */
  readonly attempt: number;
  /** The position to resume from. */
  readonly after: LogPosition | undefined;
  /**
   * The position to stop at, exclusive. Cannot be combined with `follow`.
   * @default the end
   */
  readonly before?: LogPosition | undefined;
  /**
   * The number of lines to return from the end of the existing output.
   * @default all
   */
  readonly tail?: number | undefined;
  /** Whether those lines may exceed `LOG_LAST_BYTES_MAX`. */
  readonly wholeTail?: boolean;
  /** Whether `output` events have `times`. */
  readonly timestamps?: boolean;
  /** Whether to emit `step` events. */
  readonly steps?: boolean;
}

type Next = (error: Error | undefined, event?: LogEvent) => void;

export class LogFollower {
  readonly #init: FollowerInit;
  readonly #shown = new Set<Fence>();
  #current: ExecutionLog | undefined;
  #offset = 0;
  /** Annotates the current execution's output. It is undefined if the reader wants plain output. */
  #annotations: LogAnnotations | undefined;
  /** Whether `#annotations` has the whole index of the current execution, which has ended. */
  #isIndexRead = false;
  /** The events that remain of the last piece of output, last one first. */
  #queued: LogEvent[] = [];
  /** The position to start from; undefined for the beginning. */
  #after: LogPosition | undefined;
  /** Whether the start position is known. With `tail`, it must be searched for first. */
  #isPlaced: boolean;
  /** How often that search has failed because a running execution could not be read. */
  #failedSearches = 0;
  /**
   * What that search saw, unless the reader follows. Nothing beyond it is read, because later output
   * would exceed `tail`.
   */
  #searched: { readonly logs: ModuleLogs; readonly ends: LastLines['ends'] } | undefined;
  #next: Next | undefined;
  #retries = 0;
  #idleTold = false;
  /**
   * When the execution being read was first found to have stopped without a record in the cell's
   * state.
   */
  #missingSince: number | undefined;
  /** The latest `lastRound` that a lookup has returned. */
  #lastRound: Fence | undefined;
  #ended = false;
  #cancel: (() => void) | undefined;
  #forgetStop: (() => void) | undefined;

  constructor(init: FollowerInit) {
    this.#init = init;
    this.#after = init.after;
    this.#isPlaced = init.tail === undefined;
  }

  /** Calls back once, asynchronously, with the next event, or with no arguments after the end. */
  next(done: Next): void {
    const { context } = this.#init;
    const stopping = (): void =>
      this.#fail(new SkeinError('NODE_STOPPING', 'the node is shutting down'));
    this.#next = done;
    if (context.stopped) return stopping();
    // Timers and requests are dropped when the node stops, so the waiting consumer must be
    // notified.
    this.#forgetStop ??= context.onStop(stopping);
    context.defer(() => this.#step());
  }

  stop(): void {
    this.#forgetStop?.();
    this.#ended = true;
    this.#next = undefined;
    this.#cancel?.();
  }

  #give(event: LogEvent): void {
    const next = this.#next;
    this.#next = undefined;
    next?.(undefined, event);
  }

  #giveAll(events: LogEvent[]): void {
    this.#queued = events.toReversed();
    this.#step();
  }

  #fail(error: Error): void {
    const next = this.#next;
    this.#next = undefined;
    this.#ended = true;
    next?.(error);
  }

  #step(): void {
    if (this.#next === undefined) return;
    const queued = this.#queued.pop();
    if (queued !== undefined) return this.#give(queued);
    if (this.#ended) {
      const next = this.#next;
      this.#next = undefined;
      return next(undefined);
    }
    const { state } = this.#current ?? {};
    if (this.#isAtEnd()) return this.#finished();
    if (state === undefined || state === 'lost') return this.#look();
    if (state === 'ended' && this.#annotations !== undefined && !this.#isIndexRead)
      return this.#readIndex(this.#annotations);
    const boundaries = this.#annotations?.boundariesUpTo(this.#offset) ?? [];
    if (boundaries.length > 0) this.#giveAll(boundaries);
    else if (state === 'running') this.#ask();
    else this.#read();
  }

  // ── Choosing the execution ──

  #look(): void {
    this.#init.look((error, logs) => {
      if (this.#next === undefined) return;
      if (error !== undefined || logs === undefined)
        return this.#fail(error ?? new Error('the query for the module log returned no result'));
      this.#looked(this.#withRounds(logs));
    });
  }

  /** Restores `lastRound`, because the summary of a finished run does not identify publishers. */
  #withRounds(logs: ModuleLogs): ModuleLogs {
    this.#lastRound = logs.lastRound ?? this.#lastRound;
    if (logs.lastRound !== undefined || this.#lastRound === undefined) return logs;
    return { ...logs, lastRound: logs.phase === 'succeeded' ? Infinity : this.#lastRound };
  }

  #looked(latest: ModuleLogs): void {
    if (!this.#isPlaced) return this.#place(latest);
    const followed = this.#current;
    if (followed !== undefined) return this.#goesOn(followed, latest);
    const logs = this.#searched?.logs ?? latest;
    const found = logs.executions.find((execution) => this.#wants(execution));
    if (found !== undefined) return this.#begin(found, logs);
    if (logs.final || !this.#init.follow) {
      this.#ended = true;
      return this.#give({ type: 'end', phase: logs.phase, final: logs.final });
    }
    this.#idle();
  }

  /** Finds where the last `tail` lines of the log start, and continues reading from there. */
  #place(logs: ModuleLogs): void {
    const { asks, readBlob, before, follow, tail: lines = 0, wholeTail } = this.#init;
    // The limits on the size and number of logs still bound a whole tail.
    const bytesMax = wholeTail === true ? Infinity : LOG_LAST_BYTES_MAX;
    // An execution may wait for its inputs or copies for long. Only a follower waits with it.
    const skipsUnreadable = !follow && this.#failedSearches >= TAIL_SEARCHES_MAX;
    const executions = logs.executions.filter((execution) => this.#wants(execution));
    run(lastLines({ asks, readBlob, executions, lines, bytesMax, before, skipsUnreadable }), {
      wanted: () => this.#next !== undefined,
      done: (found) => {
        if (found instanceof Error) return this.#fail(found);
        // If an execution has ended during the search, its log will be recorded shortly.
        if (found === 'over') {
          this.#failedSearches++;
          return this.#later();
        }
        this.#isPlaced = true;
        this.#after = laterOf(found.start, this.#after);
        if (!follow) this.#searched = { logs, ends: found.ends };
        this.#looked(logs);
      },
    });
  }

  #wants({ fence, attempt }: ExecutionLog): boolean {
    const after = this.#after;
    const { before } = this.#init;
    return (
      !this.#shown.has(fence) &&
      (after === undefined || fence >= after.fence) &&
      (before === undefined ||
        fence < before.fence ||
        (fence === before.fence && before.offset > 0)) &&
      (this.#init.attempt === 0 || attempt === this.#init.attempt)
    );
  }

  #begin(execution: ExecutionLog, logs: ModuleLogs): void {
    if (execution.state === 'lost') return this.#lost(execution, 'node');
    const { fence, attempt, node, nodeId, state, code } = execution;
    const after = this.#after;
    this.#current = execution;
    this.#idleTold = false;
    this.#missingSince = undefined;
    this.#offset = after?.fence === fence ? after.offset : 0;
    const { timestamps = false, steps = false } = this.#init;
    this.#isIndexRead = false;
    this.#annotations =
      timestamps || steps
        ? new LogAnnotations({ execution, from: this.#offset, timestamps, steps })
        : undefined;
    // A resuming reader has already received this execution's header event.
    if (this.#offset > 0 && this.#init.tail === undefined) return this.#step();
    const services = servicesOf(execution, logs);
    this.#give({
      type: 'execution',
      fence,
      attempt,
      node,
      nodeId,
      running: state === 'running',
      ...(this.#offset === 0 ? {} : { from: this.#offset }),
      ...(code === '' ? {} : { code }),
      ...(services.length === 0 ? {} : { services }),
      ...(logs.lastRound !== undefined && { isRound: true }),
    });
  }

  /**
   * Decides how to continue reading an execution, using its latest recorded state. This is needed
   * after its node reported that it is not running, or did not respond.
   */
  #goesOn(followed: ExecutionLog, logs: ModuleLogs): void {
    const now = logs.executions.find(({ fence }) => fence === followed.fence);
    if (now === undefined) return this.#unrecorded(followed, logs);
    if (now.state === 'lost') return this.#lost(now, 'node');
    this.#current = now;
    if (now.state === 'ended') this.#step();
    // The state still shows the execution as running. Either it has not started yet, or its result
    // or loss has not been recorded yet. Poll again.
    else if (this.#init.follow) this.#later();
    else this.#idle();
  }

  /**
   * Handles an execution that has stopped but is missing from the cell's state. Waits for its log
   * to be recorded, and reports the log as lost after a timeout or if another execution has
   * replaced it.
   */
  #unrecorded(followed: ExecutionLog, { phase, executions, lastRound = -1 }: ModuleLogs): void {
    if (followed.fence <= lastRound) return this.#finished();
    // A module with a container learns of a cache hit on its node, so it had no output to lose.
    if (phase === 'cached' && this.#offset === 0) return this.#finished();
    const at = this.#init.context.now();
    this.#missingSince ??= at;
    const replaced =
      phase === 'succeeded' ||
      phase === 'cached' ||
      phase === 'failed' ||
      executions.some(({ fence }) => fence > followed.fence);
    if (!replaced && at - this.#missingSince < LOG_RECORD_WAIT_MS) this.#later();
    // A full node may decline a round, which has then printed nothing.
    else if (lastRound !== -1 && this.#offset === 0) this.#finished();
    else this.#lost(followed, 'dropped');
  }

  #lost(
    { fence, attempt, node }: ExecutionLog,
    why: Extract<LogEvent, { type: 'lost' }>['why'],
  ): void {
    this.#shown.add(fence);
    this.#current = undefined;
    this.#give({ type: 'lost', fence, attempt, node, why });
  }

  // ── Running executions ──

  /**
   * Requests the next piece of a running execution's log. Once the reader has received the `idle`
   * event, the request asks the node to wait for new output.
   */
  #ask(): void {
    const { nodeId, fence } = this.#current!;
    const askedAt = this.#init.context.now();
    const done = (answer: LogResponse | undefined): void => {
      this.#cancel = undefined;
      if (this.#next !== undefined) this.#answered(answer, this.#init.context.now() - askedAt);
    };
    const indexFrom = this.#annotations?.indexLength;
    this.#cancel = this.#init.asks.ask(
      nodeId,
      fence,
      this.#offset,
      this.#idleTold,
      done,
      indexFrom,
    );
  }

  #answered(answer: LogResponse | undefined, tookMs: number): void {
    if (answer === undefined && !this.#init.follow) return this.#lost(this.#current!, 'silent');
    if (answer === undefined || answer.over) return this.#look();
    const { index = '' } = answer;
    this.#annotations?.addIndex(index);
    if ((this.#annotations?.indexLength ?? 0) > LOG_INDEX_BYTES_MAX) this.#annotations = undefined;
    const bytesLeft = Math.max(0, this.#tailEnd() - this.#offset);
    if (answer.offset > this.#offset && bytesLeft > 0)
      return this.#part(
        answer.offset,
        new TextEncoder().encode(truncationMarker(answer.offset - this.#offset)),
      );
    const wanted = answer.bytes.subarray(0, bytesLeft);
    const whole = wanted.subarray(0, wholeCharacters(wanted));
    if (answer.offset === this.#offset && whole.byteLength > 0)
      this.#part(this.#offset + whole.byteLength, whole);
    else if (index !== '') this.#step();
    // Repeat the request immediately only if the node waited for output before it responded. An
    // overloaded node responds without waiting.
    else if (this.#idleTold && tookMs >= LOG_RETRY_MS) this.#ask();
    else this.#idle();
  }

  /** Handles the lack of new output: emits `idle` once, then polls. */
  #idle(): void {
    if (!this.#init.follow && this.#current !== undefined) return this.#finished();
    if (this.#idleTold) return this.#later();
    this.#idleTold = true;
    this.#give({ type: 'idle' });
  }

  #later(): void {
    const delayMs = backoffMs(LOG_RETRY_MS, LOG_RETRY_MAX_MS, this.#retries++);
    const timer = this.#init.context.after(delayMs, () => this.#step());
    this.#cancel = () => timer.cancel();
  }

  // ── Finished executions ──

  /**
   * Reads the rest of a finished execution's index. The output matters more than its times, so it
   * is served without them if the index is missing or unavailable.
   */
  #readIndex(annotations: LogAnnotations): void {
    const execution = this.#current!;
    const { log, logIndex = '' } = execution;
    const finish = (isUsable: boolean): void => {
      if (!isUsable) this.#annotations = undefined;
      this.#isIndexRead = true;
      this.#step();
    };
    const from = annotations.indexLength;
    if (log?.index === undefined) {
      annotations.addIndex(logIndex.slice(from));
      // A truncated tail comes as one piece with its marker, so the marks cannot be placed in it.
      return finish(logIndex !== '' && (log !== null || retainedRangeOf(execution).cut === 0));
    }
    const { size } = log.index;
    if (size > LOG_INDEX_BYTES_MAX || from >= size) return finish(from >= size);
    const length = Math.min(LOG_PIECE_BYTES, size - from);
    this.#init.readBlob(log.index, from, length, (error, bytes) => {
      if (this.#next === undefined) return;
      if (error !== undefined || bytes === undefined || bytes.byteLength === 0)
        return finish(false);
      annotations.addIndex(new TextDecoder().decode(bytes));
      this.#step();
    });
  }

  #read(): void {
    if (this.#offset >= this.#tailEnd()) return this.#finished();
    const { log, tail } = this.#current!;
    if (log === null) {
      const part = partOfTail(tail, this.#offset);
      return part === undefined ? this.#finished() : this.#part(part.next, part.bytes);
    }
    const place = placeInBlob(log, this.#offset, LOG_PIECE_BYTES);
    if (place === undefined) return this.#finished();
    this.#init.readBlob(log, place.from, place.length, (error, bytes) => {
      if (this.#next === undefined) return;
      if (error !== undefined || bytes === undefined || bytes.byteLength === 0)
        return this.#fail(error ?? new Error(`the log file ${log.cid} is shorter than recorded`));
      if (place.isMark) return this.#part(log.cutAt + log.cut, bytes);
      const isLast = place.from + bytes.byteLength === log.size;
      // A partial character just before a truncation is never completed, so emit it as it is.
      const whole = (isLast ? 0 : wholeCharacters(bytes)) || bytes.byteLength;
      this.#part(this.#offset + whole, bytes.subarray(0, whole));
    });
  }

  /** Whether the `before` position has been reached. */
  #isAtEnd(): boolean {
    const { before } = this.#init;
    return before?.fence === this.#current?.fence && this.#offset >= (before?.offset ?? Infinity);
  }

  /** Returns the offset at which the requested last lines end in the current execution. */
  #tailEnd(): number {
    return this.#searched?.ends.get(this.#current!.fence) ?? Infinity;
  }

  #finished(): void {
    this.#shown.add(this.#current!.fence);
    this.#current = undefined;
    this.#look();
  }

  #part(next: number, bytes: Uint8Array): void {
    const { fence, attempt } = this.#current!;
    const offset = this.#offset;
    const { before } = this.#init;
    const end = Math.min(next, this.#tailEnd(), before?.fence === fence ? before.offset : Infinity);
    this.#offset = end;
    this.#retries = 0;
    // Cut the bytes at that end, unless they are a truncation marker. A marker's length differs
    // from the range of offsets it stands for, so it is kept whole.
    const part = next - offset === bytes.byteLength ? bytes.subarray(0, end - offset) : bytes;
    const output = { type: 'output', fence, attempt, offset, next: end, bytes: part } as const;
    if (this.#annotations === undefined) this.#give(output);
    else this.#giveAll(this.#annotations.annotate(output));
  }
}

function laterOf(one: LogPosition, other: LogPosition = one): LogPosition {
  if (one.fence !== other.fence) return one.fence > other.fence ? one : other;
  return one.offset > other.offset ? one : other;
}
