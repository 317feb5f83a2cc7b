/**
 * `skein open`: opens a node's web UI in a browser. The browser logs in with a
 * single-use link that expires after a minute.
 */
import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { cacheRoot } from '../../io/paths.ts';
import { SkeinError, usageError } from '../../errors.ts';
import { line, type CliIo } from '../io.ts';
import { defineCommand } from '../command.ts';
import { connectionOptions } from '../options.ts';

export const openCommand = defineCommand({
  usage: 'open',
  summary: 'Open the web UI in a browser, and log in',
  details: [
    'If no browser is available, as over SSH, a login link is printed instead. Set `BROWSER` to choose the browser.',
  ],
  reference: [
    "A login lasts 12 hours, even if the node restarts. It ends early if its token is revoked or the node's own token changes. Controls that the token's role or scope does not allow are disabled. [The web UI](src/web/README.md) describes the pages.",
  ],
  examples: [
    ['Open the web UI', 'skein open'],
    ['Print a login link for another user or browser', 'skein open --print'],
  ],
  options: {
    '--print': 'Print a single-use login link that is valid for one minute',
    ...connectionOptions,
  },
  async run({ io, client, flags }) {
    const link = await client.call('POST /api/v1/session:link');
    // Prefer the address that responded, because the node's own URLs may not work from this host.
    const urls = client.origin === undefined ? link.urls : [client.origin];
    const [url] = urls;
    if (url === undefined)
      throw new SkeinError(
        'API_UNREACHABLE',
        'This node has no web UI, because it does not listen on an HTTP port',
      );
    const browser = flags.print === true ? undefined : browserOf(io);
    if (browser === undefined) {
      for (const one of urls) line(io.stdout, `${one}/#login=${link.login}`);
      const where = new URL(url);
      if (urls.length === 1 && /^(?:127\.|localhost$|\[::1\])/.test(where.hostname))
        line(
          io.stderr,
          `The link works once and expires in a minute. To use it from another host, first run: ssh -L ${where.port}:${where.host} ${hostname()}`,
        );
      else line(io.stderr, 'The link works once and expires in a minute.');
      return;
    }
    line(io.stdout, `Opening ${url}`);
    const login = `${url}/#login=${link.login}`;
    // A confined browser, such as a snap, cannot read the file that points to the link.
    if (io.stdout.isTTY)
      line(io.stdout, `If no page opens, use this link within a minute: ${login}`);
    const target = pointerTo(login, io);
    const [program = '', ...args] = browser;
    const child = spawn(program, [...args, target], { stdio: 'ignore', detached: true });
    child.unref();
    const [failed] = await Promise.race([
      new Promise<[Error]>((resolve) => child.once('error', (error) => resolve([error]))),
      new Promise<[]>((resolve) => child.once('spawn', () => resolve([]))),
    ]);
    if (failed === undefined) return;
    throw usageError(
      `Cannot start a browser: ${failed.message}`,
      'Run `skein open --print` to get a link instead.',
    );
  },
});

/**
 * Returns the command that opens a URL, or undefined if the user could not see a browser, as over
 * SSH.
 */
function browserOf({ env, stdout }: CliIo): readonly string[] | undefined {
  const named = env['BROWSER'] ?? '';
  if (named !== '') return [named];
  if (!stdout.isTTY || (env['SSH_CONNECTION'] ?? '') !== '') return undefined;
  if (process.platform === 'darwin') return ['open'];
  if (process.platform === 'win32') return ['explorer'];
  return (env['DISPLAY'] ?? env['WAYLAND_DISPLAY'] ?? '') === '' ? undefined : ['xdg-open'];
}

/**
 * Writes a private HTML file that redirects to the login link. Passing the link as an argument
 * would expose it to all users of the host.
 */
function pointerTo(link: string, { env }: CliIo): string {
  const file = join(cacheRoot(env), 'open.html');
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  writeFileSync(file, `<!doctype html><meta http-equiv="refresh" content="0;url=${link}">\n`, {
    mode: 0o600,
  });
  return file;
}
