/** The route through which a client reports on files that it uploads while their run is in progress. */
import * as z from 'zod';
import { FILES_COUNT_MAX } from '../../core/cell/spec/limits.ts';
import { checkedCid } from '../../protocol/blobs/cid.ts';
import {
  UPLOAD_FAILURES_MAX,
  UPLOAD_LISTS_MAX,
  UPLOAD_PROBLEM_LENGTH_MAX,
} from '../../records/upload.ts';
import { operation } from '../server/operation.ts';
import { requestKeySchema } from '../server/schemas.ts';

const position = z.int().min(0).max(FILES_COUNT_MAX);

const reportSchema = z
  .strictObject({
    requestKey: requestKeySchema.meta({ description: 'The new `Idempotency-Key` of the run' }),
    sequence: z.int().min(0).meta({ description: 'The number of this report, from 0' }),
    lists: z
      .array(
        z.strictObject({
          cid: z.string().meta({ description: 'A file list, which is already uploaded' }),
          sent: position.meta({ description: 'The files before this position were uploaded' }),
          failed: z
            .array(position)
            .max(UPLOAD_FAILURES_MAX)
            .meta({ description: 'The positions of files that will not be uploaded' }),
        }),
      )
      .min(1)
      .max(UPLOAD_LISTS_MAX),
    problem: z
      .string()
      .max(UPLOAD_PROBLEM_LENGTH_MAX)
      .exactOptional()
      .meta({ description: 'Why no more files will be uploaded' }),
  })
  .meta({ id: 'UploadReport' });

const progressSchema = z
  .strictObject({
    arrived: z.array(z.int()).nullable().meta({
      description:
        'For each list, the position from which to continue. Null if the cluster cannot wait for files, so upload all of them first',
    }),
  })
  .meta({ id: 'UploadProgress' });

export const uploadOperations = [
  operation('POST /api/v1/uploads:report', {
    summary: 'Report on files that are uploaded while their run is in progress',
    role: 'runner',
    isAudited: false,
    description:
      'After a first report, this node accepts a run with that request key without the files of the lists. Each module starts when its files have arrived. Report at least every 60 s, or the modules whose files are missing fail.',
    body: reportSchema,
    answer: progressSchema,
    hasOwnRoute: true,
    handle: async ({ api }, { body }) => {
      const lists = body.lists.map((list) => ({ ...list, cid: checkedCid(list.cid).cid }));
      const problem = (body.problem ?? '').toWellFormed();
      const requestKey = body.requestKey.replaceAll('"', '');
      const report = { requestKey, sequence: body.sequence, lists, problem };
      return { arrived: (await api.reportUpload?.(report)) ?? null };
    },
  }),
];
