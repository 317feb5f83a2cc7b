/** The driver of Python functions. */
import type { ActionOf, Driver } from '../driver.ts';

export const pythonDriver: Driver<ActionOf<'python'>> = {
  createRunner: () => ({
    start({ action }) {
      throw new Error(`this node cannot run the Python function in ${action.sourceName}`);
    },
  }),
};
