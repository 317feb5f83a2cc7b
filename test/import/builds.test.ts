/** Tests when the importers ask for a fixed path, the base branch and the files of failures. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { parse } from 'yaml';
import { importPipeline } from '../../src/import/import-definition.ts';

type Keys = Readonly<Record<string, unknown>>;

function imported(text: string) {
  const { yaml, notes } = importPipeline(text, 'ci.yml', () => undefined, 'app')[0]!;
  const { source, modules } = parse(yaml) as { source: Keys; modules: Record<string, Keys> };
  const having = (key: string): string[] =>
    Object.keys(modules).filter((name) => key in modules[name]!);
  const warnings = notes.flatMap(({ level, what }) => (level === 'check' ? what : [])).join('\n');
  const isSuggested = notes.some(
    ({ level, instead }) => level === 'info' && instead.includes('`fixed-path: true`'),
  );
  const todo = [(parse(yaml) as { todo?: string[] }).todo ?? []].flat().join('\n');
  return { source, having, warnings, isSuggested, todo };
}

const MATRIX = 'strategy: { matrix: { n: [1, 2] } },';

function github({ test: keys = MATRIX, merge = '' }) {
  return imported(`on: push
jobs:
  test:
    { runs-on: self-hosted, ${keys} steps: [{ run: make },
      { uses: actions/upload-artifact@v4, if: always(), with: { name: 'blob-\${{ github.job }}', path: out } }] }
  merge:
    { needs: test, runs-on: self-hosted, ${merge} steps: [{ uses: actions/download-artifact@v4 }] }
  notify: { needs: test, if: always(), runs-on: self-hosted, steps: [{ run: date }] }`);
}

const SHARDED = {
  matrix: 'shard: [1, 2]',
  runner: 'ubuntu-latest',
  run: 'npm test',
  path: 'out',
  download: '',
  merge: 'npx nyc merge out all.json',
  keys: '',
};

function sharded(changes: Partial<typeof SHARDED>) {
  const { matrix, runner, run, path, download, merge, keys } = { ...SHARDED, ...changes };
  const name = download === '' ? 'part' : 'coverage';
  return imported(`on: push
jobs:
  test:
    runs-on: ${runner}
    strategy: { matrix: { ${matrix} } }
    steps:
      - ${run.startsWith('uses') ? run : `run: ${run}`}
      - { uses: actions/upload-artifact@v4, with: { name: '${name}-\${{ strategy.job-index }}', path: '${path}' } }
  after:
    needs: test
    runs-on: ubuntu-latest
    ${keys}
    steps:
      - { uses: actions/download-artifact@v4, with: { ${download} } }
      - run: ${merge}`);
}

function gitlab(keys: string, merge = 'npx nyc merge out all.json') {
  return imported(`test: { stage: build, script: make, ${keys} }
merge: { script: ${merge} }
other: { script: coverage combine, dependencies: [] }
deploy: { stage: deploy, script: rsync -a --exclude coverage out host:/srv }`);
}

test('the shards and the merge of the published recipes get the fixed path', () => {
  for (const recipe of [
    {
      matrix: 'shardIndex: [1, 2], shardTotal: [2]',
      run: 'pnpm run test --reporter=blob --shard=${{ matrix.shardIndex }}/${{ matrix.shardTotal }}',
      path: '.vitest-reports/*',
      merge: 'npx vitest --merge-reports',
    },
    {
      matrix: 'n: [1, 2]',
      run: 'npx playwright test --shard=${{ matrix.n }}/2',
      merge: 'npx playwright merge-reports --reporter html ./all',
    },
    { run: 'npx jest --coverage', merge: 'npx nyc report --reporter=text -t coverage' },
    { run: 'npx jest --coverage', merge: 'npx istanbul-merge --out all.json */*.json' },
    { merge: 'npm run coverage:merge' },
    {
      matrix: 'group: [1, 2]',
      run: 'pytest --cov --splits 2 --group ${{ matrix.group }}',
      merge: 'coverage combine coverage*/.coverage*',
    },
    { matrix: 'python: [a, b]', path: '.coverage.*', merge: 'python -Im coverage combine' },
    { download: 'pattern: coverage-*', merge: 'make summary' },
  ]) {
    const { having, isSuggested } = sharded(recipe);
    assert.deepEqual([having('fixed-path'), isSuggested], [['test', 'after'], false], recipe.merge);
  }
});

