/**
 * Explains modules that are held up by their services. Services are started by the module's
 * command, so their state can only be read from the module's progress messages and output.
 */
import type { Outcome } from '../../cell/spec/types.ts';
import { serviceMessages } from '../../lib/service-script.ts';

const NAME = String.raw`[\w.-]+`;
const SECONDS = String.raw`\d+`;
const waiting = new RegExp(`^${serviceMessages.waiting(NAME, SECONDS)}$`);
// The pattern is not anchored at the start, because the service's own output may precede the
// message on the same line. More output may follow on later lines.
const failed = new RegExp(
  `(?:${serviceMessages.exited(NAME)}|${serviceMessages.timedOut(NAME, SECONDS)})$`,
  'm',
);

/**
 * Describes the service that an execution is waiting for, based on its progress message. Returns ''
 * if it is not waiting for a service.
 */
export function awaitedService(progress = ''): string {
  return waiting.test(progress) ? `its command has not started: ${progress}` : '';
}

/** Describes the service that made an execution fail, or returns ''. */
export function failedService(outcome: Outcome | null): string {
  if (outcome?.error?.code !== 'MODULE_EXIT' || outcome.exitCode !== 1) return '';
  const found = failed.exec(outcome.tail);
  return found === null ? '' : `${found[0]}, so the command did not start`;
}
