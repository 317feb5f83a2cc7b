/** The queries about followed repositories. Other versions send the same names, so never rename one. */
import { fields, query, text } from '../../../runtime/client/queries/query.ts';
import { findKnownRef } from './views.ts';

export const repositoryQueries = {
  knownRef: query(fields({ name: text, id: text, ref: text }), findKnownRef),
};
