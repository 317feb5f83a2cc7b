/** Formats times and names for display. */
import type { NodeCondition } from '../../core/lib/node-condition.ts';
import { shortSpan } from '../../core/text/duration.ts';
import { fitWidth } from '../../core/text/phrase.ts';
import type { ModuleJson } from '../../http/views/runs.ts';
import { oneLine, styled } from '../../terminal/sanitize.ts';

/** Formats the duration and reason of a pause, such as `for 3m (maintenance)`. */
export function pausedText(
  { at, reason }: { readonly at: string | null; readonly reason: string },
  now: number,
): string {
  return `for ${shortSpan(now - timeOf(at))}${reason === '' ? '' : ` (${oneLine(reason)})`}`;
}

/** Formats a node condition, such as `only 12 MiB are free (disk-full, for 3m)`. */
export function nodeConditionText({ code, text, forMs }: NodeCondition): string {
  return `${oneLine(text)} (${oneLine(code)}, for ${shortSpan(forMs)})`;
}

/** Parses an RFC 3339 timestamp into Unix milliseconds. Null becomes 0. */
export function timeOf(text: string | null): number {
  return text === null ? 0 : Date.parse(text);
}

/** Formats an RFC 3339 timestamp in the local time zone, as `2026-03-01 14:05:09`. Null becomes ''. */
export function localTime(text: string | null): string {
  if (text === null) return '';
  const time = new Date(text);
  const shifted = new Date(time.getTime() - time.getTimezoneOffset() * 60_000);
  return shifted.toISOString().slice(0, 19).replace('T', ' ');
}

/** Abbreviates a peer ID to its last characters, because all peer IDs start alike. */
export function shortPeer(id: string): string {
  return id.slice(-8);
}

/** Formats a node's name and short peer ID, such as `node1 (NodeAAAA)`. */
export function nodeLabel(name: string, id: string): string {
  // A default name already ends with the last characters of the ID.
  const suffix = /-(\w{6})$/.exec(name)?.[1];
  const showsId = suffix !== undefined && id.endsWith(suffix);
  return id === '' || showsId ? name : `${name} (${shortPeer(id)})`;
}

/**
 * Returns the text after a line's last carriage return, which is the final state of a progress bar.
 */
export function afterLastReturn(line: string): string {
  const whole = line.replace(/\r+$/, '');
  return whole.slice(whole.lastIndexOf('\r') + 1);
}

export { oneLine };

export type Colour = 'green' | 'red' | 'yellow' | 'cyan' | 'magenta' | 'blue' | 'dim' | 'bold';

/** Returns a function that colours text, or leaves it unchanged if colours are off. */
export function painter(on: boolean): (colour: Colour, text: string) => string {
  return on ? styled : (_colour, text) => text;
}

/**
 * Returns a module's display name: `encode`, or `test (linux, 3.10)` for an item. Commands accept
 * both forms.
 */
export function titleOf({ name, item }: Pick<ModuleJson, 'name' | 'item'>): string {
  const called = item?.name ?? '';
  return called === '' ? name : `${item!.of} (${called})`;
}

/** Returns text on one line, cut to `width` characters. */
export function shortLine(text: string, width: number): string {
  return fitWidth(oneLine(text), width);
}
