/**
 * Converts a sheet of an .xlsx workbook to CSV on a thread of its own. Only that thread loads the
 * libraries, and a workbook can neither block the node nor exhaust its memory.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { programPath } from '../../../programs.ts';
import { TableProblem, type SheetText, type TableRequest } from '../read/table.ts';
import { WORKBOOK_HEAP_MIB_MAX, WORKBOOK_READ_MS_MAX } from './limits.ts';

export interface WorkbookTask {
  readonly bytes: Uint8Array;
  readonly request: TableRequest;
}

export type WorkbookAnswer = SheetText | { readonly problem: string };

/** Workbooks are read one at a time, so that the memory of their threads does not add up. */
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

async function readOnThread(task: WorkbookTask): Promise<SheetText> {
  const worker = new Worker(programPath('workbook-thread'), {
    workerData: task,
    // Flags of an embedding program, such as --input-type, may be invalid for a thread.
    execArgv: [],
    resourceLimits: { maxOldGenerationSizeMb: WORKBOOK_HEAP_MIB_MAX },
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
