/** A thread that copies small files into a folder: one answer for each part. */
import { parentPort, workerData } from 'node:worker_threads';
import { copySmall } from './copy-small.ts';
import type { PlacedFile } from '../shared/messages.ts';

parentPort!.on('message', (part: readonly PlacedFile[]) =>
  parentPort!.postMessage(copySmall(workerData as string, part), []),
);
