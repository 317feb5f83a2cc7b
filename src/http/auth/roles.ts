/** The roles that a route can require, and the callers that have them. */
import type { Actor, TokenLimits } from '../../records/access.ts';
import type { Role } from '../../api/roles.ts';

/**
 * The least role that may call a route.
 * - `anyone`: no token is needed.
 * - `metrics`: reads only the metrics.
 * - `viewer`: also reads runs, logs, artifacts and the state of the cluster.
 * - `runner`: also submits and controls runs.
 * - `worker`: takes work over HTTP. It includes neither `viewer` nor `runner`.
 * - `admin`: everything, including all routes that reveal a key or change the cluster.
 */
export type RequiredRole = 'anyone' | Role;

/** An authenticated client. */
export interface Identity {
  /** The name of a token, or `USER@NODE` for the owner of the node. */
  readonly name: string;
  readonly role: Role;
  /** The digest of the client's cluster token. It is absent for the owner of the node. */
  readonly sha256?: string;
  /** The ID of that token. */
  readonly tokenId?: string;
  readonly limits?: TokenLimits;
}

/** The identity and origin of one request. */
export interface Caller extends Identity {
  readonly actor: Actor;
}

export function mayCall(role: Role, required: RequiredRole): boolean {
  if (role === 'admin' || required === 'anyone' || role === required) return true;
  if (required === 'metrics') return role !== 'worker';
  return role === 'runner' && required === 'viewer';
}
