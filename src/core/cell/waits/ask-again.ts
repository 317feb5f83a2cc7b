/** Finds the approvals that no longer count, because one of their inputs is being rebuilt. */
import { childrenOf } from '../state/accessors.ts';
import { isFinal, type ModuleRecord } from '../state/state.ts';
import { ancestorsOf, isApproval, waitsOf } from './status.ts';

/** Returns the open and granted approvals that depend on a module, directly or indirectly. */
export function approvalsBehind({ run, template }: ModuleRecord): ModuleRecord[] {
  return waitsOf(run).filter(
    (module) =>
      isApproval(module) &&
      (module.phase === 'succeeded' || (module.phase === 'waiting' && module.startedAt !== 0)) &&
      ancestorsOf(module).has(template),
  );
}

/**
 * Whether asking for an approval again would fail to hold back a module that is behind it and would
 * get the rebuilt outputs. That is so if every path from the approval to that module leads through
 * a module that has already started.
 */
export function isBypassed(approval: ModuleRecord, rebuilt: ModuleRecord): boolean {
  // A running module gets the rebuilt outputs if it is retried, and waits for its dependencies first.
  const pending = [...descendants(approval, isPending)];
  const held = new Set([approval, ...pending.flatMap(({ run, index }) => childrenOf(run, index))]);
  const behind = descendants(approval, () => true);
  return childrenOf(rebuilt.run, rebuilt.template).some(
    (child) => !isFinal(child.phase) && behind.has(child) && !held.has(child),
  );
}

function isPending({ phase }: ModuleRecord): boolean {
  return !isFinal(phase) && phase !== 'claimed';
}

/** Returns `from` and the descendants that can be reached through modules that pass `follows`. */
function descendants(
  from: ModuleRecord,
  follows: (module: ModuleRecord) => boolean,
): ReadonlySet<ModuleRecord> {
  const found = new Set([from]);
  for (const { run, index } of found)
    for (const child of childrenOf(run, index)) if (follows(child)) found.add(child);
  return found;
}
