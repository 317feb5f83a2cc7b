/** Recognises a run whose own files leave no node the space to continue, and words the reason. */
import { matchOf } from '../../../core/cell/rules/every-node/matching-nodes.ts';
import { offlineNodes } from '../../../core/cell/rules/joined-nodes.ts';
import { filesOf } from '../../../core/cell/spec/files/files.ts';
import { childrenOf, moduleName, specOf } from '../../../core/cell/state/accessors.ts';
import { intermediateFiles } from '../../../core/cell/state/files/copies.ts';
import { sessionFits } from '../../../core/cell/state/scheduling/node-capacity.ts';
import {
  countOf,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../core/cell/state/state.ts';
import { hasReceiver } from '../../../core/cell/streams/receivers.ts';
import { formatCount } from '../../../core/text/count.ts';
import { sizeText } from '../../../core/text/size.ts';
import type { SoftSession } from '../sessions/leader-sessions.ts';

export type NodeSpace = Pick<SoftSession, 'slots' | 'shortage' | 'capacityBytes' | 'quotaBytes'>;

/** Returns the space that a node has for blobs, or 0 if it has not reported that. */
export function capacityOf(space: Partial<NodeSpace> | undefined): number {
  return space?.capacityBytes ?? space?.quotaBytes ?? 0;
}

/**
 * Returns a `foreach` module that can never finish, and why. Nothing of its run may be running or
 * able to free space, and every node that could take its items must be filled by that run.
 */
export function stuckList(
  state: CellState,
  run: RunRecord,
  sessions: readonly (NodeSpace & Pick<SoftSession, 'id'>)[],
): { readonly module: number; readonly reason: string } | undefined {
  if (countOf(run, 'claimed') > 0) return undefined;
  const ready = run.modules.filter(({ phase }) => phase === 'ready');
  if (ready.some((module) => specOf(module).publishes !== undefined)) return undefined;
  const items = ready.filter((module) => module.item !== -1 && !hasReceiver(module));
  const item = items.find((module) => filesOf(specOf(module)).outputs.length > 0);
  if (item === undefined) return undefined;
  const { requirement, template } = item;
  // An offline node may have the space, and so may the other side of a partition.
  if (offlineNodes(state).some(({ nodeId }) => matchOf(state, nodeId, requirement) !== 'no'))
    return undefined;
  const able = sessions.filter(({ id }) => {
    const record = state.sessions.get(id);
    return (
      record !== undefined && record.capabilities.slots > 0 && sessionFits(record, requirement)
    );
  });
  const isFilled = ({ shortage }: NodeSpace): boolean =>
    shortage?.filledBy?.includes(run.runId) === true;
  if (able.length === 0 || !able.every(isFilled)) return undefined;
  const left = formatCount(items.filter((other) => other.template === template).length, 'item');
  const space = sizeText(able.reduce((sum, session) => sum + capacityOf(session), 0));
  const reason = `${holderText(item)}this run has filled the ${space} that its nodes have for files, with ${left} to go. Free disk space, raise --blob-quota, or add a node${chainAdvice(item)}`;
  return { module: template, reason };
}

/** Names what keeps the results of a `foreach` module's items on the nodes, if anything does. */
export function holderText(item: ModuleRecord): string {
  if (item.item === -1 || filesOf(specOf(item)).outputs.length === 0) return '';
  const [consumer] = consumersOf(item);
  if (consumer === undefined && hasReceiver(item)) return '';
  const until = consumer === undefined ? 'the run ends' : `${moduleName(consumer)} has read them`;
  return `the results of all items of ${specOf(item).name} must fit on the nodes until ${until}: `;
}

/**
 * Returns a sentence to append if an item's results are kept only for another `foreach` module that
 * takes them one by one. As steps of one module, the two would need no space between them.
 */
export function chainAdvice(item: ModuleRecord): string {
  const [consumer, ...others] = item.item === -1 ? [] : consumersOf(item);
  if (consumer === undefined || others.length > 0) return '';
  const { name, foreach, groups } = specOf(consumer);
  if (foreach === undefined || groups !== undefined) return '';
  return `. To stream instead, make ${specOf(item).name} and ${name} steps of one module: see \`skein help steps\``;
}

function consumersOf({ run, template }: ModuleRecord): ModuleRecord[] {
  return childrenOf(run, template).filter((child) =>
    intermediateFiles(specOf(child)).some(({ module }) => module === template),
  );
}
