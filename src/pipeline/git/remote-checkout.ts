/** Fetches one commit of a remote repository into a temporary checkout. */
import { mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { GitFacts } from '../../records/run.ts';
import { isObjectId, isRefName, splitRef } from '../text/ref-names.ts';
import type { BaseBranches } from './base-branches.ts';
import { messageOf, repositoryOf, type ReadDetail } from './details.ts';
import { fetchObjects } from './fetch-objects.ts';
import {
  GitFailure,
  LoginFailure,
  recordsOf,
  RedirectFailure,
  runGit,
  UnadvertisedFailure,
} from './run-git.ts';
import { allowsLocalRepositories } from './local-repositories.ts';
import { gitRouteTo } from './proxy-route.ts';

export interface CheckoutRequest {
  readonly url: string;
  /** A branch, a tag, a full ref, a commit ID, or `HEAD` for the default branch. */
  readonly ref: string;
  /** The object that was pushed to `ref`, which must then be a full ref. It may have moved since. */
  readonly commit?: string | undefined;
  /** The number of generations of history, or 0 for all. */
  readonly depth: number;
  /** Whether to fetch the default branch too. All history is then fetched, to find the merge base. */
  readonly hasBase?: boolean | undefined;
  /** `USER:PASSWORD` or an access token, for an HTTP URL. */
  readonly credentials?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface Checkout {
  readonly directory: string;
  readonly git: GitFacts;
  readonly readDetail: ReadDetail;
  readonly bases?: BaseBranches | undefined;
}

type Server = Pick<CheckoutRequest, 'url' | 'credentials' | 'signal'>;
type Environment = Readonly<Record<string, string | undefined>>;

export type Git = (...args: string[]) => Promise<string>;

/** An HTTP transfer that makes no progress for this long is aborted. */
const STALL_SECONDS_MAX = 60;
/** What git appends to the URL of a repository for its first request. */
const DISCOVERY_PATH = '/info/refs';

/**
 * Calls `use` with a checkout that exists on disk until `use` has finished.
 * @throws GitFailure
 */
export async function withCheckout<T>(
  request: CheckoutRequest,
  use: (checkout: Checkout) => Promise<T>,
): Promise<T> {
  const { ref, commit } = request;
  if (!isRefName(ref) || (commit !== undefined && !isObjectId(commit)))
    throw new GitFailure('the ref or the commit is not valid');
  const directory = await realpath(await mkdtemp(path.join(tmpdir(), 'skein-fetch-')));
  try {
    const git = await remoteGit(request, directory);
    const facts = await checkOut(git, request);
    const readDetail: ReadDetail = async (detail) => {
      if (detail === 'message') return messageOf(directory);
      if (detail === 'repository') return repositoryOf(request.url);
      const head = await git('ls-remote', '--symref', '--', request.url, 'HEAD');
      return /^ref: refs\/heads\/(.+)\tHEAD$/m.exec(head)?.[1] ?? '';
    };
    const bases = request.hasBase ? await fetchDefaultBranch(git, request, facts) : undefined;
    return await use({ directory, git: facts, readDetail, bases });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/**
 * Returns a git that runs in `directory` and can reach a server.
 * @param changes Applied to this process's environment first.
 * @throws GitFailure
 */
export async function remoteGit(
  request: Server,
  directory: string,
  changes: Environment = {},
): Promise<Git> {
  const { signal } = request;
  if (!allowsLocalRepositories() && /^(?:\/|file:)/.test(request.url))
    throw new GitFailure(
      'a node with --module-user does not read repositories on its own host; use an HTTP or SSH URL',
    );
  const route = await gitRouteTo(request.url);
  const env = { ...environmentOf(request, directory, changes), ...route.env };
  return async (...args) => {
    let stderr = '';
    try {
      return await runGit(directory, args, { env, signal, onStderr: (text) => (stderr = text) });
    } catch (error) {
      if (!(error instanceof GitFailure) || error.isMissing) throw error;
      const message = error.message.replace(`git failed in ${directory}: `, '') + route.via;
      throw classifyFailure(message, stderr, request);
    }
  };
}

/**
 * Returns the URL of the repository that an HTTP server redirects to, without contacting it. The
 * request is git's, so that its certificates and proxies apply. Only its trace has the answer.
 */
export async function redirectOf(server: Server, directory: string): Promise<string | undefined> {
  const { url, signal } = server;
  const route = await gitRouteTo(url);
  const tracing = { GIT_TRACE_CURL: '1', GIT_TRACE_CURL_NO_DATA: '1' };
  const env = { ...environmentOf(server, directory, {}), ...route.env, ...tracing };
  let trace = '';
  const onStderr = (text: string): void => void (trace = text);
  // The failure is expected, and its message must not be shown, because it quotes the trace.
  await runGit(directory, ['ls-remote', '--', url, 'HEAD'], { env, signal, onStderr }).catch(
    () => undefined,
  );
  const location = /<= Recv header: location: *(\S+)/i.exec(trace)?.[1];
  const requested = url.replace(/\/$/, '') + DISCOVERY_PATH;
  if (location === undefined || !URL.canParse(location, requested)) return undefined;
  const { protocol, origin, pathname } = new URL(location, requested);
  const isRepository = /^https?:$/.test(protocol) && pathname.endsWith(DISCOVERY_PATH);
  return isRepository ? origin + pathname.slice(0, -DISCOVERY_PATH.length) : undefined;
}

async function checkOut(git: Git, request: CheckoutRequest): Promise<GitFacts> {
  const { url, depth, hasBase } = request;
  const { ref, object } =
    request.commit === undefined
      ? await lookUp(git, request)
      : { ref: request.ref, object: request.commit };
  const format = object.length === 64 ? 'sha256' : 'sha1';
  await git('init', '--quiet', '--template=', `--object-format=${format}`);
  const tags = depth === 0 ? ['+refs/tags/*:refs/tags/*'] : [];
  await fetchObjects(git, { url, refspecs: [object, ...tags], depth: hasBase ? 0 : depth });
  const commit = (await git('rev-parse', '--verify', `${object}^{commit}`)).trim();
  const { branch, tag } = splitRef(ref);
  if (tag !== '') await git('update-ref', ref, object);
  await git('checkout', '--quiet', '--detach', commit);
  if (branch !== '') {
    await git('update-ref', ref, commit);
    await git('symbolic-ref', 'HEAD', ref);
  }
  return { branch, tag, commit, dirty: false };
}

async function fetchDefaultBranch(
  git: Git,
  { url }: CheckoutRequest,
  { branch, commit }: GitFacts,
): Promise<BaseBranches> {
  const listed = await git('ls-remote', '--symref', '--', url, 'HEAD');
  const name = /^ref: refs\/heads\/(.+)\tHEAD$/m.exec(listed)?.[1];
  const tip = /^([\da-f]+)\tHEAD$/m.exec(listed)?.[1];
  if (name === undefined || tip === undefined) return { defaultBranch: '', commits: [] };
  // A later push to the fetched branch must not change the result.
  if (name === branch) return { defaultBranch: name, commits: [[name, commit]] };
  await fetchObjects(git, { url, refspecs: [tip], depth: 0 });
  return { defaultBranch: name, commits: [[name, tip]] };
}

/** Asks the remote for the full name of a ref and for the object that it points to. */
async function lookUp(
  git: Git,
  { url, ref }: CheckoutRequest,
): Promise<{ readonly ref: string; readonly object: string }> {
  if (isObjectId(ref)) return { ref: '', object: ref };
  const names =
    ref === 'HEAD' || ref.startsWith('refs/') ? [ref] : [`refs/heads/${ref}`, `refs/tags/${ref}`];
  const rows = recordsOf(await git('ls-remote', '--symref', '--', url, ...names), '\n')
    .map((line) => line.split('\t') as [string, string])
    .filter(([, name]) => names.includes(name));
  const [found, other] = rows.filter(([value]) => isObjectId(value));
  if (found === undefined)
    throw new GitFailure(
      ref === 'HEAD' ? 'it has no default branch' : `it has no branch or tag named ${ref}`,
    );
  if (other !== undefined)
    throw new GitFailure(`${ref} is both a branch and a tag; write ${names.join(' or ')}`);
  const target = rows.find(([value]) => value.startsWith('ref: '))?.[0].slice('ref: '.length);
  return { ref: target ?? found[1], object: found[0] };
}

/** Settings are passed in the environment, so that they reach neither argv nor any file. */
function environmentOf(
  { url, credentials }: Server,
  directory: string,
  changes: Environment,
): Environment {
  const settings: (readonly [string, string])[] = [
    ['core.hooksPath', path.join(directory, '.git', 'hooks')],
    // The files must not depend on which machine fetched them.
    ['core.autocrlf', 'false'],
    ['gc.auto', '0'],
    ['maintenance.auto', 'false'],
    // Earlier protocols serve only the current commit of each ref.
    ['protocol.version', '2'],
    ['http.lowSpeedLimit', '1'],
    ['http.lowSpeedTime', String(STALL_SECONDS_MAX)],
  ];
  if (credentials !== undefined && /^https?:/.test(url)) {
    const pair = credentials.includes(':') ? credentials : `x-access-token:${credentials}`;
    settings.push(
      [`http.${url}.extraHeader`, `Authorization: Basic ${Buffer.from(pair).toString('base64')}`],
      // git would send the header to the target of a redirect, too.
      [`http.${url}.followRedirects`, 'false'],
      ['credential.helper', ''],
    );
  }
  const first = Number(changes['GIT_CONFIG_COUNT'] ?? process.env['GIT_CONFIG_COUNT']) || 0;
  // Traces can contain the header, and would end up in error messages.
  const traces = Object.keys(process.env).filter((name) =>
    /^GIT_(?:TRACE|CURL_VERBOSE)/.test(name),
  );
  return {
    ...changes,
    ...Object.fromEntries(traces.map((name) => [name, undefined])),
    GIT_ALLOW_PROTOCOL: `https:http:ssh:git${allowsLocalRepositories() ? ':file' : ''}`,
    GIT_TERMINAL_PROMPT: '0',
    // git has no error codes, so its messages must not be translated.
    LANGUAGE: 'C',
    GIT_CEILING_DIRECTORIES: path.dirname(directory),
    GIT_CONFIG_COUNT: String(first + settings.length),
    ...Object.fromEntries(
      settings.flatMap(([key, value], at) => [
        [`GIT_CONFIG_KEY_${first + at}`, key],
        [`GIT_CONFIG_VALUE_${first + at}`, value],
      ]),
    ),
  };
}

function classifyFailure(message: string, stderr: string, server: Server): GitFailure {
  const login = credentialsHint(stderr, server);
  if (login !== '') return new LoginFailure(message + login);
  const redirect = redirectHint(stderr, server);
  if (redirect !== '') return new RedirectFailure(message + redirect);
  if (stderr.includes('request for unadvertised object')) return new UnadvertisedFailure(message);
  return new GitFailure(message);
}

/** git reports a rejected or missing login as a failure to prompt for one. */
function credentialsHint(message: string, { credentials }: Server): string {
  if (!message.includes('terminal prompts disabled')) return '';
  return credentials === undefined
    ? ' (the server requires credentials)'
    : ' (the server rejected the credentials)';
}

/** GitLab redirects a URL without `.git`. */
function redirectHint(message: string, { url, credentials }: Server): string {
  if (credentials === undefined || !/^https?:/.test(url) || !/error: 30[12378]\b/.test(message))
    return '';
  const suffix = /\.git\/?$/.test(url) ? '' : ', which on GitLab ends with .git';
  return ` (redirects are not followed with credentials, so use the final URL${suffix})`;
}
