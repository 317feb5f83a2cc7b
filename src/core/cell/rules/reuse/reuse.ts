/** Completes modules without running them, from the result cache or from a resumed run. */
import { updateJob } from '../../job-code/update.ts';
import type { ImagePin } from '../../../../records/image-pin.ts';
import { mutant } from '../../../lib/mutants.ts';
import { findRun, openNeeds, specOf } from '../../state/accessors.ts';
import { otherThanPinned, recordUse } from '../../images/pins.ts';
import { withInheritedDelivery } from '../../streams/marks.ts';
import { startStreaming } from '../streams/commands.ts';
import { byPosition, giveKey, isCached, isCurrent, type CacheHit } from './cache.ts';
import { hasStoredFiles, presentHolders } from '../../state/files/copies.ts';
import { endModule } from '../finish.ts';
import { maybeEndRun } from '../endings/end-run.ts';
import { aheadOf } from '../../state/scheduling/groups.ts';
import { ITEMS_PER_ENTRY_MAX } from '../../spec/limits.ts';
import { editModule, editRun, setOutcome } from '../../state/mutate.ts';
import { keptOutcome, ownFailure, type KeptOutcome } from '../executions/outcome.ts';
import { earlierResult, isResumed, type EarlierResult } from './resume.ts';
import { ok, type Applied, rejected } from '../../spec/reply.ts';
import {
  moduleAt,
  type CellState,
  type ModuleRecord,
  type SessionRecord,
} from '../../state/state.ts';
import type { CellEvent } from '../../spec/types.ts';
import { getsTypes } from '../../spec/python-number-types.ts';
import { sentence } from '../../spec/sentences.ts';
import { queuedBehind } from '../../state/trigger-runs.ts';
import type { Lookup, CommandOf } from '../../spec/commands.ts';
import { hasNoteCode, NOTE_CODES, type Note } from '../../state/notes/note-codes.ts';
import { isOpaque, type OutputValue } from '../../../lib/values/opaque-json.ts';
import type { OutputValues } from '../../../lib/values/output-values.ts';

/**
 * Completes a ready module from the run that its run resumes, or from the cache if there is a result
 * for this session's platform.
 * @returns `stale` if the leader must look the module up again before it may run.
 */
export function tryReuse(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  lookup: Lookup | undefined,
  events: CellEvent[],
): 'ended' | 'miss' | 'stale' {
  const { run } = module;
  const spec = specOf(module);
  if (!isCached(spec) && run.spec.resumes === undefined) return 'miss';
  if (module.phase !== 'ready' || openNeeds(module) !== 0) return 'miss';
  if (state.held.has(run.number)) return 'miss';
  if ((aheadOf(state, run) ?? queuedBehind(state, run)) !== undefined) return 'miss';
  // The claim was proposed before its run existed.
  if (lookup === undefined) return isCached(spec) || isResumed(module) ? 'stale' : 'miss';
  if (!isCurrent(state, module, lookup)) return 'stale';
  if (endWithEarlier(state, module, earlierOf(state, module, lookup), events)) return 'ended';
  const source = state.cache.get(lookup.key);
  // The leader first loads the values, or else removes the result from the cache.
  if (source?.outcome?.packedValues !== undefined) return 'stale';
  return source && takeResult(state, module, source, lookup.key, events) ? 'ended' : 'miss';
}

/** Returns the success of the resumed run that a lookup refers to. */
function earlierOf(state: CellState, { run }: ModuleRecord, lookup: Lookup): EarlierResult {
  const { resumes } = run.spec;
  if (lookup.earlier === 'none' || resumes === undefined) return undefined;
  const source = findRun(state, resumes.run)?.modules[lookup.source];
  return lookup.earlier === 'reusable' && source?.phase === 'succeeded' ? source : 'unusable';
}

/** Whether `module` could take the result of `source`, once its values are loaded. */
export function canTake(state: CellState, module: ModuleRecord, source: ModuleRecord): boolean {
  if (source.outcome?.packedValues === undefined)
    return reusedOutcome(state, module, source) !== undefined;
  const { packedValues: _ref, ...outcome } = source.outcome;
  return canTake(state, module, { ...source, outcome });
}

/**
 * Returns a result that a claimed module can reuse, now that its node has reported its images. Only
 * a node can evaluate their names, so a module with containers is claimed before it is looked up.
 */
export function resultForImages(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  images: readonly ImagePin[],
  lookup: Lookup | undefined,
): CacheHit | undefined {
  if (openNeeds(module) !== 0 || otherThanPinned(module.run, images) !== undefined)
    return undefined;
  const firstOf = (earlier: EarlierResult, hits: readonly CacheHit[]): CacheHit | undefined =>
    [...(typeof earlier === 'object' ? [{ source: earlier, key: '' }] : []), ...hits].find(
      ({ source }) => canTake(state, module, source),
    );
  if (lookup === undefined || !isCurrent(state, module, lookup)) return undefined;
  const source = state.cache.get(lookup.key);
  return firstOf(earlierOf(state, module, lookup), source ? [{ source, key: lookup.key }] : []);
}

/**
 * Completes a module with a result that was made with the same images or packages. The caller must
 * have dropped the claim.
 * @returns Whether the module has ended.
 */
