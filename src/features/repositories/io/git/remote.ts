/** Talks to git servers, and decides which of them get credentials. */
import { devNull } from 'node:os';
import path from 'node:path';
import { remoteGit, type Git } from '../../../../pipeline/git/remote-checkout.ts';
import { recordsOf, runGit } from '../../../../pipeline/git/run-git.ts';
import { isObjectId, isRefName } from '../../../../pipeline/text/ref-names.ts';
import { isMergeQueueRef } from '../../../../records/automation/repository.ts';

export interface Remote {
  readonly url: string;
  /**
   * The token and the name of its secret, or '' for the keys and settings of the node's user.
   * Without a login, the server gets neither.
   */
  readonly login?: { readonly secret: string; readonly token: string | undefined } | undefined;
}

export interface RemoteRefs {
  readonly defaultBranch: string;
  /** The commit of each ref, by its full name. Tags are peeled. */
  readonly commits: ReadonlyMap<string, string>;
}

/** Hides this host's git settings and `.netrc`, which may have filters, hooks and credentials. */
const WITHOUT_SETTINGS = {
  HOME: devNull,
  XDG_CONFIG_HOME: undefined,
  NETRC: undefined,
  GIT_ASKPASS: undefined,
  SSH_ASKPASS: undefined,
  GIT_SSL_CERT: undefined,
  GIT_ALLOW_PROTOCOL: undefined,
  GIT_CONFIG_GLOBAL: devNull,
  GIT_CONFIG_NOSYSTEM: '1',
  GIT_ATTR_NOSYSTEM: '1',
  GIT_CONFIG_PARAMETERS: undefined,
  GIT_CONFIG_COUNT: '0',
};

/** Returns a git that behaves alike on every node, and runs no program that a commit selects. */
export function localGit(
  directory: string,
  signal?: AbortSignal,
  variables: Readonly<Record<string, string>> = {},
): Git {
  const env = {
    ...WITHOUT_SETTINGS,
    ...variables,
    GIT_CEILING_DIRECTORIES: path.dirname(directory),
  };
  return (...args) => runGit(directory, args, { env, signal });
}

export function gitFor(
  { url, login }: Remote,
  directory: string,
  signal: AbortSignal,
): Promise<Git> {
  return remoteGit(
    { url, credentials: login?.token, signal },
    directory,
    login ? {} : WITHOUT_SETTINGS,
  );
}

/** Lists the branches, the tags and the `extra` refs. */
export async function listRefs(git: Git, url: string, ...extra: string[]): Promise<RemoteRefs> {
  const patterns = ['HEAD', 'refs/heads/*', 'refs/tags/*', ...extra];
  const listed = await git('ls-remote', '--symref', '--', url, ...patterns);
  const commits = new Map<string, string>();
  for (const line of recordsOf(listed, '\n')) {
    // The peeled form of a tag follows the tag, and replaces it.
    const [object = '', ref = ''] = line.replace(/\^\{\}$/, '').split('\t');
    const isWanted = /^refs\/(?:heads|tags)\//.test(ref) || extra.includes(ref);
    if (isWanted && isObjectId(object) && isRefName(ref)) commits.set(ref, object);
  }
  // The server has only the branch that such a ref stands for.
  for (const ref of extra.filter(isMergeQueueRef)) {
    const commit = commits.get(ref.replace('refs/', 'refs/heads/'));
    if (commit !== undefined) commits.set(ref, commit);
  }
  return { defaultBranch: /^ref: refs\/heads\/(.+)\tHEAD$/m.exec(listed)?.[1] ?? '', commits };
}

/**
 * Returns where to fetch a submodule, or why it is refused. Only the server of `parent` gets its
 * login, and without a login there is no SSH and no local path.
 */
export function submoduleRemote(written: string, parent: Remote): Remote | string {
  const own = splitUrl(parent.url) ?? { server: `${parent.url}/`, host: '', path: '' };
  const wanted = /^\.\.?\//.test(written)
    ? { ...own, path: path.posix.join(own.path, written) }
    : splitUrl(written);
  if (wanted === undefined || /\p{Cc}/u.test(written)) return 'has an invalid URL';
  const isOwn = wanted.server === own.server;
  if (isOwn && parent.login) return { ...parent, url: wanted.server + wanted.path };
  if (/^(?:https?|git):\/\//.test(wanted.server)) return { url: wanted.server + wanted.path };
  if (wanted.server === '') return 'is a path on the node';
  // A forge serves the same repositories over SSH and HTTP.
  if (wanted.host === own.host && /^https?:\/\//.test(own.server))
    return { ...parent, url: own.server + path.posix.join('/', wanted.path) };
  return "would need the node's SSH keys; use an HTTPS URL";
}

/** `server` is everything before the path, and '' for a local repository. */
function splitUrl(url: string): { server: string; host: string; path: string } | undefined {
  const match =
    /^((?:https?|ssh|git):\/\/(?:\w[\w.%+-]*@)?(\w[\w.-]*|\[[\da-fA-F:.]+\])(?::\d+)?)(\/.*)$/.exec(
      url,
    ) ??
    /^(\w[\w.-]*@(\w[\w.-]*):)([^:-].*)$/.exec(url) ??
    /^(?:file:\/\/)?()()(\/.*)$/.exec(url);
  return match === null ? undefined : { server: match[1]!, host: match[2]!, path: match[3]! };
}
