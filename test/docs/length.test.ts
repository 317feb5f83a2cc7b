/** Keeps the handwritten manual short. docs/contributing/style.md says where details go instead. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { fragments, guides, handwritten, repository, type Page } from './support/pages.ts';

const GUIDE_WORDS_MAX = 900;
const ALL_GUIDES_WORDS_MAX = 33_000;
const MANUAL_WORDS_MAX = 55_000;
const GENERATED_PAGES_WORDS_MAX = 41_000;

/** Readers look things up in these pages, so they may be longer and have several tables. */
const LOOKUP_WORDS_MAX: Readonly<Record<string, number>> = {
  'docs/troubleshooting.md': 1500,
};

/** Counts as `wc -w` does. */
function wordsIn(pages: readonly Pick<Page, 'text'>[]): number {
  return pages.flatMap(({ text }) => text.match(/\S+/g) ?? []).length;
}

test('each guide is short, and has at most one table', () => {
  const problems: string[] = [];
  for (const page of guides) {
    const words = wordsIn([page]);
    const wordsMax = LOOKUP_WORDS_MAX[page.file] ?? GUIDE_WORDS_MAX;
    if (words > wordsMax)
      problems.push(`${page.file} has ${words} words; the limit is ${wordsMax}`);
    const tables = page.prose.match(/^\s*\|[ :]*---/gm)?.length ?? 0;
    if (tables > 1 && !(page.file in LOOKUP_WORDS_MAX))
      problems.push(`${page.file} has ${tables} tables`);
  }
  assert.deepEqual(problems, []);
});

test(`all guides together have at most ${ALL_GUIDES_WORDS_MAX} words`, () => {
  assert.ok(wordsIn(guides) <= ALL_GUIDES_WORDS_MAX, `they have ${wordsIn(guides)}`);
});

test(`the handwritten pages have at most ${MANUAL_WORDS_MAX} words`, () => {
  assert.ok(wordsIn(handwritten) <= MANUAL_WORDS_MAX, `they have ${wordsIn(handwritten)}`);
});

test(`the handwritten text of the generated pages has at most ${GENERATED_PAGES_WORDS_MAX} words`, () => {
  const templates = globSync('test/docs/templates/**/*.md', { cwd: repository });
  assert.ok(templates.length > 0);
  const words = wordsIn(
    [...fragments, ...templates].map((file) => ({
      text: readFileSync(path.join(repository, file), 'utf8'),
    })),
  );
  assert.ok(words <= GENERATED_PAGES_WORDS_MAX, `it has ${words}`);
});
