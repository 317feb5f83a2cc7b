/**
 * Keeps a partial rerun from repeating a side effect for no reason. An effectful success
 * whose dependency runs again cannot be taken over in advance, so it is compared as in a resumed run:
 * it is reused if its inputs turn out the same, and runs again otherwise.
 */
import type { ResumedModule } from '../../../../records/run.ts';
import type { Slice } from '../../../lib/slice.ts';
import { orderInSlices } from '../../spec/needs.ts';
import type { SpecProblem } from '../../spec/run-spec.ts';
import type { RunSpec } from '../../spec/types.ts';
import { CANCELLED, FAILURE } from '../../state/conditions.ts';
import { producersOf } from '../../state/foreach.ts';
import type { ModuleRecord, RunRecord } from '../../state/state.ts';
import { hasNoteCode } from '../../state/notes/note-codes.ts';

/**
 * Returns the spec of a rerun, with such modules in `resumes`.
 * @param run The rerun, after it has taken over the earlier results.
 * @param named The positions in the earlier run that the user wants to run again.
 */
export function* withGuardedEffects(
  run: RunRecord,
  before: RunRecord,
  named: ReadonlySet<number>,
  slice: Slice,
): Generator<undefined, RunSpec | SpecProblem> {
  const { spec } = run;
  // The modules that are named wholly or in part, and everything downstream of them.
  const asked = new Set(Array.from(named, (index) => before.modules[index]!.template));
  // The modules that will or may run, and everything downstream of them.
  const unsettled = new Set<number>();
  // `--resume` has promised to repeat these only on request.
  const { modules: resumed = [], isRerun = false } = before.spec.resumes ?? {};
  const promised = new Set(isRerun ? [] : resumed.map(({ module }) => module));
  const isTaken = (position: number): boolean => run.modules[position]!.phase === 'succeeded';
  const modules: ResumedModule[] = [];
  for (const position of yield* orderInSlices(spec.modules, slice, run)) {
    const { name, needs, effectful, condition, foreach } = spec.modules[position]!;
    const producers = producersOf(before, position);
    if (slice.spent(1 + needs.length + producers.length)) yield undefined;
    const follows = needs.some((need) => unsettled.has(need));
    if (follows || !(isTaken(position) || before.modules[position]!.phase === 'skipped'))
      unsettled.add(position);
    const isAsked = named.has(position) || needs.some((need) => asked.has(need));
    if (isAsked) asked.add(position);
    // A clean-up must follow every attempt.
    const cleansUp = follows && ((condition?.under ?? 0) & (FAILURE | CANCELLED)) !== 0;
    if (!effectful || isAsked || cleansUp || isTaken(position)) continue;
    const isMissing = (one: ModuleRecord): boolean =>
      !named.has(one.index) &&
      (hasNoteCode(one, 'effectNotRepeated') ||
        (one.item === -1 && (one.phase === 'cancelled' || (one.phase === 'skipped' && follows))));
    if (promised.has(position) && producers.some(isMissing)) return missingResult(name, before);
    // The independent rows that follow no failure have been taken over already.
    const own = producersOf(run, position);
    const isAtStake = ({ phase, item }: ModuleRecord): boolean =>
      phase === 'succeeded' && own[item]?.phase !== 'succeeded';
    if (needs.every(isTaken) || !producers.some(isAtStake)) continue;
    const isListed = foreach?.source.type === 'list' || foreach?.source.type === 'param';
    modules.push({
      module: position,
      earlier: position,
      forced: false,
      ...(isListed && {
        items: producers.map(({ phase, item }) => (phase === 'succeeded' ? item + 1 : 0)),
      }),
    });
  }
  if (modules.length === 0) return spec;
  return { ...spec, resumes: { ...spec.resumes, run: before.runId, modules, isRerun: true } };
}

function missingResult(module: string, { spec, shortId }: RunRecord): SpecProblem {
  const [first] = spec.resumes!.run.split('-');
  return {
    code: 'REQUEST_INVALID',
    message: `${module} is effectful and succeeded in run ${first}, but run ${shortId} does not have that result; rerun ${first} instead, or name the module in \`--module\` to repeat it`,
  };
}
