/** The queries about the history. Other versions send the same names, so never rename one. */
import { query } from '../../../runtime/client/queries/query.ts';
import { isHistoryQuery, retainedPage } from './retained-page.ts';
import { withExpiredRuns } from './search.ts';

export const historyQueries = {
  history: query(isHistoryQuery, retainedPage, { complete: withExpiredRuns }),
};
