/** Routes to show and set the cluster's placement policy. */
import * as z from 'zod';
import { PLACEMENT_DEFAULT, PLACEMENT_KEY, placementPolicies } from '../../records/placement.ts';
import type { RowView } from '../../runtime/api.ts';
import { operation } from '../server/operation.ts';
import { warningShape } from '../views/common.ts';

const choiceSchema = z
  .strictObject({ policy: z.enum(placementPolicies) })
  .meta({ examples: [{ policy: 'packed' }] });
const answer = z
  .strictObject({ ...choiceSchema.shape, ...warningShape })
  .meta({ id: 'PlacementPolicy' });

export const placementOperations = [
  operation('GET /api/v1/queue/placement', {
    summary: 'Show the placement policy',
    role: 'viewer',
    answer,
    async handle({ api }) {
      return choiceIn(await api.getRows('placement', PLACEMENT_KEY, { consistency: 'strong' }));
    },
  }),
  operation('PUT /api/v1/queue/placement', {
    summary: 'Set the placement policy of the whole cluster',
    role: 'admin',
    description: 'Running modules stay where they are.',
    isWrite: true,
    body: choiceSchema,
    answer,
    async handle({ api }, { body, write }) {
      return choiceIn(await api.putRow('placement', PLACEMENT_KEY, body, write));
    },
  }),
];

/** If a merge left several rows, the newest one applies. */
function choiceIn(rows: readonly RowView[]): z.infer<typeof choiceSchema> {
  return choiceSchema.parse(rows.at(-1)?.value ?? { policy: PLACEMENT_DEFAULT });
}
