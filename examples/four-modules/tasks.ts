/** The same four modules as typed tasks. Run them with `skein run examples/four-modules/tasks.ts`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { defineTasks } from 'skein/tasks';

const task = defineTasks(import.meta.filename);

const fetchData = task('FetchData', {
  fn: async (_, { log, signal }) => {
    log('Fetching data');
    await sleep(1000, undefined, { signal });
    return { fetchedAt: new Date(), readings: [3, 4, 5] };
  },
});

const validateEnvironment = task('ValidateEnvironment', {
  fn: async (_, { log, signal }) => {
    log('Validating the environment');
    await sleep(500, undefined, { signal });
  },
});

const processData = task('ProcessData', {
  needs: { data: fetchData },
  fn: async (_, { needs: { data }, log, signal }) => {
    log(`Processing the data from ${data.fetchedAt.toISOString()}`);
    await sleep(1000, undefined, { signal });
    return data.readings.reduce((sum, reading) => sum + reading, 0);
  },
});

export default task('PublishResults', {
  needs: { total: processData, validateEnvironment },
  fn: async (_, { needs, log, signal }) => {
    log('Publishing the results');
    await sleep(500, undefined, { signal });
    return { published: needs.total };
  },
});
