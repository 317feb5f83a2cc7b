/** Declares the records of access control: tokens, actors and audit entries. */
import { choice, flag, struct, text, type Infer } from './shape.ts';

export const roles = ['viewer', 'runner', 'admin', 'worker'] as const;
export type Role = (typeof roles)[number];

/** The maximum length of each text in an actor or an audit entry. */
export const AUDIT_TEXT_LENGTH_MAX = 200;

const label = text(AUDIT_TEXT_LENGTH_MAX);

/** A row of the table `tokens`. `sha256` is the digest of the token, in hexadecimal. */
export const tokenValue = struct({ role: choice(...roles), sha256: text(64, 64), by: label });

/** Who made a request. */
export const actor = struct({
  /** The name of a token, or `USER@NODE` for the owner of a node. */
  name: label,
  /** The client's address, or `local` for the Unix socket. */
  address: label,
  /** The name of the node that received the request. */
  node: label,
});
export type Actor = Infer<typeof actor>;

/** A change that a client made. */
export const change = struct({
  /** Identifies the request, so that a repeated request is recorded once. */
  id: label,
  by: actor,
  /** The kind of resource and the operation, such as `runs.cancel`. */
  action: label,
  target: label,
  /** Whether the action requires the role `admin`. */
  isAdmin: flag,
});
export type Change = Infer<typeof change>;
