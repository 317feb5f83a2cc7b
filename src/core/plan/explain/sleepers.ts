/** Explains the offline nodes that waiting work can wake. */
import type { Sleeper } from '../../../records/automation/elastic.ts';
import { lacking, type Requirement } from '../../cell/spec/matching.ts';
import type { CellState } from '../../cell/state/state.ts';
import { allSleepers } from '../../cell/tables/sleepers.ts';
import { wakeObstacle, WAKES_MAX } from '../../../features/elastic/core/wake.ts';
import { formatList } from '../../text/list.ts';
import type { NodeAssessment } from './nodes.ts';

/** @param now The time in Unix milliseconds. */
export function assessSleepers(
  state: CellState,
  requirement: Requirement,
  now: number,
): NodeAssessment[] {
  return allSleepers(state).flatMap(([nodeId, sleeper]): NodeAssessment[] => {
    if (sleeper.wakeable === undefined || state.sessionOfNode.has(nodeId)) return [];
    const lacks = lacking(requirement, sleeper.wakeable.capabilities);
    const node = { node: sleeper.name, nodeId, lacks, ahead: 0 };
    const is = sleeper.phase === 'asleep' ? 'is asleep' : 'is offline';
    if (lacks.length > 0)
      return [{ ...node, verdict: 'unfit', text: `${is} and lacks ${formatList(lacks)}` }];
    if (state.drained.has(nodeId))
      return [{ ...node, verdict: 'drained', text: `${is} and drained, so it is not woken` }];
    const text = `${is} and ${wakeText(sleeper, now)}`;
    return [{ ...node, verdict: 'closed', text, isDeliberate: true }];
  });
}

function wakeText(sleeper: Sleeper, now: number): string {
  const obstacle = wakeObstacle(sleeper, now);
  if (obstacle !== '') return obstacle;
  return sleeper.wakes === 0
    ? 'will be woken by Wake-on-LAN if it is needed'
    : `is being woken (Wake-on-LAN attempt ${sleeper.wakes} of ${WAKES_MAX})`;
}
