/** Derives a repository's forge and the root of its API from the repository's URL. */
import { SkeinError, tryOr } from '../../../../errors.ts';
import type { Forge } from '../../../../records/automation/repository.ts';

const knownHosts: ReadonlyMap<string, Forge['kind']> = new Map([
  ['github.com', 'github'],
  ['gitlab.com', 'gitlab'],
  ['codeberg.org', 'forgejo'],
]);

const apiPaths = { github: '/api/v3', gitlab: '/api/v4', gitea: '/api/v1', forgejo: '/api/v1' };

/**
 * Returns undefined for a plain git server.
 * @param api The root of the API, if it is not at the usual place.
 * @throws SkeinError REQUEST_INVALID
 */
export function forgeOf(url: string, given?: Forge['kind'], api?: string): Forge | undefined {
  const site = siteOf(url);
  const kind = given ?? knownHosts.get(site?.host ?? '');
  if (kind === undefined && api === undefined) return undefined;
  if (kind === undefined) throw invalid('the API of a forge needs its kind; add `--forge`');
  const root = api === undefined ? undefined : parseRoot(api, kind);
  const path = tryOr(() => decodeURIComponent(site?.pathname ?? ''), '');
  const parts = partsOf(path.replace(/\.git\/*$/, ''));
  // GitLab nests its groups, so only the API's root tells whether the server is under a path.
  const mount = partsOf(root?.pathname ?? '').slice(0, -2);
  const isMounted = /^http/i.test(url) && mount.every((part, at) => part === parts[at]);
  const start = kind !== 'gitlab' ? -2 : isMounted ? mount.length : 0;
  if (site === undefined || parts.slice(start).length < 2)
    throw invalid('the URL of a repository on a forge must look like https://HOST/OWNER/NAME');
  const usual =
    kind === 'github' && /^github\.com$|\.ghe\.com$/.test(site.host)
      ? `https://api.${site.host}`
      : [site.origin, ...parts.slice(0, start)].join('/') + apiPaths[kind];
  const project = parts.slice(start).join('/');
  return { kind, api: root?.href.replace(/\/+$/, '') ?? usual, project };
}

/** Returns the web address of a repository. A server that is reached by SSH is taken to have HTTPS. */
function siteOf(url: string): URL | undefined {
  const [, host, path] =
    /^(?:ssh|git):\/\/(?:[^@/]*@)?([^/]+?)(?::\d+)?\/(.*)$/.exec(url) ??
    /^(?:[^@/:]*@)?([^/:]+):(?!\/\/)(.*)$/.exec(url) ??
    [];
  const site = httpUrl(host === undefined ? url : `https://${host}/${path}`);
  const main = site?.host.replace(/^(?:www|ssh|altssh)\./, '') ?? '';
  return knownHosts.has(main) ? new URL(`https://${main}${site!.pathname}`) : site;
}

function parseRoot(api: string, kind: Forge['kind']): URL {
  const root = httpUrl(api);
  if (root !== undefined && root.href === root.origin + root.pathname) return root;
  throw invalid(
    `the API of a forge must be a URL without credentials or a query, such as https://git.example.org${apiPaths[kind]}`,
  );
}

function httpUrl(text: string): URL | undefined {
  return /^https?:\/\//i.test(text) && URL.canParse(text) ? new URL(text) : undefined;
}

function partsOf(path: string): string[] {
  return path.split('/').filter((part) => part !== '');
}

function invalid(message: string): SkeinError {
  return new SkeinError('REQUEST_INVALID', message);
}
