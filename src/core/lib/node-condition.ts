/**
 * A node condition, such as a full disk, as reported to users and programs. Conditions are sent to
 * other nodes, so the decoder bounds their size.
 */
export interface NodeCondition {
  /** A machine-readable kebab-case code: a `ConditionCode`, or an unknown code from a newer node. */
  readonly code: string;
  /** A description in one clause without a full stop. */
  readonly text: string;
  /**
   * Time in ms since the condition was first reported. It is a duration so that the clocks of two
   * nodes are never compared.
   */
  readonly forMs: number;
}

const notices = new Set([
  'off-hours',
  'on-battery',
  'kept-awake',
  'going-to-sleep',
  'rehearsal',
  // Only a node of 0.7.0 reports this one.
  'nodejs-bug',
  'older-state',
  'bootstrap-failed',
]);

/** Whether a condition leaves the cluster healthy, as the intended effect of an option does. */
export function isNotice({ code }: { readonly code: string }): boolean {
  return notices.has(code);
}
