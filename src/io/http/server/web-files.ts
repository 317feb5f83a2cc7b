/**
 * The page of the node. Its files are a closed list, read when the first of them is asked for: no path of a request ever names a
 * file.
 */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { SkeinError } from '../../../errors.ts';
import { webFolder } from '../../../programs.ts';

/** Views of the page: each is an address of its own, and all are the same document. */
const views = [
  '/',
  '/api',
  '/machines',
  '/new',
  '/queue',
  '/runs',
  '/runs/:target',
  '/simulator',
] as const;

/** Nothing that a module printed, named or left can become a program, and no other host is ever asked. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "connect-src 'self'",
  "img-src 'self' blob: data:",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  // Vouches for the program of the simulator (src/web/simulator.ts).
  'trusted-types skein',
].join('; ');

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
};

/** Smaller first; all browsers take the last one, and most take the first only within the machine or with TLS. */
const encodings = [
  ['br', '.br'],
  ['gzip', '.gz'],
] as const;

/** No token is needed: the page is the same everywhere, and asks for one itself. It is no part of the API. */
const open = { config: { isOpen: true, operations: [] } } as const;

function missing(name: string, hint: string): SkeinError {
  return new SkeinError(
    'REQUEST_INVALID',
    `The web UI has no file ${JSON.stringify(name.slice(0, 200))}`,
    { status: 404, hint },
  );
}

/** Large files lie in the package compressed only. */
function bytesOf(file: string, suffix: string): Promise<Buffer> {
  const bytes = readFile(`${file}${suffix}`);
  return suffix === '' ? bytes.catch(() => readFile(`${file}.gz`).then(promisify(gunzip))) : bytes;
}

/** Parts of the program that a run needs for what its address says (src/web/run/run.tsx): word of the query, beginning of the file. */
const runParts = [
  ['view', 'pictures-'],
  ['module', 'module-panel-'],
] as const;

/** The browser asks for the modules of a run (`paths.table` in src/web/api/api.ts) while it still loads the program that shows them. */
function askedAhead(run: string, url: string, names: ReadonlySet<string>): string {
  const query = new URLSearchParams(url.split('?')[1]);
  const table = `/api/v1/runs/${encodeURIComponent(run)}/table`;
  const parts = runParts
    .filter(([word]) => query.has(word))
    .flatMap(([, start]) => [...names].find((name) => name.startsWith(start)) ?? []);
  return [
    `<${table}>; rel=preload; as=fetch; crossorigin`,
    ...parts.map((name) => `</page/${name}>; rel=modulepreload`),
  ].join(', ');
}

/** @param isAdmitted to the API. @default nobody is */
export function pageRoutes(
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
  /** When the package was updated beneath the node, loading the page again shows the new one. */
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
      // It may be new, or was looked for in the middle of an update.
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
        // Who has to log in first would be shown the refusal after it.
        if (target !== undefined && (await isAdmitted(request)))
          reply.header('link', askedAhead(target, request.url, await names));
        return send('index.html', request, reply.header('content-security-policy', POLICY));
      },
    );
  app.get<{ readonly Params: { readonly name: string } }>('/page/:name', open, (request, reply) =>
    // The name holds a hash of the content.
    send(
      request.params.name,
      request,
      reply.header('cache-control', 'public, max-age=31536000, immutable'),
    ),
  );
}
