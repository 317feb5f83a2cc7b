/**
 * Finds where the last lines of a module's log start. It searches from the end, so a long log costs
 * no more than a short one. A running execution does not report its log size, so the size is found
 * by exponential and then binary search.
 */
import type { Fence } from '../../core/lib/ids.ts';
import type { LogPosition } from '../api.ts';
import { attempt, wait, type Flow } from '../flow.ts';
import type { LogResponse, LogRequests } from './requests.ts';
import { LOG_PIECE_BYTES } from './limits.ts';
import { retainedRangeOf, partOfTail, placeInBlob, type RetainedRange } from './stored.ts';
import type { ExecutionLog } from './view.ts';

const NEWLINE = 0x0a;
const EMPTY: RetainedRange = { end: 0, cutAt: 0, cut: 0 };

/** Reads a byte range of a stored log, fetching the blob first if this node does not have it. */
export type ReadLogBlob = (
  blob: Pick<NonNullable<ExecutionLog['log']>, 'cid'>,
  from: number,
  length: number,
  done: (error: Error | undefined, bytes?: Uint8Array) => void,
) => void;

export interface LastLinesInit {
  readonly asks: Pick<LogRequests, 'ask'>;
  readonly readBlob: ReadLogBlob;
  readonly executions: readonly ExecutionLog[];
  readonly lines: number;
  /** The search stops after about this many bytes, even within a line. */
  readonly bytesMax: number;
  /** Only lines before this position count; undefined for the whole log. */
  readonly before: LogPosition | undefined;
  /** Whether the search leaves out what it cannot read of a running execution. */
  readonly skipsUnreadable: boolean;
}

export interface LastLines {
  readonly start: LogPosition;
  /** The offsets at which the logs of the running executions ended when they were searched. */
  readonly ends: ReadonlyMap<Fence, number>;
}

/**
 * Returns where the last `lines` lines of the log are. Returns `over` if a running execution could
 * not be read, as when it has just ended; the caller must then query the executions again.
 */
export function* lastLines(init: LastLinesInit): Flow<LastLines | 'over' | Error> {
  const { executions, before } = init;
  let start: LogPosition = before ?? { fence: 0, offset: 0 };
  let left = { lines: init.lines, bytes: init.bytesMax };
  const ends = new Map<Fence, number>();
  for (const [at, execution] of executions.toReversed().entries()) {
    const { fence } = execution;
    const measured = yield* keptNow(init, execution);
    const kept = measured === 'over' && init.skipsUnreadable ? EMPTY : measured;
    if (kept === 'over' || kept instanceof Error) return kept;
    const end = before?.fence === fence ? Math.min(before.offset, kept.end) : kept.end;
    if (execution.state === 'running') ends.set(fence, end);
    if (at === 0) start = { fence, offset: end };
    if (left.lines <= 0 || left.bytes <= 0) break;
    const found = yield* within(init, execution, { ...kept, end }, left);
    if (found === 'over' || found instanceof Error) return found;
    start = { fence, offset: found.offset };
    left = found;
  }
  return { start, ends };
}

interface Left {
  /** The number of lines still to find. */
  readonly lines: number;
  readonly bytes: number;
}

function* within(
  init: LastLinesInit,
  execution: ExecutionLog,
  { end, cutAt, cut }: RetainedRange,
  left: Left,
): Flow<(Left & { readonly offset: number }) | 'over' | Error> {
  let { lines, bytes } = left;
  let to = end;
  while (to > 0) {
    if (to > cutAt && to <= cutAt + cut) {
      // The truncation marker counts as a line.
      lines--;
      to = cutAt;
      if (lines === 0) return { offset: to, lines, bytes };
      continue;
    }
    const lowest = to > cutAt + cut ? cutAt + cut : 0;
    const from = Math.max(lowest, to - LOG_PIECE_BYTES);
    const piece = yield* read(init, execution, from, to);
    // A log that grows fast is truncated during every long search.
    if (piece === 'over' && init.skipsUnreadable) return { offset: to, lines: 0, bytes };
    if (piece === 'over' || piece instanceof Error) return piece;
    for (let at = piece.byteLength - 1; at >= 0; at--) {
      // A trailing newline ends the last line and does not start another.
      if (piece[at] !== NEWLINE || from + at + 1 === end) continue;
      if (--lines === 0) return { offset: from + at + 1, lines, bytes };
    }
    bytes -= to - from;
    to = from;
    if (bytes <= 0) return { offset: from + restOfCharacter(piece), lines, bytes };
  }
  return { offset: 0, lines: end === 0 ? lines : lines - 1, bytes };
}

