/**
 * What is known of the `services` of a module. They are a part of its command (`pipeline/fields/services.ts`), so nodes know of them
 * only what that says: as its progress while it waits for one, and as a printed line when one fails.
 */
import type { Outcome } from '../../cell/spec/types.ts';

/** @param name, seconds may be variables of the shell. */
export const serviceWords = {
  waits: (name: string, seconds: string): string =>
    `waits for service ${name} to be ready, ${seconds} s at most`,
  ended: (name: string): string => `service ${name} ended before it was ready`,
  late: (name: string, seconds: string): string =>
    `service ${name} was not ready within ${seconds} s`,
} as const;

const NAME = String.raw`[\w.-]+`;
const SECONDS = String.raw`\d+`;
const waits = new RegExp(`^${serviceWords.waits(NAME, SECONDS)}$`);
// The service may have left a line unended before it, and may print more behind it.
const failed = new RegExp(
  `(?:${serviceWords.ended(NAME)}|${serviceWords.late(NAME, SECONDS)})$`,
  'm',
);

/** @param progress what an execution said last. @returns '' when it waits for none. */
export function awaitedService(progress = ''): string {
  return waits.test(progress) ? `its command has not begun: it ${progress}` : '';
}

/** @returns '' when it has not failed for a service. */
export function failedService(outcome: Outcome | null): string {
  if (outcome?.error?.code !== 'MODULE_EXIT' || outcome.exitCode !== 1) return '';
  const found = failed.exec(outcome.tail);
  return found === null ? '' : `${found[0]}, so its command did not begin`;
}
