import type { TriggerFacts } from '../../ports/conditions.ts';

/** Returns the value of `trigger` in expressions. The time is in UTC, in whole seconds. */
export function triggerValues(
  facts: TriggerFacts | undefined,
): Readonly<Record<keyof TriggerFacts, string>> {
  if (facts === undefined) return { name: '', kind: '', time: '' };
  const { name, kind, time } = facts;
  return { name, kind, time: new Date(time).toISOString().replace(/\.\d+Z$/, 'Z') };
}
