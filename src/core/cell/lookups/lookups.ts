/**
 * Decides which results are reused, and under which keys new ones are cached. Only the leader runs
 * this code, and it writes the answers into its commands. Replaying a log therefore does not depend
 * on how keys are computed.
 */
import { mayHaveRunOtherCode } from '../job-code/versions.ts';
import type { ImagePin } from '../../../records/image-pin.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { Slice, STEPS_PER_SLICE } from '../../lib/slice.ts';
import { prepareWork } from '../cache/run-parts.ts';
import { usesPackages } from '../cache/scope.ts';
import { REUSE_REQUESTED } from '../images/pins.ts';
import { basisOf, isCached } from '../rules/reuse/cache.ts';
import { isResumed } from '../rules/reuse/resume.ts';
import { canTake, resultForImages } from '../rules/reuse/reuse.ts';
import { REPLACED_KEYS_MAX, type Lookup } from '../spec/commands.ts';
import type { ClaimItem, Command, Outcome, ResultItem } from '../spec/types.ts';
import { sessionOf, specOf } from '../state/accessors.ts';
import { LOST_FILES_TEXT } from '../state/dependency-results.ts';
import { inputsHashOfModule } from '../state/inputs.ts';
import {
  isFinal,
  moduleAt,
  type CellState,
  type ModuleRecord,
  type SessionRecord,
} from '../state/state.ts';
import { hitsOf, keyOf, storedPackages, type NodeFacts } from './keys.ts';
import { offlinePlatformsFor, platformsFor, type Platform } from './platforms.ts';
import { ALL_CONTEXT_BITS } from '../cache/context-bits.ts';
import type { Fence } from '../../lib/ids.ts';
import { REUSABLE_PACKAGES_MAX } from '../spec/limits.ts';
import { filesOf } from '../spec/files/files.ts';
import { isNeverRebuilt, presentHolders } from '../state/files/copies.ts';
import { keyToStore, mustExecute } from './replacing.ts';
import { resumedResult } from './resumed.ts';
import { producersFor } from '../state/lists/same-row.ts';
import { getsFilesOf } from '../state/failed-files/rule.ts';

/** The number of claims that are looked up for one log entry. Later ones are planned again. */
const LOOKUPS_PER_ENTRY_MAX = 2048;

/** The work that one call may spend on the dependencies of cached modules, in `Slice` steps. */
const PREPARE_STEPS = 50 * STEPS_PER_SLICE;

/** A lookup that is never current, so that its claim is refused. */
const undecided: Lookup = { at: 0, basis: '', key: '', earlier: 'none', source: 0, replaces: [] };

/** Adds the lookups to a command that is about to be proposed. */
export function withLookups(state: CellState, command: Command): Command {
  const { type } = command;
  if (type !== 'results' && type !== 'claimBatch' && type !== 'reuse' && type !== 'workerClaim')
    return command;
  const items: readonly (ResultItem | ClaimItem | Omit<ClaimItem, 'session'>)[] =
    type === 'results' ? command.items : type === 'workerClaim' ? [command] : command.claims;
  const lookups: Lookup[] = [];
  const slice = new Slice(PREPARE_STEPS);
  items.forEach((item, at) => {
    const module = moduleAt(state, item.run, item.module);
    if (module === undefined || isFinal(module.phase)) return;
    if (!isCached(specOf(module)) && !isResumed(module)) return;
    const session = 'session' in item ? state.sessions.get(item.session) : state.workerSession;
    const lookup =
      'outcome' in item
        ? lookUpResult(state, module, item)
        : session === undefined ||
            lookups.length >= LOOKUPS_PER_ENTRY_MAX ||
            !isPrepared(state, module, slice)
          ? undecided
          : lookUp(state, module, session);
    if (lookup !== undefined) lookups.push({ ...lookup, at });
  });
  return lookups.length === 0 ? command : { ...command, lookups };
}

/** Whether a module's key can be computed quickly. If not, it is looked up again later. */
function isPrepared(state: CellState, module: ModuleRecord, slice: Slice): boolean {
  return !isCached(specOf(module)) || prepareWork(state, module, slice);
}

/**
 * Returns the key of the best cached result that a module could take on a session's node. A result
 * of an offline member's platform counts too, because that member could have taken it.
 */
function cachedKey(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  facts: NodeFacts = {},
): string | undefined {
  for (const platform of [session, ...offlinePlatformsFor(state, module.requirement)]) {
    const hits = hitsOf(state, module, platform, facts);
    const hit = hits.find(({ source }) => canTake(state, module, source));
    if (hit !== undefined) return hit.key;
  }
  return undefined;
}

function lookUp(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  facts: NodeFacts = {},
): Lookup {
  const basis = basisOf(state, module);
  if (basis === '') return undecided;
  // After a miss, a result of the same work may still be committed ahead of this entry.
  const key =
    isCached(specOf(module)) && !mustExecute(module)
      ? (cachedKey(state, module, session, facts) ??
        keyOf(state, module, session, facts, ALL_CONTEXT_BITS))
      : '';
  const earlier = resumedResult(state, module, facts.images);
  return typeof earlier === 'object'
    ? { ...undecided, basis, key, earlier: 'reusable', source: earlier.index }
    : { ...undecided, basis, key, earlier: earlier ?? 'none' };
}

/**
 * Returns the key of a success, or the result that a node asks to reuse. A success is not cached
 * if its node has left, or if it may have had other inputs than the module has now.
 */
