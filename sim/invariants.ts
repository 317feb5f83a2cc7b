/** Collects the descriptions of the invariants from the tags in the comments of their checkers. */
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';

export interface DescribedInvariant {
  readonly id: string;
  readonly description: string;
  /** The checker's path from the repository's root. */
  readonly file: string;
}

/** A description continues on indented lines. */
const TAG = /^ \* @invariant (\w+) (.*(?:\n \* {3}.*)*)/gm;

/** Returns all invariants in the order of their IDs. */
export function readInvariants(): DescribedInvariant[] {
  return globSync('**/*.ts', { cwd: import.meta.dirname })
    .flatMap((file) => {
      const source = readFileSync(path.join(import.meta.dirname, file), 'utf8');
      return Array.from(source.matchAll(TAG), ([, id = '', text = '']) => ({
        id,
        description: text.replaceAll(/\n \* +/g, ' '),
        file: path.join('sim', file),
      }));
    })
    .toSorted((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));
}
