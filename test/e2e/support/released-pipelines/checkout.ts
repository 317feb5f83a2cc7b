import { execFileSync } from 'node:child_process';

/** Turns the directory into a checkout, with the same commit ID every time. */
export function commitAll(cwd: string): void {
  const env: NodeJS.ProcessEnv = { PATH: process.env['PATH'], GIT_CONFIG_NOSYSTEM: '1' };
  for (const role of ['AUTHOR', 'COMMITTER']) {
    env[`GIT_${role}_NAME`] = 'Ada';
    env[`GIT_${role}_EMAIL`] = 'ada@example.org';
    env[`GIT_${role}_DATE`] = '2020-01-01T00:00:00Z';
  }
  for (const args of ['init -q -b main --object-format=sha1', 'add .', 'commit -q -m first'])
    execFileSync('git', args.split(' '), { cwd, env });
}