function lookUpResult(
  state: CellState,
  module: ModuleRecord,
  { fence, inputsHash, outcome }: ResultItem,
): Lookup | undefined {
  const session = sessionOfFence(state, module, fence);
  if (inputsHash === '' || inputsHash !== inputsHashOfModule(state, module)) return undefined;
  const { images = [], packages, secretsVersion = '', unread = 0 } = outcome;
  if (outcome.error?.code === REUSE_REQUESTED)
    return session && lookUp(state, module, session, { images, packages });
  if (!outcome.ok || !isCached(specOf(module))) return undefined;
  const facts = { images, packages, secretsVersion };
  const isCacheable =
    session !== undefined &&
    !mayHaveRunOtherCode(module.run, fence) &&
    !hadOtherInputs(outcome) &&
    !mayLackInputs(state, module);
  const current = isCacheable ? keyOf(state, module, session, facts, unread) : '';
  const key = keyToStore(state, module, fence, current);
  if (key === '') return undefined;
  // Old keys have no epoch, so a replacement deletes those of all platforms.
  const sessions = new Set(mustExecute(module) ? platformsFor(state, module) : []);
  const replaces = [...(session === undefined ? sessions : sessions.add(session))]
    .flatMap((each) => hitsOf(state, module, each, facts))
    .flatMap((hit) => (hit.key === key ? [] : hit.key))
    .slice(0, REPLACED_KEYS_MAX);
  return { ...undecided, basis: basisOf(state, module), key, replaces };
}

/** A stored outcome may report lost inputs only in its remark, in words that are frozen. */
function hadOtherInputs({ inputsDiffered, remark = '' }: Outcome): boolean {
  const { prefix, suffix } = LOST_FILES_TEXT;
  return inputsDiffered === true || (remark.includes(prefix) && remark.includes(suffix));
}

/** Whether some inputs of a module are lost for good, so that it may have run without them. */
function mayLackInputs(state: CellState, module: ModuleRecord): boolean {
  const { run } = module;
  const isLost = (source: ModuleRecord): boolean =>
    (source.phase === 'succeeded' ||
      (getsFilesOf(specOf(module), source) && source.outcome?.files !== undefined)) &&
    isNeverRebuilt(source) &&
    presentHolders(state, source).length === 0;
  return (
    run.flow !== null &&
    filesOf(specOf(module)).inputs.some(
      (input) => 'module' in input && producersFor(module, input.module).some(isLost),
    )
  );
}

function sessionOfFence(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
): SessionRecord | undefined {
  const node = [module, module.hedge, ...module.earlier].find(
    (one) => one?.fence === fence,
  )?.nodeId;
  return node === undefined || node === '' ? undefined : sessionOf(state, node);
}

/** Whether a claimed module need not start, now that its node has reported its images. */
export function hasReusableResult(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  images: readonly ImagePin[],
): boolean {
  const lookup = lookUp(state, module, session, { images });
  return resultForImages(state, module, session, images, lookup) !== undefined;
}

/** Returns the digests of the installed packages with which a claimed module need not start. */
export function reusablePackages(state: CellState, module: ModuleRecord, fence: Fence): string[] {
  const spec = specOf(module);
  if (!isCached(spec) || !usesPackages(spec)) return [];
  const session = sessionOfFence(state, module, fence);
  if (session === undefined || mustExecute(module)) return [];
  return storedPackages(state, module)
    .filter((packages) => cachedKey(state, module, session, { packages }) !== undefined)
    .slice(-REUSABLE_PACKAGES_MAX);
}

/** Returns the ready modules that the earlier run decides, so that they need no free slot. */
export function resumable(state: CellState, modules: readonly ModuleRecord[]): ClaimItem[] {
  const session = state.sessions.keys().next().value;
  if (session === undefined) return [];
  return modules
    .filter(
      (module) => module.phase === 'ready' && typeof resumedResult(state, module) === 'object',
    )
    .map(({ run, index }) => ({ run: run.number, module: index, session }));
}

/**
 * Returns the modules that need not run, because they have a cache hit on the platform of some
 * member.
 */
export function reusable(state: CellState, modules: Iterable<ModuleRecord>): ClaimItem[] {
  const found: ClaimItem[] = [];
  const anySession = state.sessions.keys().next().value;
  if (state.cache.size === 0 || anySession === undefined) return found;
  const platforms = new Map<string, Platform[]>();
  const slice = new Slice(PREPARE_STEPS);
  for (const module of modules) {
    const own = specOf(module);
    if (!isCached(own) || module.phase !== 'ready' || mustExecute(module)) continue;
    if (!isPrepared(state, module, slice)) continue;
    const { key } = module.requirement;
    const platform = getOrCreate(platforms, key, () => platformsFor(state, module)).find(
      (one) => hitsOf(state, module, one).length > 0,
    );
    if (platform === undefined) continue;
    // The lookup for any session also tries the platforms of the offline members.
    found.push({
      run: module.run.number,
      module: module.index,
      session: platform.id ?? anySession,
    });
  }
  return found;
}

/** Returns the cached results of a ready module on the platforms of all members. */
export function cachedResults(
  state: CellState,
  module: ModuleRecord,
  facts: NodeFacts = {},
): ModuleRecord[] {
  if (!isCached(specOf(module)) || mustExecute(module)) return [];
  return platformsFor(state, module).flatMap((platform) =>
    hitsOf(state, module, platform, facts).map(({ source }) => source),
  );
}
