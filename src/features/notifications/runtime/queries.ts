/** The queries about notifications. Other versions send the same names, so never rename one. */
import { nothing, query } from '../../../runtime/client/queries/query.ts';
import { listReceivers } from './views.ts';

export const notificationQueries = {
  receivers: query(nothing, listReceivers),
};
