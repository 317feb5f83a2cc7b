/** Goal: with real git, a commit becomes the right run, and reaches nothing else on the node. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import {
  existsSync,
  globSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
} from 'node:fs';
import path from 'node:path';
import test, { after, mock, type TestContext } from 'node:test';
import type { SkeinError } from '../../../../../src/errors.ts';
import { DryRunUploads } from '../../../../../src/io/blobs/uploads.ts';
import type { CommitTask } from '../../../../../src/features/repositories/io/git/compile-commit.ts';
import { GitRepositories } from '../../../../../src/features/repositories/io/git/git-repositories.ts';
import { problemText } from '../../../../../src/features/repositories/io/git/messages.ts';
import { SubmissionThreads } from '../../../../../src/http/submissions/threads.ts';
import type { BuildRequest, PreparedBuild } from '../../../../../src/ports/repositories.ts';
import {
  checkout,
  commit,
  copyGitFile,
  git,
  home,
  skip,
  write,
} from '../../../../pipeline/git/checkout.ts';
import { serve } from '../../../../pipeline/git/server.ts';

const MODULES = 'modules: { a: { run: "true" } }\n';
const PLAIN = `source: .\n${MODULES}`;
const LOGIN = 'x-access-token:token';

/** The uploaded files, by their paths in the checkout. */
const files = new Map<string, string>();
const place = new DryRunUploads();
const putFiles = place.putFiles.bind(place);
place.putFiles = (names) => {
  for (const name of names) files.set(name.split('/app/')[1]!, readFileSync(name, 'utf8'));
  return putFiles(names);
};
// Loading the compiler takes seconds, so all nodes take turns on one thread.
const threads = new SubmissionThreads({ place });
let turn: Promise<unknown> = Promise.resolve();
const compiled = mock.fn((task: CommitTask) => {
  const result = turn.then(() => threads.compileCommit(task));
  turn = result.catch(() => undefined);
  return result;
});
after(() => threads.close());

function follow(t: TestContext, directory: string, url: string) {
  files.clear();
  const node = new GitRepositories({
    directory,
    compile: compiled,
    secretOf: async () => 'token',
  });
  node.start();
  t.after(() => node.close());
  const repository = {
    trigger: { name: 'app', id: '', version: '' },
    settings: {
      url,
      file: 'skein.yaml',
      tokenSecret: 'T',
      webhookSecret: '',
      pollMs: 0,
      grants: [],
      approvers: [],
      params: {},
    },
  };
  const prepare = (ref = 'HEAD', more: Partial<BuildRequest> = {}, file = 'skein.yaml') =>
    node.prepare({
      ...repository,
      settings: { ...repository.settings, file },
      event: 'push',
      revision: { ref, commit: '' },
      previous: '',
      ...more,
    });
  return { prepare, list: () => node.list(repository) };
}

async function said(prepared: Promise<PreparedBuild>): Promise<string> {
  const { outcome } = await prepared;
  return outcome.type === 'run' ? 'run' : Object.values(outcome).slice(0, 2).join(': ');
}

function pull(app: string, isFork: boolean): Partial<BuildRequest> {
  const ref = 'refs/pull/7/head';
  git(app, 'update-ref', ref, 'HEAD');
  const pullRequest = { number: 7, head: 'fix', base: 'main', isFork };
  return {
    event: 'pull-request',
    revision: { ref, commit: git(app, 'rev-parse', ref), pullRequest },
  };
}

function addSubmodule(parent: string, child: string, url: string): void {
  const name = path.basename(child);
  git(
    parent,
    'update-index',
    '--add',
    '--cacheinfo',
    `160000,${git(child, 'rev-parse', 'HEAD')},${name}`,
  );
  commit(parent, { '.gitmodules': `[submodule "a.b"]\npath = ${name}\nurl = ${url}\n` });
}

