/**
 * Chooses how many items of a streaming run may be open: running, or finished and not delivered.
 * An item that starts without space for its result runs for nothing. Only the leader runs this.
 */
import { EXHAUSTED_MAX } from '../spec/limits.ts';
import { requeued } from '../state/module-filter.ts';
import { hasNoteCode } from '../state/notes/note-codes.ts';
import { sessionFits } from '../state/scheduling/node-capacity.ts';
import {
  countOf,
  isFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../state/state.ts';
import { windowBytes } from './limits.ts';
import { hasReceiver } from './receivers.ts';
import { clusterSlots, currentBacklog } from './window.ts';

/** Results are spread unevenly, and the nodes also hold inputs and files that are about to be dropped. */
const USABLE_SHARE = 0.6;
/** A limit that differs from the recorded one by less than this share is not worth a log entry. */
const CHANGE_MIN = 0.2;
/** With each further result, the expected size falls at most to this share. */
const DECAY = 0.9;

export class ItemLimit {
  /** The expected size of a result, or 0 until one is known. It rises at once and falls slowly. */
  #resultBytes = 0;
  /** The number of the run's succeeded modules at the last update of that size. */
  #succeeded = 0;
  /** The number of the run's modules that had ended when this leader first chose a limit. */
  #endedBefore: number | undefined;

  /**
   * Returns the value that `itemsMax` should have, which is 0 if the run needs no limit.
   * @param capacityBytes The run's share of the space on all nodes, or Infinity if it is unknown.
   */
  choose(state: CellState, run: RunRecord, capacityBytes: number): number {
    if (!run.streams) return 0;
    const resultBytes = this.#expectedBytes(state, run);
    const ended = countOf(run, 'succeeded') + countOf(run, 'failed');
    this.#endedBefore ??= ended;
    if (requeued.modulesOf(run, isOftenExhausted).some((item) => needsAllSpace(state, item)))
      return 1;
    // A limit of 1 may have been for a single item, and a run without files never has a size. A new
    // leader cannot tell until an item has ended.
    if (resultBytes === 0 || capacityBytes === Infinity)
      return run.itemsMax > 1 || ended <= this.#endedBefore ? run.itemsMax : 0;
    const copies = state.sessions.size > 1 ? 2 : 1;
    const usableBytes = (USABLE_SHARE * capacityBytes) / copies;
    // The window of results bounds the backlog, and each slot adds a running and a finished item.
    if (usableBytes >= windowBytes(run) + 3 * clusterSlots(state) * resultBytes) return 0;
    const limit = Math.max(1, Math.floor(usableBytes / resultBytes));
    return Math.abs(limit - run.itemsMax) < CHANGE_MIN * run.itemsMax ? run.itemsMax : limit;
  }

  #expectedBytes(state: CellState, run: RunRecord): number {
    const { items, bytes } = currentBacklog(state, run);
    const succeeded = countOf(run, 'succeeded');
    if (bytes === 0 || succeeded === this.#succeeded) return this.#resultBytes;
    this.#succeeded = succeeded;
    this.#resultBytes = Math.max(bytes / items, DECAY * this.#resultBytes);
    return this.#resultBytes;
  }
}

function isOftenExhausted(item: ModuleRecord): boolean {
  if (item.executions.length < EXHAUSTED_MAX - 1 || isFinal(item.phase)) return false;
  const exhausted = item.executions.filter(({ code }) => code === 'NODE_EXHAUSTED');
  return exhausted.length >= EXHAUSTED_MAX - 1 && hasReceiver(item);
}

/** Whether such an item last lacked disk space and could start, or already runs alone. */
function needsAllSpace(state: CellState, item: ModuleRecord): boolean {
  const { run, phase, requirement } = item;
  if (phase === 'claimed') return run.itemsMax === 1;
  if (!hasNoteCode(item, 'noSpace')) return false;
  return [...state.sessions.values()].some(
    (session) => !state.drained.has(session.nodeId) && sessionFits(session, requirement),
  );
}
