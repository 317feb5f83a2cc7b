/** The queries about the history. Other versions send the same names, so never rename one. */
import { query } from '../../../runtime/client/queries/query.ts';
import { isHistoryQuery, retainedPage } from './retained-page.ts';
import { withExpiredRuns } from './search.ts';
import { matchingJobs } from './stored-jobs.ts';

export const historyQueries = {
  history: query(
    isHistoryQuery,
    function* (state, wanted, { slice }) {
      return retainedPage(state, wanted, yield* matchingJobs(state, wanted, slice));
    },
    { complete: withExpiredRuns },
  ),
};
