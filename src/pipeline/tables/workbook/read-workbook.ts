/**
 * Converts a sheet of an .xlsx workbook to CSV on a thread of its own. Only that thread loads the
 * libraries, and a workbook can neither block the node nor exhaust its memory.
 */
import { once } from 'node:events';
import { totalmem } from 'node:os';
import { Worker } from 'node:worker_threads';
import { programPath } from '../../../programs.ts';
import { TableProblem, type SheetText, type TableRequest } from '../read/table.ts';
import {
  WORKBOOK_HEAP_MIB_MAX,
  WORKBOOK_MEMORY_SHARE_MAX,
  WORKBOOK_READ_MS_MAX,
} from './limits.ts';

export interface WorkbookTask {
  readonly bytes: Uint8Array;
  readonly request: TableRequest;
}

export type WorkbookAnswer = SheetText | { readonly problem: string };

/** Each calling thread reads one workbook at a time, so that their memory does not add up. */
let lastRead: Promise<unknown> = Promise.resolve();

/** @throws TableProblem */
export function readWorkbook(task: WorkbookTask): Promise<SheetText> {
  const read = lastRead.then(() => readOnThread(task));
  lastRead = read.then(
    () => undefined,
    () => undefined,
  );
  return read;
}

function heapMibMax(): number {
  // Without a limit on the process, `constrainedMemory` returns 0.
  const memoryMib = Math.min(totalmem(), process.constrainedMemory() || Infinity) / 1024 ** 2;
  return Math.min(WORKBOOK_HEAP_MIB_MAX, Math.floor(memoryMib * WORKBOOK_MEMORY_SHARE_MAX));
}

async function readOnThread(task: WorkbookTask): Promise<SheetText> {
  const worker = new Worker(programPath('workbook-thread'), {
    workerData: task,
    // Flags of an embedding program, such as --input-type, may be invalid for a thread.
    execArgv: [],
    resourceLimits: { maxOldGenerationSizeMb: heapMibMax() },
  });
  const signal = AbortSignal.timeout(WORKBOOK_READ_MS_MAX);
  try {
    const [answer] = (await once(worker, 'message', { signal })) as [WorkbookAnswer];
    if ('problem' in answer) throw new TableProblem(answer.problem);
    return answer;
  } catch (error) {
    const isOutOfMemory = (error as NodeJS.ErrnoException).code === 'ERR_WORKER_OUT_OF_MEMORY';
    if (!isOutOfMemory && !signal.aborted) throw error;
    throw new TableProblem(
      `takes too much ${isOutOfMemory ? 'memory' : 'time'} to read; save the sheet as "CSV UTF-8"`,
    );
  } finally {
    await worker.terminate();
  }
}
