/** Decides which executions replace cached results. See `state/cache/result-cache.ts`. */
import type { Fence } from '../../lib/ids.ts';
import { bypassesCache } from '../cache/bypass.ts';
import { silentNeeds } from '../cache/run-parts.ts';
import { epochMarker, keyInEpoch, splitKey } from '../state/cache/result-cache.ts';
import { earliestStart } from '../state/history/execution-history.ts';
import type { CellState, ModuleRecord } from '../state/state.ts';
import { epochOf, workOf } from './keys.ts';

/**
 * Whether a ready module must execute: the user has asked for that, or for a dependency that has no
 * outputs. No key shows whether such a dependency has done something else this time.
 */
export function mustExecute(module: ModuleRecord): boolean {
  const { run, template } = module;
  if (bypassesCache(module)) return true;
  if (run.spec.repeats === undefined) return false;
  return followsRepeat(run.modules[template]!) || followsRepeat(module);
}

const followers = new WeakMap<ModuleRecord, boolean>();

function followsRepeat(module: ModuleRecord): boolean {
  const seen = new Set([module]);
  for (const one of seen) {
    const known = followers.get(one);
    if (known === true || bypassesCache(one)) {
      followers.set(module, true);
      return true;
    }
    if (known === false) continue;
    seen.add(one.run.modules[one.template]!);
    for (const need of silentNeeds(one)) seen.add(need);
  }
  for (const one of seen) followers.set(one, false);
  return false;
}

/**
 * Returns the key under which a success is stored, or '' if it must not be.
 * @param current Its key in the current epoch, or '' if it cannot be cached.
 */
export function keyToStore(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  current: string,
): string {
  const work = current === '' ? workOf(state, module).work : splitKey(current).work;
  const epoch = epochOf(state, module, work);
  // An execution that began before a request may have read what the user wanted to replace.
  const key = earliestStart(module, fence) < epoch && epoch <= state.now ? '' : current;
  if (!mustExecute(module)) return key;
  // An epoch is the time of the request, so that a merge keeps the later of two replacements.
  const { submittedAt } = module.run;
  const next = epoch <= submittedAt ? submittedAt : epoch + 1;
  return key === '' ? epochMarker(work, next) : keyInEpoch(splitKey(key).key, work, next);
}
