import { defineTasks } from 'skein/tasks';

const task = defineTasks(import.meta.filename);

export const echo = task('echo', { fn: (n: number) => n });
