/** Routes to add, list, test and remove the cluster's receivers of notifications. */
import * as z from 'zod';
import { SkeinError } from '../../../errors.ts';
import { ADDRESS_FORMS, parseAddress } from '../../../pipeline/text/notify-address.ts';
import {
  eventNames,
  notifyFormats,
  type EventName,
} from '../../../records/automation/notifications.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import type { ReceiverView } from '../../../runtime/api.ts';
import { callerOf } from '../../../http/auth/guard.ts';
import { checked } from '../../../http/server/problem.ts';
import { count, nameSchema, time, warningShape } from '../../../http/views/common.ts';
import { operation } from '../../../http/server/operation.ts';
import { type View, declaredFields } from '../../../api/view.ts';

const DEFAULT_EVENTS: readonly EventName[] = eventNames.filter((name) => name !== 'success');

const pipelineSchema = z.string().min(1).max(NAME_LENGTH_MAX);

const addBodySchema = z
  .strictObject({
    name: nameSchema,
    url: z.string().meta({ description: 'The address. It is stored encrypted and never returned' }),
    format: z
      .enum(notifyFormats)
      .exactOptional()
      .meta({ description: 'Default: the format that the address selects, or `json`' }),
    on: z
      .array(z.enum(eventNames))
      .min(1)
      .exactOptional()
      .meta({ description: 'Default: every event except `success`' }),
    pipeline: pipelineSchema
      .exactOptional()
      .meta({ description: 'Restricts the events of runs to this pipeline' }),
  })
  .meta({ examples: [{ name: 'ops', url: 'ntfy+https://ntfy.example.com/ops' }] });

const receiverShape = {
  name: z.string(),
  id: z.string().meta({ description: 'Distinguishes receivers that share a name after a merge' }),
  address: z.string().meta({ description: 'Only the scheme and the host' }),
  format: z.enum(notifyFormats),
  on: z.array(z.enum(eventNames)),
  pipeline: z.string().nullable(),
  createdAt: time,
  createdBy: z.string(),
  pending: count.meta({ description: 'Notifications that have not been delivered yet' }),
  problem: z
    .strictObject({ state: z.enum(['retrying', 'failed']), error: z.string(), since: time })
    .nullable()
    .meta({ description: 'Null unless the latest delivery failed' }),
};

const receiverSchema = z.strictObject(receiverShape);
const listSchema = z
  .strictObject({ count, receivers: z.array(receiverSchema) })
  .meta({ id: 'ReceiverList' });
export type ReceiverListJson = z.infer<typeof listSchema>;

const addedSchema = z
  .strictObject({ ...receiverShape, ...warningShape })
  .meta({ id: 'ReceiverAdded' });

const testedSchema = z
  .strictObject({ name: z.string(), delivered: z.boolean(), error: z.string().nullable() })
  .meta({ id: 'ReceiverTested' });

const removedSchema = z
  .strictObject({ name: z.string(), ...warningShape })
  .meta({ id: 'ReceiverRemoved' });

export const receiverOperations = [
  operation('GET /api/v1/receivers', {
    summary: 'List the receivers of notifications',
    role: 'viewer',
    answer: listSchema,
    handle: async ({ api }) => {
      const receivers = (await api.notifications.list()).map(presentReceiver);
      return { count: receivers.length, receivers };
    },
  }),
  operation('POST /api/v1/receivers', {
    summary: 'Add a receiver of notifications, or replace the one with this name',
    role: 'admin',
    action: 'receivers.add',
    isWrite: true,
    body: addBodySchema,
    isBodySecret: true,
    answer: addedSchema,
    handle: async ({ api }, { body, request, write }) => {
      const address = parseAddress(body.url, body.format);
      if ('fault' in address)
        throw new SkeinError(
          'REQUEST_INVALID',
          `The address ${address.fault}. Use ${ADDRESS_FORMS}`,
        );
      const on = eventNames.filter((name) => (body.on ?? DEFAULT_EVENTS).includes(name));
      const receiver = { ...body, format: address.format, on, by: callerOf(request).name };
      const added = await api.notifications.add(receiver, write);
      return presentReceiver(added);
    },
  }),
  operation('POST /api/v1/receivers/{receiver}:test', {
    summary: 'Send a test notification from this node',
    role: 'admin',
    isAuditedFirst: true,
    description: 'It makes one attempt. The status is 200 even if `delivered` is false.',
    answer: testedSchema,
    handle: async ({ api }, { params }) => {
      const name = checked(nameSchema, params.receiver, 'The receiver name');
      const result = await api.notifications.test(name);
      return result.type === 'delivered'
        ? { name, delivered: true, error: null }
        : { name, delivered: false, error: result.error };
    },
  }),
  operation('DELETE /api/v1/receivers/{receiver}', {
    summary: 'Remove a receiver and its undelivered notifications',
    role: 'admin',
    description:
      "Given the name of a pipeline, it dismisses the failed deliveries to that pipeline's own receivers.",
    isWrite: true,
    answer: removedSchema,
    handle: async ({ api }, { params, write }) => {
      const name = checked(pipelineSchema, params.receiver, 'The receiver name');
      await api.notifications.remove(name, write);
      return { name };
    },
  }),
];

function presentReceiver({
  pipeline,
  by,
  problem,
  ...receiver
}: ReceiverView): View<typeof receiverSchema> {
  return declaredFields(receiverSchema, {
    ...receiver,
    pipeline: pipeline === '' ? null : pipeline,
    createdBy: by,
    problem: problem && declaredFields(receiverShape.problem.unwrap(), problem),
  });
}