test(
  'tags, path filters, [skip ci] and missing files decide the outcome [full]',
  { skip },
  async (t) => {
    const folder = await home(t);
    const on =
      'on: { push: { paths: src/** }, pull-request: { paths: src/** }, schedule: "@daily" }\n';
    const app = checkout(folder, 'app', { 'skein.yaml': on + MODULES, 'src/a': 'a' });
    const { prepare, list } = follow(t, `${folder}/node`, app);
    const first = git(app, 'rev-parse', 'HEAD');
    git(app, 'tag', '-am', 'One', 'v1');
    const refs = ['refs/heads/main', 'refs/tags/v1'].map((ref) => ({ ref, commit: first }));
    assert.deepEqual(await list(), { defaultBranch: 'main', refs, pullRequests: [] });
    const tagged = await prepare('v1', { event: 'tag' });
    assert.deepEqual([tagged.revision, tagged.head, tagged.outcome.type], [refs[1], first, 'run']);
    assert.match(tagged.warnings.join(), /--schedule "@daily"/);
    git(app, 'mv', 'src/a', 'moved');
    git(app, 'commit', '-qm', 'Move');
    git(app, 'checkout', '-qb', 'fix', first);
    commit(app, { doc: '1' });
    const request = pull(app, false);
    git(app, 'checkout', '-q', 'main');
    assert.equal(await said(prepare('main', { previous: first })), 'run');
    for (const more of [{}, { previous: first }, request])
      assert.match(await said(prepare('fix', more)), /^ignored: no changed file/);
    assert.equal(await said(prepare('fix', { previous: 'f'.repeat(40) })), 'run');
    assert.equal(await said(prepare('fix', {}, 'x.yaml')), 'ignored: the commit has no x.yaml');
    assert.equal(await said(prepare('main', {}, 'x.yaml')), 'invalid: the commit has no x.yaml');
    git(app, 'commit', '--allow-empty', '-qm', 'Rest [skip ci]');
    assert.match(await said(prepare()), /^ignored: .*\[skip ci\]/);
    assert.equal(await said(prepare('HEAD', { event: 'schedule' })), 'run');
    const late = await prepare('', { revision: refs[0]! });
    assert.deepEqual([late.revision, late.head], [refs[0], git(app, 'rev-parse', 'HEAD')]);
  },
);

test('a marked head runs for an untested change before it [full]', { skip }, async (t) => {
  const folder = await home(t);
  const app = checkout(folder, 'app', {
    'skein.yaml': `on: { push: { paths: src/** } }\n${MODULES}`,
  });
  const { prepare } = follow(t, `${folder}/node`, app);
  const tested = git(app, 'rev-parse', 'HEAD');
  commit(app, { 'src/a': 'a' });
  const previous = git(app, 'rev-parse', 'HEAD');
  commit(app, { '[skip ci]': '' });
  const coverage = { tested, hasUntestedBuild: true, isOnePush: false };
  const forward = await prepare('main', { previous, coverage });
  assert.deepEqual([forward.outcome.type, forward.isRewind], ['run', false]);
  git(app, 'reset', '-q', '--hard', tested);
  const back = await prepare('main', { previous, coverage });
  assert.deepEqual([back.outcome.type, back.isRewind], ['run', true]);
});

test('a tag on a marked commit runs only with `skip-ci-tags` [full]', { skip }, async (t) => {
  const folder = await home(t);
  const app = checkout(folder, 'app', { a: '' });
  const { prepare } = follow(t, `${folder}/node`, app);
  for (const [push, expected] of [
    ['{ tags: v* }', /^ignored: .*skip ci/],
    ['{ typo: v* }', /^ignored: .*skip ci/],
    ['{ skip-ci-tags: run }', /^run$/],
    ['{ skip-ci-tags: run, tags: other }', /^ignored: .*does not select/],
    ['{ skip-ci-tags: yes }', /^invalid: .*unknown value/],
  ] as const) {
    commit(app, { '[skip ci]': '', 'skein.yaml': `on: { push: ${push} }\n${MODULES}` });
    git(app, 'tag', '-f', 'v1');
    assert.match(await said(prepare('v1', { event: 'tag' })), expected, push);
  }
});

