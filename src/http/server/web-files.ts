/**
 * Serves the web UI. Only files from a fixed list are served, so a request path can never name an
 * arbitrary file.
 */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { SkeinError } from '../../errors.ts';
import { webFolder } from '../../programs.ts';

/** The paths of the web UI's views, which all serve the same document. */
const views = [
  '/',
  '/api',
  '/audit',
  '/machines',
  '/new',
  '/pipelines',
  '/pipelines/:name',
  '/queue',
  '/runs',
  '/runs/:target',
  '/schedules',
  '/settings',
  '/simulator',
  '/triggers',
] as const;

/** The paths of the API that people also type into a browser, and the view for each. */
const sharedPaths: ReadonlyMap<string, (typeof views)[number]> = new Map([
  ['/nodes', '/machines'],
  ['/jobs', '/runs'],
]);

/**
 * Sends a browser from a shared path to its view. Call this before the guard is added, because the
 * web UI needs no token.
 */
export function redirectBrowsers(app: FastifyInstance): void {
  app.addHook('onRequest', async ({ method, routeOptions, headers }, reply) => {
    const view = sharedPaths.get(routeOptions.url ?? '');
    if (view === undefined || (method !== 'GET' && method !== 'HEAD')) return undefined;
    reply.header('vary', 'accept');
    return wantsPage(headers) ? reply.redirect(view) : undefined;
  });
}

/** Whether a browser is navigating to the URL. */
export function wantsPage({ accept = '' }: FastifyRequest['headers']): boolean {
  // Some HTTP libraries accept HTML by default, but only browsers also name XHTML.
  return accept === 'text/html' || /^text\/html\s*,\s*application\/xhtml/.test(accept);
}

/**
 * The content security policy. It prevents module logs, names and artifacts from running as
 * scripts, and the page from contacting other hosts.
 */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "connect-src 'self'",
  "img-src 'self' blob: data:",
  "media-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  // The Trusted Types policy that allows loading the simulator's worker script.
  'trusted-types skein',
].join('; ');

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
};

/**
 * The encodings, smallest first. All browsers accept gzip, but most accept Brotli only on localhost
 * or over TLS.
 */
const encodings = [
  ['br', '.br'],
  ['gzip', '.gz'],
] as const;

/**
 * The route options for the web UI's files, which are not part of the API. They need no token,
 * because they are the same on every node and the UI itself prompts for the token.
 */
const open = { config: { isOpen: true, operations: [] } } as const;

function missing(name: string, hint: string): SkeinError {
  return new SkeinError(
    'REQUEST_INVALID',
    `The web UI has no file ${JSON.stringify(name.slice(0, 200))}`,
    { status: 404, hint },
  );
}

/**
 * Reads a file. Large files are shipped only in compressed form, so they may need decompressing.
 */
function bytesOf(file: string, suffix: string): Promise<Buffer> {
  const bytes = readFile(`${file}${suffix}`);
  return suffix === '' ? bytes.catch(() => readFile(`${file}.gz`).then(promisify(gunzip))) : bytes;
}

/**
 * The scripts to preload for a run's page (see src/web/run/run-page.tsx). Each pair is a pattern for
 * the URL and the file name prefix of the script that such a URL needs.
 */
const runParts = [
  [/^/, 'run-page-'],
  [/[?&](?:tab=modules|view=list|view=all)(?:&|$)/, 'module-list-'],
  [/[?&](?:tab=timeline|view=time)(?:&|$)/, 'timeline-view-'],
  [/[?&]tab=results(?:&|$)/, 'results-view-'],
  [/[?&]module=/, 'drawer-'],
] as const;

/**
 * Returns a `Link` header that makes the browser fetch the run's table (see
 * src/web/run/run-store.ts) while it is still loading the scripts.
 */
function askedAhead(run: string, url: string, names: ReadonlySet<string>): string {
  const table = `/api/v1/runs/${encodeURIComponent(run)}/table`;
  const parts = runParts
    .filter(([pattern]) => pattern.test(url))
    .flatMap(([, start]) => [...names].find((name) => name.startsWith(start)) ?? []);
  return [
    `<${table}>; rel=preload; as=fetch; crossorigin`,
    ...parts.map((name) => `</page/${name}>; rel=modulepreload`),
  ].join(', ');
}

/**
 * @param isAdmitted Returns whether a request is authenticated for the API.
 * @default never
 */
export function webUiRoutes(
  app: FastifyInstance,
  folder = webFolder,
  isAdmitted: (request: FastifyRequest) => Promise<boolean> = async () => false,
): void {
  const listed = (): Promise<ReadonlySet<string>> =>
    readFile(path.join(folder, 'files.json'), 'utf8').then(
      (text) => new Set(JSON.parse(text) as string[]),
      () => new Set<string>(),
    );
  let names = listed();
  const files = new Map<string, Promise<Buffer>>();
  /**
   * Clears the cached files and their list. If Skein is upgraded while the node is running, a
   * reload then shows the new web UI.
   */
  const forget = (): void => {
    files.clear();
    names = listed();
  };
  const send = async (
    name: string,
    request: FastifyRequest,
    reply: FastifyReply,
  ): Promise<FastifyReply> => {
    if (!(await names).has(name)) {
      // The file may be new, or the list may have been read during an update.
      forget();
      throw missing(name, 'In a source checkout, run `npm run build` to build the web UI.');
    }
    const accepted = request.headers['accept-encoding'] ?? '';
    const [encoding, suffix] = encodings.find(([word]) => accepted.includes(word)) ?? ['', ''];
    const file = `${name}${suffix}`;
    let bytes = files.get(file);
    if (bytes === undefined) {
      files.set(file, (bytes = bytesOf(path.join(folder, name), suffix)));
      bytes.catch(forget);
    }
    const sent = await bytes.catch(() => {
      throw missing(name, 'Skein was updated. Reload the page.');
    });
    if (encoding !== '') reply.header('content-encoding', encoding);
    return reply.type(types[path.extname(name)]!).header('vary', 'accept-encoding').send(sent);
  };
  for (const view of views)
    app.get<{ readonly Params: { readonly target?: string } }>(
      view,
      open,
      async (request, reply) => {
        const { target } = request.params;
        // Preload only for authenticated clients. Otherwise the UI would use the preloaded 401
        // response after login.
        if (target !== undefined && (await isAdmitted(request)))
          reply.header('link', askedAhead(target, request.url, await names));
        return send('index.html', request, reply.header('content-security-policy', POLICY));
      },
    );
  app.get<{ readonly Params: { readonly name: string } }>('/page/:name', open, (request, reply) =>
    // The file name contains a content hash, so the response can be cached forever.
    send(
      request.params.name,
      request,
      reply.header('cache-control', 'public, max-age=31536000, immutable'),
    ),
  );
}
