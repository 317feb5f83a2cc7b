/** Gives a local call the current directory and environment variables that it has on a node. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { isMainThread } from 'node:worker_threads';

const isInCall = new AsyncLocalStorage<true>();
/** Both belong to the whole process, so the calls of all local runs take turns. */
let latest: Promise<unknown> = Promise.resolve();

/** @param directory '' leaves the current directory as it is. */
export function withProcessState<T>(
  directory: string,
  env: Readonly<Record<string, string>>,
  call: () => Promise<T>,
): Promise<T> {
  if (isInCall.getStore()) throw new Error('a task cannot start runs; use `needs` or task.each');
  if (directory !== '' && !isMainThread)
    throw new Error('a task with files cannot run in a worker thread; in vitest, use --pool=forks');
  const result = latest.then(async () => {
    const home = process.cwd();
    const before = Object.keys(env).map((name) => [name, process.env[name]] as const);
    try {
      Object.assign(process.env, env);
      if (directory !== '') process.chdir(directory);
      return await isInCall.run(true, call);
    } finally {
      if (directory !== '') process.chdir(home);
      for (const [name, value] of before) {
        if (value === undefined) delete process.env[name];
        else process.env[name] = value;
      }
    }
  });
  latest = result.catch(() => undefined);
  return result;
}
