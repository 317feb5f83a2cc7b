/** The cluster's fence timeout: how long a node that has lost contact keeps its exclusive modules. */
import { struct, whole } from './shape.ts';

/** The only key in the `fenceTimeout` table. */
export const FENCE_TIMEOUT_KEY = 'timeout';
/** The key in `fenceGrants` under which a leader that is short of CPU requests longer leases. */
export const OVERLOAD_KEY = 'overload';
/** The longest fence timeout. A lost node's session ends well before the node is forgotten. */
export const FENCE_TIMEOUT_MS_MAX = 300_000;
/** The maximum number of cells whose leases are remembered. Their rows last only for one timeout. */
export const FENCE_GRANTS_MAX = 1000;

/** A time that is shorter than that of a node's profile, such as 0, stands for the profile's. */
export const fenceTime = struct({ ms: whole(0, FENCE_TIMEOUT_MS_MAX) });
