/** Declares the records of secrets. */
import { AUDIT_TEXT_LENGTH_MAX } from '../access.ts';
import { struct, text, whole, type TextShape } from '../shape.ts';
import { SkeinError } from '../../errors.ts';

/** Number of secrets. @limit cluster */
export const SECRETS_MAX = 1000;
/** Size of a secret's value, in bytes. @limit cluster */
export const SECRET_BYTES_MAX = 32 * 1024;
/** Length of a secret's name. @limit cluster */
export const SECRET_NAME_LENGTH_MAX = 100;
/** Number of secrets that one module can use. @limit pipeline */
export const SECRETS_PER_MODULE_MAX = 32;

export const SECRET_NAME = /^[A-Za-z_][A-Za-z0-9_]*$/;

/**
 * A field that holds encrypted text (`runtime/secrets/sealed-text.ts`). List it in the
 * `sealedFields` of its table.
 * @param bytesMax The size of the text before it is encrypted.
 */
export function sealedText(bytesMax: number): TextShape {
  return text(Math.ceil((bytesMax * 4) / 3) + 200);
}

/** A row of the table `secrets`. */
export const secretValue = struct({
  sealed: sealedText(SECRET_BYTES_MAX),
  /** Who set the value. */
  by: text(AUDIT_TEXT_LENGTH_MAX),
  /** When the value was set, in Unix milliseconds. It is only displayed. */
  at: whole(0, Number.MAX_SAFE_INTEGER),
});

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
  if (new TextEncoder().encode(value).length > SECRET_BYTES_MAX) throw secretTooLarge();
  if (value.includes('\0') || !value.isWellFormed()) throw secretNotText();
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
