/** Declares the records of triggers that follow a repository. See src/features/repositories/DESIGN.md. */
import {
  ENTRIES_PER_RECORD_MAX,
  ENV_VALUE_LENGTH_MAX,
  GIT_NAME_LENGTH_MAX,
  NAME_LENGTH_MAX,
} from '../limits.ts';
import {
  added,
  choice,
  flag,
  list,
  optional,
  struct,
  text,
  textMap,
  values,
  whole,
  type Infer,
  trailing,
} from '../shape.ts';
import { APPROVERS_MAX } from './wait-limits.ts';

/** Secrets, and patterns per secret, of a followed repository. @limit repositories */
export const REPOSITORY_ENTRIES_MAX = 64;
/** Shortest interval at which a repository is polled. @limit repositories */
export const REPOSITORY_POLL_MS_MIN = 1000;
/** Longest interval at which a repository is polled. @limit repositories */
export const REPOSITORY_POLL_MS_MAX = 24 * 3_600_000;
export const BUILD_PROBLEM_LENGTH_MAX = 4096;
export const PRECEDING_BUILDS_MAX = 8;
export const URL_LENGTH_MAX = 1024;

const name = text(NAME_LENGTH_MAX, 1);
const names = values(name, REPOSITORY_ENTRIES_MAX);
const gitName = text(GIT_NAME_LENGTH_MAX);

export const forgeKinds = ['github', 'gitlab', 'gitea', 'forgejo'] as const;

/** The server that has the repository's pull requests and shows its commit statuses. */
export const forge = struct({
  kind: choice(...forgeKinds),
  /** The root of its API, such as `https://git.example.org/api/v1`. */
  api: text(URL_LENGTH_MAX, 1),
  /** The path of the repository, such as `team/app`. */
  project: gitName,
});
export type Forge = Infer<typeof forge>;

/** A secret, with the patterns of the branches and tags whose runs may use it. */
const secretGrant = struct({ secret: name, branches: names, tags: names });

export const repositorySettings = struct({
  url: text(URL_LENGTH_MAX, 1),
  /** The path of the pipeline file from the top of the repository. */
  file: text(URL_LENGTH_MAX, 1),
  /** Absent for a plain git server. */
  forge: optional(forge),
  /** The secret with the token for fetches and the forge's API, or ''. Statuses need one. */
  tokenSecret: text(NAME_LENGTH_MAX),
  /** The secret that deliveries are verified with, or '' if there is no webhook. */
  webhookSecret: text(NAME_LENGTH_MAX),
  /** The time between polls, or 0 for none. */
  pollMs: whole(REPOSITORY_POLL_MS_MIN, REPOSITORY_POLL_MS_MAX, 0),
  /** Runs get no secrets but these. */
  grants: list(secretGrant, REPOSITORY_ENTRIES_MAX),
  /** Who may approve a fork's commit. If it is empty, anyone who may answer approvals can. */
  approvers: values(name, APPROVERS_MAX),
  /** The parameters of every run, as they are written after `-p`. */
  params: textMap(text(ENV_VALUE_LENGTH_MAX), ENTRIES_PER_RECORD_MAX),
  /** The address of the web UI, to which commit statuses link. */
  webUrl: trailing(text(URL_LENGTH_MAX, 1)),
  /** Whether a pull request that the path filter excludes gets the status of a success. */
  passFiltered: trailing(flag),
  /** Set if builds skip the modules whose requirements are in the trigger's `unplaceable`. */
  skipsUnplaceable: trailing(flag),
  /** Whether a fork's code may run on nodes that do not isolate modules. Only an admin can set it. */
  trustsForks: added(11, flag),
});
export type RepositorySettings = Infer<typeof repositorySettings>;

export const pullRequest = struct({
  number: whole(1, Number.MAX_SAFE_INTEGER),
  /** The branch that it proposes. For a fork, a stranger has chosen this name. */
  head: gitName,
  /** The branch that it would be merged into. */
  base: gitName,
  /** Set unless the commit is known to come from a branch of the repository itself. */
  isFork: flag,
});
export type PullRequest = Infer<typeof pullRequest>;

/** A branch, a tag or a pull request at one commit. */
export const revision = struct({
  /** A full ref, such as `refs/heads/main`, `refs/tags/v1` or `refs/pull/7/head`. */
  ref: gitName,
  /** The ID of the commit, never that of a tag object. It is '' if it is unknown or the ref is gone. */
  commit: text(64),
  pullRequest: optional(pullRequest),
});
export type Revision = Infer<typeof revision>;

/** Whether a ref stands for a branch of GitHub's merge queue in its role as a pull request. */
export function isMergeQueueRef(ref: string): boolean {
  return ref.startsWith('refs/gh-readonly-queue/');
}

export const buildEvent = choice('push', 'tag', 'pull-request', 'schedule', 'manual');
export type BuildEvent = Infer<typeof buildEvent>;

export const buildRole = choice('pipeline', 'approval', 'problem');

/** What a run of a followed repository builds. Only the reducer sets it. */
export const build = struct({
  event: buildEvent,
  revision,
  /**
   * - `pipeline`: the run is the commit's pipeline.
   * - `approval`: it only asks whether a fork's commit may run.
   * - `problem`: it only reports why the pipeline could not start.
   */
  role: buildRole,
  /** With the role `problem`, the message. Its first line is a summary. */
  problem: text(BUILD_PROBLEM_LENGTH_MAX),
  /** The secrets that the registration allowed this revision when the run started. */
  secrets: names,
  /** Set if a user gave the run parameters. Its result then says nothing about the commit. */
  hasOwnParams: trailing(flag),
  /** Identifies earlier builds of the ref, which gives a merge their order. */
  after: trailing(values(name, PRECEDING_BUILDS_MAX)),
});
export type Build = Infer<typeof build>;
