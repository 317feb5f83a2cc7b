/** Converts log events to the form that the API sends. */
import { isUtf8 } from 'node:buffer';
import type { LogEvent } from '../../runtime/api.ts';
import type { LogEventJson } from '../views/events.ts';

export function presentLogEvent(event: LogEvent): LogEventJson {
  if (event.type === 'step') return withTimeText(event);
  if (event.type !== 'output') return event;
  const { bytes, times, ...plain } = event;
  const rest = times === undefined ? plain : { ...plain, times: times.map(withTimeText) };
  return isUtf8(bytes)
    ? { ...rest, text: Buffer.from(bytes).toString('utf8') }
    : { ...rest, base64: Buffer.from(bytes).toString('base64') };
}

export function withTimeText<T extends { readonly at: number }>(
  timed: T,
): Omit<T, 'at'> & { at: string } {
  return { ...timed, at: new Date(timed.at).toISOString() };
}
