/**
 * Declares the command of `skein exec` as data. Nodes run it instead of the module's `run` command,
 * which only identifies it.
 */
import { COMMAND_LENGTH_MAX, NAME_LENGTH_MAX, SHARE_RESULTS_MAX } from './limits.ts';
import { flag, list, struct, text, values, whole, type Infer, trailing } from './shape.ts';
import { added, drop } from './spec-field.ts';

const anyText = text(COMMAND_LENGTH_MAX);
const texts = values(anyText, COMMAND_LENGTH_MAX);

/** Paths are relative to the working directory, with `/` as the separator. */
export const invocation = struct({
  /**
   * The program and its arguments. The pieces of a word alternate between text and the name of one
   * of the item's variables (`core/lib/paths/exec-item.ts`).
   */
  words: list(struct({ pieces: texts }), COMMAND_LENGTH_MAX),
  /** Whether the only word is a script for bash, or for `sh` without it. */
  isShell: flag,
  /** Environment variables as `NAME=VALUE`. They contain no expressions, and override all others. */
  env: texts,
  /** The directory in which the program starts, and to which the item's path is relative. */
  directory: anyText,
  /** Further directories to create before the program starts. */
  directories: texts,
  /** The file for standard input, or '' for none. */
  stdin: anyText,
  /** The file that receives standard output, or '' for the log. */
  stdout: anyText,
  /** Whether the program gets its item's number. An item that is a value then begins with it. */
  isNumbered: flag,
  /** Whether files that the program has not changed may be left out of the outputs. */
  omitsUnchanged: flag,
  /**
   * The umask of the program.
   * @default the node's
   */
  umask: trailing(whole(0, 0o777)),
  /** The files on shares that an item may leave half written (`runtime/worker/unfinished-results.ts`). */
  shareResults: trailing(
    struct({
      /** It is the same for all runs of a batch. */
      batch: text(NAME_LENGTH_MAX, 1),
      /** Paths with placeholders, such as `{.}.mp4`. */
      paths: values(anyText, SHARE_RESULTS_MAX),
      /** The files that the command tests before a step, and touches once that step is done. */
      markers: trailing(
        list(
          struct({
            path: anyText,
            /** Whether the user has named it, so that it stays even if it has content. */
            isKept: flag,
            /** The paths that the step writes. They are finished if the marker has appeared. */
            results: values(anyText, SHARE_RESULTS_MAX),
          }),
          SHARE_RESULTS_MAX,
        ),
      ),
      /** Further results, which stay if their program has written a checkpoint to continue from. */
      continued: added(
        11,
        list(
          struct({
            path: anyText,
            /** The values of the program's options such as `--checkpoint`, which may be only inputs. */
            checkpoints: values(anyText, SHARE_RESULTS_MAX),
            /** The paths of the `markers` whose steps write it. */
            markers: values(anyText, SHARE_RESULTS_MAX),
          }),
          SHARE_RESULTS_MAX,
        ),
        drop('nodes leave these results in place, as those of the previous release do'),
      ),
    }),
  ),
});

export type InvocationSpec = Infer<typeof invocation>;
