/**
 * Claims whose execution has ended well and whose result waits for copies of its files. They stay, with their fence and
 * their session, but hold no room, no seats and no place in their run any more: copying needs none of these.
 */
import type { Fence } from '../../lib/ids.ts';
import { ITEMS_PER_ENTRY_MAX } from '../spec/limits.ts';
import { totalMilliCpu } from '../spec/matching.ts';
import { freeClaim } from '../state/mutate.ts';
import { ok, refuse, type Applied } from '../spec/reply.ts';
import type { CellState, SessionRecord } from '../state/state.ts';
import type { CellEvent, Command } from '../spec/types.ts';

/**
 * Those of these claims that can give back what they hold: of as many slots as the node has. So it works on while what it
 * did before is copied; a network that is slower than the work holds it up, and not a disk full of what only this node has.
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
  { session: id, fences }: Extract<Command, { type: 'committing' }>,
): Applied {
  if (fences.length > ITEMS_PER_ENTRY_MAX)
    return {
      reply: refuse('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} claims in one entry`),
      events: [],
    };
  const session = state.sessions.get(id);
  if (session === undefined) return { reply: ok, events: [] };
  const events = freeable(state, session, fences).map((fence): CellEvent => {
    const module = session.claims.get(fence)!;
    freeClaim(state, module, session, fence);
    return { type: 'awaitingCopies', run: module.run.number, module: module.index, fence };
  });
  return { reply: ok, events };
}
