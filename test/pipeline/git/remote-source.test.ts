/** Goal: a remote `source` gives a run exactly one commit of the pipeline's URL, and leaks nothing. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { compileRun, type CompileOptions } from '../../../src/pipeline/compile/compile.ts';
import { isRefName } from '../../../src/pipeline/text/ref-names.ts';
import { withCheckout } from '../../../src/pipeline/git/remote-checkout.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { checkout, commit, git, home, skip, write } from './checkout.ts';
import { serve } from './server.ts';
import { usePlainSsh } from './stand-ins.ts';

async function compiled(source: object, directory: string, options: CompileOptions = {}) {
  const text = JSON.stringify({ source, modules: { a: { run: 'true' } } });
  const pipeline = await loadPipeline({ text, directory });
  return compileRun(pipeline, {}, { place: new DryRunUploads(), ...options });
}

test(
  '`ref` accepts a branch, tag or commit, and a push-triggered run uses the pushed commit [full]',
  { skip },
  async (t) => {
    const folder = await home(t);
    const url = checkout(folder, 'remote', { a: '1' });
    const first = git(url, 'rev-parse', 'HEAD');
    git(url, 'tag', '-am', 'One', 'v1');
    commit(url, { a: '2' });
    const second = git(url, 'rev-parse', 'HEAD');
    const facts = async (ref?: string, options?: CompileOptions) =>
      Object.values((await compiled({ git: url, ref }, folder, options)).git!);
    assert.deepEqual(await facts(), ['main', '', second, false]);
    assert.deepEqual(await facts('v1'), ['', 'v1', first, false]);
    assert.deepEqual(await facts(first), ['', '', first, false]);
    const fetch = { ref: 'refs/heads/main', commit: first };
    assert.deepEqual(await facts('other', { fetch }), ['main', '', first, false]);
    await assert.rejects(facts('other'), { code: 'SOURCE_FETCH_FAILED', message: /named other/ });
    await assert.rejects(facts('main', { fetch: { ...fetch, commit: 'f'.repeat(40) } }), {
      code: 'SOURCE_FETCH_FAILED',
    });
    git(url, 'tag', 'main');
    await assert.rejects(facts('main'), /both a branch and a tag/);
  },
);

test('previewing a pipeline does not fetch its remote git source', async (t) => {
  const folder = await home(t);
  const spec = await compiled({ git: path.join(folder, 'none') }, folder, { isOnlySeen: true });
  assert.equal(spec.modules.length, 1);
});

test(
  'a symlink in a remote repository cannot expose files outside that repository [full]',
  { skip },
  async (t) => {
    const folder = await home(t);
    write(folder, { 'private/src/key': 'key' });
    const url = checkout(folder, 'remote', { a: '1' });
    symlinkSync(path.join(folder, 'private'), path.join(url, 'app'));
    git(url, 'add', 'app');
    git(url, 'commit', '-qm', 'Link');
    for (const paths of ['.', 'app/src', 'app/src/key'])
      await assert.rejects(compiled({ git: url, paths }, folder), /outside/, paths);
  },
);

test(
  'git credentials reach the server without leaking into arguments, files or messages [full]',
  { skip },
  async (t) => {
    const folder = await home(t);
    checkout(folder, 'remote', { a: '1' });
    const login = 'x-access-token:hunter2hunter2';
    const base = await serve(t, folder, login);
    const real = execFileSync('sh', ['-c', 'command -v git'], { encoding: 'utf8' }).trim();
    write(folder, { 'bin/git': `#!/bin/sh\necho "$@" >> ${folder}/argv\nexec ${real} "$@"\n` });
    execFileSync('chmod', ['+x', `${folder}/bin/git`]);
    const before = process.env;
    const tracing = { GIT_TRACE_CURL: `${folder}/trace`, GIT_TRACE_REDACT: '0' };
    process.env = { ...before, ...tracing, PATH: `${folder}/bin:${before['PATH']}` };
    t.after(() => void (process.env = before));
    const fetched = (name: string, credentials?: string) =>
      withCheckout(
        { url: `${base}/${name}`, ref: 'main', depth: 1, credentials },
        async ({ directory }) =>
          spawnSync('grep', [
            '-rlF',
            '-e',
            'hunter2',
            '-e',
            btoa(login),
            directory,
            folder,
          ]).stdout.toString(),
      );
    assert.equal(await fetched('remote', 'hunter2hunter2'), '');
    assert.equal(await fetched('remote', login), '');
    await assert.rejects(fetched('remote'), /requires credentials/);
    await assert.rejects(fetched('remote', 'wrong'), /rejected the credentials/);
    await assert.rejects(fetched('moved', login), /301/);
  },
);

test('ref name validation agrees with git check-ref-format [full]', { skip }, () => {
  const names = 'a a/b ü a.b a@b a..b a/.b a.lock a. a/ /a a//b a~ a^ a:b a? a* a[ a\\b a@{b';
  for (const name of [...names.split(' '), 'a b', 'a\tb', ''])
    assert.equal(
      isRefName(name),
      spawnSync('git', ['check-ref-format', `refs/heads/${name}`]).status === 0,
      name,
    );
  assert.equal(isRefName('--upload-pack=x'), false);
});

test('an older commit is fetched from a plain SSH server [full]', { skip }, async (t) => {
  const folder = await home(t);
  const remote = checkout(folder, 'remote', { a: '1' });
  git(remote, 'tag', 'v1');
  for (const a of ['2', '3']) commit(remote, { a });
  const url = `${usePlainSsh(t, folder)}/remote`;
  const fetched = (ref: string, depth: number) =>
    withCheckout({ url, ref, depth }, async ({ directory }) => [
      git(directory, 'show', 'HEAD:a'),
      git(directory, 'tag'),
    ]);
  const older = git(remote, 'rev-parse', 'HEAD~');
  assert.deepEqual(await fetched(older, 1), ['2', '']);
  assert.deepEqual(await fetched(older, 0), ['2', 'v1']);
  await assert.rejects(fetched('f'.repeat(older.length), 1));
});
