/** Implements the port `Repositories` with the node's git. */
import { mkdir, mkdtemp, realpath, rm } from 'node:fs/promises';
import path from 'node:path';
import { errorMessage, SkeinError } from '../../../../errors.ts';
import { LoginFailure } from '../../../../pipeline/git/run-git.ts';
import type {
  BuildRequest,
  FollowedRepository,
  PreparedBuild,
  Repositories,
  RepositoryListing,
} from '../../../../ports/repositories.ts';
import type { Revision } from '../../../../records/automation/repository.ts';
import type { SecretReader } from '../../../../runtime/secrets/trigger-secrets.ts';
import { queuedPullRequests } from '../forges/merge-queue.ts';
import { PollBudget } from '../forges/poll-budget.ts';
import { listPullRequests } from '../forges/pull-requests.ts';
import { Mirrors } from './mirrors.ts';
import { prepareBuild, type Preparation } from './prepare.ts';
import { gitFor, listRefs } from './remote.ts';

const SWEEP_EVERY_MS = 3_600_000;

export interface GitRepositoriesInit {
  /** Where mirrors and checkouts are kept. No other process may use it. */
  readonly directory: string;
  readonly compile: Preparation['compile'];
  readonly secretOf: SecretReader;
}

/** Its methods throw SkeinError SOURCE_FETCH_FAILED, and the errors of reading the token. */
export class GitRepositories {
  readonly port: Repositories = {
    list: (repository, done) => abandonable((signal) => this.list(repository, signal), done),
    prepare: (request, done) => abandonable((signal) => this.prepare(request, signal), done),
  };
  readonly #secretOf: SecretReader;
  readonly #checkouts: string;
  readonly #mirrors: Mirrors;
  readonly #compile: Preparation['compile'];
  readonly #closed = new AbortController();
  readonly #budget = new PollBudget();
  #cleaned: Promise<unknown> | undefined;
  #sweeper: NodeJS.Timeout | undefined;

  constructor({ directory, compile, secretOf }: GitRepositoriesInit) {
    this.#secretOf = secretOf;
    this.#checkouts = path.resolve(directory, 'checkouts');
    this.#mirrors = new Mirrors(path.resolve(directory, 'mirrors'));
    this.#compile = compile;
  }

  /** Removes the checkouts that a crash has left, and from now on the unused mirrors. */
  start(): void {
    const sweep = (): Promise<void> => this.#mirrors.removeUnused().catch(() => undefined);
    this.#cleaned = remove(this.#checkouts).then(sweep);
    this.#sweeper = setInterval(() => void sweep(), SWEEP_EVERY_MS).unref();
  }

  close(): void {
    clearInterval(this.#sweeper);
    this.#closed.abort();
  }

  list(repository: FollowedRepository, abandoned?: AbortSignal): Promise<RepositoryListing> {
    const { url } = repository.settings;
    return this.#with(repository, abandoned, async ({ remote, scratch, signal }) => {
      const { defaultBranch, commits } = await listRefs(await gitFor(remote, scratch, signal), url);
      const refs = Array.from(commits, ([ref, commit]) => ({ ref, commit }));
      const token = remote.login?.token ?? '';
      return {
        defaultBranch,
        refs,
        ...(await this.#pullRequests(repository, refs, token, signal)),
      };
    });
  }

  async #pullRequests(
    { trigger, settings: { forge }, isPoll = false }: FollowedRepository,
    refs: readonly Revision[],
    token: string,
    signal: AbortSignal,
  ): Promise<Pick<RepositoryListing, 'pullRequests' | 'isDeferred'>> {
    if (forge === undefined) return { pullRequests: [] };
    const isBudgeted = isPoll && forge.kind === 'github' && token === '';
    try {
      const open = isBudgeted
        ? await this.#budget.list(trigger, forge, signal, performance.now())
        : await listPullRequests(forge, token, signal);
      if (open === undefined)
        return { pullRequests: new Error('they are left to a later poll'), isDeferred: true };
      return { pullRequests: [...open, ...queuedPullRequests(forge.kind, refs)] };
    } catch (error) {
      return { pullRequests: asError(error) };
    }
  }

  prepare(request: BuildRequest, abandoned?: AbortSignal): Promise<PreparedBuild> {
    return this.#with(request, abandoned, (preparation) => prepareBuild(request, preparation));
  }

  async #with<T>(
    { trigger, settings: { url, tokenSecret: secret } }: FollowedRepository,
    abandoned: AbortSignal | undefined,
    use: (preparation: Preparation) => Promise<T>,
  ): Promise<T> {
    const token = secret === '' ? undefined : await this.#secretOf(secret, trigger);
    await this.#cleaned;
    await mkdir(this.#checkouts, { recursive: true, mode: 0o700 });
    const scratch = await realpath(await mkdtemp(this.#checkouts + path.sep));
    try {
      return await use({
        remote: { url, login: { secret, token } },
        mirrors: this.#mirrors,
        scratch,
        signal: AbortSignal.any([this.#closed.signal, ...(abandoned ? [abandoned] : [])]),
        compile: this.#compile,
      });
    } catch (error) {
      const why = errorMessage(error).replaceAll(/git failed in .*?: /g, '');
      const isTokenRefused = error instanceof LoginFailure && secret !== '';
      const advice = isTokenRefused
        ? `; to replace the token, run \`skein secret set ${secret}\``
        : '';
      throw new SkeinError(
        'SOURCE_FETCH_FAILED',
        `cannot read ${url}: ${why}${advice}`,
        {},
        { cause: error },
      );
    } finally {
      await remove(scratch);
    }
  }
}

/** What cannot be removed now is tried again when the node next starts. */
function remove(directory: string): Promise<void> {
  return rm(directory, { recursive: true, force: true, maxRetries: 3 }).catch(() => undefined);
}

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(errorMessage(error));
}

function abandonable<T>(
  work: (signal: AbortSignal) => Promise<T>,
  done: (result: T | Error) => void,
): () => void {
  const abandoned = new AbortController();
  const end = (result: T | Error): void => {
    if (!abandoned.signal.aborted) done(result);
  };
  void work(abandoned.signal).catch(asError).then(end);
  return () => abandoned.abort();
}
