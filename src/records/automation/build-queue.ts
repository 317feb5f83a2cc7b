/** Declares what a cell remembers of a followed repository. See src/features/repositories/DESIGN.md. */
import { GIT_NAME_LENGTH_MAX, NAME_LENGTH_MAX } from '../limits.ts';
import {
  choice,
  flag,
  list,
  optional,
  struct,
  text,
  values,
  whole,
  type Infer,
  trailing,
} from '../shape.ts';
import { BUILD_PROBLEM_LENGTH_MAX, buildEvent, pullRequest, revision } from './repository.ts';
import { OCCASION_LENGTH_MAX, TRIGGER_TIME_MAX } from './trigger-limits.ts';
import { fireFields, triggerSettings } from './trigger.ts';

/** Branches, tags and open pull requests of a repository that is polled. @limit repositories */
export const REPOSITORY_REFS_MAX = 50_000;
/** Commits of a repository that wait to be built. Those of forks count separately. @limit repositories */
export const QUEUED_BUILDS_MAX = 500;
/** Pull requests of a repository that ask for an approval at one time. @limit repositories */
export const OPEN_APPROVALS_MAX = 100;
/** Leaves space for the queues of other cells, and for approved commits. */
export const MERGED_QUEUE_MAX = 16 * QUEUED_BUILDS_MAX;
export const REF_ROWS = 128;
export const REFS_PER_ROW_MAX = 1024;
export const EARLIER_COMMITS_MAX = 8;
export const REVISIONS_PER_REPORT_MAX = 500;
export const WARNINGS_MAX = 10;
export const REMARK_LENGTH_MAX = 1000;

const time = whole(0, TRIGGER_TIME_MAX);
const name = text(NAME_LENGTH_MAX);
const commit = revision.fields.commit;
const commits = values(commit, EARLIER_COMMITS_MAX);
const remark = text(REMARK_LENGTH_MAX);
const warnings = values(remark, WARNINGS_MAX);
/** The commit that a ref had before, or '' if it is new. It is absent if that is unknown. */
const before = optional(struct({ commit }));
/** The parts of a listing. A forge may fail to list pull requests while git works. */
const parts = values(choice('refs', 'pull-requests'), 2);
/** An entry of the queue that is being retried, and why. */
const delayed = optional(struct({ id: name, problem: remark }));

/** How far a branch or a pull request has been tested. */
const coverage = struct({
  /** The last commit with a verdict, or that of the baseline. It is '' if there is neither. */
  verdict: commit,
  /** The later commits that were to be built and have no verdict, newest first. */
  pending: commits,
});
export type Coverage = Infer<typeof coverage>;

/** What a ref's coverage means for one push. */
export interface PushCoverage {
  /** The last commit that has a verdict or a run in progress, or ''. */
  readonly tested: string;
  /** Whether an earlier commit was to be built and has no verdict. */
  readonly hasUntestedBuild: boolean;
  /** Whether a delivery has shown that one push led here from the last handled commit. */
  readonly isOnePush: boolean;
}

const knownRef = struct({
  ref: text(GIT_NAME_LENGTH_MAX),
  /** The commit that was handled last, or '' if the ref is gone. */
  commit,
  /** Grows with every change. It is 0 for a commit of the baseline, which was never built. */
  at: time,
  /** The commits that it had before, newest first. */
  earlier: commits,
  /** Other handled commits that may be newer than `commit`, such as that of another cell. */
  unordered: commits,
  /** It is absent for a tag, and until a commit of the ref is handled. */
  coverage: trailing(coverage),
  /** The pull request as it was last handled. */
  pullRequest: trailing(pullRequest),
  /** Set if merged cells have handled the pull request for different bases. */
  isBaseInDoubt: trailing(flag),
  /** Those of `commit` and `unordered` whose fetch has given up. It is never empty. */
  unfetched: trailing(values(commit, 1 + EARLIER_COMMITS_MAX)),
});
export type KnownRef = Infer<typeof knownRef>;

/** A row of the table `repositoryRefs`. */
export const knownRefs = struct({ refs: list(knownRef, REFS_PER_ROW_MAX) });

const queuedBuild = struct({
  id: name,
  event: buildEvent,
  revision,
  before,
  /** The ID of the occasion for a scheduled time or an approved commit, and otherwise ''. */
  occasion: text(OCCASION_LENGTH_MAX),
  /** The earliest time at which a cluster could have built it, which matters after a restore. */
  since: time,
  /** How often it was reported again or merged. What the leader found out before that is outdated. */
  repeats: whole(0, Number.MAX_SAFE_INTEGER),
  /** The `before` of a delivery. Unlike that of a poll, it is exactly one push away. */
  pushedFrom: trailing(struct({ commit })),
});
export type QueuedBuild = Infer<typeof queuedBuild>;

/** A row of the table `repositories`. */
export const repositoryState = struct({
  /** A digest of the URL that all fields but `queue` describe. */
  source: name,
  queue: list(queuedBuild, MERGED_QUEUE_MAX),
  baselines: parts,
  /** The time of the last restore whose missed commits a poll has found, or 0. */
  caughtUpTo: time,
  pollProblem: remark,
  warnings,
  delayed,
});
export type RepositoryState = Infer<typeof repositoryState>;

const trigger = { name, row: name, version: name };

/** The fields of the request and the log command `revisions`. */
export const revisionsFields = {
  ...trigger,
  from: choice('delivery', 'poll', 'baseline'),
  changes: list(struct({ revision, before }), REVISIONS_PER_REPORT_MAX),
  /** Present in the last command of a listing, with the parts that are now reported in full. */
  listed: optional(struct({ parts, problem: remark })),
  file: optional(struct({ warnings })),
  delayed,
} as const;

/** The fields of the request and the log command `build`. */
export const buildFields = {
  ...trigger,
  /** The entry of the queue, as it was when the work began. It is absent for a manual build. */
  entry: optional(struct({ id: name, repeats: queuedBuild.fields.repeats })),
  /** Present for a manual build. `id` is that of its occasion. */
  manual: optional(struct({ id: fireFields.occasion, event: buildEvent, hasOwnParams: flag })),
  revision,
  /** The ref's last handled commit when the work began. */
  previous: commit,
  /** What the server had for the ref after that. It is absent if the server could not tell. */
  head: optional(revision),
  /** With `listed`, nothing was fetched. */
  outcome: choice('run', 'ignored', 'problem', 'listed'),
  spec: fireFields.spec,
  overlap: triggerSettings.fields.overlap,
  /** The reason or the problem. */
  detail: text(BUILD_PROBLEM_LENGTH_MAX),
  /** Present if the pipeline file of the default branch was read. */
  file: revisionsFields.file,
} as const;
