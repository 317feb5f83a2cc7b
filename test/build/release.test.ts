/** Checks the release script, the commit that a build records, and the GitHub workflows. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import { VERSION } from '../../src/version.ts';
import { plainEnvironment } from '../support/environment.ts';

const root = join(import.meta.dirname, '../..');
const PYPROJECT = 'clients/python/pyproject.toml';
const COMMIT = `node -p 'require("./scripts/commit.mjs").commitOf(".")'`;

function needs(...programs: readonly string[]): { skip: string | false } {
  const missing = programs.find((program) => spawnSync(program, ['--version']).status !== 0);
  return { skip: missing !== undefined && `${missing} is not installed` };
}

/** Commits the files that the scripts read to a new repository, and returns a shell in it. */
function repository(t: TestContext): (command: string) => string {
  const cwd = mkdtempSync(join(tmpdir(), 'skein-release-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  for (const file of [
    'scripts',
    '.gitattributes',
    'package.json',
    PYPROJECT,
    'src/core/cell/spec/level.ts',
  ])
    cpSync(join(root, file), join(cwd, file), { recursive: true });
  // The placeholder is already filled in if these tests run in a source archive.
  writeFileSync(join(cwd, 'scripts/archived-commit.txt'), '$Format:%H$\n');
  writeFileSync(join(cwd, 'CHANGELOG.md'), `## ${VERSION} (level ${LEVEL})\n`);
  mkdirSync(join(cwd, 'release/assets'), { recursive: true });
  const env = { ...plainEnvironment(), HOME: cwd };
  const shell = (command: string): string =>
    execFileSync('bash', ['-ec', command], { cwd, env, encoding: 'utf8', stdio: 'pipe' }).trim();
  shell(
    'git init; git config user.name a; git config user.email a@example.org; git add .; git commit -m one',
  );
  return shell;
}

test('the lock file, Python client and manual match the package version', () => {
  for (const [file, pattern] of [
    ['package-lock.json', /"name": "skein",\s+"version": "(.+)"/g],
    [PYPROJECT, /^version = "(.+)"/gm],
    ['docs/start/install.md', /skein-([\d.]+)\.tgz/g],
    ['docs/start/first-ten-minutes.md', /skein[- ](\d+\.\d+\.\d+)/g],
  ] as const) {
    const found = readFileSync(join(root, file), 'utf8').matchAll(pattern);
    assert.deepEqual(
      new Set(Array.from(found, ([, version]) => version)),
      new Set([VERSION]),
      file,
    );
  }
});

test(
  'a build records the commit of its checkout or archive, but not of an enclosing repository [full]',
  needs('git', 'bash'),
  (t) => {
    const shell = repository(t);
    const head = shell('git tag -a v1 -m v1; git rev-parse HEAD');
    assert.equal(shell(COMMIT), head);
    assert.equal(shell(`git archive --prefix=archive/ HEAD | tar x; cd archive; ${COMMIT}`), head);
    assert.equal(shell(`mkdir copy; cp -R scripts copy; cd copy; ${COMMIT}`), '');
    assert.equal(shell(`cd copy; SKEIN_BUILD_COMMIT=1a2b3c4d ${COMMIT}`), '1a2b3c4d');
    assert.throws(() => shell(`SKEIN_BUILD_COMMIT=main ${COMMIT}`), /but is "main"/);
    assert.equal(shell(`echo >> CHANGELOG.md; ${COMMIT}`), `${head}-dirty`);
  },
);

test(
  'a release tag must match the package version, the changelog and the checked-out commit [full]',
  needs('git', 'bash'),
  (t) => {
    const shell = repository(t);
    const check = `scripts/release.sh check v${VERSION}`;
    shell(`git tag v${VERSION}; ${check}`);
    assert.throws(() => shell('scripts/release.sh check v0.0.1'), /package\.json calls for/);
    for (const [change, error] of [
      ['git commit --allow-empty -m two', /does not point to/],
      ['touch stray', /not committed/],
      ['echo "## Unreleased" > CHANGELOG.md', /lacks the heading/],
      [`echo > ${PYPROJECT}`, /Set the version/],
    ] as const)
      assert.throws(() => shell(`${change}; ${check}`), error);
  },
);

test(
  'the release checksums cover the files of the current version [full]',
  needs('git', 'bash', 'sha256sum'),
  (t) => {
    const shell = repository(t);
    assert.throws(() => shell('scripts/release.sh checksums'));
    const files = [`skein-${VERSION}.tgz`, `skein_client-${VERSION}-py3-none-any.whl`];
    shell(
      `cd release/assets; touch skein-0.0.1.tgz ${files.join(' ')}; ../../scripts/release.sh checksums`,
    );
    assert.deepEqual(
      shell('cd release/assets; LC_ALL=C sha256sum -c SHA256SUMS').split('\n'),
      files.map((file) => `${file}: OK`),
    );
  },
);

for (const [linter, pattern] of [
  ['actionlint', '.github/workflows/*.yml'],
  ['shellcheck', 'scripts/*.sh'],
  ['shellcheck', '.ci/*'],
] as const)
  test(`${linter} accepts ${pattern} [full]`, needs(linter), () => {
    const files = globSync(pattern, { cwd: root });
    assert.notEqual(files.length, 0);
    const { status, stdout, stderr } = spawnSync(linter, files, { cwd: root, encoding: 'utf8' });
    assert.equal(status, 0, stdout + stderr);
  });
