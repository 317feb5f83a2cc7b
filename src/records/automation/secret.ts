/** Declares the records of secrets. */
import { AUDIT_TEXT_LENGTH_MAX } from '../access.ts';
import { struct, text, whole, type TextShape } from '../shape.ts';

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
