/** Chooses the items of a publisher's next round. Only the leader runs this. */
import type { NodeId } from '../../lib/ids.ts';
import { own } from '../../lib/own.ts';
import { isSpent, isUnchecked } from '../state/files/delivery.ts';
import { producersOf } from '../state/foreach.ts';
import type { CellState, ModuleRecord } from '../state/state.ts';
import { restPhase } from '../state/waves.ts';
import { ROUND_OUTPUTS_MAX, roundBytesMax } from './limits.ts';
import { outputsOfPublisher } from './receivers.ts';
import type { RoundTask } from './round-report.ts';
import { isUnreachable } from './window.ts';

export interface RoundPlan {
  readonly isLast: boolean;
  /** The items of each streamed input in this round, by the position of the input. */
  readonly items: ReadonlyMap<number, readonly PlannedItem[]>;
}

export interface PlannedItem {
  readonly item: ModuleRecord;
  readonly task: RoundTask;
}

interface Candidate extends PlannedItem {
  readonly input: number;
  readonly bytes: number;
}

/**
 * @param lost The items whose files are permanently lost.
 * @param lacksSpace Whether the round's node has reported that.
 */
export function planRound(
  state: CellState,
  publisher: ModuleRecord,
  lost: ReadonlySet<ModuleRecord>,
  lacksSpace: boolean,
): RoundPlan {
  const all = candidatesOf(state, publisher).filter(({ item }) => !lost.has(item));
  const due = all.filter(({ task }) => task === 'publish' || task === 'check');
  const reachable = due.filter(({ item }) => !isUnreachable(state, item));
  const chosen = choose(reachable, publisher, lacksSpace);
  const mayEnd = restPhase(publisher) === 'ready';
  // With nothing else to do, the last round also takes unreachable files, and so reports their loss.
  const isLast = mayEnd && (chosen.length === due.length || chosen.length === 0);
  const byInput = Map.groupBy(isLast ? all : chosen, ({ input }) => input);
  const items = outputsOfPublisher(publisher).map(
    ({ input }) => [input, byInput.get(input) ?? []] as const,
  );
  return { isLast, items: new Map(items) };
}

/** Whether a round has work that does not depend on files which are unreachable. */
export function hasReachableWork(state: CellState, publisher: ModuleRecord): boolean {
  return candidatesOf(state, publisher).some(
    ({ item, task }) => (task === 'publish' || task === 'check') && !isUnreachable(state, item),
  );
}

function candidatesOf(state: CellState, publisher: ModuleRecord): Candidate[] {
  return outputsOfPublisher(publisher).flatMap(({ producer, output, input }) =>
    producersOf(publisher.run, producer).flatMap((item) => {
      const files = item.phase === 'succeeded' ? own(item.outcome?.files, output) : undefined;
      if (files === undefined) return [];
      const task = taskOf(item, output);
      // The files are on the share, and their list would only serve to find leftovers.
      if ((task === 'written' || task === 'intact') && isUnreachable(state, item)) return [];
      return [{ item, task, input, bytes: task === 'publish' ? files.size : 0 }];
    }),
  );
}

function taskOf({ outcome, reusedFrom }: ModuleRecord, output: string): RoundTask {
  if (!isSpent(outcome!, output)) return 'publish';
  if (isUnchecked(outcome!, output)) return 'check';
  return reusedFrom === 0 ? 'written' : 'intact';
}

/** Prefers the results that the node has, because it may have no space to fetch others. */
function choose(
  due: readonly Candidate[],
  { run, nodeId }: ModuleRecord,
  lacksSpace: boolean,
): Candidate[] {
  const node = nodeId as NodeId;
  const isLocal = ({ item, bytes }: Candidate): boolean => bytes > 0 && item.holders.includes(node);
  const hasLocal = due.some(isLocal);
  const bytesMax = roundBytesMax(run, hasLocal ? 'local' : lacksSpace ? 'squeezed' : 'fetched');
  const chosen: Candidate[] = [];
  let bytes = 0;
  for (const candidate of due) {
    if (chosen.length === ROUND_OUTPUTS_MAX) break;
    if (candidate.bytes > 0 && hasLocal && !isLocal(candidate)) continue;
    if (bytes > 0 && candidate.bytes > 0 && bytes + candidate.bytes > bytesMax) continue;
    bytes += candidate.bytes;
    chosen.push(candidate);
  }
  return chosen;
}
