/**
 * A worker thread that copies batches of small files into a directory, and replies to each batch
 * with the files it skipped.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { copySmall } from './copy-small.ts';
import type { PlacedFile } from '../shared/messages.ts';

parentPort!.on('message', (part: readonly PlacedFile[]) =>
  parentPort!.postMessage(copySmall(workerData as string, part), []),
);
