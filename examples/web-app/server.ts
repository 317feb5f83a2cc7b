/**
 * A web application that submits a job, shows its progress and cancels it. It keeps no state, and
 * imports only the type of its task, so it can be restarted or bundled. It has no login: a real one
 * must check that a job belongs to its visitor.
 *
 *     skein trigger add jobs.ts
 *     node server.ts
 */
import { createServer, type IncomingMessage } from 'node:http';
import { connect } from 'skein/tasks';
import type { render } from './jobs.ts';

const skein = connect();
const port = Number(process.env['PORT'] ?? 3000);

interface Reply {
  readonly status?: number;
  readonly headers?: Record<string, string>;
  readonly html?: string;
}

async function route({ method, url = '/' }: IncomingMessage): Promise<Reply> {
  const { pathname, searchParams } = new URL(url, 'http://localhost');
  const id = searchParams.get('id') ?? '';
  switch (`${method} ${pathname}`) {
    case 'GET /':
      return { html: button('/jobs?pages=100', 'Render 100 pages') };
    case 'POST /jobs': {
      const pages = Number(searchParams.get('pages'));
      const run = await skein.trigger<typeof render>('render', { pages });
      return redirectToJob(run.id);
    }
    case 'GET /job':
      return jobPage(id);
    case 'POST /cancel':
      await skein.attach(id).cancel();
      return redirectToJob(id);
    default:
      return { status: 404, html: 'Not found' };
  }
}

async function jobPage(id: string): Promise<Reply> {
  const run = skein.attach<typeof render>(id);
  const { phase, running } = await run.progress();
  if (phase === 'failed' || phase === 'cancelled') return { html: `Job ${phase}` };
  if (phase === 'succeeded') {
    const { pages, finishedAt } = await run.result();
    return { html: escape(`Rendered ${pages} pages at ${finishedAt.toISOString()}`) };
  }
  const [task] = running;
  return {
    headers: { refresh: '1' },
    html: `<progress value="${task?.fraction ?? 0}"></progress> ${escape(task?.message ?? phase)}
      ${button(`/cancel?id=${encodeURIComponent(id)}`, 'Cancel')}`,
  };
}

function redirectToJob(id: string): Reply {
  return { status: 303, headers: { location: `/job?id=${encodeURIComponent(id)}` } };
}

function button(action: string, label: string): string {
  return `<form method="post" action="${action}"><button>${label}</button></form>`;
}

function escape(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

const server = createServer(async (request, response) => {
  const {
    status = 200,
    headers,
    html = '',
  } = await route(request).catch((error: unknown): Reply => ({
    status: 500,
    html: escape(String(error)),
  }));
  response.writeHead(status, { 'content-type': 'text/html; charset=utf-8', ...headers });
  response.end(`<!doctype html><title>Jobs</title>${html}`);
});
server.listen(port, '127.0.0.1', () => console.log(`Open http://127.0.0.1:${port}`));
