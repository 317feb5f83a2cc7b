/** Registers a trigger that follows a repository, after trying its settings. */
import { once } from 'node:events';
import { errorMessage, SkeinError } from '../../../errors.ts';
import { checkTriggerName, nameOfRepository } from '../../../pipeline/compile/trigger-name.ts';
import { GitFailure } from '../../../pipeline/git/run-git.ts';
import type { BuildRequest, RepositoryListing } from '../../../ports/repositories.ts';
import type { TriggerApi, WriteOptions } from '../../../runtime/api.ts';
import { withTarget } from '../../../runtime/client/audited.ts';
import type { ClusterSecrets } from '../../../runtime/secrets/cluster-secrets.ts';
import type { SecretReader } from '../../../runtime/secrets/trigger-secrets.ts';
import type { GitRepositories } from './git/git-repositories.ts';
import { limitationsOf, secretsOfRepository, settingsOf } from './follow-settings.ts';
import type { Followed, FollowRequest } from './follow-types.ts';

/** The time for trying a repository. A slower first fetch is left to the first run. */
const TRIAL_MS_MAX = 180_000;

export interface FollowInit {
  readonly triggers: TriggerApi;
  readonly repositories: Pick<GitRepositories, 'list' | 'prepare'>;
  readonly secrets: Pick<ClusterSecrets, 'limitOf'>;
  readonly secretOf: SecretReader;
  /** Returns the addresses of this node's web UI and of its port for webhooks. */
  readonly urls: () => { readonly web?: string | undefined; readonly hooks?: string | undefined };
}

export type Follow = (
  request: FollowRequest,
  by: string,
  options?: WriteOptions,
) => Promise<Followed>;

interface Trial {
  readonly listing: RepositoryListing;
  /** Why the default branch is not known to run. */
  readonly problem?: string;
  readonly warnings?: readonly string[];
}

export function follower({ triggers, repositories, secrets, secretOf, urls }: FollowInit): Follow {
  return async (request, by, write = {}) => {
    const { web, hooks } = urls();
    const settings = settingsOf(request, web);
    const { name = nameOfRepository(settings.url), id, schedule = [], expectMs } = request;
    checkTriggerName(name);
    const limited = new Set<string>();
    for (const secret of secretsOfRepository(settings))
      if ((await secrets.limitOf(secret)) === undefined) await secretOf(secret);
      else limited.add(secret);
    const on = {
      schedule,
      overlap: 'default',
      catchUpMs: 0,
      repository: settings,
      ...(expectMs !== undefined && { expectMs }),
    } as const;
    const options = { ...withTarget(write, name), ...(id !== undefined && { id }) };
    const tryAs = (trigger: BuildRequest['trigger'], tried = settings): Promise<Trial> =>
      tryRepository(repositories, { trigger, settings: tried, schedules: schedule, expectMs });
    // A limited token must not be sent to a URL until the cluster has accepted that URL.
    const early = limited.has(settings.tokenSecret)
      ? undefined
      : await tryAs({ name, id: '', version: '' });
    const found = early && { listing: early.listing, warnings: early.warnings ?? [] };
    const trigger = await triggers.follow!(name, { on, by, ...found }, options);
    // Another write may have replaced these settings already, so only the stored ones are tried.
    const {
      listing,
      problem,
      warnings = [],
    } = early ?? (await tryAs(trigger, trigger.on.repository));
    const check = {
      branch: listing.defaultBranch,
      isValid: problem === undefined,
      warnings: [
        ...(problem === undefined ? [] : [problem]),
        ...warnings,
        ...limitationsOf(settings),
      ],
    };
    const root = settings.webhookSecret === '' ? undefined : (hooks ?? web ?? '');
    return { trigger, check, ...(root !== undefined && { hookUrl: `${root}/hooks/${name}` }) };
  };
}

/** @throws SkeinError SOURCE_FETCH_FAILED. A bad file is no error, because a push can repair it. */
async function tryRepository(
  repositories: FollowInit['repositories'],
  repository: Pick<BuildRequest, 'trigger' | 'settings' | 'schedules' | 'expectMs'>,
): Promise<Trial> {
  const { url, file } = repository.settings;
  const signal = AbortSignal.timeout(TRIAL_MS_MAX);
  const why = (error: unknown): string =>
    signal.aborted ? `it took more than ${TRIAL_MS_MAX / 1000} s` : errorMessage(error);
  const refuse = (what: string, error: unknown, hint: string): never => {
    const stored = repository.trigger.id === '' ? '' : 'the trigger is stored, but ';
    throw new SkeinError(
      'SOURCE_FETCH_FAILED',
      `${stored}${what}: ${why(error).replace(`${what}: `, '')}`,
      {
        hint,
      },
    );
  };
  const listing = await repositories
    .list(repository, signal)
    .catch((error: unknown) =>
      refuse(
        `cannot read ${url}`,
        error,
        lacksGit(error)
          ? 'Install git on the nodes.'
          : 'Check the URL. A private repository needs --token-secret.',
      ),
    );
  const { pullRequests, defaultBranch } = listing;
  if (pullRequests instanceof Error)
    refuse(
      'cannot list the pull requests',
      pullRequests,
      'Check --forge, --forge-api and --token-secret.',
    );
  if (defaultBranch === '') return { listing, problem: 'the repository has no default branch yet' };
  const revision = { ref: `refs/heads/${defaultBranch}`, commit: '' };
  try {
    // The signal stops a fetch, but not the compiler.
    const late = once(signal, 'abort').then(() => Promise.reject(signal.reason as Error));
    const build = { ...repository, event: 'manual', revision, previous: '' } as const;
    const { outcome, warnings } = await Promise.race([repositories.prepare(build, signal), late]);
    if (outcome.type !== 'invalid') return { listing, warnings };
    return { listing, warnings, problem: `${defaultBranch} cannot run: ${outcome.problem}` };
  } catch (error) {
    return { listing, problem: `${file} on ${defaultBranch} was not checked: ${why(error)}` };
  }
}

function lacksGit(error: unknown): boolean {
  if (error instanceof GitFailure) return error.isMissing;
  return error instanceof Error && lacksGit(error.cause);
}
