/**
 * Calls a function through BullMQ's sandboxed processors, on a Redis that syncs every write. One
 * listener collects the results, which is cheaper than `waitUntilFinished` for each job.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { connectionTo, loadBullMq, MODULES } from './bullmq-api.ts';
import { RedisServer } from './redis.ts';

/**
 * A job adds four events to BullMQ's stream, which keeps only 10,000 by default. It must hold those of
 * the largest burst, 10,000 jobs, or a listener that falls behind waits forever for a result.
 */
const EVENTS_MAX = 50_000;

export interface Calls {
  /** The processes that serve the calls, without their children. */
  readonly pids: readonly number[];
  run(input: number): Promise<unknown>;
  map(inputs: readonly number[]): Promise<unknown[]>;
}

/**
 * @param slots The number of child processes of each worker.
 * @throws PeerMissing
 */
export async function startBullMqCalls(
  slots: readonly number[],
): Promise<Calls & { stop(): Promise<void> }> {
  const { Queue, QueueEvents } = await loadBullMq();
  const redis = await RedisServer.start('always');
  const options = { connection: connectionTo(redis.port) };
  const processor = join(import.meta.dirname, '../tasks/echo-processor.ts');
  const workers = slots.map((count) =>
    fork(join(import.meta.dirname, 'bullmq-worker.ts'), [`${redis.port}`, `${count}`, processor]),
  );
  const queue = new Queue(MODULES, { ...options, streams: { events: { maxLen: EVENTS_MAX } } });
  const events = new QueueEvents(MODULES, options);
  await Promise.all([events.waitUntilReady(), ...workers.map((one) => once(one, 'message'))]);

  const waiting = new Map<string, (result: unknown) => void>();
  events.on('completed', ({ jobId, returnvalue }) => {
    waiting.get(jobId)?.(returnvalue);
    waiting.delete(jobId);
  });
  let count = 0;
  const newJob = (n: number) => {
    const jobId = `job-${count++}`;
    const result = new Promise((resolve) => waiting.set(jobId, resolve));
    return { name: 'echo', data: { n }, opts: { jobId }, result };
  };
  return {
    pids: [redis.pid, ...workers.map(({ pid }) => pid!)],
    async run(input) {
      const { name, data, opts, result } = newJob(input);
      await queue.add(name, data, opts);
      return result;
    },
    async map(inputs) {
      const jobs = inputs.map(newJob);
      await queue.addBulk(jobs);
      return Promise.all(jobs.map(({ result }) => result));
    },
    async stop() {
      const gone = workers.map((worker) => once(worker, 'exit'));
      for (const worker of workers) worker.disconnect();
      await Promise.all([...gone, queue.close(), events.close()]);
      await redis.stop();
    },
  };
}
