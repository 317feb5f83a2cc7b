/** Reads the `placement` table. */
import {
  PLACEMENT_DEFAULT,
  PLACEMENT_KEY,
  type PlacementPolicy,
} from '../../../records/placement.ts';
import type { Tables } from './snapshot.ts';
import { decodeValue } from './values.ts';

/** Returns the policy in force. If a merge left several rows, the newest one applies. */
export function placementPolicyOf({ tables }: { readonly tables: Tables }): PlacementPolicy {
  const row = tables.placement.rows.get(PLACEMENT_KEY)?.at(-1);
  return row === undefined
    ? PLACEMENT_DEFAULT
    : decodeValue('placement', row.versions[0].value)!.policy;
}
