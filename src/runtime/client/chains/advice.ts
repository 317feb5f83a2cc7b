/** Finds out what a user can do after a refusal. It recommends no run that would be refused too. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { moduleName, specOf } from '../../../core/cell/state/accessors.ts';
import { producersOf } from '../../../core/cell/state/foreach.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { repeatedRerunRefusal } from './asked-again.ts';
import { successesBehindFailures } from './behind-failures.ts';
import { hasFailures, newestFirst, othersOf, reachable, type Member } from './chain.ts';
import { effectsOf } from './effects.ts';
import { obstacleOf, type Effect, type Obstacle } from './obstacles.ts';
import { effectsOfRerun, listedItems } from './open-effects.ts';
import type { RunIndex } from './run-index.ts';

/** How a user continues a run. */
export type Continuation = 'rerun' | 'resume';

export interface RefusedRequest {
  readonly how: Continuation;
  /** The run that the user named. */
  readonly base: Member;
  /** The spec of the new run. */
  readonly spec: RunSpec;
  readonly effects: readonly Effect[];
}

export type NextStep =
  /** A newer run has done all the work. */
  | { readonly type: 'done'; readonly member: Member }
  | { readonly type: 'rerun'; readonly member: Member }
  | {
      readonly type: 'resume';
      readonly member: Member;
      /** The modules that have to be kept with `--reuse`. */
      readonly reuse: readonly string[];
      /** The modules that the user has named in `--rerun`, if the resumed run stays the same. */
      readonly rerun?: readonly string[];
    };

export interface Advice {
  /** It is undefined if no run can be continued without a repeat. */
  readonly next: NextStep | undefined;
  /** What the request has to name in `--rerun` or `--module` to be accepted. */
  readonly repeats: readonly string[];
}

export function* adviceFor(
  state: CellState,
  request: RefusedRequest,
  obstacle: Obstacle,
  index: RunIndex,
  slice: Slice,
): Generator<undefined, Advice> {
  if (obstacle.type === 'live') return { next: undefined, repeats: [] };
  const member = candidateFor(obstacle, request);
  const next = member && (yield* stepFrom(state, request, member, index, slice));
  return {
    next: next ?? (obstacle.type === 'unkept' ? resumeKeeping(request) : undefined),
    repeats:
      request.how === 'resume'
        ? yield* repeatsOfResume(state, request, index, slice)
        : yield* repeatsOfRerun(request.base.run!, obstacle, index),
  };
}

/** Returns a resume of the same run that keeps the successes which the request could repeat. */
function resumeKeeping({ how, base, spec, effects }: RefusedRequest): NextStep {
  const reuse = effects.flatMap(({ module, unkept }) => (unkept === undefined ? [] : module.name));
  return { type: 'resume', member: base, reuse, rerun: how === 'resume' ? repeatedIn(spec) : [] };
}

export function repeatedIn({ resumes, modules }: RunSpec): string[] {
  return (resumes!.repeated ?? []).flatMap((at) => modules[at]?.name ?? []);
}

function* repeatsOfResume(
  state: CellState,
  { base, spec, effects }: RefusedRequest,
  index: RunIndex,
  slice: Slice,
): Generator<undefined, string[]> {
  const names = repeatedIn(spec);
  for (const effect of effects) {
    if ((yield* obstacleOf(state, base, [effect], index)) !== undefined)
      names.push(effect.module.name);
    if (slice.spent(1)) yield undefined;
  }
  return names;
}

/** An item may have another index in `base`, so this names one that has to run there anyway. */
function* repeatsOfRerun(
  base: RunRecord,
  obstacle: Obstacle,
  index: RunIndex,
): Generator<undefined, string[]> {
  if (!('success' in obstacle)) return [];
  const template = yield* index.moduleIn(base, specOf(obstacle.success));
  if (template === undefined) return [];
  const unfinished = producersOf(base, template.index).find(({ phase }) => phase !== 'succeeded');
  return [moduleName(unfinished ?? template)];
}

/** Returns the run that may have the results that `base` lacks. */
function candidateFor(obstacle: Obstacle, { how, base }: RefusedRequest): Member | undefined {
  if (obstacle.type === 'partition') return undefined;
  if (obstacle.type === 'dropped') return obstacle.member;
  if (obstacle.type === 'unkept' && how === 'resume') return undefined;
  const newest = othersOf(base).find(({ run }) => run !== undefined);
  return newest !== undefined && newestFirst(newest, base) < 0 ? newest : undefined;
}

function* stepFrom(
  state: CellState,
  { how, base, spec }: RefusedRequest,
  member: Member,
  index: RunIndex,
  slice: Slice,
): Generator<undefined, NextStep | undefined> {
  const run = member.run!;
  if (repeatedRerunRefusal(state, run) !== undefined) return undefined;
  const own = yield* index.specOf(run);
  const successes = yield* successesBehindFailures(run, own, 'all', slice);
  const reuse = Array.from(successes.values(), (success) => specOf(success).name);
  if (how === 'rerun' && reuse.length === 0) {
    if (hasFailures(run)) {
      const effects = yield* effectsOfRerun(run, own, 'all', slice);
      if ((yield* obstacleOf(state, member, effects, index)) === undefined)
        return { type: 'rerun', member };
    } else if (newestFirst(member, base) < 0) {
      const isSame = reachable(base, ({ samePipeline }) => samePipeline).has(member);
      if (isSame || (yield* hasUnfinishedOf(run, base.run!, index)))
        return { type: 'done', member };
    }
  }
  // The pipeline is the user's to submit, so this assumes that a resume reuses every success.
  const effects: Effect[] = [];
  for (const position of yield* effectsOf(spec, new Set(), slice)) {
    const module = spec.modules[position]!;
    const record = yield* index.moduleIn(run, module);
    if (module.foreach === undefined && record?.phase === 'succeeded') continue;
    effects.push({ module, added: yield* listedItems(module, undefined, slice) });
  }
  const obstacle = yield* obstacleOf(state, member, effects, index);
  return obstacle === undefined ? { type: 'resume', member, reuse } : undefined;
}

/** Whether a run has every module and item that did not succeed in `earlier`. */
function* hasUnfinishedOf(
  run: RunRecord,
  earlier: RunRecord,
  index: RunIndex,
): Generator<undefined, boolean> {
  for (const record of earlier.modules) {
    const module = specOf(record);
    if (record.phase === 'succeeded' || module.condition?.under === 0) continue;
    if ((yield* index.statusIn(run, module, record)) === 'absent') return false;
  }
  return true;
}
