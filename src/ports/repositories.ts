/** The port through which the leader reads the repositories that triggers follow. */
import type {
  BuildEvent,
  PushCoverage,
  RepositorySettings,
  Revision,
  RunSpec,
  TriggerSettings,
} from '../core/cell/spec/types.ts';

export interface FollowedRepository {
  /** The trigger in whose name the token is read. */
  readonly trigger: { readonly name: string; readonly id: string; readonly version: string };
  readonly settings: RepositorySettings;
  /** Whether nothing waits for the listing, so that its pull requests may be deferred. */
  readonly isPoll?: boolean;
}

export interface RepositoryListing {
  /** It is '' for an empty repository. */
  readonly defaultBranch: string;
  /** All branches and tags. */
  readonly refs: readonly Revision[];
  /** All open pull requests, or why the forge did not list them. */
  readonly pullRequests: readonly Revision[] | Error;
  /** Whether the pull requests are only left to a later poll, to stay within a rate limit. */
  readonly isDeferred?: boolean;
}

export interface BuildRequest extends FollowedRepository {
  readonly event: BuildEvent;
  /** Without a commit, the ref's current one is built. The ref `HEAD` is the default branch. */
  readonly revision: Revision;
  /** The commit that was last handled for this ref, or ''. */
  readonly previous: string;
  /** How far the ref has been tested. By default, only the changes since `previous` count. */
  readonly coverage?: PushCoverage;
  /** The last other commit of the ref that passed. It counts only for a push or a pull request. */
  readonly passed?: { readonly commit: string; readonly hadBase: boolean } | undefined;
  /** Parameters that replace the registered ones. */
  readonly params?: RepositorySettings['params'];
  /** The registered schedules. Any other in the file causes a warning. */
  readonly schedules?: TriggerSettings['schedule'];
  /** The registered `expect`. Any other in the file causes a warning. */
  readonly expectMs?: number | undefined;
}

export type BuildOutcome =
  | { readonly type: 'run'; readonly spec: RunSpec; readonly overlap: TriggerSettings['overlap'] }
  /** A filter or `[skip ci]` applies. With `isPassed`, the pull request is reported as passed. */
  | { readonly type: 'ignored'; readonly reason: string; readonly isPassed?: true }
  /** The commit is at fault, so another attempt would not help. The first line is a summary. */
  | { readonly type: 'invalid'; readonly problem: string; readonly isFileMissing?: true };

export interface PreparedBuild {
  /** The revision with its full ref and its commit. */
  readonly revision: Revision;
  /** The commit that the ref has on the server now, or '' if it is gone. */
  readonly head: string;
  /** Set if the commit is an ancestor of the request's `previous`, or if that is unknown. */
  readonly isRewind?: boolean;
  readonly outcome: BuildOutcome;
  /** What the user should know about the file, such as a schedule that is not registered. */
  readonly warnings: readonly string[];
}

/**
 * No method calls back synchronously, and each returns a function that abandons the work without
 * calling `done`. An Error may pass, as when the server is down.
 */
export interface Repositories {
  list(
    repository: FollowedRepository,
    done: (result: RepositoryListing | Error) => void,
  ): () => void;
  /** Fetches a commit, compiles its pipeline, and stores the run's files on this node. */
  prepare(request: BuildRequest, done: (result: PreparedBuild | Error) => void): () => void;
}
