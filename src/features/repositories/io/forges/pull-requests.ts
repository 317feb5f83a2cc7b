/** Lists the open pull requests of a repository. */
import type { Forge, Revision } from '../../../../records/automation/repository.ts';
import type { Json } from '../../../../records/json.ts';
import { fieldOf } from '../../../triggers/io/webhooks/read-delivery.ts';
import { CACHED_PAGES_MAX, PULL_REQUESTS_MAX } from './limits.ts';
import { accountOf, request, type ForgeAccess } from './request.ts';
import { revisionOfPullRequest } from './revisions.ts';

const PAGE_SIZE = 100;
const PASSES_MAX = 4;

const giteaList = `pulls?state=open&sort=oldest&limit=${PAGE_SIZE}`;
const lists = {
  github: `pulls?state=open&sort=created&direction=asc&per_page=${PAGE_SIZE}`,
  gitlab: `merge_requests?state=opened&order_by=created_at&sort=asc&per_page=${PAGE_SIZE}`,
  gitea: giteaList,
  forgejo: giteaList,
};

interface Page {
  readonly etag: string | undefined;
  readonly entries: readonly (Revision | string)[];
  readonly hasNext: boolean;
}

/** The pages that were read last. GitHub does not count a request for an unchanged one. */
const cached = new Map<string, Page>();

/**
 * Returns the complete list, because a missing request counts as closed.
 * @param token It is '' for a public repository.
 * @throws Error with a message that is safe to show
 */
export async function listPullRequests(
  forge: Forge,
  token: string,
  signal: AbortSignal,
  onReply?: ForgeAccess['onReply'],
): Promise<Revision[]> {
  let before: string | undefined;
  for (let pass = 0; pass < PASSES_MAX; pass++) {
    const pages = await readPages({ forge, token, signal, onReply });
    const open = pages.flatMap(({ entries }) => entries).filter((one) => typeof one !== 'string');
    const refs = open.map(({ ref }) => ref).join();
    // A request that closes meanwhile moves another to a page that has been read.
    if (pages.length === 1 || refs === before) return open.filter(({ commit }) => commit !== '');
    before = refs;
  }
  throw new Error('the pull requests kept changing while they were listed');
}

async function readPages(access: ForgeAccess): Promise<Page[]> {
  const pages: Page[] = [];
  for (let count = 0; pages.at(-1)?.hasNext !== false;) {
    pages.push(await readPage(access, `${lists[access.forge.kind]}&page=${pages.length + 1}`));
    count += pages.at(-1)!.entries.length;
    if (count > PULL_REQUESTS_MAX)
      throw new Error(`more than ${PULL_REQUESTS_MAX} pull requests are open; use a webhook`);
  }
  return pages;
}

async function readPage(access: ForgeAccess, path: string): Promise<Page> {
  const { kind, project } = access.forge;
  const key = `${accountOf(access)} ${project} ${path}`;
  const known = cached.get(key);
  const { status, headers, json, failure } = await request(access, path, { etag: known?.etag });
  const isDenied = status === 403 || status === 404;
  if (isDenied && (await cannotHavePullRequests(access)))
    return { etag: undefined, entries: [], hasNext: false };
  if (failure !== undefined) throw new Error(failure.error);
  if (status === 304) return known!;
  if (!Array.isArray(json))
    throw new Error("the forge's answer is not a list of pull requests; check the API's URL");
  const entries = json.map((one: Json) => revisionOfPullRequest(kind, one));
  // A server may have smaller pages, and a full page stays unchanged when it gets a successor.
  const isLinked = entries.length > 0 && String(headers['link']).includes('rel="next"');
  const page = { etag: headers.etag, entries, hasNext: isLinked || entries.length >= PAGE_SIZE };
  cached.delete(key);
  if (page.etag !== undefined) cached.set(key, page);
  if (cached.size > CACHED_PAGES_MAX) cached.delete(cached.keys().next().value!);
  return page;
}

/**
 * A forge answers alike if a repository cannot have pull requests and if the token may not read
 * them. Only the repository's record shows which is the case.
 */
async function cannotHavePullRequests(access: ForgeAccess): Promise<boolean> {
  const { json, failure } = await request(access, '');
  if (failure !== undefined) return false;
  const isTurnedOff = fieldOf(json, 'has_pull_requests') === false;
  switch (access.forge.kind) {
    case 'github':
      return isTurnedOff;
    case 'gitlab':
      // `merge_requests_enabled` is also false if they are only hidden from this user.
      return fieldOf(json, 'merge_requests_access_level') === 'disabled';
    case 'gitea':
    case 'forgejo':
      return isTurnedOff || fieldOf(json, 'mirror') === true || fieldOf(json, 'empty') === true;
  }
}
