/** The route through which clients look at shares while they compile a run. */
import * as z from 'zod';
import { SkeinError } from '../../../errors.ts';
import { questionSchema, resultsSchema } from '../io/questions.ts';
import { operation } from '../../../http/server/operation.ts';

const BODY_BYTES_MAX = 8 * 1024 * 1024;

export const shareOperations = [
  operation('POST /api/v1/shares:list', {
    role: 'runner',
    isAudited: false,
    summary: 'List files on a share',
    description:
      'Any node that has the share answers, with one result per query. A response without `results` means that the listing is still in progress: repeat the request to keep waiting.',
    body: questionSchema.extend({
      id: z.string().min(1).max(100).describe('A random text that is new for each listing.'),
    }),
    bodyBytesMax: BODY_BYTES_MAX,
    answer: z.object({ results: resultsSchema.optional() }),
    hasOwnRoute: true,
    handle: async ({ shares }, { body: { id, ...question } }) => {
      if (shares === undefined)
        throw new SkeinError('REQUEST_INVALID', 'This node cannot list shares');
      const results = await shares.poll(id, question);
      return results === undefined ? {} : { results };
    },
  }),
];
