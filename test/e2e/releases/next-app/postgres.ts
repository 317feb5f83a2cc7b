/** A PostgreSQL server of a test's own. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '../../support/ports.ts';
import { spawnTied } from '../../support/test-node.ts';
import { until } from '../../support/until.ts';

const run = promisify(execFile);

export interface Postgres extends AsyncDisposable {
  readonly url: string;
  query(sql: string): Promise<unknown>;
  stop(): Promise<void>;
  /** Starts the server again after `stop`. */
  start(): Promise<void>;
}

/** @param schema A file of SQL statements. */
export async function startPostgres(bin: string, data: string, schema: string): Promise<Postgres> {
  // PostgreSQL refuses to run as root.
  const asUser = (program: string): string[] => [
    '--map-user=65534',
    join(bin, program),
    '-D',
    data,
  ];
  await run('unshare', [
    ...asUser('initdb'),
    '-U',
    'shop',
    '-A',
    'trust',
    '--no-sync',
    '--no-locale',
  ]);
  const port = String(await freePort());
  const flags = ['-F', '-h', '127.0.0.1', '-p', port, '-k', ''];
  const url = `postgresql://shop@127.0.0.1:${port}/postgres`;
  const psql = (...args: string[]): Promise<unknown> => run(join(bin, 'psql'), [...args, url]);
  let stop = (): Promise<void> => Promise.resolve();
  const start = async (): Promise<void> => {
    const server = spawnTied('unshare', [...asUser('postgres'), ...flags], {
      PATH: process.env['PATH'],
    });
    server.stderr!.resume();
    const exited = once(server, 'exit');
    stop = async () => {
      server.kill('SIGINT');
      await exited;
    };
    await until('PostgreSQL answers', () => psql('-c', 'SELECT 1'));
  };
  await start();
  await psql('-f', schema);
  return {
    url,
    query: (sql) => psql('-c', sql),
    start,
    stop: () => stop(),
    [Symbol.asyncDispose]: () => stop(),
  };
}
