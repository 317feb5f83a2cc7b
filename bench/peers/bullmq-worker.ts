/**
 * A BullMQ worker process that runs no-op jobs. With a FILE, it calls that in child processes.
 * Usage: `node bullmq-worker.ts PORT CONCURRENCY [FILE]`.
 */
import { connectionTo, loadBullMq, MODULES, RUNS } from './bullmq-api.ts';

const [port, concurrency] = process.argv.slice(2).map(Number);
const { Worker } = await loadBullMq();
const options = { connection: connectionTo(port!), concurrency: concurrency! };
const workers = [MODULES, RUNS].map(
  (queue) => new Worker(queue, process.argv[4] ?? (() => Promise.resolve(0)), options),
);
await Promise.all(workers.map((worker) => worker.waitUntilReady()));
process.send!('ready');
process.on('disconnect', () => process.exit(0));
