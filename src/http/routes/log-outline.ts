/** Extracts the outline of a module's log: its executions and step boundaries, without the output. */
import type { LogEvent, LogPosition } from '../../runtime/api.ts';

/** A log that has no step boundary within this many bytes is taken to have no steps. */
const PREAMBLE_BYTES_MAX = 1024 * 1024;

interface LogOutline {
  readonly events: readonly LogEvent[];
  /** The position after the last output that was read, if there was any. */
  readonly next: LogPosition | undefined;
}

/** @param isResumed Whether reading starts within the log, possibly in the middle of a step. */
export async function outlineOf(
  log: AsyncIterable<LogEvent>,
  isResumed: boolean,
): Promise<LogOutline> {
  const events: LogEvent[] = [];
  let next: LogPosition | undefined;
  let hasSteps = isResumed;
  for await (const event of log) {
    if (event.type === 'output') {
      next = { fence: event.fence, offset: event.next };
      if (!hasSteps && event.next > PREAMBLE_BYTES_MAX) break;
    } else if (event.type !== 'idle' && event.type !== 'end') events.push(event);
    hasSteps ||= event.type === 'step';
  }
  return { events, next };
}
