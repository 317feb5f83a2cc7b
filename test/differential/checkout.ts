/** Creates the git checkout of a case. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Case } from './case.ts';

/** The dates are fixed, so that the same files always have the same commit ID. */
const GIT_ENV = {
  PATH: process.env['PATH'],
  GIT_CONFIG_GLOBAL: '/dev/null',
  GIT_CONFIG_NOSYSTEM: '1',
  GIT_AUTHOR_DATE: '2024-01-01T00:00:00Z',
  GIT_COMMITTER_DATE: '2024-01-01T00:00:00Z',
};

const CONFIG = `[core]
repositoryformatversion = 0
fsync = none
[maintenance]
auto = false
[user]
name = Test
email = test@example.org
[remote "origin"]
url = https://git.example.org/team/app.git
fetch = +refs/heads/*:refs/remotes/origin/*
`;

/** Replaces `directory` with a checkout. A tag is checked out with a detached HEAD, as CI systems do. */
export function createCheckout(directory: string, { files, ref }: Case): void {
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  };
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: directory, env: GIT_ENV, encoding: 'utf8' });
  rmSync(directory, { recursive: true, force: true });
  for (const [path, text] of Object.entries(files)) write(path, text);
  // Writing these files takes much less time than the git commands that would create them.
  for (const name of ['objects', 'refs'])
    mkdirSync(join(directory, '.git', name), { recursive: true });
  write('.git/config', CONFIG);
  write('.git/HEAD', `ref: refs/heads/${ref.kind === 'branch' ? ref.name : 'main'}\n`);
  write('.git/info/exclude', '/*.yaml\n');
  git('add', '--all', '--force');
  git('commit', '--quiet', '--message', 'Add the workflow');
  const commit = git('rev-parse', 'HEAD');
  write('.git/refs/remotes/origin/main', commit);
  write('.git/refs/remotes/origin/HEAD', 'ref: refs/remotes/origin/main\n');
  if (ref.kind === 'branch') return;
  write(`.git/refs/tags/${ref.name}`, commit);
  write('.git/HEAD', commit);
}
