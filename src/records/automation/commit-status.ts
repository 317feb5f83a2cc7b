/** Declares the statuses that runs give to commits. See docs/guides/ci.md. */
import { NAME_LENGTH_MAX, NOTIFICATION_TEXT_LENGTH_MAX } from '../limits.ts';
import { choice, flag, list, struct, text, values, whole, type Infer } from '../shape.ts';
import {
  buildEvent,
  buildRole,
  forge,
  revision,
  URL_LENGTH_MAX,
  type Revision,
} from './repository.ts';

/** Commit statuses that a cluster remembers. Delivered ones are forgotten first. */
export const COMMIT_STATUSES_MAX = 4000;
export const EARLIER_REQUESTS_MAX = 8;
/** Further branches or tags whose results a commit's status keeps after their runs are deleted. */
export const OTHER_REFS_MAX = 16;

/** The delays after which a delivered status is checked, in case a late request has replaced it. */
export const STATUS_CHECKS_MS: readonly number[] = [30_000, 600_000];

const pendingStates = ['waiting', 'approved', 'running'] as const;
/** If two cells disagree about one run, the later state in this list wins. */
export const statusStates = [
  ...pendingStates,
  'replaced',
  'cancelled',
  'failed',
  // The commit was approved, but its pipeline will not run.
  'skipped',
  'succeeded',
] as const;
export type StatusState = (typeof statusStates)[number];

const name = text(NAME_LENGTH_MAX);
const time = whole(0, Number.MAX_SAFE_INTEGER);

const runStatus = {
  revision,
  /** A digest of the run's request key, which its duplicates share. */
  request: name,
  role: buildRole,
  /** It is '' for a pull request that has a status without a run. */
  runId: name,
  shortId: name,
  state: choice(...statusStates),
  /** Why the run waits or has failed, or why the commit did not run, or ''. */
  reason: text(NOTIFICATION_TEXT_LENGTH_MAX),
  submittedAt: time,
  /** The `request` of the ref's earlier runs of this commit. */
  earlier: values(name, EARLIER_REQUESTS_MAX),
} as const;

/** A row of the table `commitStatuses`: what the forge should show for a commit and a context. */
export const commitStatus = struct({
  /** The name of the trigger. */
  trigger: name,
  event: buildEvent,
  ...runStatus,
  /** The latest runs of the other refs with this commit, which the shown run outranks. */
  others: list(struct(runStatus), OTHER_REFS_MAX),
  /** The trigger's last settings, with which its runs still report after its removal. */
  target: struct({ forge, tokenSecret: name, webUrl: text(URL_LENGTH_MAX), isTrusted: flag }),
  /** The number of deliveries and checks that are done. The status is owed while it is 0. */
  rounds: whole(0, 255),
  /** When the row last changed, in log time. */
  at: time,
});
export type CommitStatus = Infer<typeof commitStatus>;

export function isPending(state: StatusState): boolean {
  return (pendingStates as readonly string[]).includes(state);
}

/** Returns the ref under which GitLab files a status. A fork's branch must not pass for ours. */
export function gitLabRefOf({ ref, pullRequest }: Revision): string {
  return pullRequest?.isFork === false
    ? pullRequest.head
    : ref.replace(/^refs\/(?:heads|tags)\//, '');
}
