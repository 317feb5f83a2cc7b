/**
 * A rerun or a resumed run takes the place of the run that it repeats, which another side of
 * a partition may still be running. The table `runReruns` says so even after either is removed.
 * It also links the runs that replace nothing, so that it has every run of a chain.
 */
import { RERUN_EFFECTS_LENGTH_MAX } from '../../../../records/limits.ts';
import { mutant } from '../../../lib/mutants.ts';
import { cancelRun } from '../endings/stop-run.ts';
import { applyPause } from '../pause.ts';
import { sentence } from '../../spec/sentences.ts';
import type { CellEvent } from '../../spec/types.ts';
import { specOf } from '../../state/accessors.ts';
import { isWanted, runsOfKey } from '../../state/requests/duplicates.ts';
import { addFact, factsOf, FAILURE_STAGE, rerunsOf } from '../../state/requests/facts.ts';
import { repeatedRunOf } from '../../state/requests/repairs.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../state/state.ts';
import { newRow } from '../../tables/table.ts';
import { encodeValue, type ValueOf } from '../../tables/values.ts';

export type RerunKind = NonNullable<ValueOf<'runReruns'>['kind']>;

/**
 * Adds the row for a run that repeats another. If that one failed or was cancelled, its duplicates
 * stop.
 * @param kind It is undefined if it is unknown.
 */
export function recordRerun(
  state: CellState,
  run: RunRecord,
  events: CellEvent[],
  kind?: RerunKind,
  before = repeatedRunOf(state, run),
): void {
  const { requestKey } = run;
  if (before === undefined || before.requestKey === requestKey) return;
  const isLinkOnly = !isReplaceable(state, before);
  if (mutant(state.hooks, 'rerun-not-recorded')) return;
  const runs = runsOfKey(state, before.requestKey);
  const ended = runs.filter(
    ({ phase }) => isRunFinal(phase) || mutant(state.hooks, 'live-effect-known'),
  );
  const value = encodeValue('runReruns', {
    runId: before.runId,
    // An effect that does not fit counts as unknown, so a merge pauses the rerun.
    effects: isLinkOnly
      ? ''
      : [...new Set(ended.flatMap(effectsOf))].join(' ').slice(0, RERUN_EFFECTS_LENGTH_MAX),
    rerunId: run.runId,
    rerunKey: requestKey,
    ...(kind !== undefined && { kind }),
    ...(isLinkOnly && { isLinkOnly }),
  });
  addFact(
    state,
    'runReruns',
    before.requestKey,
    newRow(`${run.runId} ${requestKey}`, value, run.submittedAt),
  );
  if (isLinkOnly) return;
  for (const one of runs.filter(isWanted)) {
    pauseReruns(state, one, events);
    stopIfRerun(state, one, events);
  }
}

function isReplaceable({ hooks }: CellState, { phase, cancelCode }: RunRecord): boolean {
  if (phase !== 'cancelled') return phase === 'failed';
  return cancelCode !== 'duplicate' && !mutant(hooks, 'cancelled-rerun-not-recorded');
}

/** Returns the reruns whose user did not know how far this record has got with its effects. */
function unawareReruns(state: CellState, run: RunRecord): ReturnType<typeof rerunsOf> {
  return rerunsOf(state, run).filter(({ effects }) => {
    const known = new Set(effects.split(' '));
    return effectsOf(run).some((effect) => !known.has(effect));
  });
}

/** Whether a user who knew of all this record's effects has rerun its request. */
export function isReplacedByRerun(state: CellState, run: RunRecord): boolean {
  const unaware = mutant(state.hooks, 'rerun-interrupts-effect') ? [] : unawareReruns(state, run);
  return rerunsOf(state, run).length > unaware.length;
}

/**
 * Ends a live run that a rerun replaces, without its cleanup, which could undo the rerun's work. A
 * run with effects that the rerun's user did not know of is only paused, so that they can finish.
 */
export function stopIfRerun(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const [rerun] = rerunsOf(state, run);
  if (rerun === undefined || !isWanted(run)) return;
  if (isReplacedByRerun(state, run))
    cancelRun(
      state,
      run,
      sentence('replacedByRerun', { run: rerun.rerunId }),
      events,
      false,
      'duplicate',
    );
  else {
    addPause(state, 'original', run.requestKey, run.runId, run);
    applyPause(state, run, events);
  }
}

/**
 * Pauses the reruns of a run, and theirs, if it got further with its effects than their user knew.
 * Neither the run nor its reruns need to be part of the state.
 */
export function pauseReruns(state: CellState, run: RunRecord, events: CellEvent[]): void {
  if (mutant(state.hooks, 'rerun-repeats-effect')) return;
  const reruns = new Map(unawareReruns(state, run).map((one) => [one.rerunKey, one]));
  for (const [key, { rerunId }] of reruns) {
    addPause(state, 'rerun', key, rerunId, run);
    for (const rerun of runsOfKey(state, key).filter(isWanted)) applyPause(state, rerun, events);
    for (const next of factsOf(state, 'runReruns', key)) reruns.set(next.rerunKey, next);
  }
}

/**
 * Adds a pause, unless a user has already lifted it. It also blocks the clean-up after a failure,
 * which could undo the other run's work. Its ID names the run, because a request key can be reused.
 */
function addPause(
  state: CellState,
  role: 'original' | 'rerun',
  key: string,
  runId: string,
  original: RunRecord,
): void {
  const reason = sentence('effectRanElsewhere', { run: original.shortId });
  const stage = mutant(state.hooks, 'paused-rerun-cleans-up') ? 0 : FAILURE_STAGE;
  const value = encodeValue('runPauses', { reason, runId, stage });
  addFact(state, 'runPauses', key, newRow(`${role} ${runId} ${key}`, value, state.now));
}

/** Returns one word for each effectful module that has started, and another if it has succeeded. */
function effectsOf({ modules }: RunRecord): string[] {
  return modules
    .filter((module) => specOf(module).effectful)
    .flatMap(({ template, item, phase, fence, acceptedFence, past }) => {
      const position = `${template}.${item + 1}`;
      if (phase === 'succeeded') return [`${position}>`, `${position}+`];
      return fence + acceptedFence + past.length > 0 ? [`${position}>`] : [];
    });
}
