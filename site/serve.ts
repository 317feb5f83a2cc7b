/** Serves a built site on the loopback address, because browsers load no modules from `file:` URLs. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';

const contentTypes: Readonly<Record<string, string>> = {
  '.css': 'text/css',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
};

/** Listens on a free port. */
export async function serveSite(directory: string): Promise<{ server: Server; url: string }> {
  const server = createServer(({ url = '/' }, response) => {
    // Normalising the absolute path first keeps `..` from leaving the directory.
    const name = path.normalize(url.replace(/\?.*/, '').replace(/\/$/, '/index.html'));
    const type = contentTypes[path.extname(name)] ?? 'application/octet-stream';
    readFile(path.join(directory, name)).then(
      (content) => response.writeHead(200, { 'content-type': type }).end(content),
      () => response.writeHead(404).end('Not found'),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` };
}
