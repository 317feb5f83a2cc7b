/**
 * Result caching. A module with `cache` succeeds without running if any run in this cell has
 * already done the same work. The key is stored with the module's result, so an entry lasts until
 * its run is removed or is too old (`retention/cached-results.ts`). On a cache hit, the key moves to
 * the module that reused the result.
 *
 * The leader computes the keys (`lookups/`), and log entries carry them.
 */
import { codeEditOf } from '../../job-code/versions.ts';
import { Hasher } from '../../../lib/hash.ts';
import {
  ITEM_INDEXES_TOOL,
  JOB_UPDATES_TOOL,
  providesFixedPath,
  systemText,
  NUMBER_TYPES_TOOL,
} from '../../spec/builtin-tools.ts';
import type { Requirement } from '../../spec/matching.ts';
import type { Capabilities, ModuleSpec } from '../../spec/types.ts';
import { findRun, specOf } from '../../state/accessors.ts';
import { inputsHashOfModule } from '../../state/inputs.ts';
import { editModule } from '../../state/mutate.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../state/state.ts';
import { secretsVersion } from '../../secrets/lookup.ts';
import { keepEpoch } from '../../state/cache/epochs.ts';
import type { Lookup } from '../../spec/commands.ts';
import { hasSettledBasis } from '../../state/settled-inputs.ts';

/** Whether a module has result caching enabled. */
export function isCached({ cache }: ModuleSpec): boolean {
  return cache === true;
}

/**
 * Describes a node's OS, architecture, C library and required tool versions. Programs are assumed
 * to behave the same on nodes with the same description.
 */
export function platformText(
  capabilities: Capabilities,
  { requires, fixedPath }: Pick<Requirement, 'requires' | 'fixedPath'>,
): string {
  const { tools } = capabilities;
  const system = systemText(capabilities);
  const versions = Object.keys(requires.tools)
    // A selected item does the same work as in a whole run.
    .filter((tool) => tool !== ITEM_INDEXES_TOOL)
    // An updated job does the same work as a new one.
    .filter((tool) => tool !== JOB_UPDATES_TOOL)
    // An item does the same work whatever the types of the other items are.
    .filter((tool) => tool !== NUMBER_TYPES_TOOL)
    .sort()
    .map((tool) => ` ${tool}=${Object.hasOwn(tools, tool) ? tools[tool] : ''}`);
  // A program may divide its work by the number of devices.
  const gpus = requires.gpu === undefined ? '' : ` gpus:${requires.gpu.count}`;
  const path =
    fixedPath === undefined || providesFixedPath(capabilities) ? '' : ' without fixed-path';
  return `${system}${versions.join('')}${gpus}${path}`;
}

/** A cached result, and the key that a module which reuses it takes over. */
export interface CacheHit {
  readonly source: ModuleRecord;
  readonly key: string;
}

/** Adds a succeeded module's result to the cache under the key that the leader computed for it. */
export function storeResult(
  state: CellState,
  module: ModuleRecord,
  lookup: Lookup | undefined,
): void {
  if (lookup === undefined) return;
  // A result with an outdated lookup is not cached, but it still replaces the old one.
  const own = isCurrent(state, module, lookup) ? lookup.key : state.cache.markerFor(lookup.key);
  if (own === '' || !own.isWellFormed()) return;
  giveKey(state, module, own);
  for (const key of lookup.replaces) {
    const replaced = state.cache.get(key);
    if (replaced !== undefined) forgetResult(state, replaced);
  }
}

/** The number of hex digits in `Lookup.basis`. */
const BASIS_LENGTH = 16;

/**
 * Identifies what can change between a lookup and the commit of its entry: the module's inputs, its
 * secrets, and the run that is resumed. It is '' while a dependency is unfinished.
 */
export function basisOf(state: CellState, module: ModuleRecord): string {
  const inputsHash = inputsHashOfModule(state, module);
  if (inputsHash === '') return '';
  const { secrets } = specOf(module);
  const { resumes } = module.run.spec;
  // Its revision would not do, because that changes whenever one of its cache keys moves.
  const before = resumes && findRun(state, resumes.run);
  const edit = codeEditOf(module.run.spec);
  return new Hasher()
    .text(edit === 0 ? inputsHash : `${inputsHash} ${edit}`)
    .word(module.generation)
    .text(secrets === undefined ? '' : secretsVersion(state, secrets))
    .text(before ? `${before.number} ${before.finishedAt} ${before.modules.length}` : '')
    .hex()
    .slice(0, BASIS_LENGTH);
}

/** Whether the leader made a lookup for the module as it is now. */
export function isCurrent(state: CellState, module: ModuleRecord, { basis }: Lookup): boolean {
  if (basis === '') return false;
  const current = basisOf(state, module);
  return (
    basis === current ||
    (current !== '' && codeEditOf(module.run.spec) === 0 && hasSettledBasis(state, module))
  );
}

/** Indexes the lookups of a command by the position of their claim or result. */
export function byPosition(lookups: readonly Lookup[] = []): ReadonlyMap<number, Lookup> {
  return new Map(lookups.map((lookup) => [lookup.at, lookup]));
}

/** Points a cache key at `module`, and removes it from the module that had it before. */
export function giveKey(state: CellState, module: ModuleRecord, key: string): void {
  const before = state.cache.get(key);
  if (before !== undefined) editModule(state, before).cacheKey = '';
  editModule(state, module).cacheKey = key;
  state.cache.set(key, module);
}

/** Removes a module's result from the cache, because it has expired, or was lost or truncated. */
export function forgetResult(state: CellState, module: ModuleRecord): void {
  if (module.cacheKey === '') return;
  deleteKey(state, module.cacheKey);
  editModule(state, module).cacheKey = '';
}

/** Removes all results of a run from the cache, when the run is removed. */
export function forgetResultsOf(state: CellState, { modules }: RunRecord): void {
  for (const { cacheKey } of modules) if (cacheKey !== '') deleteKey(state, cacheKey);
}

/** Deletes a key, and the replaced results that would be found again without it. */
function deleteKey(state: CellState, key: string): void {
  for (const replaced of state.cache.replacedBefore(key)) forgetResult(state, replaced);
  state.cache.delete(key);
  keepEpoch(state, key);
}