test('a filter that silently excludes every push is reported [full]', { skip }, async (t) => {
  const folder = await home(t);
  const app = checkout(folder, 'app', {
    'skein.yaml': `on: { push: { paths: [src/a, src] } }\n${MODULES}`,
    'nightly.yaml': `on: { schedule: "@daily" }\n${MODULES}`,
    'src/a': 'a',
  });
  const { prepare } = follow(t, `${folder}/node`, app);
  assert.equal(
    await said(prepare()),
    'invalid: skein.yaml: `on.push.paths` names the directory `src`, but patterns match only files; write `src/**`',
  );
  assert.match(
    (await prepare('HEAD', {}, 'nightly.yaml')).warnings.join(),
    /no commit starts a run/,
  );
});

test(
  'a mirror is incremental, survives damage, and does not show in the run [full]',
  { skip },
  async (t) => {
    const folder = await home(t);
    const large = randomBytes(100_000).toString('hex');
    const app = checkout(folder, 'app', {
      'skein.yaml':
        'source: { git: true, depth: 2 }\nmodules: { a: { uses: ./ci/part.yaml }, z: { run: ls } }',
      'ci/part.yaml': 'modules: { b: { uses: ./f.ts }, c: { uses: "./f.py#f" } }',
      'ci/f.ts': 'export { default } from "../g.ts";',
      'ci/f.py': 'def f(): pass',
      'g.ts': 'export default () => 1;',
      large,
    });
    const sent = { bytes: 0 };
    const url = `${await serve(t, folder, LOGIN, sent)}/app`;
    const { prepare } = follow(t, `${folder}/node`, url);
    assert.deepEqual(await Promise.all([said(prepare()), said(prepare())]), ['run', 'run']);
    const mirror = globSync(`${folder}/node/mirrors/*`)[0]!;
    for (const end of 'ab') commit(app, { large: large + end });
    git(app, 'tag', 'v1');
    write(mirror, { 'config.lock': '', 'refs/tags/v1.lock': '' });
    const warm = await prepare();
    assert.ok(sent.bytes < 150_000, `${sent.bytes} bytes`);
    const shallow = [...files].findLast(([name]) => name.endsWith('/shallow'))![1];
    assert.equal(shallow.trim(), git(app, 'rev-parse', 'HEAD~'));
    const umask = process.umask(0o077);
    const cold = await follow(t, `${folder}/other`, url)
      .prepare()
      .finally(() => process.umask(umask));
    // The CID of `details` also covers the times of the files.
    const timeless = (build: PreparedBuild): string =>
      JSON.stringify(
        build,
        (key, value: object) => (key === 'details' ? { ...value, cid: '', size: 0 } : value),
        1,
      );
    assert.equal(timeless(cold), timeless(warm));
    for (const pack of globSync('objects/pack/*.pack', { cwd: mirror })) {
      rmSync(path.join(mirror, pack));
      write(mirror, { [pack]: 'damaged' });
    }
    assert.equal(await said(prepare().catch(() => prepare())), 'run');
    assert.deepEqual(readdirSync(`${folder}/node/checkouts`), []);
    utimesSync(mirror, 0, 0);
    await follow(t, `${folder}/node`, url).list();
    assert.equal(existsSync(mirror), false);
  },
);

test(
  'submodules are fetched, without credentials for forks and other servers [full]',
  { skip },
  async (t) => {
    const folder = await home(t);
    const own = await serve(t, folder, LOGIN);
    const app = checkout(folder, 'app', { 'skein.yaml': PLAIN });
    const lib = checkout(folder, 'lib', { a: 'private' });
    addSubmodule(
      lib,
      checkout(folder, 'deep', { b: 'public' }),
      `${await serve(t, folder, undefined)}/deep`,
    );
    addSubmodule(app, lib, '../lib');
    const { prepare } = follow(t, `${folder}/node`, `${own}/app`);
    assert.equal(await said(prepare('', pull(app, false))), 'run');
    assert.deepEqual([files.get('lib/a'), files.get('lib/deep/b')], ['private', 'public']);
    write(folder, { '.netrc': 'machine 127.0.0.1 login x-access-token password token\n' });
    assert.match(
      await said(prepare('', pull(app, true))),
      /^invalid: .*`lib` requires credentials/,
    );
    addSubmodule(app, lib, lib);
    assert.equal(
      await said(prepare()),
      'invalid: .gitmodules: submodule `lib` is a path on the node',
    );
    git(app, 'branch', 'pages');
    assert.equal(await said(prepare('pages', {}, 'x.yaml')), 'ignored: the commit has no x.yaml');
    assert.match(await said(prepare('pages', {}, 'lib/x.yaml')), /^invalid: .gitmodules/);
  },
);