/** Returns the number of leading UTF-8 continuation bytes. */
function restOfCharacter(bytes: Uint8Array): number {
  const first = bytes.subarray(0, 4).findIndex((byte) => (byte & 0xc0) !== 0x80);
  return Math.max(0, first);
}

/** Returns the range of an execution's log that is currently readable. */
function* keptNow(
  init: LastLinesInit,
  execution: ExecutionLog,
): Flow<RetainedRange | 'over' | Error> {
  if (execution.state === 'lost') return EMPTY;
  if (execution.state === 'ended') return retainedRangeOf(execution);
  const head = yield* endFrom(init, execution, 0);
  if (head === 'over') return head;
  const next = yield* ask(init, execution, head);
  if (next === 'over') return next;
  if (next.offset === head) return { end: head, cutAt: 0, cut: 0 };
  const end = yield* endFrom(init, execution, next.offset);
  return end === 'over' ? end : { end, cutAt: head, cut: next.offset - head };
}

/**
 * Returns the first offset at or after `from` that has not been written yet or has been truncated.
 */
function* endFrom(
  init: LastLinesInit,
  execution: ExecutionLog,
  from: number,
): Flow<number | 'over'> {
  let low = from;
  let high = Infinity;
  let step = 0;
  while (low < high) {
    const isNear = step === 0 || high - low <= LOG_PIECE_BYTES;
    const probe = isNear ? low : high === Infinity ? low + step : Math.floor((low + high) / 2);
    const answer = yield* ask(init, execution, probe);
    if (answer === 'over') return answer;
    if (answer.bytes.byteLength === 0 || answer.offset > probe) high = probe;
    else low = answer.offset + answer.bytes.byteLength;
    step = Math.max(LOG_PIECE_BYTES, 2 * step);
  }
  return low;
}

function* ask(
  { asks }: LastLinesInit,
  { nodeId, fence }: ExecutionLog,
  offset: number,
): Flow<LogResponse | 'over'> {
  const answer = yield* wait<LogResponse | undefined>(
    (done) => void asks.ask(nodeId, fence, offset, false, done),
  );
  return answer === undefined || answer.over ? 'over' : answer;
}

/** Reads all bytes between two offsets. The range must not include a truncated section. */
function* read(
  init: LastLinesInit,
  execution: ExecutionLog,
  from: number,
  to: number,
): Flow<Uint8Array | 'over' | Error> {
  const whole = new Uint8Array(to - from);
  for (let at = from; at < to;) {
    const bytes = yield* readSome(init, execution, at, to - at);
    if (bytes === 'over' || bytes instanceof Error) return bytes;
    if (bytes.byteLength === 0) return 'over';
    whole.set(bytes.subarray(0, to - at), at - from);
    at += bytes.byteLength;
  }
  return whole;
}

function* readSome(
  init: LastLinesInit,
  execution: ExecutionLog,
  at: number,
  length: number,
): Flow<Uint8Array | 'over' | Error> {
  const { state, log, tail } = execution;
  if (state === 'running') {
    const answer = yield* ask(init, execution, at);
    // If the response starts at a later offset, the requested bytes have been truncated in the
    // meantime.
    return answer === 'over' || answer.offset > at ? 'over' : answer.bytes;
  }
  if (log === null) return partOfTail(tail, at)?.bytes ?? new Uint8Array(0);
  const { from } = placeInBlob(log, at, length)!;
  const bytes = yield* attempt<Uint8Array>((done) => init.readBlob(log, from, length, done));
  return bytes ?? new Uint8Array(0);
}
