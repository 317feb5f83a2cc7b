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
      .max(UPLOAD_LISTS_MAX),
    problem: z
      .string()
      .max(UPLOAD_PROBLEM_LENGTH_MAX)
      .exactOptional()
      .meta({ description: 'Why no more files will be uploaded' }),
    windows: z
      .array(
        z.strictObject({
          module: position.meta({ description: 'The position of a `foreach` module' }),
          end: position.meta({
            description:
              'The nodes keep the files of the items before this one, until those are confirmed',
          }),
          arrived: position.meta({ description: 'The items before this one have their files' }),
          failed: z.array(position).max(UPLOAD_FAILURES_MAX),
        }),
      )
      .max(UPLOAD_LISTS_MAX)
      .exactOptional()
      .meta({
        description: 'Makes the run stream. `sent` and `failed` of the lists are then ignored',
      }),
    awaitsItems: z.boolean().exactOptional().meta({
      description: 'Set while some results cannot be saved before further items have ended',
    }),
  })
  .refine(({ lists, windows }) => lists.length > 0 || windows !== undefined, {
    path: ['lists'],
    message: 'must not be empty without `windows`',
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
      const report = { ...body, requestKey, lists, problem };
      return { arrived: (await api.reportUpload(report)) ?? null };
    },
  }),
];