export function takeForImages(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  images: readonly ImagePin[],
  lookup: Lookup | undefined,
  events: CellEvent[],
): boolean {
  const hit = resultForImages(state, module, session, images, lookup);
  if (hit === undefined) return false;
  recordUse(state, module, images);
  return takeResult(state, module, hit.source, hit.key, events);
}

/**
 * Ends a module of a resumed run with its earlier result. If that result cannot be reused, an
 * effectful module fails instead of running a second time.
 */
export function takeEarlier(state: CellState, module: ModuleRecord, events: CellEvent[]): boolean {
  return endWithEarlier(state, module, earlierResult(state, module), events);
}

function endWithEarlier(
  state: CellState,
  module: ModuleRecord,
  source: EarlierResult,
  events: CellEvent[],
): boolean {
  if (source === undefined) return false;
  // The result gets no cache key, because it may have been made with other source files.
  if (source !== 'unusable' && takeResult(state, module, source, '', events)) return true;
  if (!specOf(module).effectful || module.run.spec.resumes!.isRerun === true) return false;
  const message = sentence('effectNotRepeated', { run: module.run.spec.resumes!.run });
  start(state, module);
  setOutcome(state, module, ownFailure('MODULE_SPAWN', message), 0);
  const note = { note: message, noteCodes: NOTE_CODES.effectNotRepeated };
  endModule(state, module, 'failed', note, events);
  maybeEndRun(state, module.run, events);
  return true;
}

function start(state: CellState, { run }: ModuleRecord): void {
  if (run.startedAt === 0) editRun(state, run).startedAt = state.now;
  if (run.phase === 'queued') editRun(state, run).phase = 'running';
}

/** An effectful module never runs again, whether or not its files still exist. */
export function needsFiles(module: ModuleRecord, { outcome }: ModuleRecord): boolean {
  if (outcome === null || specOf(module).effectful) return false;
  return hasStoredFiles(withInheritedDelivery(module, outcome, outcome));
}

/** Returns the outcome that `module` would take from `source`, or undefined if it cannot. */
export function reusedOutcome(
  state: CellState,
  module: ModuleRecord,
  source: ModuleRecord,
): KeptOutcome | undefined {
  if (source.outcome === null || source.outcome.packedValues !== undefined) return undefined;
  // A cached result is useless if no live node has its files.
  if (needsFiles(module, source) && presentHolders(state, source).length === 0) return undefined;
  // A module that lost its files must not reuse a result whose own files are still unconfirmed.
  if (module.generation > 1 && source.run.unconfirmed.has(source.index)) return undefined;
  const { beginning: _beginning, memoryUsed: _memory, cpuMs: _cpu, ...outcome } = source.outcome;
  const kept = keptOutcome(state, module, { ...outcome, startedAt: state.now, durationMs: 0 });
  // The result may exceed this run's budget for values, or lack the file digests that a `foreach`
  // in this run needs.
  if (!kept.outcome.ok) return undefined;
  return { ...kept, outcome: withInheritedDelivery(module, kept.outcome, source.outcome) };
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
  if (kept.outcome.delivery !== undefined) startStreaming(state, run, events);
  if (needsFiles(module, source) && !mutant(state.hooks, 'cached-files-unconfirmed'))
    run.unconfirmed.add(module.index);
  endModule(state, module, 'succeeded', reuseNote(state, module, source), events);
  maybeEndRun(state, run, events);
  return true;
}

/** Returns the fields that a module copies from the module whose result it reuses. */
export function reused(
  source: ModuleRecord,
  now: number,
): Pick<ModuleRecord, 'nodeId' | 'reusedFrom' | 'startedAt' | 'holders'> {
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

/**
 * Warns if the result was made without the fixed path, or if a Python function's result has integers
 * that it may have returned as floats.
 */
function reuseNote(state: CellState, module: ModuleRecord, source: ModuleRecord): Note {
  const note = cachedNote(state, source);
  if (hasNoteCode(source, 'noFixedPath')) {
    const node = (source.nodeId && state.nodeNames.get(source.nodeId)) || 'its node';
    const warning = sentence('noFixedPath', { node });
    return { note: sentence('withWarning', { note, warning }), noteCodes: NOTE_CODES.noFixedPath };
  }
  if (!getsTypes(module.run.spec, specOf(module))) return note;
  const warning = sentence('untypedResult');
  const isUntyped = source.run.spec.keepsTypes !== true || hasNoteCode(source, 'untypedResult');
  return isUntyped && hasInteger(source.outcome!.values)
    ? { note: sentence('withWarning', { note, warning }), noteCodes: NOTE_CODES.untypedResult }
    : note;
}

function hasInteger(value: OutputValue | OutputValues): boolean {
  if (isOpaque(value)) return hasInteger(value.parse());
  return typeof value === 'object' && value !== null
    ? Object.values(value).some(hasInteger)
    : Number.isInteger(value);
}

export function reuse(state: CellState, { claims, lookups }: CommandOf<'reuse'>): Applied {
  if (claims.length > ITEMS_PER_ENTRY_MAX)
    return rejected('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} results in one entry`);
  const events: CellEvent[] = [];
  const found = byPosition(lookups);
  for (const [at, item] of claims.entries()) {
    const module = moduleAt(state, item.run, item.module);
    const session = state.sessions.get(item.session);
    if (module?.phase === 'ready') updateJob(state, module.run);
    if (module !== undefined && session !== undefined)
      tryReuse(state, module, session, found.get(at), events);
  }
  return { reply: ok, events };
}
