/** Completes modules without running them, from the result cache or from a resumed run. */
import type { ImagePin } from '../../../records/image-pin.ts';
import type { NodeId, RunNumber } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { openNeeds, specOf } from '../state/accessors.ts';
import { otherThanPinned, recordUse } from '../images/pins.ts';
import { cacheHits, giveKey, isCached, type CacheHit } from './cache.ts';
import { presentHolders } from '../state/copies.ts';
import { endModule, maybeEndRun } from './finish.ts';
import { aheadOf } from '../state/groups.ts';
import { ITEMS_PER_ENTRY_MAX } from '../spec/limits.ts';
import { editModule, editRun, setOutcome } from '../state/mutate.ts';
import { keptOutcome, ownFailure, type KeptOutcome } from './outcome.ts';
import { earlierResult } from './resume.ts';
import { ok, refuse, type Applied } from '../spec/reply.ts';
import { moduleAt, type CellState, type ModuleRecord, type SessionRecord } from '../state/state.ts';
import type { CellEvent, ClaimItem } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import { queuedBehind } from '../state/trigger-runs.ts';

/**
 * Completes a ready module from the run that its run resumes, or from the cache if there is a result
 * for this session's platform.
 * @returns Whether the module has ended.
 */
export function takeCached(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  events: CellEvent[],
): boolean {
  const { run } = module;
  const spec = specOf(module);
  if (!isCached(spec) && run.spec.resumes === undefined) return false;
  if (module.phase !== 'ready' || openNeeds(module) !== 0) return false;
  if ((aheadOf(state, run) ?? queuedBehind(state, run)) !== undefined) return false;
  if (takeEarlier(state, module, events)) return true;
  const hits = isCached(spec) ? cacheHits(state, module, session) : [];
  return hits.some(({ source, key }) => takeResult(state, module, source, key, events));
}

/**
 * Returns a result that a claimed module can reuse, now that its node has reported its images. Only
 * a node can evaluate their names, so a module with containers is claimed before it is looked up.
 */
function resultForImages(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  images: readonly ImagePin[],
): CacheHit | undefined {
  if (openNeeds(module) !== 0 || otherThanPinned(module.run, images) !== undefined)
    return undefined;
  const earlier = earlierResult(state, module, images);
  return [
    ...(typeof earlier === 'object' ? [{ source: earlier, key: '' }] : []),
    ...(isCached(specOf(module)) ? cacheHits(state, module, session, images) : []),
  ].find(({ source }) => reusedOutcome(state, module, source) !== undefined);
}

/** Whether `takeForImages` would succeed now. */
export function hasReusableResult(...lookup: Parameters<typeof resultForImages>): boolean {
  return resultForImages(...lookup) !== undefined;
}

/**
 * Completes a module with a result that was made with the same images. The caller must have dropped
 * the claim.
 * @returns Whether the module has ended.
 */
export function takeForImages(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  images: readonly ImagePin[],
  events: CellEvent[],
): boolean {
  const hit = resultForImages(state, module, session, images);
  if (hit === undefined) return false;
  recordUse(state, module, images);
  return takeResult(state, module, hit.source, hit.key, events);
}

/**
 * Ends a module of a resumed run with its earlier result. If that result cannot be reused, an
 * effectful module fails instead of running a second time.
 */
export function takeEarlier(state: CellState, module: ModuleRecord, events: CellEvent[]): boolean {
  const source = earlierResult(state, module);
  if (source === undefined) return false;
  // The result gets no cache key, because it may have been made with other source files.
  if (source !== 'unusable' && takeResult(state, module, source, '', events)) return true;
  if (!specOf(module).effectful) return false;
  const message = sentence('effectNotRepeated', { run: module.run.spec.resumes!.run });
  start(state, module);
  setOutcome(state, module, ownFailure('MODULE_SPAWN', message), 0);
  endModule(state, module, 'failed', message, events);
  maybeEndRun(state, module.run, events);
  return true;
}

function start(state: CellState, { run }: ModuleRecord): void {
  if (run.startedAt === 0) editRun(state, run).startedAt = state.now;
  if (run.phase === 'queued') editRun(state, run).phase = 'running';
}

/** An effectful module never runs again, whether or not its files still exist. */
function needsFiles(module: ModuleRecord, { outcome }: ModuleRecord): boolean {
  return outcome?.files !== undefined && !specOf(module).effectful;
}

/** Returns the outcome that `module` would take from `source`, or undefined if it cannot. */
function reusedOutcome(
  state: CellState,
  module: ModuleRecord,
  source: ModuleRecord,
): KeptOutcome | undefined {
  if (source.outcome === null) return undefined;
  // A cached result is useless if no live node has its files.
  if (needsFiles(module, source) && presentHolders(state, source).length === 0) return undefined;
  // A module that lost its files must not reuse a result whose own files are still unconfirmed.
  if (module.generation > 1 && source.run.unconfirmed.has(source.index)) return undefined;
  const { beginning: _beginning, memoryUsed: _memory, ...outcome } = source.outcome;
  const kept = keptOutcome(module, { ...outcome, startedAt: state.now, durationMs: 0 });
  // The result may exceed this run's budget for values, or lack the file digests that a `foreach`
  // in this run needs.
  return kept.outcome.ok ? kept : undefined;
}

/** @param cacheKey The key that moves to `module`, or ''. */
function takeResult(
  state: CellState,
  module: ModuleRecord,
  source: ModuleRecord,
  cacheKey: string,
  events: CellEvent[],
): boolean {
  const { run } = module;
  const kept = reusedOutcome(state, module, source);
  if (kept === undefined) return false;
  start(state, module);
  setOutcome(state, module, kept.outcome, kept.valuesBytes);
  Object.assign(editModule(state, module), reused(source, state.now));
  if (cacheKey !== '') giveKey(state, module, cacheKey);
  if (needsFiles(module, source) && !mutant(state.hooks, 'cached-files-unconfirmed'))
    run.unconfirmed.add(module.index);
  endModule(state, module, 'succeeded', cachedNote(state, source), events);
  maybeEndRun(state, run, events);
  return true;
}

/** Returns the fields that a module copies from the module whose result it reuses. */
export function reused(
  source: ModuleRecord,
  now: number,
): {
  readonly nodeId: NodeId | '';
  readonly reusedFrom: RunNumber;
  readonly startedAt: number;
  readonly holders: readonly NodeId[];
} {
  return {
    nodeId: source.nodeId,
    reusedFrom: source.reusedFrom === 0 ? source.run.number : source.reusedFrom,
    startedAt: now,
    holders: source.holders,
  };
}

export function cachedNote(state: CellState, { run, reusedFrom }: ModuleRecord): string {
  const origin = reusedFrom === 0 ? run : (state.runs.get(reusedFrom) ?? run);
  return sentence('cached', { run: origin.shortId });
}

export function reuse(state: CellState, claims: readonly ClaimItem[]): Applied {
  if (claims.length > ITEMS_PER_ENTRY_MAX)
    return {
      reply: refuse('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} results in one entry`),
      events: [],
    };
  const events: CellEvent[] = [];
  for (const item of claims) {
    const module = moduleAt(state, item.run, item.module);
    const session = state.sessions.get(item.session);
    if (module !== undefined && session !== undefined) takeCached(state, module, session, events);
  }
  return { reply: ok, events };
}
