/** The limits of `wait` modules and of their answers. */

/** Modules with `wait` in one run. @limit pipeline */
export const WAITS_PER_RUN_MAX = 256;
/** The `message` of a `wait`. @limit pipeline */
export const WAIT_MESSAGE_LENGTH_MAX = 1000;
/** The `approvers` of a `wait`. @limit pipeline */
export const APPROVERS_MAX = 32;
/** The comment of an approval, or one value of an event. @limit results */
export const ANSWER_VALUE_LENGTH_MAX = 1000;
/** Values of one event. @limit results */
export const ANSWER_VALUES_MAX = 16;
