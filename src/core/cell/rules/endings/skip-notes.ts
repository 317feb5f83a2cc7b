/** Words the notes of the modules and rows that are skipped or cancelled. It changes no state. */
import { rowNeeds } from '../../spec/lists/rows.ts';
import { sentence } from '../../spec/sentences.ts';
import type { Condition } from '../../spec/types.ts';
import { moduleName, specOf } from '../../state/accessors.ts';
import {
  conditionText,
  decidingNeeds,
  isFault,
  SUCCESS,
  unplaceableLacks,
} from '../../state/conditions.ts';
import { itemsOf } from '../../state/foreach.ts';
import { faultsBeforeStage } from '../../state/lists/earlier-faults.ts';
import { blockingNeed, lackingItems } from '../../state/lists/same-row.ts';
import { NOTE_CODES, type Note } from '../../state/notes/note-codes.ts';
import { isFinal, type Ending, type ModuleRecord } from '../../state/state.ts';
import { decideSkipReason, type SkipFacts } from './skip-reason.ts';

/** Returns the final phase and the note for a module that will not run. */
export function skippedAs(module: ModuleRecord): ['skipped' | 'cancelled', Note] {
  const { run } = module;
  const { ending, statuses } = run.flow!;
  if (ending !== null) return ['cancelled', endingNote(ending)];
  const spec = specOf(module);
  const { condition } = spec;
  const lacks = unplaceableLacks(run.spec, spec.name);
  if (lacks !== undefined) return ['skipped', sentence('unplaceable', { lacks })];
  const needs = decidingNeeds(module);
  const unsuccessful = needs.find((at) => statuses[at] !== SUCCESS);
  const reason = decideSkipReason({
    condition: sourceOfCondition(condition),
    requiresSuccess: condition?.under === SUCCESS,
    hasUnsuccessfulDependency: unsuccessful !== undefined,
    areAllDependenciesSkipped: () => needs.every((at) => run.modules[at]!.phase === 'skipped'),
  });
  switch (reason) {
    case 'condition': {
      const note = sentence('conditionFalseWithText', { condition: conditionText(spec) });
      return ['skipped', conditionFalse(note)];
    }
    case 'dependency': {
      const need = run.modules[unsuccessful!]!;
      // A stage that has run without a fault of its own is incomplete because of an earlier one.
      const hasRun = need.phase === 'succeeded' || need.phase === 'failed';
      const [cause = need] = hasRun && !isFault(need) ? faultsBeforeStage(need) : [];
      return ['skipped', dependencyNote(cause)];
    }
  }
}

function sourceOfCondition(condition: Condition | undefined): SkipFacts['condition'] {
  if (condition === undefined) return 'none';
  if (condition.written === undefined) return 'own';
  return condition.written === '' ? 'inherited' : 'extended';
}

export function conditionFalse(note: string): Note {
  return { note, noteCodes: NOTE_CODES.conditionFalse };
}

function dependencyNote(need: ModuleRecord): string {
  const { phase } = need;
  const module = moduleName(need);
  if (phase === 'failed') return sentence('dependencyFailed', { module });
  if (phase === 'succeeded') return sentence('dependencyRanAnyway', { module });
  return sentence('dependencyEnded', { module, phase });
}

/** The default reason for a cancelled run. */
export const NO_REASON = sentence('cancelled');

export function endingNote({ phase, reason, cancelled }: Ending): string {
  if (phase === 'failed') return sentence('runFailed', { reason });
  return cancelled && reason === NO_REASON
    ? sentence('runCancelled')
    : sentence('runCancelledFor', { reason });
}

export function cancelNote(reason: string): string {
  return reason === '' ? sentence('runCancelled') : sentence('runCancelledFor', { reason });
}

/** Returns the unfinished rows that lack the same row of a dependency, each with its note. */
export function blockedRows({ run, index }: ModuleRecord): (readonly [ModuleRecord, string])[] {
  if (rowNeeds(run.spec, index).length === 0) return [];
  return itemsOf(run, run.expansions.get(index)!).flatMap((row) => {
    const note = isFinal(row.phase) || row.waitingOn > 0 ? undefined : blockedNote(row);
    return note === undefined ? [] : [[row, note] as const];
  });
}

/** Returns why a row cannot run after its earlier rows have ended, or undefined if it can. */
export function blockedNote(row: ModuleRecord): string | undefined {
  const need = blockingNeed(row);
  if (need === undefined) return undefined;
  const [other] = lackingItems(row, need);
  const module = row.run.spec.modules[need]!.name;
  return other ? dependencyNote(other) : sentence('dependencyEnded', { module, phase: 'skipped' });
}
