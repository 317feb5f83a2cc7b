/** The worker thread that converts one sheet of a workbook to CSV. */
import { parentPort, workerData } from 'node:worker_threads';
import { errorMessage } from '../../../errors.ts';
import { quote } from '../../text/problems.ts';
import { TableProblem } from '../read/table.ts';
import { openWorkbook } from './open-workbook.ts';
import type { WorkbookAnswer, WorkbookTask } from './read-workbook.ts';
import { sheetText } from './sheet-text.ts';

async function answer({ bytes, request }: WorkbookTask): Promise<WorkbookAnswer> {
  try {
    return sheetText(await openWorkbook(bytes), request);
  } catch (error) {
    if (error instanceof TableProblem) return { problem: error.message };
    return {
      problem: `cannot be read as an .xlsx workbook (${quote(errorMessage(error))}); save it again, or save the sheet as "CSV UTF-8"`,
    };
  }
}

parentPort!.postMessage(await answer(workerData as WorkbookTask), []);
