/** Scripts that stand in for an SSH server and for Git 3 until a test ends. */
import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { write } from './checkout.ts';

function install(t: TestContext, directory: string, name: string, script: string): void {
  write(directory, { [`bin/${name}`]: `#!/bin/sh\n${script}\n` });
  chmodSync(`${directory}/bin/${name}`, 0o755);
  const before = process.env['PATH'];
  process.env['PATH'] = `${directory}/bin:${before}`;
  t.after(() => void (process.env['PATH'] = before));
}

/** Returns the URL of a directory on a server that prints a long banner and drops GIT_PROTOCOL. */
export function usePlainSsh(t: TestContext, directory: string): string {
  for (const name of ['GIT_SSH', 'GIT_SSH_COMMAND']) delete process.env[name];
  const script = `echo '${'Authorised users only. '.repeat(30)}' >&2
    for command; do :; done
    exec env -u GIT_PROTOCOL -u GIT_DIR sh -c "$command"`;
  install(t, directory, 'ssh', script);
  return `git@server.test:${directory}`;
}

/** Gives git the defaults that are announced for version 3, as far as it knows those settings. */
export function useGit3Defaults(t: TestContext, directory: string): void {
  const real = execFileSync('sh', ['-c', 'command -v git'], { encoding: 'utf8' }).trim();
  const settings = [
    'safe.bareRepository=explicit',
    'init.defaultBranch=main',
    'init.defaultObjectFormat=sha256',
    'init.defaultRefFormat=reftable',
  ];
  install(t, directory, 'git', `exec '${real}' -c ${settings.join(' -c ')} "$@"`);
}
