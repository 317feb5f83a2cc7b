/** Starts a real Gitea that listens on loopback and contacts nothing else. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from './ports.ts';
import { until } from './until.ts';

const PASSWORD = 'only-for-tests-1';
const PATH = process.env['PATH'] ?? '';

/** The `skip` option of a test that needs Gitea. */
export const withoutGitea =
  !PATH.split(delimiter).some((directory) => existsSync(join(directory, 'gitea'))) &&
  'gitea is not installed';

export interface GiteaUser {
  readonly token: string;
  /** Calls a path below `/api/v1`, such as `/user/repos`, and throws unless it succeeds. */
  api<T = unknown>(method: string, path: string, body?: object): Promise<T>;
  /** Returns the URL of a repository with this user's credentials, for `git push`. */
  remote(project: string): string;
  /** Revokes `token`, and gives it a new value. */
  replaceToken(): Promise<void>;
}

interface GiteaStatus {
  readonly context: string;
  readonly status: string;
  readonly description: string;
  readonly target_url: string;
}

export interface Gitea {
  readonly url: string;
  /** The administrator, whose name is `team`. */
  readonly owner: GiteaUser;
  addUser(name: string): Promise<GiteaUser>;
  /** Returns the current status of each context. */
  statuses(project: string, commit: string): Promise<GiteaStatus[]>;
  stop(): Promise<void>;
}

/** @param extra More sections for `app.ini`. */
export async function startGitea(extra = ''): Promise<Gitea> {
  const home = mkdtempSync(join(tmpdir(), 'skein-gitea-'));
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  writeFileSync(join(home, 'app.ini'), configuration(home, port) + extra);
  const flags = ['--work-path', home, '--config', join(home, 'app.ini')];
  const env = { PATH, HOME: home, USER: userInfo().username };
  const server = spawn('gitea', [...flags, 'web'], { env, stdio: 'ignore' });
  const exited = once(server, 'exit');
  process.once('exit', () => server.kill('SIGKILL'));
  const stop = async (): Promise<void> => {
    server.kill('SIGKILL');
    await exited;
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  };
  try {
    await until('Gitea answers', async () => (await fetch(`${url}/api/v1/version`)).ok);
    const create = `admin user create --admin --username team --email team@example.test --password ${PASSWORD}`;
    await promisify(execFile)('gitea', [...flags, ...create.split(' ')], { env });
    const owner = await logIn(url, 'team');
    return {
      url,
      owner,
      stop,
      async addUser(username) {
        const user = { username, email: `${username}@example.test`, password: PASSWORD };
        await owner.api('POST', '/admin/users', { ...user, must_change_password: false });
        return logIn(url, username);
      },
      async statuses(project, commit) {
        const path = `/repos/${project}/commits/${commit}/status`;
        return (await owner.api<{ statuses: GiteaStatus[] | null }>('GET', path)).statuses ?? [];
      },
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function logIn(url: string, name: string): Promise<GiteaUser> {
  const call = async <T>(
    authorization: string,
    method: string,
    path: string,
    body?: object,
  ): Promise<T> => {
    const headers = { authorization, 'content-type': 'application/json' };
    const request = { method, headers, ...(body && { body: JSON.stringify(body) }) };
    const reply = await fetch(`${url}/api/v1${path}`, request);
    const text = await reply.text();
    if (!reply.ok) throw new Error(`${method} ${path}: ${reply.status} ${text}`);
    return JSON.parse(text || 'null') as T;
  };
  const password = `Basic ${btoa(`${name}:${PASSWORD}`)}`;
  const tokens = `/users/${name}/tokens`;
  const newToken = async (): Promise<string> =>
    (await call<{ sha1: string }>(password, 'POST', tokens, { name: 'test', scopes: ['all'] }))
      .sha1;
  let token = await newToken();
  return {
    get token() {
      return token;
    },
    api: (method, path, body) => call(`token ${token}`, method, path, body),
    remote: (project) => `${url.replace('//', `//${name}:${token}@`)}/${project}.git`,
    async replaceToken() {
      await call(password, 'DELETE', `${tokens}/test`);
      token = await newToken();
    },
  };
}

function configuration(home: string, port: number): string {
  return `I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
ROOT_URL = http://127.0.0.1:${port}/
OFFLINE_MODE = true
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
PATH = ${home}/gitea.db
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 30000
[security]
INSTALL_LOCK = true
[oauth2]
ENABLED = false
JWT_SIGNING_ALGORITHM = HS256
[webhook]
ALLOWED_HOST_LIST = loopback
DELIVER_TIMEOUT = 60
[queue]
TYPE = channel
[indexer]
ISSUE_INDEXER_TYPE = db
[actions]
ENABLED = false
[cron.update_checker]
ENABLED = false
`;
}
