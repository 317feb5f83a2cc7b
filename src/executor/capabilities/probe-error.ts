/** Describes why a program that is installed does not work. */
import { basename } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { excerpt } from '../../core/text/phrase.ts';

/** Receives the error of a probe. It is not called for a program that is not installed. */
export type OnProbeError = (error: string) => void;

const OUTPUT_LENGTH_MAX = 200;

/** Known errors, each with the usual remedy. */
const remedies: readonly (readonly [RegExp, string])[] = [
  [
    /^bwrap.*(?:[ug]id map|namespace)/,
    'allow user namespaces; on Ubuntu 24.04, give bwrap an AppArmor profile with `userns,` as `skein help sandbox` shows',
  ],
  [/^nvidia-smi.*version mismatch/, 'reboot the host to load the updated driver'],
  [
    /^docker.*permission denied.*docker\.sock/i,
    "add the node's user to the group docker, and restart the node in a new login session",
  ],
];

/** Returns one line with the program's name, the start of its output and any known remedy. */
export function probeError(program: string, output: string): string {
  const said = stripVTControlCharacters(output)
    // Every viewer can read the error, and a URL may contain a password.
    .replaceAll(/:\/\/[^\s/]*@/g, '://')
    .replaceAll(/[\s\p{C}]+/gu, ' ')
    .trim();
  const shown = excerpt(said, OUTPUT_LENGTH_MAX);
  const error = `${basename(program)} failed: ${shown}`;
  const remedy = remedies.find(([pattern]) => pattern.test(error))?.[1];
  return remedy === undefined ? error : `${error} (${remedy})`;
}
