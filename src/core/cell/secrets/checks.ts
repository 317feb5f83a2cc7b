/** Validates the name, value and limit of a secret, for the command line and for the node. */
import { SkeinError } from '../../../errors.ts';
import {
  SECRET_BYTES_MAX,
  SECRET_NAME,
  SECRET_NAME_LENGTH_MAX,
  SECRET_TRIGGERS_MAX,
} from '../../../records/automation/secret.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import { utf8Length } from '../../lib/json-text.ts';

export { SECRET_BYTES_MAX };

/** @throws SkeinError REQUEST_INVALID. It does not quote the name, which may be a misplaced value. */
export function checkSecretName(name: string): void {
  if (SECRET_NAME.test(name) && name.length <= SECRET_NAME_LENGTH_MAX) return;
  throw new SkeinError(
    'REQUEST_INVALID',
    `the name of a secret must be 1 to ${SECRET_NAME_LENGTH_MAX} letters, digits or underscores, and must not start with a digit`,
    { hint: 'Give only the name, and pass the value on standard input.' },
  );
}

/** @throws SkeinError REQUEST_INVALID, REQUEST_TOO_LARGE */
export function checkSecretValue(value: string): void {
  if (value === '')
    throw new SkeinError('REQUEST_INVALID', 'the value of the secret is empty', {
      hint: 'Pass it on standard input, as in `skein secret set NAME < FILE`.',
    });
  if (utf8Length(value) > SECRET_BYTES_MAX) throw secretTooLarge();
  if (value.includes('\0') || !value.isWellFormed()) throw secretNotText();
}

/**
 * Returns the triggers of a limit, sorted and without repeats. Null, for no limit, gives none.
 * @throws SkeinError REQUEST_INVALID
 */
export function checkedLimit(triggers: readonly string[] | null): string[] {
  if (triggers === null) return [];
  const names = [...new Set(triggers)].sort();
  const fits = (name: string): boolean =>
    name !== '' && name.length <= NAME_LENGTH_MAX && name.isWellFormed();
  if (names.length > 0 && names.length <= SECRET_TRIGGERS_MAX && names.every(fits)) return names;
  throw new SkeinError(
    'REQUEST_INVALID',
    `the limit of a secret must name 1 to ${SECRET_TRIGGERS_MAX} triggers`,
  );
}

export function secretTooLarge(): SkeinError {
  return new SkeinError(
    'REQUEST_TOO_LARGE',
    `the value of the secret is larger than ${SECRET_BYTES_MAX} bytes`,
    { hint: 'Encrypt the data into a file, and store only its passphrase as a secret.' },
  );
}

export function secretNotText(): SkeinError {
  return new SkeinError('REQUEST_INVALID', 'a secret must be UTF-8 text without NUL bytes', {
    hint: 'Encode binary data, as in `base64 < FILE | skein secret set NAME`.',
  });
}
