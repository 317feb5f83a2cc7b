/** Formats durations, sizes and names for display. */
import type { NodeCondition } from '../../core/lib/node-condition.ts';
import type { ModuleJson } from '../../http/views/runs.ts';
import { sanitize, styled } from '../../terminal/sanitize.ts';

/** Formats a duration as `00:00:08`. The hours may have more than two digits. */
export function clock(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  const two = (value: number): string => String(value).padStart(2, '0');
  return `${two(Math.floor(seconds / 3600))}:${two(Math.floor(seconds / 60) % 60)}:${two(seconds % 60)}`;
}

/** Formats an age in a single unit: `8s`, `5m`, `3h` or `2d`. */
export function age(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 120) return `${seconds}s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)}m`;
  if (seconds < 172_800) return `${Math.floor(seconds / 3600)}h`;
  return `${Math.floor(seconds / 86_400)}d`;
}

/** Formats the duration and reason of a pause, such as `for 3m (maintenance)`. */
export function pausedText(
  { at, reason }: { readonly at: string | null; readonly reason: string },
  now: number,
): string {
  return `for ${age(now - timeOf(at))}${reason === '' ? '' : ` (${oneLine(reason)})`}`;
}

/** Formats a node condition, such as `only 12 MiB are free (disk-full, for 3m)`. */
export function nodeConditionText({ code, text, forMs }: NodeCondition): string {
  return `${oneLine(text)} (${oneLine(code)}, for ${age(forMs)})`;
}

/** Formats an estimate of the remaining time, such as `4m10s`. */
export function estimate(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 60) return `${seconds}s`;
  if (seconds < 3600)
    return `${Math.floor(seconds / 60)}m${String(seconds % 60).padStart(2, '0')}s`;
  return `${Math.floor(seconds / 3600)}h${String(Math.floor(seconds / 60) % 60).padStart(2, '0')}m`;
}

/** Formats a byte count, such as `512 B`, `4 KiB` or `1.5 GiB`. */
export function size(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let power = 0;
  while (power < units.length - 1 && bytes >= 1024 ** (power + 1)) power++;
  const value = bytes / 1024 ** power;
  return `${power === 0 || value >= 100 ? Math.round(value) : Number(value.toFixed(1))} ${units[power]}`;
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
  return id === '' ? name : `${name} (${shortPeer(id)})`;
}

/**
 * Returns the text after a line's last carriage return, which is the final state of a progress bar.
 */
export function afterLastReturn(line: string): string {
  const whole = line.replace(/\r+$/, '');
  return whole.slice(whole.lastIndexOf('\r') + 1);
}

export function oneLine(text: string): string {
  return sanitize(text).replaceAll(/\s+/g, ' ').trim();
}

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
  // Older nodes do not send the item's name.
  const called = item?.name ?? '';
  return called === '' ? name : `${item!.of} (${called})`;
}

/** Returns text on one line, cut to `width` characters. */
export function shortLine(text: string, width: number): string {
  const whole = oneLine(text);
  return whole.length <= width ? whole : `${whole.slice(0, width - 1).toWellFormed()}…`;
}