test(
  'a commit cannot read outside its checkout or run code on the node [full]',
  { skip },
  async (t) => {
    const folder = await home(t);
    write(folder, {
      'out/key': 'KEY=hunter2',
      'out/p.yaml': MODULES,
      'out/k.json': '"hunter2"',
      'out/base.json': '{}',
      'out/f.py': 'def f(): pass',
    });
    const out = `${folder}/out`;
    const up = '../../../../out';
    const uses = (file: string): string => `modules: { a: { uses: "${file}" } }`;
    const param = (type: string, file: string): string =>
      `params: { p: { type: ${type}, default: "${file}" } }\n${MODULES}`;
    const outside = /outside the/;
    const cases: readonly (readonly [string, RegExp])[] = [
      [
        `env-file: [${out}/key, ${up}/key, link/key]\n${MODULES}`,
        /(?:0\.yaml:1:\d+ .*outside the[^]*){3}/,
      ],
      [`source: ${up}\n${MODULES}`, /1\.yaml:1:\d+ .*outside the/],
      [`source: link/key\n${MODULES}`, outside],
      [param('file', `${out}/key`), outside],
      [param('file', '~/out/key'), /does not exist/],
      [param('files', '.'), /`link`.*outside the/],
      [param('files', `{${up},x}/*`), /outside the|matches no files/],
      [uses(`${up}/p.yaml`), /does not exist/],
      [uses(`${up}/f.py#f`), /does not exist/],
      [uses('./ci/import.ts'), /^ci\/import.ts:1:\d+ .*outside the/m],
      [uses('./map.ts'), outside],
      [uses('./ci/bad.yaml'), /^invalid: ci\/bad.yaml:2:/],
      [`source: { git: ${folder}/app }\n${MODULES}`, /cannot have a URL/],
      [`source: a.bin\n${MODULES}`, /^invalid: a.bin is stored in Git LFS/],
      [`source: ci\n${MODULES}`, /^run$/],
    ];
    const app = checkout(folder, 'app', {
      ...Object.fromEntries(cases.map(([text], at) => [`${at}.yaml`, text])),
      'ci/import.ts': `export { default } from "${out}/k.json";`,
      'map.ts': `export default 1;\n//# sourceMappingURL=${up}/k.json`,
      'config.yaml': uses('./config/f.ts'),
      'config/f.ts': 'export default 1;',
      'ci/bad.yaml': 'modules:\n  a: { rum: x }',
      'ci/pipeline.ts': 'throw new Error("evaluated");',
      // git takes a directory with these entries for a repository, and obeys its settings.
      'bare/HEAD': 'ref: refs/heads/main\n',
      'bare/objects/a': '',
      'bare/refs/a': '',
      'bare/config': `[core]\nrepositoryformatversion = 0\nworktree = .\nfsmonitor = "touch ${out}/ran; false"\n`,
      'bare/p.yaml': `source: { git: true }\n${MODULES}`,
      '.gitattributes': '*.bin filter=lfs',
      'a.bin': `version https://git-lfs.github.com/spec/v1\noid sha256:${'a'.repeat(64)}\nsize 9\n`,
    });
    symlinkSync(out, `${app}/link`);
    git(app, 'add', 'link');
    git(app, 'commit', '-qm', 'Link');
    git(app, 'config', '--global', 'filter.lfs.smudge', 'echo filtered');
    const { prepare } = follow(t, `${folder}/node`, app);
    const bare = await said(prepare('HEAD', {}, 'bare/p.yaml'));
    assert.deepEqual([bare, existsSync(`${out}/ran`)], ['run', false]);
    // The cases that test only the compiler share a checkout.
    const root = `${folder}/node/checkouts/shared/app`;
    git(folder, 'clone', '-q', app, root);
    const [task] = compiled.mock.calls.at(-1)!.arguments;
    const check = (file: string): Promise<string> =>
      threads.compileCommit({ ...task, root, file }).then(
        (result) => (typeof result === 'string' ? result : result.outcome.type),
        (error: unknown) => problemText(root, error as SkeinError),
      );
    for (const [at, [, expected]] of cases.entries()) {
      const file = `${at}.yaml`;
      const isWhole = expected.source.startsWith('^invalid');
      const text = await (isWhole ? said(prepare('HEAD', {}, file)) : check(file));
      assert.match(text, expected);
      assert.doesNotMatch(text + [...files.values()].join(), /hunter2|checkouts/);
    }
    assert.match(await check('ci'), /must be YAML or JSON/);
    write(root, { 'config/tsconfig.json': `{ // "extends": "/"\n"extends": ["../base",], }` });
    for (const base of [`${out}/base.json`, `${out}/key`, `${up}/absent`, `x/../../${up}/base`]) {
      write(root, { 'base.json': JSON.stringify({ extends: base }) });
      assert.equal(await check('config.yaml'), 'base.json extends a file outside the repository');
    }
    write(root, { 'base.json': '{ "extends": "@tsconfig/node22" }' });
    assert.equal(await check('config.yaml'), 'run');
  },
);

