/**
 * Handles claims whose execution succeeded and whose result is waiting for its files to be
 * replicated. Such a claim keeps its fence and session. It releases its CPU, memory, permits and
 * share of the run's parallelism, since copying needs none of them. A result that waits for a stop
 * signal is treated likewise.
 */
import type { Fence } from '../../../lib/ids.ts';
import type { CommandOf } from '../../spec/commands.ts';
import { ITEMS_PER_ENTRY_MAX } from '../../spec/limits.ts';
import { totalMilliCpu } from '../../spec/matching.ts';
import { freeClaim } from '../../state/mutate.ts';
import { ok, type Applied, rejected } from '../../spec/reply.ts';
import type { CellState, SessionRecord } from '../../state/state.ts';
import type { CellEvent } from '../../spec/types.ts';
import { recordStart } from '../start-ahead.ts';

/**
 * Returns the claims among `fences` that may release their resources while their files are copied.
 * Together they may cover at most the node's CPU slots. The node thus keeps working during copies,
 * but a slow network throttles it before its disk fills with unreplicated files.
 */
export function freeable(
  state: CellState,
  { claims, capabilities }: SessionRecord,
  fences: readonly Fence[],
): Fence[] {
  let milliCpu = totalMilliCpu(capabilities);
  for (const [fence, { requirement }] of claims)
    if (state.awaitingCopies.has(fence)) milliCpu -= requirement.milliCpu;
  return [...new Set(fences)].filter((fence) => {
    const module = claims.get(fence);
    if (
      module === undefined ||
      state.awaitingCopies.has(fence) ||
      module.requirement.milliCpu > milliCpu
    )
      return false;
    milliCpu -= module.requirement.milliCpu;
    return true;
  });
}

export function awaitCopies(
  state: CellState,
  { session: id, fences }: CommandOf<'committing'>,
): Applied {
  if (fences.length > ITEMS_PER_ENTRY_MAX)
    return rejected('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} claims in one entry`);
  const session = state.sessions.get(id);
  if (session === undefined) return { reply: ok, events: [] };
  const events: CellEvent[] = [];
  for (const fence of freeable(state, session, fences)) {
    const module = session.claims.get(fence)!;
    recordStart(state, module, 0, events);
    freeClaim(state, module, session, fence);
    events.push({ type: 'awaitingCopies', run: module.run.number, module: module.index, fence });
  }
  return { reply: ok, events };
}
