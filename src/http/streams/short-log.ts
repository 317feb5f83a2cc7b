/** Gives the events of a log that the view of its module has in full, so that it needs no request. */
import type { NodeId } from '../../core/lib/ids.ts';
import type { LogEvent, ModuleView } from '../../runtime/api.ts';
import { LogAnnotations } from '../../runtime/logs/annotations.ts';

const NEWLINE = 0x0a;

/** What is needed of the view of a module that has `tailIndex`. */
export interface ShortLog extends Pick<
  ModuleView,
  'phase' | 'fence' | 'attempt' | 'node' | 'tail'
> {
  readonly nodeId: string;
  readonly tailIndex: string;
  /** The error code, if the module has failed. */
  readonly code: string | undefined;
}

/** As in `LogOptions`. */
export interface LogSelection {
  readonly attempt?: number | undefined;
  readonly tail?: number | undefined;
  readonly timestamps?: boolean | undefined;
  readonly steps?: boolean | undefined;
}

/** Returns the same events as the module's log stream. */
export function shortLogEvents(log: ShortLog, selection: LogSelection): LogEvent[] {
  const { phase, fence, attempt, node, code } = log;
  const { tail, timestamps = false, steps = false } = selection;
  const end: LogEvent = { type: 'end', phase, final: true };
  if ((selection.attempt ?? attempt) !== attempt) return [end];
  const bytes = Buffer.from(log.tail);
  const from = tail === undefined ? 0 : startOfLastLines(bytes, tail);
  const annotations = new LogAnnotations({ execution: log, from, timestamps, steps });
  if (timestamps || steps) annotations.addIndex(log.tailIndex);
  const place = { fence, attempt, offset: from, next: bytes.length };
  return [
    {
      type: 'execution',
      fence,
      attempt,
      node,
      nodeId: log.nodeId as NodeId,
      running: false,
      ...(from > 0 && { from }),
      ...(code !== undefined && { code }),
    },
    ...annotations.annotate({ type: 'output', ...place, bytes: bytes.subarray(from) }),
    ...annotations.boundariesUpTo(bytes.length),
    end,
  ];
}

function startOfLastLines(bytes: Buffer, lines: number): number {
  let start = bytes.length;
  // The byte before `start` belongs to the previous line, whether or not it is a newline.
  for (let left = lines; left > 0 && start > 0; left--)
    start = bytes.subarray(0, start - 1).lastIndexOf(NEWLINE) + 1;
  return start;
}
