import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';

/**
 * Serves the repositories in a directory with git's CGI program, to clients with exactly this login.
 * @param redirects The new location of each repository that has moved.
 */
export async function serve(
  t: TestContext,
  root: string,
  login: string | undefined,
  sent = { bytes: 0 },
  redirects: Readonly<Record<string, string>> = { moved: '/remote' },
): Promise<string> {
  const server = createServer((request, response) => {
    const { pathname, search } = new URL(request.url!, 'http://127.0.0.1');
    if (request.headers.authorization !== (login && `Basic ${btoa(login)}`))
      return void response.writeHead(401, { 'www-authenticate': 'Basic realm="git"' }).end();
    const target = redirects[pathname.split('/')[1]!];
    if (target !== undefined)
      return void response.writeHead(301, { location: `${target}/info/refs${search}` }).end();
    const env = {
      ...process.env,
      GIT_PROJECT_ROOT: root,
      GIT_HTTP_EXPORT_ALL: '1',
      GIT_PROTOCOL: String(request.headers['git-protocol']),
      PATH_INFO: pathname,
      QUERY_STRING: search.slice(1),
      REQUEST_METHOD: request.method,
      CONTENT_TYPE: request.headers['content-type'],
    };
    const cgi = execFile('git', ['http-backend'], { env, encoding: 'latin1' }, (_error, output) => {
      sent.bytes += output.length;
      const type = /^Content-Type: (.*)/m.exec(output)![1];
      response.writeHead(200, { 'content-type': type });
      response.end(output.slice(output.indexOf('\r\n\r\n') + 4), 'latin1');
    });
    request.pipe(cgi.stdin!.on('error', () => undefined));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
