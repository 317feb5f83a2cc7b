import { setTimeout as sleep } from 'node:timers/promises';
import { defineTasks } from 'skein/tasks';

const task = defineTasks(import.meta.filename);

/** Stands in for slow work, such as rendering a document. */
export const render = task('render', {
  fn: async ({ pages }: { pages: number }, { progress, signal }) => {
    for (let page = 1; page <= pages; page++) {
      progress(page / pages, `page ${page} of ${pages}`);
      await sleep(200, undefined, { signal });
    }
    return { pages, finishedAt: new Date() };
  },
});

export default render;
