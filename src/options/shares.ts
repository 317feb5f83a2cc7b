/** Parses `--share NAME=PATH`. It never looks at the directory, whose mount may hang. */
import { isAbsolute, resolve } from 'node:path';
import { optionError } from '../errors.ts';
import { SHARE_NAME, SHARE_ROOT_LENGTH_MAX, SHARES_MAX } from '../runtime/limits.ts';
import { invalid } from './values.ts';

type Share = readonly [name: string, directory: string];

export function parseShare(text: string, origin: string): Share {
  const [, name = '', directory = ''] = /^([^=]*)=(\P{Cc}+)$/u.exec(text) ?? [];
  if (!SHARE_NAME.test(name))
    throw invalid(
      origin,
      text,
      'NAME=PATH, such as media=/mnt/nas, with a name of up to 63 letters, digits, dashes or underscores',
    );
  // A service and a `--local` node start in other directories than the user's command.
  if (!isAbsolute(directory) || directory.length > SHARE_ROOT_LENGTH_MAX)
    throw invalid(
      origin,
      text,
      `${name}=PATH with an absolute path of at most ${SHARE_ROOT_LENGTH_MAX} characters`,
    );
  return [name, resolve(directory)];
}

/** @throws SkeinError OPTION_INVALID */
export function sharesByName(shares: readonly Share[]): Record<string, string> {
  const byName = new Map(shares);
  for (const [name, directory] of shares)
    if (byName.get(name) !== directory)
      throw optionError(
        'share',
        `the share ${name} is both ${directory} and ${byName.get(name)}; give each directory its own name`,
      );
  if (byName.size > SHARES_MAX)
    throw optionError('share', `${byName.size} shares are set, but the limit is ${SHARES_MAX}`);
  return Object.fromEntries(byName);
}
