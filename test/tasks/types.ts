/** Type tests, which `npm run types` checks. Nothing calls these functions. */
import { defineTasks, runLocally, type InputOf, type ResultOf } from 'skein/tasks';

type Same<A, B> = 0 extends 1 & A ? false : [A, B] extends [B, A] ? true : false;
type All<T extends true[]> = T;

const task = defineTasks(import.meta.filename);
const fn = (): number => 1;

const load = task('load', { fn: async (input: { day: Date }) => [{ at: input.day, cents: 1n }] });
const send = task('send', {
  needs: { load },
  fn: (input: { to: string }, { needs }) => input.to.repeat(needs.load.length),
});
const cents = task.each('cents', load, { fn: async (row) => row.cents });
const maybe = task('maybe', {
  needs: { load },
  if: (_, { needs }) => needs.load.length > 0,
  outputs: { log: 'log.txt' },
  fn: (input: { n: number }, { needs }) => [input.n, needs.load.length],
});
const late = task('late', { fn, if: async (input: { go: boolean }) => input.go });
const excused = task('excused', { fn, 'continue-on-error': true });
const required = task('required', { fn, 'continue-on-error': false, outputs: { site: 'dist' } });
const ordered = task('ordered', { fn, after: [load, late] });
const cleanup = task('cleanup', { if: 'always()', needs: { send }, fn: (_, { needs }) => needs });
const alarm = task('alarm', { if: 'failure()', fn });
const paths = task('paths', {
  inputs: { log: maybe.outputs.log, site: required.outputs.site, ref: 'share:lab/ref' },
  fn: (_, { inputs }) => inputs,
});

export type Inferred = All<
  [
    Same<InputOf<typeof send>, { day: Date; to: string }>,
    Same<InputOf<typeof ordered>, { day: Date; go: boolean }>,
    Same<InputOf<typeof paths>, { day: Date; n: number }>,
    Same<InputOf<typeof cents>, { day: Date }>,
    Same<ResultOf<typeof send>, string>,
    Same<ResultOf<typeof cents>, bigint[]>,
    Same<ResultOf<typeof maybe>, number[] | undefined>,
    Same<ResultOf<typeof late>, number | undefined>,
    Same<ResultOf<typeof excused>, number | undefined>,
    Same<ResultOf<typeof required>, number>,
    Same<ResultOf<typeof cleanup>, { send: string | undefined }>,
    Same<ResultOf<typeof alarm>, number | undefined>,
    Same<ResultOf<typeof paths>, { log: string | undefined; site: string; ref: string }>,
  ]
>;

export function mistakes(): void {
  runLocally(task('optional', { fn: (input?: { n: number }) => input }));
  // @ts-expect-error The field is misspelt.
  task.each('a', load, { fn: (row) => row.cent });
  // @ts-expect-error The dependency is not declared.
  task('a', { needs: { load }, fn: (_, { needs }) => needs.send });
  // @ts-expect-error The dependency may have been skipped.
  task('a', { needs: { maybe }, fn: (_, { needs }) => needs.maybe.length });
  // @ts-expect-error A name is no task.
  task('a', { needs: { load: 'load' }, fn });
  // @ts-expect-error A function is no task.
  task('a', { needs: { fn }, fn });
  // @ts-expect-error The option is misspelt.
  task('a', { retries: 3, fn });
  // @ts-expect-error A duration needs a unit.
  task('a', { timeout: 30, fn });
  // @ts-expect-error A condition is no expression.
  task('a', { if: 'params.go', fn });
  // @ts-expect-error The output is misspelt.
  task('a', { inputs: { site: required.outputs.sight }, fn });
  // @ts-expect-error The result is no list.
  task.each('a', send, { fn });
  // @ts-expect-error The list may have been skipped.
  task.each('a', maybe, { fn });
  // @ts-expect-error The input lacks what a dependency asks for.
  runLocally(send, { to: 'Ada' });
  // @ts-expect-error The input is missing.
  runLocally(load);
}