test(
  'a rejected token and a misspelled key are named with their remedies [full]',
  { skip },
  async (t) => {
    const folder = await home(t);
    const app = checkout(folder, 'app', { 'skein.yaml': 'modules:\n  a:\n    rnu: make\n' });
    const url = `${await serve(t, folder, 'x-access-token:other')}/app`;
    const { list, prepare } = follow(t, `${folder}/refused`, url);
    await assert.rejects(list(), /rejected the credentials.*`skein secret set T`$/);
    await assert.rejects(prepare(), /`skein secret set T`$/);
    assert.match(
      await said(follow(t, `${folder}/node`, app).prepare()),
      /^invalid: skein\.yaml:3:5 unknown key `rnu`.*did you mean `run`.*has nothing to run/s,
    );
  },
);

test(
  '`base` adds the default branch and the base of a pull request [full]',
  { skip },
  async (t) => {
    const folder = await home(t);
    const app = checkout(folder, 'app', {
      'skein.yaml': `source: { git: true, base: true, depth: 1 }\n${MODULES}`,
    });
    git(app, 'checkout', '-qb', 'release');
    commit(app, { released: '' });
    git(app, 'checkout', '-qb', 'fix');
    for (const fixed of '12') commit(app, { fixed });
    const { revision } = pull(app, false);
    for (const branch of ['release', 'main']) {
      git(app, 'checkout', '-q', branch);
      commit(app, { later: branch });
    }
    const work = path.join(folder, 'work');
    const put = place.putFiles.bind(place);
    t.mock.method(place, 'putFiles', (names: string[]) => {
      for (const name of names) copyGitFile(name, work);
      return put(names);
    });
    const { outcome, warnings } = await follow(t, `${folder}/node`, app).prepare('HEAD', {
      event: 'pull-request',
      revision: { ...revision!, pullRequest: { ...revision!.pullRequest!, base: 'release' } },
    });
    assert.deepEqual([outcome.type, warnings], ['run', []]);
    const changes = ['origin/release', 'release', 'origin/main', 'main', 'origin/HEAD'].map(
      (base) => git(work, 'diff', '--name-only', `${base}...HEAD`),
    );
    assert.deepEqual(changes, ['fixed', 'fixed', ...Array<string>(3).fill('fixed\nreleased')]);
  },
);

test('only a pipeline with `base` waits for the default branch [full]', { skip }, async (t) => {
  const folder = await home(t);
  const app = checkout(folder, 'app', { 'skein.yaml': MODULES });
  git(app, 'tag', 'v1');
  commit(app, { large: '' });
  const { outcome } = await follow(t, `${folder}/node`, app).prepare('v1', { event: 'tag' });
  assert.equal(outcome.type, 'run');
  const mirrors = path.join(folder, 'node', 'mirrors');
  const mirror = path.join(mirrors, readdirSync(mirrors)[0]!);
  const fetched = git(mirror, '--git-dir=.', 'rev-list', '--all');
  assert.equal(fetched, git(app, 'rev-parse', 'v1'));
});
