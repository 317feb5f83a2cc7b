/** Says what an open wait is waiting for, and which command answers it. */
import { moduleName } from '../../cell/state/accessors.ts';
import type { ModuleRecord, RunRecord } from '../../cell/state/state.ts';
import { isoTime } from '../../cell/waits/iso-time.ts';
import { elapsesAt, isDelay, openWaitsOf, timesOutAt, waitOf } from '../../cell/waits/status.ts';
import { shellQuote } from '../../text/shell-quote.ts';

/** Describes an open wait. The text does not change while the wait is open. */
export function waitText(module: ModuleRecord): string {
  const { kind, event, message, approvers } = waitOf(module)!;
  const { shortId } = module.run;
  const about = message === '' ? '' : ` (${message})`;
  const from = approvers === undefined ? '' : ` by ${approvers.join(' or ')}`;
  const limit = timesOutAt(module) < elapsesAt(module) ? timesOutAt(module) : undefined;
  const until = limit === undefined ? '' : `; times out at ${isoTime(limit)}`;
  switch (kind) {
    case 'approval':
      return `waiting for approval${from}${about}${until}; approve or reject it: skein runs approve ${shortId} ${shellQuote(moduleName(module))}`;
    case 'event':
      return `waiting for event ${event}${about}${until}; send it: skein runs signal ${shortId} ${event}`;
    case 'duration':
      return `waiting until ${isoTime(elapsesAt(module))}${about}${until}`;
  }
}

/** Describes the first open wait of a run, or returns '' if it has none. */
export function runWaitText(run: RunRecord): string {
  const [first, ...more] = openWaitsOf(run);
  if (first === undefined) return '';
  if (isDelay(first)) return `delayed until ${isoTime(elapsesAt(first))}`;
  const others = more.length === 0 ? '' : ` (1 of ${more.length + 1} waits)`;
  return `${moduleName(first)}${others} is ${waitText(first)}`;
}
