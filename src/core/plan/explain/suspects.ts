/** Explains that a module runs alone, to its own user and to those who wait for its node. */
import { specOf } from '../../cell/state/accessors.ts';
import { mustRunAlone, suspectOn } from '../../cell/state/scheduling/suspects.ts';
import type { CellState, ModuleRecord, SessionRecord } from '../../cell/state/state.ts';
import { formatCount } from '../../text/count.ts';
import type { StuckSuspects } from '../suspects/stuck-suspects.ts';
import type { NodeHold } from '../suspects/suspect-nodes.ts';
import type { Reason } from './reason-code.ts';

const RUNS_ALONE = 'runs alone because it was lost with its node twice';

export function suspectReason(state: CellState, module: ModuleRecord): Reason[] {
  return mustRunAlone(state, module) ? [{ code: 'again', text: `it ${RUNS_ALONE}` }] : [];
}

export function stuckReason(stuck: StuckSuspects, module: ModuleRecord): Reason[] {
  const text = stuck.reasonFor(module);
  return text === '' ? [] : [{ code: 'full', text }];
}

/**
 * Describes a node that cannot take a module because that module or another one must run alone.
 * Otherwise returns undefined.
 */
export function occupiedText(
  state: CellState,
  session: SessionRecord,
  isAlone: boolean,
): string | undefined {
  const suspect = suspectOn(state, session);
  if (suspect !== undefined) return `reserved for ${suspectText(suspect)}`;
  const { size } = session.claims;
  return isAlone && size > 0
    ? `busy (has ${formatCount(size, 'module')}; needs an empty node)`
    : undefined;
}

export function nodeHoldReason(hold: NodeHold | undefined): Reason[] {
  if (hold === undefined) return [];
  return [
    {
      code: 'full',
      text: `${hold.session.name} is being emptied for ${suspectText(hold.suspect)}`,
    },
  ];
}

function suspectText(suspect: ModuleRecord): string {
  return `${specOf(suspect).name} of run ${suspect.run.shortId}, which ${RUNS_ALONE}`;
}
