/** The tasks of `processes.e2e.ts`. */
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, defineTasks } from 'skein/tasks';

const task = defineTasks(import.meta.filename);
const skein = connect();
const retry = { attempts: 2, backoff: '1ms' } as const;
const loaded = {
  pid: process.pid,
  region: process.env['REGION'],
  hasSecret: 'API_KEY' in process.env,
};
const fn = (): typeof loaded => loaded;

export const first = task('first', { fn });
export const second = task('second', { retry: { never: 'Gone' }, fn });
export const east = task('east', { env: { REGION: 'east' }, fn });
export const west = task('west', { env: { REGION: 'west' }, fn });
export const secret = task('secret', { secrets: 'API_KEY', fn });

export const waiting = task('waiting', {
  requires: { cpu: 0.01 },
  fn(file: string, { signal }) {
    appendFileSync(file, '.');
    return sleep(600_000, undefined, { signal });
  },
});

export const leaking = task('leaking', {
  secrets: 'API_KEY',
  retry,
  fn(into: 'result' | 'job', { attempt, env }) {
    if (into === 'job') return skein.trigger('child', env['API_KEY']);
    return attempt === 1 ? env['API_KEY'] : 'retried';
  },
});

export const child = task('child', { fn: (input) => input });

export interface Order {
  readonly name: string;
  readonly inputs: readonly unknown[];
  readonly options?: object;
}

export const parent = task('parent', {
  retry,
  async fn({ name, inputs, options }: Order, { attempt }) {
    const runs = await Promise.all(inputs.map((input) => skein.trigger(name, input, options)));
    if (attempt === 1) throw new Error('busy');
    return runs.map(({ id }) => id);
  },
});
