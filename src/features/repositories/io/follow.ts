/** Registers a trigger that follows a repository, after trying its settings. */
import { once } from 'node:events';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { errorMessage, SkeinError } from '../../../errors.ts';
import { checkTriggerName, nameOfRepository } from '../../../pipeline/compile/trigger-name.ts';
import { GitFailure } from '../../../pipeline/git/run-git.ts';
import type { NodeSource } from '../../../pipeline/placement/probe-nodes.ts';
import type { BuildRequest, RepositoryListing } from '../../../ports/repositories.ts';
import type { TriggerApi, TriggerView, WriteOptions } from '../../../runtime/api.ts';
import { withTarget } from '../../../runtime/client/audited.ts';
import type { ClusterSecrets } from '../../../runtime/secrets/cluster-secrets.ts';
import type { SecretReader } from '../../../runtime/secrets/trigger-secrets.ts';
import type { GitRepositories } from './git/git-repositories.ts';
import { limitationsOf, secretsOfRepository, settingsOf } from './follow-settings.ts';
import type { Followed, FollowRequest } from './follow-types.ts';
import { assertReplacesNoPipeline } from './setup/corrected-file.ts';
import { defaultBranchTrials } from './setup/default-branch.ts';
import {
  reviewPlacement,
  skippedBuildWarnings,
  type PlacementReview,
} from './setup/idle-modules.ts';
import { withAllModules } from './setup/placeable-builds.ts';
import { sharedGroupWarnings } from './setup/shared-groups.ts';

/** The time for trying a repository. A slower first fetch is left to the first run. */
const TRIAL_MS_MAX = 180_000;

export interface FollowInit {
  readonly triggers: TriggerApi;
  readonly repositories: Pick<GitRepositories, 'list' | 'prepare'>;
  readonly cluster: NodeSource;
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
  /** The run of the default branch. */
  readonly spec?: RunSpec;
}

export function follower(init: FollowInit): Follow {
  const { triggers, repositories, cluster, secrets, secretOf, urls } = init;
  return async (request, by, write = {}) => {
    const { web, hooks } = urls();
    const settings = settingsOf(request, web);
    const { name = nameOfRepository(settings.url), id, schedule = [], expectMs } = request;
    checkTriggerName(name);
    if (settings.trustsForks === true && write.isAdmin === false)
      throw new SkeinError('UNAUTHORISED', 'Only an admin may use --trust-forks', {
        hint: 'Isolate modules on a node instead, or use a token with the role admin.',
      });
    if (request.ifFileMissing === true) {
      const old = (await triggers.list()).find(
        (one) => one.name === name && one.id === (id ?? one.id),
      );
      if (old) await assertReplacesNoPipeline(old, settings, defaultBranchTrials(repositories));
    }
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
    const tryAs = async (
      trigger: BuildRequest['trigger'],
      tried = settings,
    ): Promise<Trial & { readonly placement: PlacementReview }> => {
      const repository = { trigger, settings: tried, schedules: schedule, expectMs };
      const trial = await tryRepository(repositories, repository);
      const placement = await reviewPlacement(trial.spec, cluster, tried.skipsUnplaceable === true);
      return { ...trial, placement };
    };
    // A limited token must not be sent to a URL until the cluster has accepted that URL.
    const early = limited.has(settings.tokenSecret)
      ? undefined
      : await tryAs({ name, id: '', version: '' });
    const found = early && { listing: early.listing, warnings: early.warnings ?? [] };
    const unplaceable = early?.placement.unplaceable;
    const definition = { on: { ...on, ...(unplaceable && { unplaceable }) }, by, ...found };
    const stored = await triggers.follow(name, definition, options);
    // Another write may have replaced these settings already, so only the stored ones are tried.
    const trial = early ?? (await tryAs(stored, stored.on.repository));
    const { listing, problem, warnings = [], spec, placement } = trial;
    const trigger = early ? stored : await storePlacement(triggers, stored, placement, write);
    const check = {
      branch: listing.defaultBranch,
      isValid: problem === undefined,
      warnings: [
        ...(problem === undefined ? [] : [problem]),
        ...warnings,
        ...placement.warnings,
        ...(spec === undefined ? [] : await buildWarnings(init, trigger, spec)),
        ...limitationsOf(settings),
      ],
    };
    const root = settings.webhookSecret === '' ? undefined : (hooks ?? web ?? '');
    return { trigger, check, ...(root !== undefined && { hookUrl: `${root}/hooks/${name}` }) };
  };
}

/** Completes a trigger that had to be stored before its repository could be read. */
async function storePlacement(
  triggers: TriggerApi,
  stored: TriggerView,
  { unplaceable }: PlacementReview,
  { isAdmin = true }: WriteOptions,
): Promise<TriggerView> {
  if (unplaceable === undefined) return stored;
  const { name, id, version, on, by, spec } = stored;
  const options = { id, expectedVersion: version, isAdmin };
  return triggers.put(name, { on: { ...on, unplaceable }, by, spec }, options);
}

/** Warns about builds that would do nothing, or cancel those of other triggers. */
async function buildWarnings(
  { triggers, repositories }: FollowInit,
  trigger: TriggerView,
  spec: RunSpec,
): Promise<string[]> {
  const tryBranch = defaultBranchTrials(repositories);
  const skipped = await skippedBuildWarnings(spec, trigger, tryBranch);
  if (spec.concurrency === undefined) return skipped;
  const others = (await triggers.list()).filter(({ name }) => name !== trigger.name);
  return [...skipped, ...(await sharedGroupWarnings(spec, others, tryBranch))];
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
    const build = withAllModules({ ...repository, event: 'manual', revision, previous: '' });
    const { outcome, warnings } = await Promise.race([repositories.prepare(build, signal), late]);
    if (outcome.type === 'run') return { listing, warnings, spec: outcome.spec };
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
