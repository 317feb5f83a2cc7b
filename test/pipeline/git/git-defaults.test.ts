/** Goal: a default that reads `git` has the checkout's value, or else the parameter is required. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { pathToFileURL } from 'node:url';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { attachedFilesOf, registeredParams } from '../../../src/pipeline/compile/origin.ts';
import { compileRegistration } from '../../../src/pipeline/compile/registration.ts';
import { repositoryOf } from '../../../src/pipeline/git/details.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { checkout, git, home, skip, write } from './checkout.ts';

const PARAMS = `params:
  branch: { default: "\${{ git.branch }}" }
  tag: { default: "\${{ git.tag }}" }
  main: { default: "\${{ git.default-branch }}" }
  about: { default: "\${{ git.repository }}: \${{ git.message }}" }
`;
const MODULES = 'modules: { a: { run: a } }';

test('derives the repository name from the URL path, without credentials', () => {
  for (const url of [
    'git@host.example:o/n.git',
    'https://user:pass@host.example/o/n/',
    'ssh://git@host.example:22/o/n.git',
    'file:///srv/o/n.git',
    '/srv/o/n/.git',
  ])
    assert.equal(repositoryOf(url), 'o/n', url);
  assert.equal(repositoryOf('https://host.example/a/b/c.git'), 'a/b/c');
});

test(
  'a parameter that defaults to a git value is required if the checkout lacks that value [full]',
  { skip },
  async (t) => {
    const parent = await home(t);
    const top = checkout(parent, 'top', {
      'part.yaml': PARAMS + 'modules: { a: { run: "${{ params.main }}" } }',
    });
    const compiled = async (text: string, directory = top, given = {}): Promise<RunSpec> =>
      compileRun(await loadPipeline({ text, directory }), given);
    await assert.rejects(compiled(PARAMS + MODULES, parent), /4 problems.*no git checkout/s);
    await assert.rejects(compiled(PARAMS + MODULES), /2 problems.*origin\/HEAD is not set/s);
    await assert.rejects(
      compiled('modules: { a: { run: a, if: git.branch == git.default-branch } }'),
      /origin\/HEAD is not set/,
    );
    await assert.rejects(
      compiled('modules: { a: { steps: [{ run: a, if: git.branch == git.default-branch }] } }'),
      /origin\/HEAD is not set/,
    );
    git(top, 'commit', '-q', '--allow-empty', '-m', "One\n\nIt's ${{ two }}");
    git(top, 'remote', 'add', 'origin', 'git@host.example:o/n.git');
    git(top, 'update-ref', 'refs/remotes/origin/rel/1', 'HEAD');
    git(top, 'remote', 'set-head', 'origin', 'rel/1');
    const values = { branch: 'main', tag: '', main: 'rel/1', about: "o/n: One\n\nIt's ${{ two }}" };
    const spec = await compiled(PARAMS + MODULES);
    assert.deepEqual(spec.params, values);
    assert.deepEqual((await compiled('modules: { p: { uses: ./part.yaml } }')).params, values);
    const text = await loadPipeline({ text: PARAMS + MODULES, directory: null });
    assert.deepEqual(
      (await compileRun(text, {}, { beside: attachedFilesOf(spec) })).params,
      values,
    );
    git(top, 'checkout', '-q', '--detach');
    await assert.rejects(compiled(PARAMS + MODULES), /`branch` is missing.*HEAD is detached/);
    assert.equal((await compiled(PARAMS + MODULES, top, { branch: 'x' })).params['branch'], 'x');
    git(top, 'tag', 'v1');
    assert.deepEqual((await compiled(PARAMS + MODULES)).params, {
      ...values,
      branch: '',
      tag: 'v1',
    });
  },
);

test(
  'a triggered run takes its parameter defaults from the fetched git ref [full]',
  { skip },
  async (t) => {
    const parent = await home(t);
    const top = checkout(parent, 'top', { a: '' });
    git(top, 'checkout', '-q', '-b', 'topic');
    write(top, { a: 'b' });
    git(top, 'commit', '-qam', 'Change');
    git(top, 'checkout', '-q', 'main');
    const text = `source: { git: "${pathToFileURL(top).href}" }\n${PARAMS}${MODULES}`;
    const pipeline = await loadPipeline({ text, directory: parent });
    const place = new DryRunUploads();
    const { spec, placeholders } = await compileRegistration(pipeline, {}, { place });
    const { params } = await compileRun(pipeline, registeredParams(spec, placeholders), {
      place,
      beside: attachedFilesOf(spec),
      fetch: { ref: 'topic' },
    });
    assert.deepEqual([params['branch'], params['main']], ['topic', 'main']);
    assert.match(params['about'] as string, /\/top: Change$/);
  },
);
