/**
 * Warns in a module's note when `failed-values` is not set although it makes a difference. This
 * applies only to runs that started below level 11, whose notes all members must store alike.
 */
import { scriptOf } from '../../../../records/actions.ts';
import { sentence } from '../../spec/sentences.ts';
import type { ModulePhase } from '../../spec/types.ts';
import { specOf } from '../accessors.ts';
import { countingNeeds } from '../conditions.ts';
import { hasValues, producersOf } from '../foreach.ts';
import { isFinal, type ModuleRecord } from '../state.ts';
import { isCleanup, omitsFailedValues } from './rule.ts';
import { clip } from '../mutate.ts';
import { withWarning } from '../notes/note-warnings.ts';
import { hasNoteCode, type CodedNote } from '../notes/note-codes.ts';
import { isRowNeed } from '../lists/same-row.ts';
import { supports } from '../../spec/level.ts';

/** This leaves room for the whole warning in a note. */
const DIFFERENCES_LENGTH_MAX = 120;

/** Returns the note of a module that is about to end. A `foreach` module warns for all its items. */
export function withFailedValuesWarning(
  level: number,
  module: ModuleRecord,
  phase: ModulePhase,
  note: CodedNote,
): CodedNote {
  if (module.run.flow === null || module.item !== -1) return note;
  const { alignsValues, omitsFailedItems } = module.run.spec;
  const isOlderRun = alignsValues === true && omitsFailedItems !== true;
  if (supports(level, 'omittedFailedItems') && !isOlderRun) return note;
  const spec = specOf(module);
  const hasRead =
    phase === 'skipped'
      ? spec.condition?.open === true && hasNoteCode(note, 'conditionFalse')
      : phase !== 'cancelled';
  if (!hasRead || spec.failedValues !== undefined) return note;
  const failed = countingNeeds(spec).filter((need) => hasFailed(module.run.modules[need]!));
  // A note that a merge brings may have the warning already.
  if (failed.length === 0 || hasNoteCode(note, 'failedValuesUnset')) return note;
  const reads = valueReaderOf(module, phase !== 'skipped');
  const differences = failed.filter(reads).flatMap((need) => differenceOf(module, need) ?? []);
  if (differences.length === 0) return note;
  const shown = clip(differences.join(', and '), DIFFERENCES_LENGTH_MAX);
  const warning = sentence('failedValuesUnset', { differences: shown });
  return withWarning(note, warning, 'failedValuesUnset');
}

function hasFailed({ phase }: ModuleRecord): boolean {
  return isFinal(phase) && phase !== 'succeeded';
}

function differenceOf(reader: ModuleRecord, need: number): string | undefined {
  const { run } = reader;
  const spec = specOf(reader);
  // The rows that take an artifact of a failed row are skipped.
  if (isRowNeed(reader, need) && omitsFailedValues(run.spec, spec, need)) return undefined;
  const producers = producersOf(run, need);
  const count = producers.filter((each) => hasFailed(each) && hasValues(each)).length;
  const hasItems = run.expansions.has(need);
  // Reading the values of a single failed module is what a cleanup is for.
  if (count === 0 || (!hasItems && isCleanup(spec))) return undefined;
  const module = run.spec.modules[need]!.name;
  const source = hasItems
    ? sentence('failedItemsOf', { module, count, total: producers.length })
    : sentence('failedDependency', { module });
  return sentence(omitsFailedValues(run.spec, spec, need) ? 'valuesOmitted' : 'valuesIncluded', {
    source,
  });
}

/** Matches `needs`, and captures the module and the property of a plain reference. */
const REFERENCE = /\bneeds\b(?:(?:\.([\w*-]+)|\['([^']{0,300})'\])(?:\.(\w+))?)?/g;

/**
 * Returns a test of whether a module may read a dependency's values. The reducer does not parse
 * expressions, so this searches their text. A false match only causes a needless warning.
 * @param hasStarted If false, only the module's condition has been evaluated.
 */
function valueReaderOf(module: ModuleRecord, hasStarted: boolean): (need: number) => boolean {
  const spec = specOf(module);
  // A function gets all values.
  if (hasStarted && scriptOf(spec.action) === undefined) return () => true;
  const text = [spec.condition?.text ?? '', ...(hasStarted ? expressionsOf(spec) : [])].join('\n');
  const names = new Set<string>();
  for (const [, plain, quoted, property = 'outputs'] of text.toLowerCase().matchAll(REFERENCE))
    if (property === 'outputs') names.add(plain ?? quoted ?? '*');
  const list = spec.foreach?.source;
  return (need) =>
    names.has('*') ||
    names.has(module.run.spec.modules[need]!.name.toLowerCase()) ||
    (list?.type === 'value' && list.module === need);
}

/** Returns the strings with expressions, at any depth. */
function expressionsOf(value: unknown): string[] {
  if (typeof value === 'string') return value.includes('${{') ? [value] : [];
  return typeof value === 'object' && value !== null
    ? Object.values(value).flatMap(expressionsOf)
    : [];
}
