/** Formats the registered parameters of a trigger. */
import { groupedCount } from '../../core/text/count.ts';
import type { TriggerJson } from '../../features/triggers/http/trigger-views.ts';

/** Returns the parameters that have a value. A file is shown by name, and a directory by its count. */
export function paramTexts(trigger: TriggerJson | undefined): Record<string, string> {
  const given = Object.entries(trigger?.params ?? {}).filter(
    // A task that was deployed without an input has this text, which is not JSON.
    ([name, value]) => value !== null && !(name === 'input' && value === 'undefined'),
  );
  return Object.fromEntries(given.map(([name, value]) => [name, textOf(value)]));
}

function textOf(value: unknown): string {
  if (typeof value === 'string') return value;
  const { name, count } = value as { name?: string; count?: number };
  return count === undefined ? JSON.stringify(value) : name || groupedCount(count, 'file');
}
