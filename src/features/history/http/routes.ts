/** The route to search the history of runs. */
import { declaredFields } from '../../../api/view.ts';
import type { HistoryPlace } from '../../../runtime/api/history.ts';
import { callerOf } from '../../../http/auth/guard.ts';
import { mayReadTrigger } from '../../../http/auth/token-scope.ts';
import { operation } from '../../../http/server/operation.ts';
import { historyQuerySchema, historyRunSchema, historySchema } from './views.ts';

export const historyOperations = [
  operation('GET /api/v1/history', {
    summary: 'Search the summaries of all runs, newest first',
    role: 'viewer',
    scoped: 'read',
    description:
      'Covers unfinished, retained and expired runs. A page of large summaries, or one for a token with a scope, may have fewer runs than `limit`, so continue until `nextCursor` is null.',
    query: historyQuerySchema,
    answer: historySchema,
    async handle(
      { api },
      { query: { cursor, since, until, consistency = 'local', ...filter }, request },
    ) {
      const query = {
        ...filter,
        since: since === undefined ? undefined : Date.parse(since),
        until: until === undefined ? undefined : Date.parse(until),
        after: cursor === undefined ? undefined : placeOf(cursor),
      };
      const { runs, next, gaps } = await api.history(query, { consistency });
      return {
        runs: runs
          .filter(({ trigger }) => mayReadTrigger(callerOf(request), trigger?.name))
          .map((run) => declaredFields(historyRunSchema, run)),
        nextCursor: next && `${next.submittedAt}-${next.keys[0]}`,
        gaps,
      };
    },
  }),
];

function placeOf(cursor: string): HistoryPlace {
  const [time, ...keys] = cursor.split('-');
  return { submittedAt: Number(time), keys };
}
