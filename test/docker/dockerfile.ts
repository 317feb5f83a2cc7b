/** The Dockerfile, parsed into instructions and stages. */
import { readFileSync } from 'node:fs';

/** Each instruction is one string: continued lines are joined, and comments are removed. */
export const instructions = readFileSync(new URL('../../Dockerfile', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => !line.startsWith('#'))
  .join('\n')
  .replaceAll(/\\\n\s*/g, '')
  .split('\n')
  .filter((line) => line !== '');

/** Each stage starts with its FROM instruction. The arguments before the first FROM form a group of their own. */
export const stages = instructions.reduce<string[][]>(
  (found, line) =>
    line.startsWith('FROM ')
      ? [...found, [line]]
      : [...found.slice(0, -1), [...(found.at(-1) ?? []), line]],
  [],
);
