/** Visits examples/web-app as it is, and as ESM and CommonJS bundles outside the checkout. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';

const example = join(import.meta.dirname, '../../../examples/web-app');
/** A bundle that included the compiler would be larger. */
const BUNDLE_BYTES_MAX = 1024 * 1024;

export async function checkWebApp(cluster: Cluster): Promise<void> {
  const { code, stderr } = await runCli(cluster, ['trigger', 'add', join(example, 'jobs.ts')]);
  assert.equal(code, 0, stderr);
  const server = join(example, 'server.ts');
  await visit(cluster, server);
  for (const format of ['esm', 'cjs'] as const) {
    const outfile = join(cluster.newDirectory(), format === 'esm' ? 'server.mjs' : 'server.cjs');
    // The checkout's tsconfig.json would select the sources instead of dist/.
    await build({
      entryPoints: [server],
      outfile,
      format,
      bundle: true,
      platform: 'node',
      tsconfigRaw: {},
      logLevel: 'error',
    });
    assert.ok(statSync(outfile).size < BUNDLE_BYTES_MAX);
    await visit(cluster, outfile);
  }
}

async function visit(cluster: Cluster, program: string): Promise<void> {
  const port = await freePort();
  const base = `http://127.0.0.1:${port}`;
  const server = spawn(process.execPath, [program], {
    env: { ...cluster.env, PORT: String(port) },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(server, 'exit');
  const post = async (path: string): Promise<string> => {
    const response = await fetch(base + path, { method: 'POST' });
    assert.equal(response.status, 200, await response.text());
    return response.url;
  };
  const shown = (url: string, pattern: RegExp): Promise<RegExpExecArray> =>
    until(String(pattern), async () => pattern.exec(await (await fetch(url)).text()) ?? false);
  try {
    await Promise.race([once(server.stdout, 'data'), exited]);
    const long = await post('/jobs?pages=5000');
    await shown(await post('/jobs?pages=2'), /Rendered 2 pages at \d{4}-/);
    const [, cancel] = await shown(long, /page \d+ of 5000[^]*action="(.+?)"/);
    await shown(await post(cancel!), /Job cancelled/);
  } finally {
    server.kill();
    await exited;
  }
}
