/** The worker thread that reads and writes small files. It sends one result per job, in order. */
import { parentPort } from 'node:worker_threads';
import { doSmallJob, type SmallJob } from './small-io.ts';

parentPort!.on('message', (job: SmallJob) => {
  const result = doSmallJob(job);
  parentPort!.postMessage(
    result,
    result.bytes.byteLength > 0 ? [result.bytes.buffer as ArrayBuffer] : [],
  );
});
