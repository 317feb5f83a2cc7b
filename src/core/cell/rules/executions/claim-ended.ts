import type { Fence, SessionId } from '../../../lib/ids.ts';
import type { CellEvent } from '../../spec/types.ts';
import type { ModuleRecord } from '../../state/state.ts';

type ClaimEnded = Extract<CellEvent, { type: 'claimEnded' }>;

/** Returns the event that makes the leader stop the execution of a claim. */
export function claimEnded(
  module: ModuleRecord,
  fence: Fence,
  session: SessionId,
  why: ClaimEnded['why'],
): ClaimEnded {
  return { type: 'claimEnded', run: module.run.number, module: module.index, fence, session, why };
}
