/**
 * Chooses how many items of a streaming run may be open: running, or finished and not delivered.
 * An item that starts without space for its result runs for nothing. Only the leader runs this.
 */
import { EXHAUSTED_MAX } from '../spec/limits.ts';
import { requeued } from '../state/module-filter.ts';
import { isFinal, type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';
import { windowBytes } from './limits.ts';
import { hasReceiver } from './receivers.ts';
import { clusterSlots } from './window.ts';

/** Results are spread unevenly, and the nodes also hold inputs and files that are about to be dropped. */
const USABLE_SHARE = 0.6;
/** A limit that differs from the recorded one by less than this share is not worth a log entry. */
const CHANGE_MIN = 0.2;

export interface StreamSpace {
  /** The space for blobs on all nodes that is this run's share. */
  readonly capacityBytes: number;
  /** The mean size of the latest results, or 0 if it is unknown. */
  readonly resultBytes: number;
}

/** Returns the value that `itemsMax` should have, which is 0 if the run needs no limit. */
export function itemLimit(state: CellState, run: RunRecord, space: StreamSpace): number {
  if (requeued.modulesOf(run, mustRunAlone).length > 0) return 1;
  const { capacityBytes, resultBytes } = space;
  const usableBytes = (USABLE_SHARE * capacityBytes) / Math.min(2, state.sessions.size || 1);
  // The window of results bounds the backlog, and each slot adds a running and a finished item.
  const unlimitedBytes = windowBytes(run) + 3 * clusterSlots(state) * resultBytes;
  if (resultBytes === 0 || usableBytes >= unlimitedBytes) return 0;
  const limit = Math.max(1, Math.floor(usableBytes / resultBytes));
  return Math.abs(limit - run.itemsMax) < CHANGE_MIN * run.itemsMax ? run.itemsMax : limit;
}

/** Whether an item has exhausted its nodes so often that only a try without other items can show why. */
function mustRunAlone(item: ModuleRecord): boolean {
  if (item.executions.length < EXHAUSTED_MAX - 1 || isFinal(item.phase)) return false;
  const exhausted = item.executions.filter(({ code }) => code === 'NODE_EXHAUSTED');
  return exhausted.length >= EXHAUSTED_MAX - 1 && hasReceiver(item);
}
