/** Parses a history file written by real clients. */
import type { HistoryEvent } from './events.ts';
import { event } from './schema.ts';

/** @throws SyntaxError with the number of the invalid line. */
export function parseHistory(text: string): HistoryEvent[] {
  const events: HistoryEvent[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue;
    const problem = (what: string): SyntaxError =>
      new SyntaxError(`line ${index + 1}: ${what}: ${line.slice(0, 120)}`);
    let value: unknown;
    try {
      value = JSON.parse(line);
    } catch {
      throw problem('not JSON');
    }
    const result = event.safeParse(value);
    const [issue] = result.error?.issues ?? [];
    if (!result.success)
      throw problem(
        `not a history event (${issue?.path.join('.') || 'event'}: ${issue?.message ?? 'invalid'})`,
      );
    events.push(result.data);
  }
  return events;
}
