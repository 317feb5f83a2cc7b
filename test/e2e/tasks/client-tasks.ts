/** The tasks that the client's tests run. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineTasks } from 'skein/tasks';

const task = defineTasks(import.meta.filename);

export const echo = task('echo', { fn: (input: unknown) => input });

export const root = task('root', {
  cache: true,
  fn: (n: number) => {
    if (n < 0) throw Object.assign(new RangeError(`${n} is negative`), { status: 400 });
    return Math.sqrt(n);
  },
});

export const doubledRoot = task('doubled', {
  needs: { root },
  fn: (_, { needs }) => 2 * needs.root,
});

/** Returns `n` once the file `gate` exists. */
export const gated = task('gated', {
  fn: async ({ n, gate }: { n: number; gate: string }, { progress, signal }) => {
    console.log('before');
    progress(0.5, 'waiting');
    while (!existsSync(gate)) await sleep(20, undefined, { signal });
    console.log('after');
    return n;
  },
});

const draft = task('draft', {
  outputs: { text: 'draft.txt' },
  fn: () => writeFileSync('draft.txt', 'draft'),
});

export const site = task('site', {
  inputs: { text: draft.outputs.text },
  outputs: { pages: 'site' },
  fn: () => {
    mkdirSync('site');
    for (const name of ['a', 'b']) writeFileSync(`site/${name}.html`, name);
  },
});

export const failing = task('failing', {
  fn: (_input: unknown) => {
    throw new Error('refused');
  },
});
