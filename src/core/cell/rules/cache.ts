/**
 * Result caching. A module with `cache` succeeds without running if any run in this cell has
 * already done the same work. The cache key is a hash of everything that the work can depend on. It
 * is stored with the module's result, so an entry lasts as long as its run is retained. On a cache
 * hit, the key moves to the module that reused the result.
 */
import { Hasher } from '../../lib/hash.ts';
import { jsonText } from '../../lib/json-text.ts';
import { mutant } from '../../lib/mutants.ts';
import { sessionOf, specOf } from '../state/accessors.ts';
import { countingNeeds } from '../state/conditions.ts';
import type { Requirement } from '../spec/matching.ts';
import { paramsThatCount } from '../spec/files.ts';
import { inputsHashOfModule } from '../state/inputs.ts';
import { editModule } from '../state/mutate.ts';
import { sessionFits } from '../state/node-capacity.ts';
import { seenParams } from '../spec/visible-params.ts';
import type { CellState, ModuleRecord, RunRecord, SessionRecord } from '../state/state.ts';
import type { Capabilities, ClaimItem, ModuleSpec, RunSpec } from '../spec/types.ts';
import { kindOf, scriptOf } from '../../../records/actions.ts';

/** Whether a module has result caching enabled. */
export function isCached({ cache }: ModuleSpec): boolean {
  return cache === true;
}

const workDigests = new WeakMap<RunSpec, Map<number, readonly number[]>>();
const paramsDigests = new WeakMap<RunSpec['params'], readonly number[]>();

/**
 * Returns the digest of the parts of a cache key that do not depend on the module's item or inputs.
 */
function workDigest(spec: RunSpec, template: number): readonly number[] {
  const known = workDigests.get(spec)?.get(template);
  if (known !== undefined) return known;
  const own = spec.modules[template]!;
  const hasher = new Hasher()
    .text(own.action.type)
    .text(kindOf(own.action).identity(own.action))
    .text(jsonText(own.env))
    .text(filesText(spec, own))
    .text(jsonText(countingNeeds(own).map((need) => spec.modules[need]!.name)));
  for (const word of paramsDigest(seenParams(spec, template))) hasher.word(word);
  const digest = hasher.text(jsonText(spec.env)).digest();
  workDigests.set(
    spec,
    (workDigests.get(spec) ?? new Map<number, readonly number[]>()).set(template, digest),
  );
  return digest;
}

/**
 * Returns the digest of the parameters. It is memoised, because most modules of a run see the same
 * parameters.
 */
function paramsDigest(params: RunSpec['params']): readonly number[] {
  const known = paramsDigests.get(params);
  if (known !== undefined) return known;
  const digest = new Hasher().text(jsonText(paramsThatCount(params))).digest();
  paramsDigests.set(params, digest);
  return digest;
}

/**
 * Describes a node's OS, architecture and required tool versions. Programs are assumed to behave
 * the same on nodes with the same description.
 */
function platformText({ os, arch, tools }: Capabilities, { requires }: Requirement): string {
  const versions = Object.keys(requires.tools)
    .sort()
    .map((tool) => ` ${tool}=${Object.hasOwn(tools, tool) ? tools[tool] : ''}`);
  return `${os}/${arch}${versions.join('')}`;
}

/**
 * Describes a module's inputs and outputs for the cache key. Dependencies are identified by name
 * rather than by position.
 */
function filesText(spec: RunSpec, { files }: ModuleSpec): string {
  if (files === undefined) return '';
  const inputs = files.inputs.map((input) => [
    input.variable,
    ...('param' in input ? [input.param] : [spec.modules[input.module]?.name ?? '', input.output]),
  ]);
  return jsonText([
    inputs,
    files.outputs.map(({ name, pattern, optional }) => [
      name,
      pattern,
      ...(optional === true ? [optional] : []),
    ]),
  ]);
}

/**
 * Whether an item's index in its list may affect its work. If not, the item can reuse the result of
 * an equal item at another index.
 */
