/**
 * The messages of the function driver. The supervisor and a pooled process (host) exchange lines in
 * the format of ../../shared/lines.ts:
 *
 *     supervisor → host   call, abort
 *     host → supervisor   end, fatal, output, progress
 */
import type { JobHead } from '../../shared/messages.ts';

/** Head of the `start` and `call` messages. The body is the function's context. */
export interface CallHead extends JobHead {
  readonly bundle: string;
  readonly export: string;
  readonly sourceName: string;
  /** Whether a function that throws after the OOM killer hit one of its processes fails with MODULE_MEMORY. */
  readonly tellsMemory?: boolean;
  /** Set by the supervisor in `call`, instead of `inputs` and `outputs`, if the function has files. */
  readonly place?: CallPlace;
}

/** The paths at which a function reads its inputs and writes its outputs. */
export interface CallPlace {
  readonly workDir: string;
  /** The variables that the hooks returned, such as the path of each input. */
  readonly inputs: Readonly<Record<string, string>>;
  /** The checkpoint directory, or '' if the module has none. */
  readonly checkpointDir: string;
}

/** A message from the node that stores a bundle in the supervisor, or deletes it. */
export interface BundleHead {
  readonly hash: string;
  /** Absolute path of the file to copy. If it is absent, the body is the source as a JSON string. */
  readonly file?: string;
  /** Whether to delete the bundle. */
  readonly drop?: boolean;
}
