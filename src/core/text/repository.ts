/** Describes followed repositories, for the command line and the web UI. */
import type {
  PullRequest,
  RepositorySettings,
  Revision,
} from '../../records/automation/repository.ts';
import { formatDuration } from './duration.ts';

/** Returns a phrase such as `#7 (a fork's fix into main)`. */
export function pullRequestText({ number, head, base, isFork }: PullRequest): string {
  return `#${number} (${isFork ? "a fork's " : ''}${head} into ${base})`;
}

/** Lists the first commits that wait to be fetched, and counts the others. */
export function queueLines({
  queued,
  queue,
}: {
  readonly queued: number;
  readonly queue: readonly Revision[];
}): string[] {
  const lines = queue.map(({ ref, commit }) =>
    ref === 'HEAD'
      ? 'the default branch'
      : `${ref.replace(/^refs\/(?:heads\/)?/, '')} ${commit.slice(0, 12)}`.trim(),
  );
  return queued > queue.length ? [...lines, `and ${queued - queue.length} more`] : lines;
}

/** Returns a label and a text for each setting except the parameters. An unset one has ''. */
export function repositoryFacts(settings: RepositorySettings): (readonly [string, string])[] {
  const { url, file, forge, tokenSecret, webhookSecret, pollMs, grants, approvers } = settings;
  const allowed = grants.map(
    ({ secret, branches, tags }) =>
      `${secret} for ${[...branches, ...tags.map((tag) => `tag:${tag}`)].join(', ')}`,
  );
  return [
    ['Repository', url],
    ['File', file],
    ['Forge', forge === undefined ? '' : `${forge.kind} at ${forge.api}`],
    ['Web URL', settings.webUrl ?? ''],
    ['Filtered', settings.passFiltered === true ? 'reported as passed' : ''],
    ['Token', tokenSecret && `secret ${tokenSecret}`],
    ['Webhook', webhookSecret && `secret ${webhookSecret}`],
    ['Polling', pollMs === 0 ? 'off' : `every ${formatDuration(pollMs)}`],
    ['Secrets', allowed.join('; ')],
    ['Approvers', approvers.join(', ')],
    ['Forks', settings.trustsForks === true ? 'trusted without isolation' : ''],
  ];
}
