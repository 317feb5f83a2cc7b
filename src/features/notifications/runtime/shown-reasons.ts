/** Words the stored reasons of notifications and commit statuses when they are sent. */
import { shownReason, valuesIn } from '../../../core/cell/spec/sentences.ts';
import { findRun } from '../../../core/cell/state/accessors.ts';
import { isFired, triggerIdOf } from '../../../core/cell/state/trigger-runs.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Occurrence } from '../../../records/automation/notifications.ts';

/** A status may be public, so it has these fixed phrases and never the message of an error. */
const FAILURE_PHRASES: ReadonlyMap<string, string> = new Map([
  ['MODULE_EXIT', 'exited with an error'],
  ['MODULE_SIGNAL', 'was terminated by a signal'],
  ['MODULE_MEMORY', 'ran out of memory'],
  ['MODULE_THREW', 'threw an exception'],
  ['MODULE_TIMEOUT', 'timed out'],
  ['MODULE_OUTPUT', 'has an invalid output'],
  ['MODULE_DISK_FULL', 'wrote to a full disk or share'],
  ['MODULE_INPUT', 'could not get an input file'],
  ['MODULE_CONDITION', 'has a condition that cannot be evaluated'],
  ['MODULE_FOREACH', 'has an invalid list or a failed item'],
  ['MODULE_REJECTED', 'was rejected'],
  ['MODULE_SERVICE', 'has a service that did not become ready'],
  ['MODULE_SPAWN', 'could not be started'],
  ['IMAGE_NOT_FOUND', 'needs an image that was not found'],
  ['PACKAGES_FAILED', 'could not install its packages'],
]);

/** Returns the reason of a commit status, with words in place of the usual error codes. */
export function statusReason(stored: string): string {
  const { first = stored } = valuesIn(stored, 'andMore') ?? {};
  const { module = '', code = '' } = valuesIn(first, 'failedWithCode') ?? {};
  const phrase = FAILURE_PHRASES.get(code);
  if (phrase === undefined) return shownReason(stored);
  const others = first === stored ? '' : `${stored.slice(first.length)} failed`;
  return `${module} ${phrase}${others}`;
}

/** Returns the reason of a failure. It names another trigger whose run has replaced this one's. */
export function failureReason(state: CellState, { reason, unstarted }: Occurrence): string {
  const shown = shownReason(reason);
  if (unstarted?.cause !== 'replaced') return shown;
  for (const lost of state.runs.values()) {
    if (!isFired(lost) || triggerIdOf(lost) !== unstarted.triggerId) continue;
    const { trigger, occasion } = lost.spec;
    if (`${trigger!.kind} ${occasion?.id ?? ''}` !== unstarted.occasion) continue;
    const { run = '' } = valuesIn(lost.reason, 'replaced') ?? {};
    const other = findRun(state, run)?.spec.trigger?.name;
    if (other !== undefined && other !== unstarted.trigger)
      return `trigger ${other} uses the same concurrency group: ${shown}`;
  }
  return shown;
}
