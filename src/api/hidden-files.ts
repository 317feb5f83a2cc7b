/** The refusal of the files of a `skein exec` run that uses secrets, for the node and the CLI. */
import { SkeinError } from '../errors.ts';

export function hiddenFilesError(): SkeinError {
  return new SkeinError(
    'UNAUTHORISED',
    'The output of this command may hold a secret, so only its submitter and admins can read it',
    { hint: 'Ask the submitter or an administrator for the output.' },
  );
}
