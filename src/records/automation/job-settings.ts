/** What one job adds to the run of its task. */
import { ENV_VALUE_LENGTH_MAX, LIMITS_PER_MODULE_MAX, NAME_LENGTH_MAX } from '../limits.ts';
import { limit } from '../module.ts';
import { added, list, struct, text, whole, type Infer, trailing } from '../shape.ts';

const digest = text(NAME_LENGTH_MAX, 1);

/** The blob with an input that is too large for a parameter. */
const inputFile = struct({ cid: digest, size: whole(1, Number.MAX_SAFE_INTEGER) });
export type InputFile = Infer<typeof inputFile>;

export const jobSettings = struct({
  /** The input as JSON. Without it, the job has the input that its trigger was added with. */
  input: trailing(text(ENV_VALUE_LENGTH_MAX)),
  delayMs: trailing(whole(0, Number.MAX_SAFE_INTEGER)),
  /** Set if the delay was given as a time, in ms since 1970. */
  dueAt: trailing(whole(1, Number.MAX_SAFE_INTEGER)),
  debounce: trailing(digest),
  unique: trailing(digest),
  /** The job's `mutex` and `limit`, in that order. */
  limits: trailing(list(limit, LIMITS_PER_MODULE_MAX)),
  /** Takes the place of `input`. */
  inputFile: added(11, inputFile),
});
export type JobSettings = Infer<typeof jobSettings>;
