/** Assembles the Markdown that the reference and `skein help TOPIC` share. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { ReferenceText } from '../../../../pipeline/fields/reference-text.ts';

const repository = path.resolve(import.meta.dirname, '../../../../..');

/** Code blocks are matched whole, so that a comment in one is not taken for a heading. */
const CODE_BLOCK_OR_HEADING = /^```.*?^```|^##/gms;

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
