/**
 * Stops a module that exhausts its nodes from being requeued forever. A node that runs out of a
 * resource, such as disk space, requeues the module without counting an attempt. If that happens on
 * node after node, the module is probably the cause, so its failures start to count.
 *
 * A node that has no space for one image reports IMAGE_UNAVAILABLE instead, and keeps offering its
 * slots. That is requeued in the same way, and has the same limit. So is PACKAGES_UNAVAILABLE.
 */
import { matchOf } from '../../../core/cell/rules/every-node/matching-nodes.ts';
import { offlineNodes } from '../../../core/cell/rules/joined-nodes.ts';
import { EARLIER_EXECUTIONS_MAX, EXHAUSTED_MAX } from '../../../core/cell/spec/limits.ts';
import type { ModuleError } from '../../../core/cell/spec/run-types.ts';
import { sentence } from '../../../core/cell/spec/sentences.ts';
import { specOf } from '../../../core/cell/state/accessors.ts';
import { sessionFits } from '../../../core/cell/state/scheduling/node-capacity.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../../../core/cell/state/state.ts';
import type { EarlierExecution, Outcome, ResultItem } from '../../../core/cell/spec/types.ts';
import {
  canStream,
  hasReceiver,
  outputsOfPublisher,
} from '../../../core/cell/streams/receivers.ts';
import { runsAlone } from '../../../core/cell/streams/window.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { sizeText } from '../../../core/text/size.ts';
import { OVERSIZED_ITEM } from '../../../ports/disk.ts';
import { INPUT_BYTES_OUTPUT, OUTPUT_BYTES_OUTPUT } from '../../../ports/executor.ts';
import { blamingFullDisk } from '../../blobs/full-disk.ts';
import { capacityOf, chainAdvice, holderText, type NodeSpace } from './out-of-space.ts';

/** Returns what a node has last reported about its disk space. */
type SpaceOf = (node: NodeId) => Partial<NodeSpace> | undefined;

/**
 * Returns the result to record, converting repeated node exhaustion into a failure of the module.
 */
export function attributeExhaustion(
  state: CellState,
  item: ResultItem,
  spaceOf: SpaceOf = () => undefined,
): ResultItem {
  const { outcome } = item;
  const requeue = requeueForPrintedShortage(state, item);
  if (requeue !== undefined) return { ...item, outcome: requeue };
  if (outcome.error === null) return item;
  const { [INPUT_BYTES_OUTPUT]: _in, [OUTPUT_BYTES_OUTPUT]: _out, ...values } = outcome.values;
  const oversized = oversizedFilesError(state, item, spaceOf);
  if (oversized !== undefined)
    return { ...item, outcome: { ...outcome, values, error: oversized } };
  const isPin = ['IMAGE_UNAVAILABLE', 'PACKAGES_UNAVAILABLE'].includes(outcome.error.code);
  if (!isPin && (outcome.error.code !== 'NODE_EXHAUSTED' || outcome.tail === '')) return item;
  const module = moduleAt(state, item.run, item.module);
  const before = module && exhaustionsBefore(module, item);
  const isSpace = outcome.error.message.startsWith(sentence('noSpace', { why: '' }));
  if (
    before === undefined ||
    !isAtFault(state, module!, before.length + 1, isSpace) ||
    (isSpace && mayFitElsewhere(state, module!, before, spaceOf))
  ) {
    if (!isPin) return item;
    // The state records, and so counts, only the executions that have a log.
    const error = { ...outcome.error, code: 'NODE_EXHAUSTED' };
    return { ...item, outcome: { ...outcome, error, tail: outcome.tail || `${error.message}\n` } };
  }
  const cause = isSpace
    ? outcome.error.message.slice(sentence('noSpace', { why: '' }).length)
    : outcome.error.message;
  const isFilled = isSpace && !cause.includes(OVERSIZED_ITEM);
  const message = `${isFilled ? holderText(module!) : ''}${cause} (the module was already requeued ${before.length} times for this reason)${isFilled ? chainAdvice(module!) : ''}`;
  // Use the code that the module would get if its command had failed, or if its outputs could not
  // be stored.
  const ownCode = outcome.exitCode === 0 ? 'MODULE_OUTPUT' : 'MODULE_EXIT';
  const code = isPin ? outcome.error.code : ownCode;
  return { ...item, outcome: { ...outcome, values, error: { code, message } } };
}

