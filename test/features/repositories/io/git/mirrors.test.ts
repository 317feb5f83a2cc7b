/** Goal: a mirror gets every commit that `git clone` would, and keeps the token on its server. */
import assert from 'node:assert/strict';
import { existsSync, globSync, mkdtempSync, rmSync } from 'node:fs';
import test from 'node:test';
import { CommitCheckout } from '../../../../../src/features/repositories/io/git/checkout.ts';
import { Mirrors } from '../../../../../src/features/repositories/io/git/mirrors.ts';
import { checkout, commit, git, home, skip, write } from '../../../../pipeline/git/checkout.ts';
import { serve } from '../../../../pipeline/git/server.ts';
import { useGit3Defaults, usePlainSsh } from '../../../../pipeline/git/stand-ins.ts';

const { signal } = new AbortController();
const login = { secret: 'T', token: 'hunter2' };

/** Checks out a commit through a mirror, and returns its file `a` and the tags of the clone. */
async function read(folder: string, url: string, commit: string, hasTags = false): Promise<string> {
  const mirrors = new Mirrors(`${folder}/mirrors`);
  const target = mkdtempSync(`${folder}/clone-`);
  await mirrors.clone({ url, login }, { commit, hasTags }, target, signal, () =>
    new CommitCheckout(mirrors, signal).write(target, commit),
  );
  return `${git(target, 'show', 'HEAD:a')} ${git(target, 'tag')}`.trim();
}

test('fetches commits behind a branch or a tag over plain SSH [full]', { skip }, async (t) => {
  const folder = await home(t);
  const lib = checkout(folder, 'lib', { a: '1' });
  const url = `${usePlainSsh(t, folder)}/lib`;
  commit(lib, { a: '2' });
  assert.equal(await read(folder, url, git(lib, 'rev-parse', 'HEAD~')), '1');
  git(lib, 'checkout', '-q', '--detach');
  for (const a of ['3', '4']) commit(lib, { a });
  git(lib, 'tag', '-am', 'One', 'v1');
  git(lib, 'checkout', '-q', 'main');
  assert.equal(await read(folder, url, git(lib, 'rev-parse', 'v1~')), '3');
  commit(lib, { a: '5' });
  git(lib, 'tag', '-f', 'v1');
  assert.equal(await read(folder, url, git(lib, 'rev-parse', 'HEAD~'), true), '2 v1');
});

test('follows redirects, with the token only on the same server [full]', { skip }, async (t) => {
  const folder = await home(t);
  const head = git(checkout(folder, 'lib', { a: '1' }), 'rev-parse', 'HEAD');
  const pair = `x-access-token:${login.token}`;
  write(folder, { '.netrc': `machine 127.0.0.1 login x-access-token password ${login.token}\n` });
  const own = await serve(t, folder, pair, undefined, {
    oldest: '/old',
    old: '../../lib',
    // This server refuses every request that has credentials.
    public: `${await serve(t, folder, undefined)}/lib`,
    private: `${await serve(t, folder, pair)}/lib`,
    local: `file://${folder}/lib`,
    loop: '/loop',
  });
  const from = (name: string): Promise<string> => read(folder, `${own}/${name}`, head);
  assert.equal(await from('oldest'), '1');
  for (const pack of globSync('mirrors/*/objects/pack/*.pack', { cwd: folder })) {
    rmSync(`${folder}/${pack}`);
    write(folder, { [pack]: 'damaged' });
  }
  assert.equal(await from('oldest').catch(() => from('oldest')), '1');
  assert.equal(await from('public'), '1');
  await assert.rejects(from('private'), /the server requires credentials/);
  await assert.rejects(from('local'), /error: 301/);
  await assert.rejects(from('loop'), /redirected more than 5 times/);
});

for (const format of ['sha1', 'sha256'])
  test(`mirrors a ${format} repository with the defaults of Git 3 [full]`, { skip }, async (t) => {
    const folder = await home(t);
    const app = `${folder}/app`;
    git(folder, 'init', '-q', `--object-format=${format}`, app);
    commit(app, { a: '1' });
    const head = git(app, 'rev-parse', 'HEAD');
    assert.equal(await read(folder, app, head), '1');
    const mirror = globSync(`${folder}/mirrors/*`)[0]!;
    useGit3Defaults(t, folder);
    assert.equal(await read(folder, app, head), '1');
    await assert.rejects(read(folder, app, 'f'.repeat(head.length)));
    assert.ok(existsSync(mirror), 'a healthy mirror is kept');
    rmSync(mirror, { recursive: true });
    assert.equal(await read(folder, app, head), '1');
  });
