/** Compares the generated pages of docs/reference with the code, or writes them for `npm run docs`. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { ReferenceText } from '../../../src/pipeline/fields/reference-text.ts';
import { GENERATED_NOTICE, repository } from '../support/pages.ts';

const templates = path.join(repository, 'test/docs/templates');
const isRewriting = process.argv.includes('--rewrite');

/** Code blocks are matched whole, so that a comment in one is not taken for a heading. */
const CODE_BLOCK_OR_HEADING = /^```.*?^```|^##/gms;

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

export function tableOf(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const row = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [row(heads), `|${heads.map(() => '---').join('|')}|`, ...rows.map(row)].join('\n');
}

/** Joins blocks of Markdown, and leaves out the empty ones. */
export function joinBlocks(blocks: readonly string[]): string {
  return blocks.filter((block) => block !== '').join('\n\n');
}

/** Returns the `reference` of a declaration, with its headings directly below a heading of `level`. */
export function detailsUnder(level: string, reference: ReferenceText | undefined): string {
  if (reference === undefined) return '';
  if (typeof reference !== 'string') return reference[0];
  return readFileSync(path.join(repository, reference), 'utf8')
    .trimEnd()
    .replaceAll(CODE_BLOCK_OR_HEADING, (match) => (match === '##' ? `${level}#` : match))
    .replaceAll('](/', '](');
}
