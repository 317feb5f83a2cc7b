/** Checks whether a node can take a module, based on its capabilities and free resources. */
import { canServeAll } from '../../../lib/gpus/assignment.ts';
import {
  allowsNode,
  fits,
  gpusOn,
  totalMilliCpu,
  withoutFixedPath,
  type Requirement,
} from '../../spec/matching.ts';
import type { CellState, SessionRecord } from '../state.ts';
import { LEGACY_QUEUED_PER_SLOT_MAX, QUEUED_PER_SLOT_MAX } from '../../spec/limits.ts';
import { supports } from '../../spec/level.ts';
import { suspectOn } from './suspects.ts';

const FITS_MEMO_MAX = 1_000;

/** Whether a session's node could meet a requirement if it were idle. */
export function sessionFits(session: SessionRecord, requirement: Requirement): boolean {
  if (!allowsNode(requirement, session.nodeId)) return false;
  const known = session.fitsMemo.get(requirement.key);
  if (known !== undefined) return known;
  if (session.fitsMemo.size >= FITS_MEMO_MAX) session.fitsMemo.clear();
  const answer = fits(requirement, session.capabilities);
  session.fitsMemo.set(requirement.key, answer);
  return answer;
}

/** Returns the requirement that the reducer applies. The planner always applies the whole one. */
export function enforcedRequirement(state: CellState, requirement: Requirement): Requirement {
  return supports(state.level, 'requiredFixedPath') ? requirement : withoutFixedPath(requirement);
}

/** Even a cell that does not enforce `fixed-path` insists on it while an undrained node has it. */
function claimRequirement(state: CellState, requirement: Requirement): Requirement {
  const enforced = enforcedRequirement(state, requirement);
  if (enforced === requirement) return requirement;
  for (const session of state.sessions.values())
    if (!state.drained.has(session.nodeId) && sessionFits(session, requirement)) return requirement;
  return enforced;
}

/** Returns why a session's node cannot take a module with this requirement now, or ''. */
export function nodeProblem(
  state: CellState,
  requirement: Requirement,
  session: SessionRecord,
): string {
  const problem = fitProblem(state, requirement, session);
  if (problem !== '') return problem;
  if (session.milliCpuUsed + requirement.milliCpu > totalMilliCpu(session.capabilities))
    return 'no free cpu slot';
  if (
    requirement.memory > 0 &&
    session.memoryUsed + requirement.memory > session.capabilities.memory
  )
    return 'not enough memory';
  return requirement.usesGpus && !hasGpusFor(state, requirement, session) ? 'no free GPU' : '';
}

export function queuedPerSlotMax({ level }: CellState): number {
  return supports(level, 'deepQueues') ? QUEUED_PER_SLOT_MAX : LEGACY_QUEUED_PER_SLOT_MAX;
}

/** Returns why a session's node cannot queue a module with this requirement now, or ''. */
export function queueProblem(
  state: CellState,
  requirement: Requirement,
  session: SessionRecord,
): string {
  const milliCpuMax = totalMilliCpu(session.capabilities) * (1 + queuedPerSlotMax(state));
  const isFull = session.milliCpuUsed + requirement.milliCpu > milliCpuMax;
  return fitProblem(state, requirement, session) || (isFull ? 'its queue is full' : '');
}

function fitProblem(state: CellState, requirement: Requirement, session: SessionRecord): string {
  if (state.drained.has(session.nodeId)) return 'the node is draining';
  if (suspectOn(state, session) !== undefined) return 'another module runs alone on the node';
  return sessionFits(session, claimRequirement(state, requirement))
    ? ''
    : 'the node does not meet the requirements';
}

/** Whether a node's devices can serve its claims and one more. The log does not name the devices. */
function hasGpusFor(
  state: CellState,
  requirement: Requirement,
  { capabilities, claims }: SessionRecord,
): boolean {
  const wanted = gpusOn(requirement, capabilities);
  if (wanted === undefined) return true;
  const held = [...claims].flatMap(([fence, module]) =>
    state.awaitingCopies.has(fence) ? [] : (gpusOn(module.requirement, capabilities) ?? []),
  );
  return canServeAll(capabilities.gpuDevices ?? [], [...held, wanted]);
}
