/** The names of triggers appear in URLs, so they allow fewer characters than those of pipelines. */
import { usageError } from '../../errors.ts';

export const TRIGGER_NAME = /^[A-Za-z0-9][\w.-]{0,62}$/;
export const TRIGGER_NAME_FORM =
  '1 to 63 letters, digits, dots, dashes or underscores, and start with a letter or digit';

/** @throws SkeinError OPTION_INVALID */
export function checkTriggerName(name: string): void {
  if (TRIGGER_NAME.test(name)) return;
  const similar =
    name
      .toLowerCase()
      .match(/[a-z0-9]+/g)
      ?.join('-')
      .slice(0, 63) ?? 'nightly';
  throw usageError(
    `${JSON.stringify(name)} cannot be the name of a trigger: it must be ${TRIGGER_NAME_FORM}`,
    `Choose a name, for example with --name ${similar}.`,
  );
}

/** Returns the default name of a trigger that follows a repository: the end of its path. */
export function nameOfRepository(url: string): string {
  const last = url.split(/[/:]/).findLast((part) => part !== '' && part !== '.git') ?? '';
  return last.replace(/\.git$/, '');
}
