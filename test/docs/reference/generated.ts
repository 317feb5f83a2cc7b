/** Compares the generated pages of docs/reference with the code, or writes them for `npm run docs`. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { GENERATED_NOTICE, repository } from '../support/pages.ts';

export {
  detailsUnder,
  joinBlocks,
  tableOf,
} from '../../../src/cli/commands/help/entries/markdown.ts';

const templates = path.join(repository, 'test/docs/templates');
const isRewriting = process.argv.includes('--rewrite');

/** Returns a file of test/docs/templates, in which `{{name}}` stands for a generated part. */
export function fromTemplate(name: string, parts: Readonly<Record<string, string>> = {}): string {
  return readFileSync(path.join(templates, name), 'utf8').replaceAll(
    /^\{\{(\w+)\}\}$/gm,
    (_all, part: string) => parts[part] ?? assert.fail(`${name}: unknown part ${part}`),
  );
}

/** @param text Markdown whose links may start at the repository's root, as `docs/…` does. */
export function checkPage(name: string, text: string): void {
  const page = `docs/reference/${name}`;
  const expected = `${text.trimEnd()}\n`
    .replace('\n', `\n\n${GENERATED_NOTICE}\n`)
    .replaceAll(/(?<=\]\()(?:docs|src|sim|bench|examples|deploy|clients)\/[^)#]*/g, (target) =>
      path.posix.relative(path.posix.dirname(page), target),
    );
  const file = path.join(repository, page);
  if (isRewriting) writeFileSync(file, expected);
  assert.equal(readFileSync(file, 'utf8'), expected, `${page} is stale; run: npm run docs`);
}

/** Checks that a directory has exactly these pages. Their names are given without `.md`. */
export function checkDirectory(name: string, pages: Readonly<Record<string, string>>): void {
  const directory = path.join(repository, 'docs/reference', name);
  if (isRewriting) {
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory);
  }
  for (const [page, text] of Object.entries(pages)) checkPage(`${name}/${page}.md`, text);
  const stale = readdirSync(directory).filter((file) => !(path.basename(file, '.md') in pages));
  assert.deepEqual(stale, []);
}
