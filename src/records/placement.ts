/** The cluster's placement policy, which chooses among the nodes that suit a module equally well. */

export const placementPolicies = ['least-loaded', 'round-robin', 'packed'] as const;
export type PlacementPolicy = (typeof placementPolicies)[number];

export const PLACEMENT_DEFAULT: PlacementPolicy = 'least-loaded';

/** The only key in the `placement` table. */
export const PLACEMENT_KEY = 'policy';
