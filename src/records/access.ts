/** Declares the records of access control: tokens, actors and audit entries. */
import {
  choice,
  flag,
  optional,
  struct,
  text,
  values,
  whole,
  type Infer,
  trailing,
} from './shape.ts';

const roles = ['viewer', 'runner', 'admin', 'worker'] as const;
export type Role = (typeof roles)[number];

/** The maximum length of each text in an actor or an audit entry. */
export const AUDIT_TEXT_LENGTH_MAX = 200;

const label = text(AUDIT_TEXT_LENGTH_MAX);

/** Triggers that a token may start or approve, and parameters that it may set. @limit http */
export const TOKEN_NAMES_MAX = 32;
/** The highest request rate and the highest number of slots that a token can be given. */
export const TOKEN_COUNT_MAX = 1_000_000;
/** The latest time at which a token can expire, which is the end of the year 9999. */
export const TOKEN_EXPIRY_MAX = 253_402_300_799_999;

const names = values(label, TOKEN_NAMES_MAX);

/** The only changes that a token with a scope may make. Triggers are identified by name. */
const tokenScope = struct({
  /** The triggers that it may start. */
  start: names,
  /** The triggers whose runs it may approve or reject. */
  approve: names,
  /** The parameters that it may set when it starts a trigger. */
  params: names,
});
export type TokenScope = Infer<typeof tokenScope>;

/** What restricts a token beyond its role. A number is 0 if it sets no limit. */
const tokenLimits = struct({
  /** The time from which the token is refused, in Unix milliseconds. */
  expiresAt: whole(0, TOKEN_EXPIRY_MAX),
  /** How many requests each node accepts per minute. */
  requestsPerMinute: whole(0, TOKEN_COUNT_MAX),
  /** How many slots the token's runs may use together. */
  slots: whole(0, TOKEN_COUNT_MAX),
  scope: optional(tokenScope),
});
export type TokenLimits = Infer<typeof tokenLimits>;

/** A row of the table `tokens`. `sha256` is the digest of the token, in hexadecimal. */
export const tokenValue = struct({
  role: choice(...roles),
  sha256: text(64, 64),
  by: label,
  limits: trailing(tokenLimits),
});
export type TokenValue = Infer<typeof tokenValue>;

/** Who made a request. */
export const actor = struct({
  /** The name of a token, or `USER@NODE` for the owner of a node. */
  name: label,
  /** The client's address, or `local` for the Unix socket. */
  address: label,
  /** The name of the node that received the request. */
  node: label,
  /**
   * Set for a token with a slot limit. It travels with the request, because the token's row may be
   * gone, or share its name with another, by the time the request is applied.
   */
  cap: trailing(struct({ tokenId: label, slots: whole(1, TOKEN_COUNT_MAX) })),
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

/** What the cell adds to a change when it records it. A text is '' if it does not apply. */
const auditDetails = struct({
  /** The name of the run's pipeline, or of the node or trigger whose ID is the target. */
  name: label,
  /** The module or event that was answered. */
  wait: label,
  /** The reason that the user gave. */
  reason: label,
});
export type AuditDetails = Infer<typeof auditDetails>;

/** A change as snapshots and merges have it. */
export const recordedChange = struct({ ...change.fields, details: trailing(auditDetails) });
export type RecordedChange = Infer<typeof recordedChange>;