function exhaustionsBefore({ executions }: ModuleRecord, item: ResultItem): EarlierExecution[] {
  return executions.filter(({ code, fence }) => code === 'NODE_EXHAUSTED' && fence !== item.fence);
}

/**
 * Requeues an item of a streaming run whose command reports a full disk that its node has not seen.
 * Such a run frees space so often that any measurement can miss it. Once the item has run alone,
 * the report is assumed to be about another disk, and the command's own result counts.
 */
function requeueForPrintedShortage(state: CellState, item: ResultItem): Outcome | undefined {
  const module = moduleAt(state, item.run, item.module);
  if (module?.run.streams !== true || !hasReceiver(module) || specOf(module).effectful)
    return undefined;
  const blamed = blamingFullDisk(item.outcome, true);
  if (blamed === item.outcome) return undefined;
  if (isAtFault(state, module, exhaustionsBefore(module, item).length + 1, true)) return undefined;
  const message = sentence('noSpace', { why: 'its command reported that the disk was full' });
  return { ...blamed, error: { code: 'NODE_EXHAUSTED', message } };
}

/**
 * The other items of a streaming run may have taken the space, so only a failure without them
 * counts (`item-limit.ts`). The first such try may still have met files that were being dropped.
 */
function isAtFault(
  state: CellState,
  module: ModuleRecord,
  failures: number,
  isSpace: boolean,
): boolean {
  if (!isSpace || !module.run.streams || !hasReceiver(module)) return failures >= EXHAUSTED_MAX;
  return failures > EXHAUSTED_MAX && runsAlone(state, module);
}

/**
 * Whether an item has yet to try a node that is merely busy. Only a few executions are remembered,
 * so in the end only a node with more space counts.
 */
function mayFitElsewhere(
  state: CellState,
  { item, nodeId, requirement }: ModuleRecord,
  before: readonly EarlierExecution[],
  spaceOf: SpaceOf,
): boolean {
  if (item === -1 || nodeId === '') return false;
  const tried = new Set([nodeId, ...before.map((execution) => execution.nodeId)]);
  const bytesMin = before.length < EARLIER_EXECUTIONS_MAX ? 0 : capacityOf(spaceOf(nodeId));
  return [...state.sessions.values()].some((session) => {
    const space = spaceOf(session.nodeId);
    const takesWork = (space?.slots ?? 0) > 0 && !state.drained.has(session.nodeId);
    const hasSpace = space?.shortage === undefined && capacityOf(space) > bytesMin;
    return takesWork && hasSpace && !tried.has(session.nodeId) && sessionFits(session, requirement);
  });
}

/**
 * Returns the error for inputs or outputs that no member could ever store. An offline member may
 * have the space.
 */
function oversizedFilesError(
  state: CellState,
  { run, module: index, outcome }: ResultItem,
  spaceOf: SpaceOf,
): ModuleError | undefined {
  const isInput = INPUT_BYTES_OUTPUT in outcome.values;
  const bytes = outcome.values[isInput ? INPUT_BYTES_OUTPUT : OUTPUT_BYTES_OUTPUT];
  const module = moduleAt(state, run, index);
  if (typeof bytes !== 'number' || outcome.error?.code !== 'NODE_EXHAUSTED' || module === undefined)
    return undefined;
  // A publisher that has more than fits is about to get its results in rounds.
  if (!module.run.streams && outputsOfPublisher(module).length > 0 && canStream(module.run))
    return undefined;
  const { requirement } = module;
  if (offlineNodes(state).some(({ nodeId }) => matchOf(state, nodeId, requirement) !== 'no'))
    return undefined;
  const able = [...state.sessions.values()].filter((session) => sessionFits(session, requirement));
  const largest = Math.max(0, ...able.map(({ nodeId }) => spaceOf(nodeId)?.quotaBytes ?? Infinity));
  if (able.length === 0 || bytes <= largest) return undefined;
  return {
    code: isInput ? 'MODULE_INPUT' : 'MODULE_OUTPUT',
    message: `its ${isInput ? 'inputs' : 'outputs'} have ${sizeText(bytes)}, but the largest --blob-quota of the nodes that could run it is ${sizeText(largest)}; raise that, or add a node with a larger disk`,
  };
}
