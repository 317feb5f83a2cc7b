import { defineTasks } from 'skein/tasks';

const task = defineTasks(import.meta.filename);

export const remind = task('remind', { fn: (text: string) => text });

export const reset = task('reset', { fn: (text: string) => text });
