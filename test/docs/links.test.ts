/** Checks that links to pages resolve, in the pages themselves and in the rest of the repository. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { pages, repository, type Page } from './support/pages.ts';

const anchorsOf = new Map(pages.map(({ file, anchors }) => [file, anchors]));

/** @param target A path from the repository's root, with an optional anchor. */
function resolves(target: string): boolean {
  const [file = '', anchor] = target.split('#');
  if (anchor === undefined) return existsSync(path.join(repository, file));
  return anchorsOf.get(file)?.has(anchor) === true;
}

function linksOf({ file, prose }: Page): string[] {
  return Array.from(prose.matchAll(/\]\((?!https?:)([^)\s]+)\)/g), ([, target = '']) =>
    target.startsWith('#') ? file + target : path.posix.join(path.posix.dirname(file), target),
  );
}

function brokenIn(file: string, targets: readonly string[]): string[] {
  return targets.filter((target) => !resolves(target)).map((target) => `${file} → ${target}`);
}

test('every link and anchor in the pages resolves', () => {
  assert.deepEqual(
    pages.flatMap((page) => brokenIn(page.file, linksOf(page))),
    [],
  );
});

test('every page of the manual is in a table of contents', () => {
  const manual = pages.filter(({ file }) => file.startsWith('docs/'));
  const indexes = manual.filter(({ file }) => file.endsWith('/README.md'));
  const listed = new Set(['docs/README.md', ...indexes.flatMap(linksOf)]);
  assert.deepEqual(
    manual.map(({ file }) => file).filter((file) => !listed.has(file)),
    [],
  );
});

const SOURCES = [
  '{src,sim,bench,clients,deploy,examples,scripts,test,.github}/**/*.{ts,tsx,mjs,html,py,toml,sh,yml,yaml}',
  'deploy/**/*.json',
  '{Dockerfile,*.yml,*.yaml,.ci/run,.ci/install}',
];

/** These files name pages of earlier releases, or of made-up repositories. */
const FOREIGN =
  /^test\/(?:e2e\/)?site\/|^test\/e2e\/support\/released|^(?:sim|test\/features)\/repositories\//;
const PAGE =
  /(?<![\w.-])(?:docs\/[\w/-]+|(?:src|sim|bench|test|deploy|examples|clients)\/[\w/-]*(?:README|DESIGN))\.md(?:#[\w-]+)?/g;

test('every page that a message, help text, comment or the web UI names exists', () => {
  const named = globSync(SOURCES, { cwd: repository })
    .map((file) => file.replaceAll('\\', '/'))
    .filter((file) => !FOREIGN.test(file))
    .map((file) => ({
      file,
      targets: readFileSync(path.join(repository, file), 'utf8').match(PAGE) ?? [],
    }));
  assert.ok(named.flatMap(({ targets }) => targets).length > 100);
  assert.deepEqual(
    named.flatMap(({ file, targets }) => brokenIn(file, targets)),
    [],
  );
});
