/** Declares the records of secrets. */
import { AUDIT_TEXT_LENGTH_MAX } from '../access.ts';
import { NAME_LENGTH_MAX } from '../limits.ts';
import { struct, text, values, whole, type TextShape, trailing } from '../shape.ts';

/** Number of secrets. @limit secrets */
export const SECRETS_MAX = 1000;
/** Size of a secret's value, in bytes. @limit secrets */
export const SECRET_BYTES_MAX = 32 * 1024;
/** Length of a secret's name. @limit secrets */
export const SECRET_NAME_LENGTH_MAX = 100;
/** Number of secrets that one module can use. @limit secrets */
export const SECRETS_PER_MODULE_MAX = 32;

/** Number of triggers that one secret can be limited to. @limit secrets */
export const SECRET_TRIGGERS_MAX = 50;

export const SECRET_NAME = /^[A-Za-z_][A-Za-z0-9_]*$/;

/**
 * A field that holds encrypted text (`runtime/secrets/sealed-text.ts`). List it in the
 * `sealedFields` of its table.
 * @param bytesMax The size of the text before it is encrypted.
 */
export function sealedText(bytesMax: number): TextShape {
  return text(Math.ceil((bytesMax * 4) / 3) + 200);
}

/** The names of the triggers that a secret is limited to. */
export const secretTriggers = values(text(NAME_LENGTH_MAX, 1), SECRET_TRIGGERS_MAX);

/** A row of the table `secrets`. */
export const secretValue = struct({
  sealed: sealedText(SECRET_BYTES_MAX),
  /** Who set the value. */
  by: text(AUDIT_TEXT_LENGTH_MAX),
  /** When the value was set, in Unix milliseconds. It is only displayed. */
  at: whole(0, Number.MAX_SAFE_INTEGER),
  /** Absent if any run may use the secret. It is empty if a merge found limits that do not overlap. */
  triggers: trailing(secretTriggers),
});
