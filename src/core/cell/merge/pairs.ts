/** Matches and compares the modules in two records of one run. */
import { jsonText } from '../../lib/json-text.ts';
import { wasRunning } from '../rules/partitions/carried-claims.ts';
import type { RunSpec } from '../spec/types.ts';
import { producersOf } from '../state/foreach.ts';
import { valuesKey } from '../state/packs/refs.ts';
import { isFinal, type ModuleRecord, type RunRecord } from '../state/state.ts';
import { itemOfNode, nodeOfItem, nodesOf } from '../state/lists/node-lists.ts';
import { stringify } from '../../lib/values/output-values.ts';
import { hasSeparateRows } from '../state/lists/dependencies.ts';

/**
 * Returns the same module in another record. The items of nodes pair by node. Other lists have no
 * common items if they differ in length.
 */
export function counterpart(module: ModuleRecord, other: RunRecord): ModuleRecord | undefined {
  const { run, template, item } = module;
  if (item === -1) return other.modules[template];
  const node = nodeOfItem(module);
  if (node !== undefined) return itemOfNode(other, template, node.nodeId);
  const { first = 0, count } = other.expansions.get(template) ?? {};
  return count === run.expansions.get(template)!.count ? other.modules[first + item] : undefined;
}

/** Pairs a module's two records, or those of its items. */
export function pairs(
  own: RunRecord,
  other: RunRecord,
  at: number,
): [ModuleRecord, ModuleRecord][] {
  if (nodesOf(own, at) !== undefined)
    return producersOf(own, at).flatMap((module): [ModuleRecord, ModuleRecord][] => {
      const theirs = counterpart(module, other);
      return theirs === undefined ? [] : [[module, theirs]];
    });
  if (own.expansions.get(at)?.count !== other.expansions.get(at)?.count) return [];
  return producersOf(own, at).map((module) => [module, counterpart(module, other)!]);
}

export function sameResults(own: RunRecord, other: RunRecord, at: number): boolean {
  const { phase } = own.modules[at]!;
  if (!isFinal(phase) || phase !== other.modules[at]!.phase) return false;
  if (own.expansions.get(at)?.count !== other.expansions.get(at)?.count) return false;
  const [ourNodes = [], theirNodes] = [nodesOf(own, at), nodesOf(other, at)];
  if (ourNodes.some(({ nodeId }, item) => nodeId !== theirNodes?.[item]?.nodeId)) return false;
  return pairs(own, other, at).every(([ours, theirs]) => resultText(ours) === resultText(theirs));
}

/** Whether an item has ended with the same result in two records. */
export function sameItemResult(ours: ModuleRecord, theirs: ModuleRecord): boolean {
  return isFinal(ours.phase) && resultText(ours) === resultText(theirs);
}

/** Adds the positions of a module, and of its independent rows, if their results are the same. */
export function addSameResults(
  same: Set<number>,
  own: RunRecord,
  other: RunRecord,
  spec: RunSpec,
  at: number,
): void {
  if (sameResults(own, other, at)) same.add(at);
  if (!hasSeparateRows(own, spec, at)) return;
  for (const [ours, theirs] of pairs(own, other, at))
    if (sameItemResult(ours, theirs)) same.add(ours.index);
}

function resultText({ phase, outcome }: ModuleRecord): string {
  const key = outcome === null ? '' : valuesKey(outcome);
  return key === '' ? phase : canonical([phase, key, outcome?.files]);
}

export function canonical(values: readonly unknown[]): string {
  return jsonText(JSON.parse(stringify(values)));
}

/** Whether a module's last execution is running, as far as its own record knows. */
export function isInProgress(module: ModuleRecord): boolean {
  const isReturned = module.past.some(
    ({ fence, end }) => fence === module.fence && end === 'returned',
  );
  return module.session !== 0 || (wasRunning(module) && !isReturned);
}

export function lastFence(module: ModuleRecord | undefined): number | undefined {
  return module?.acceptedFence || module?.fence;
}

export function hasBegun(module: ModuleRecord): boolean {
  return module.phase === 'succeeded' || module.phase === 'failed' || isInProgress(module);
}
