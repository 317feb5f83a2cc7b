/** The routes through which a client receives the results of a run that does not fit on the nodes. */
import * as z from 'zod';
import { ITEMS_PER_ENTRY_MAX } from '../../core/cell/spec/limits.ts';
import { operation } from '../server/operation.ts';
import { requestKeySchema } from '../server/schemas.ts';

const count = z.int().min(0);

const capacitySchema = z
  .strictObject({
    capacity: z
      .strictObject({
        bytes: z.number().meta({ description: 'What is free, and what could be evicted' }),
        quotaBytes: z.number(),
        slots: count.meta({ description: 'The number of slots in the cluster' }),
      })
      .nullable()
      .meta({ description: 'Null if runs cannot stream' }),
  })
  .meta({ id: 'BlobCapacity' });

const item = {
  module: count.meta({ description: "The item's position among the run's modules" }),
  hasSucceeded: z.boolean(),
};

const deliverySchema = z
  .strictObject({
    streams: z.boolean(),
    slots: count.meta({ description: 'The number of slots in the cluster' }),
    running: count.meta({ description: "The number of the run's modules that have a slot" }),
    awaiting: z.array(z.strictObject({ name: z.string(), ...item })).meta({
      description: 'The items that have ended and are not confirmed. Empty unless the run streams',
    }),
  })
  .meta({ id: 'RunDelivery' });

const confirmationSchema = z
  .strictObject({
    requestKey: requestKeySchema.meta({ description: 'The `Idempotency-Key` of the run' }),
    items: z.array(z.strictObject(item)).min(1).max(ITEMS_PER_ENTRY_MAX),
  })
  .meta({ id: 'DeliveryConfirmation' });

export const deliveryOperations = [
  operation('POST /api/v1/blobs:capacity', {
    summary: 'Check how much more this node can store',
    role: 'runner',
    isAudited: false,
    description: 'If `bytes` are free, the answer does not count the blobs that could be evicted.',
    body: z.strictObject({ bytes: count }).meta({ id: 'BlobCapacityRequest' }),
    answer: capacitySchema,
    hasOwnRoute: true,
    handle: async ({ api }, { body }) => ({
      capacity: (await api.streamingCapacity(body.bytes)) ?? null,
    }),
  }),
  operation('GET /api/v1/runs/{run}/delivery', {
    summary: 'List the items whose results the submitter has yet to confirm',
    role: 'viewer',
    answer: deliverySchema,
    handle: async ({ api }, { params: { run } }) => {
      const { awaiting, ...rest } = await api.delivery(run);
      return { ...rest, awaiting: [...awaiting] };
    },
  }),
  operation('POST /api/v1/runs/{run}:confirm', {
    summary: 'Confirm that the results of items are saved',
    role: 'runner',
    isAudited: false,
    description:
      'The nodes then delete the inputs and results of these items. The run must have `delivers` in its specification.',
    body: confirmationSchema,
    answer: z.strictObject({ confirmed: z.literal(true) }).meta({ id: 'DeliveryConfirmed' }),
    handle: async ({ api }, { params: { run }, body }) => {
      await api.confirmDelivery(run, body.requestKey.replaceAll('"', ''), body.items);
      return { confirmed: true as const };
    },
  }),
];

export type AwaitingItem = z.infer<typeof deliverySchema>['awaiting'][number];