test('other GitHub matrices get no fixed path, and a remark if they may be shards', () => {
  const systems = { runner: '${{ matrix.os }}', matrix: 'os: [ubuntu-latest, macos-latest]' };
  for (const [changes, expected] of [
    [{ ...systems, merge: 'gh release create v1 */*' }, false],
    [{ matrix: 'arch: [arm, x86]', run: 'uv sync --group dev', merge: './deploy.sh' }, false],
    [{ ...systems, run: 'pytest --cov', merge: 'coverage combine' }, true],
    [{ runner: 'windows-latest' }, true],
    [{ matrix: 'node: [22, 24]' }, true],
    [{ run: 'npx jest --coverage', merge: 'az storage blob upload-batch -s .' }, true],
    [{ download: 'pattern: coverage-*', merge: 'make', keys: 'environment: site' }, true],
  ] as const) {
    const { having, isSuggested } = sharded(changes);
    assert.deepEqual([having('fixed-path'), isSuggested], [[], expected], JSON.stringify(changes));
  }
});

test('of the later GitLab jobs, only one that merges reports gets the fixed path', () => {
  const artifacts = 'artifacts: { paths: [out] }';
  for (const [keys, merge, names, isSuggested] of [
    [`parallel: 2, ${artifacts}`, undefined, ['test', 'merge'], false],
    [
      `parallel: { matrix: [{ SHARD: [1, 2] }] }, ${artifacts}`,
      undefined,
      ['test', 'merge'],
      false,
    ],
    [`parallel: 2, ${artifacts}`, 'make', [], true],
    [`parallel: 2, tags: [saas-macos-medium-m1], ${artifacts}`, undefined, [], true],
    [`parallel: { matrix: [{ ARCH: [arm, x86] }] }, ${artifacts}`, 'make', [], false],
    [artifacts, undefined, [], false],
    ['parallel: 2', undefined, [], false],
  ] as const) {
    const found = gitlab(keys, merge);
    assert.deepEqual([found.having('fixed-path'), found.isSuggested], [names, isSuggested], keys);
  }
});

test('merged shards that call Docker or sudo get a todo instead of the fixed path', () => {
  for (const run of ['docker compose up', 'sudo make']) {
    const { having, todo } = sharded({ run });
    assert.deepEqual(having('fixed-path'), []);
    assert.match(todo, /`test` calls `(?:docker|sudo)`, so it gets no `fixed-path`/);
  }
  const plain = sharded({ run: 'cat docker/notes' });
  assert.deepEqual([plain.having('fixed-path').length, plain.todo], [2, '']);
  const shards = 'parallel: 2, artifacts: { paths: [out] }';
  const { having, warnings, todo } = gitlab(shards, 'coverage combine && scp .coverage host:/srv');
  assert.deepEqual([having('fixed-path').length, todo], [2, '']);
  assert.match(warnings, /`ssh` may refuse/);
});

test('a shard in which Playwright may call sudo keeps the fixed path, with a warning', () => {
  const { having, warnings } = sharded({ run: 'npx playwright install --with-deps' });
  assert.deepEqual(having('fixed-path'), ['test', 'after']);
  assert.match(warnings, /Playwright can install system libraries only as root/);
});

test('a GitHub job asks for failed files only if it downloads after a failure', () => {
  for (const [keys, expected] of [
    [{ merge: 'if: always(),' }, ['merge']],
    [{ test: 'continue-on-error: true,' }, ['merge']],
    [{ test: 'continue-on-error: false,' }, []],
    [{ merge: 'if: success(),' }, []],
    [{}, []],
  ] as const)
    assert.deepEqual(github(keys).having('failed-files'), expected, JSON.stringify(keys));
});

test('a GitHub job that fetches the history gets the base branch, and may name it', () => {
  for (const [inputs, run, base, todo] of [
    ['fetch-depth: 0', 'make', true, []],
    ['fetch-depth: 0', 'git diff origin/main', true, []],
    ['fetch-depth: 0', 'git diff origin/other', true, ['a']],
    ['fetch-depth: 0', 'git push origin main', true, ['a']],
    ['', 'git fetch --unshallow', true, ['a']],
    ['fetch-depth: 2', 'git diff origin/main', undefined, ['a']],
    ['fetch-tags: true', 'make', undefined, []],
  ] as const) {
    const steps = `[{ uses: actions/checkout@v4, with: { ${inputs} } }, { run: ${run} }]`;
    const { source, having } = imported(
      `on: push\njobs: { a: { runs-on: self-hosted, steps: ${steps} } }`,
    );
    assert.deepEqual([source['base'], having('todo')], [base, todo], `${inputs} ${run}`);
  }
});

test('a GitLab job that fetches the history gets the base branch', () => {
  for (const [text, base] of [
    ['variables: { GIT_DEPTH: 0 }\na: { script: make }', true],
    ['a: { script: make, variables: { GIT_DEPTH: "" } }', true],
    ['a: { script: git fetch origin $CI_DEFAULT_BRANCH }', true],
    ['a: { script: git describe, variables: { GIT_DEPTH: 10 } }', undefined],
    ['a: { script: make, variables: { GIT_DEPTH: 0, GIT_STRATEGY: none } }', undefined],
  ] as const)
    assert.equal(imported(text).source['base'], base, text);
});
