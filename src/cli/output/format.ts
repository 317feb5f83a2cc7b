/** Values as people read them. */
import type { Trouble } from '../../core/lib/trouble.ts';
import type { ModuleJson } from '../../io/http/views/runs.ts';
import { sanitize, styled } from '../../terminal/sanitize.ts';

/** `00:00:08`; hours go on beyond two digits. */
export function clock(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  const two = (value: number): string => String(value).padStart(2, '0');
  return `${two(Math.floor(seconds / 3600))}:${two(Math.floor(seconds / 60) % 60)}:${two(seconds % 60)}`;
}

/** `8s`, `5m`, `3h`, `2d`: how long ago. */
export function age(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 120) return `${seconds}s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)}m`;
  if (seconds < 172_800) return `${Math.floor(seconds / 3600)}h`;
  return `${Math.floor(seconds / 86_400)}d`;
}

/** `for 3m (maintenance)`, of a run or a queue that is paused. */
export function pausedText(
  { at, reason }: { readonly at: string | null; readonly reason: string },
  now: number,
): string {
  return `for ${age(now - timeOf(at))}${reason === '' ? '' : ` (${oneLine(reason)})`}`;
}

/** `only 12 MiB are free (disk-full, for 3m)` */
export function troubleText({ code, text, forMs }: Trouble): string {
  return `${oneLine(text)} (${oneLine(code)}, for ${age(forMs)})`;
}

/** `4m10s`: how long still. */
export function estimate(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 60) return `${seconds}s`;
  if (seconds < 3600)
    return `${Math.floor(seconds / 60)}m${String(seconds % 60).padStart(2, '0')}s`;
  return `${Math.floor(seconds / 3600)}h${String(Math.floor(seconds / 60) % 60).padStart(2, '0')}m`;
}

/** `512 B`, `4 KiB`, `1.5 GiB`. */
export function size(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let power = 0;
  while (power < units.length - 1 && bytes >= 1024 ** (power + 1)) power++;
  const value = bytes / 1024 ** power;
  return `${power === 0 || value >= 100 ? Math.round(value) : Number(value.toFixed(1))} ${units[power]}`;
}

/** RFC 3339 or null → ms, 0 for null. */
export function timeOf(text: string | null): number {
  return text === null ? 0 : Date.parse(text);
}

/** The end of a peer id tells nodes apart; its beginning is the same for all. */
export function shortPeer(id: string): string {
  return id.slice(-8);
}

/** `node1 (NodeAAAA)` */
export function nodeLabel(name: string, id: string): string {
  return id === '' ? name : `${name} (${shortPeer(id)})`;
}

/** Of a line that was written over, as progress bars are, what a terminal shows in the end. */
export function asWrittenLast(line: string): string {
  const whole = line.replace(/\r+$/, '');
  return whole.slice(whole.lastIndexOf('\r') + 1);
}

export function oneLine(text: string): string {
  return sanitize(text).replaceAll(/\s+/g, ' ').trim();
}

export type Colour = 'green' | 'red' | 'yellow' | 'cyan' | 'magenta' | 'blue' | 'dim' | 'bold';

/** @returns a painter that does nothing when colours are off. */
export function painter(on: boolean): (colour: Colour, text: string) => string {
  return on ? styled : (_colour, text) => text;
}

/** `encode`, or of an item `test (linux, 3.10)`: commands take both. */
export function titleOf({ name, item }: Pick<ModuleJson, 'name' | 'item'>): string {
  // Nodes of older versions do not tell what an item is called.
  const called = item?.name ?? '';
  return called === '' ? name : `${item!.of} (${called})`;
}
