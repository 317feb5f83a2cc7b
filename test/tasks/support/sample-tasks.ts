/** Tasks that use every feature. `cases.ts` says what they must give. */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { defineTasks, type TaskContext } from 'skein/tasks';

const task = defineTasks(import.meta.filename);

export const echo = task('echo', { fn: (input) => input });
export const relay = task('relay', { needs: { echo }, fn: (_, { needs }) => needs.echo });
export const strict = task('strict', { cache: 'strict', fn: (n: number) => n + 1 });

const list = task('list', { fn: (input: { list: unknown[] }) => input.list });
export const wrapped = task.each('wrapped', list, { fn: (element) => [element] });
export const unwrapped = task.each('unwrapped', wrapped, { fn: ([element]) => element });
export const gathered = task('gathered', {
  needs: { list, unwrapped },
  fn: (_, { needs }) => needs,
});
const cachedItems = task.each('cached-items', list, { cache: true, fn: (element) => element });
export const cached = task('cached', {
  cache: 'strict',
  needs: { cachedItems },
  fn: (_, { needs }) => needs.cachedItems,
});
const sized = task.each('sized', list, {
  needs: { list },
  fn: (_, { needs, input }) => needs.list.length + input.list.length,
});
export const shares = task.each('shares', sized, {
  needs: { sized },
  fn: (size, { needs }) => [size, needs.sized],
});

export const optional = task('optional', {
  if: (input: { runs: boolean }) => input.runs,
  outputs: { note: 'note.txt' },
  fn: () => writeFile('note.txt', 'noted').then(() => 1),
});
const reader = task('reader', {
  needs: { optional },
  inputs: { note: optional.outputs.note },
  fn: async (_, { needs, inputs }) => [
    needs.optional,
    inputs.note && (await readFile(inputs.note, 'utf8')),
  ],
});
export const afterSkip = task('after-skip', {
  needs: { reader },
  fn: (_, { needs }) => needs.reader,
});
export const skippedItems = task.each('skipped-items', list, { if: () => false, fn: () => 1 });

function fail(): number {
  throw Object.assign(new RangeError('out of range'), { status: 404 });
}

const excused = task('excused', { 'continue-on-error': true, fn: fail });
export const some = task.each('some', list, {
  'continue-on-error': true,
  fn: (element) => element ?? fail(),
});
const survivors = task.each('survivors', some, { fn: (element) => element });
export const tolerant = task('tolerant', {
  needs: { excused, some, survivors },
  fn: (_, { needs }) => needs,
});
export const retried = task('retried', {
  retry: { attempts: 2, backoff: '1ms' },
  fn: (_, { attempt }) => (attempt === 1 ? fail() : attempt),
});

const broken = task('broken', { fn: fail });
const blocked = task('blocked', { needs: { broken }, fn: () => 1 });
export const cleanup = task('cleanup', {
  needs: { blocked },
  if: 'always()',
  fn: (file: string, { needs }) => writeFile(file, String(needs.blocked)),
});
export const alarm = task('alarm', { needs: { echo }, if: 'failure()', fn: () => 'alarm' });
export const unsendable = task('unsendable', { fn: () => ({ a: [Promise.resolve()] }) });
export const huge = task('huge', { fn: () => 'x'.repeat(2 ** 20) });
export const command = task('command', {
  env: { WHO: 'Ada' },
  fn: (script: string, { exec }) => exec(script),
});
export const program = task('program', {
  fn: (word: string, { exec }) =>
    exec('sh', ['-c', 'echo "$0$X"; exit 4', word], { check: false, env: { X: '!' } }),
});

const step = defineTasks(import.meta.filename, { source: 'source' });

export const greeting = step('greeting', {
  source: ['source/*.txt'],
  fn: () => readFile('source/greeting.txt', 'utf8'),
});
export const build = step('build', {
  outputs: { site: 'dist' },
  fn: async (_, { exec }) => void (await exec('mkdir dist; cp source/greeting.txt dist')),
});
const pages = step.each('pages', list, {
  outputs: { page: 'page.txt' },
  fn: () => writeFile('page.txt', ''),
});
export const listing = step('listing', {
  inputs: { site: build.outputs.site, pages: pages.outputs.page },
  fn: (_, { inputs }) =>
    Promise.all(
      [inputs.site, inputs.pages].map(async (directory) =>
        (await readdir(directory, { recursive: true })).sort(),
      ),
    ),
});

class Declined extends Error {}
class Expired extends Declined {}

const endings = {
  class: () => Promise.reject(new Declined()),
  subclass: () => Promise.reject(new Expired()),
  name: () => Promise.reject(Object.assign(new Error(), { name: 'Gone' })),
  other: () => Promise.reject(new TypeError('Declined')),
  unsendable: () => new WeakMap(),
  huge: () => 'x'.repeat(2 ** 20),
};
const endsOnce = {
  retry: { attempts: 2, backoff: '1ms', never: ['Declined', 'MODULE_TIMEOUT', 'Gone'] },
  fn: (how: unknown, { attempt }: TaskContext) =>
    attempt === 1 ? endings[how as keyof typeof endings]() : 'retried',
} as const;
export const ending = task('ending', endsOnce);
export const endingItems = task.each('ending-items', list, endsOnce);