export function seesItsPlace({ action, env }: ModuleSpec): boolean {
  const script = scriptOf(action);
  if (script === undefined) return true;
  return [script, ...Object.values(env)].some((text) =>
    /\bitem\b[^}]*\bindex\b|SKEIN_ITEM_INDEX|SKEIN_MODULE/.test(text),
  );
}

/**
 * Returns a module's cache key on a platform as 32 hex digits, or '' while a dependency has not
 * succeeded.
 */
function keyOn(state: CellState, module: ModuleRecord, platform: string): string {
  const inputsHash = inputsHashOfModule(state, module);
  if (inputsHash === '') return '';
  const hasher = new Hasher();
  for (const word of workDigest(module.run.spec, module.template)) hasher.word(word);
  if (module.item !== -1 && seesItsPlace(specOf(module))) hasher.word(module.item);
  return hasher
    .text(mutant(state.hooks, 'cache-ignores-inputs') ? '' : inputsHash)
    .text(platform)
    .hex();
}

/**
 * Returns the module whose cached result `module` could reuse on this session's node, or undefined.
 */
export function cachedFor(
  state: CellState,
  module: ModuleRecord,
  { capabilities }: SessionRecord,
): ModuleRecord | undefined {
  if (state.cache.size === 0) return undefined;
  return state.cache.get(keyOn(state, module, platformText(capabilities, module.requirement)));
}

/**
 * Adds a succeeded module's result to the cache. Does nothing if the node has left, because its
 * platform is then unknown. Also does nothing while an input is being rebuilt, because the new
 * input may differ from the one that the module used.
 */
export function rememberResult(state: CellState, module: ModuleRecord): void {
  const own = specOf(module);
  const session = module.nodeId === '' ? undefined : sessionOf(state, module.nodeId);
  if (!isCached(own) || session === undefined) return;
  const key = keyOn(state, module, platformText(session.capabilities, module.requirement));
  if (key !== '') giveKey(state, module, key);
}

/** Points a cache key at `module`, and removes it from the module that had it before. */
export function giveKey(state: CellState, module: ModuleRecord, key: string): void {
  const before = state.cache.get(key);
  if (before !== undefined) editModule(state, before).cacheKey = '';
  editModule(state, module).cacheKey = key;
  state.cache.set(key, module);
}

/** Removes a module's result from the cache, because it was lost or truncated. */
export function forgetResult(state: CellState, module: ModuleRecord): void {
  if (module.cacheKey === '') return;
  state.cache.delete(module.cacheKey);
  editModule(state, module).cacheKey = '';
}

/** Removes all results of a run from the cache, when the run is removed. */
export function forgetResultsOf(state: CellState, { modules }: RunRecord): void {
  for (const { cacheKey } of modules) if (cacheKey !== '') state.cache.delete(cacheKey);
}

/**
 * Returns the modules that need not run, because they have a cache hit on the platform of some open
 * session.
 */
export function reusable(state: CellState, modules: Iterable<ModuleRecord>): ClaimItem[] {
  const found: ClaimItem[] = [];
  if (state.cache.size === 0) return found;
  const platforms = new Map<string, Map<string, SessionRecord>>();
  for (const module of modules) {
    const own = specOf(module);
    if (!isCached(own) || module.phase !== 'ready') continue;
    const { key } = module.requirement;
    let sessions = platforms.get(key);
    if (sessions === undefined) platforms.set(key, (sessions = platformsFor(state, module)));
    for (const [platform, session] of sessions) {
      if (!state.cache.has(keyOn(state, module, platform))) continue;
      found.push({ run: module.run.number, module: module.index, session: session.id });
      break;
    }
  }
  return found;
}

/** Returns one session that fits the module for each combination of OS, CPU type and tool versions. */
function platformsFor(state: CellState, { requirement }: ModuleRecord): Map<string, SessionRecord> {
  const sessions = new Map<string, SessionRecord>();
  for (const session of state.sessions.values()) {
    if (!sessionFits(session, requirement)) continue;
    const platform = platformText(session.capabilities, requirement);
    if (!sessions.has(platform)) sessions.set(platform, session);
  }
  return sessions;
}
