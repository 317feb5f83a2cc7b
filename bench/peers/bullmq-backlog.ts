/** Holds delayed jobs in BullMQ, on a Redis that syncs every write. */
import assert from 'node:assert/strict';
import { connectionTo, loadBullMq, MODULES } from './bullmq-api.ts';
import { RedisServer } from './redis.ts';

const DELAY_MS = 86_400_000;

export interface BullMqBacklog {
  readonly redis: RedisServer;
  add(key: string, input: string): Promise<unknown>;
  /** Kills Redis and starts it again. Returns the ms from its start until it holds the jobs. */
  restart(jobs: number): Promise<number>;
  stop(): Promise<void>;
}

/** @throws PeerMissing */
export async function startBullMqBacklog(): Promise<BullMqBacklog> {
  const { Queue } = await loadBullMq();
  const redis = await RedisServer.start('always');
  const open = () => new Queue(MODULES, { connection: connectionTo(redis.port) });
  let queue = open();
  return {
    redis,
    add: (jobId, input) => queue.add('remind', input, { jobId, delay: DELAY_MS }),
    async restart(jobs) {
      await queue.close();
      const began = performance.now();
      await redis.restart();
      queue = open();
      assert.equal(await queue.getDelayedCount(), jobs);
      return performance.now() - began;
    },
    async stop() {
      await queue.close();
      await redis.stop();
    },
  };
}
