/** The result of one check of `skein doctor`. */

export interface Check {
  /** A stable name, such as `firewall`. */
  readonly check: string;
  /** The address of the other node, for checks of a link. */
  readonly peer?: string;
  readonly status: 'pass' | 'warn' | 'fail' | 'skip';
  /** A stable name for the cause of a `dial`, `key` or `neighbour` problem of a peer. */
  readonly cause?: string;
  readonly detail: string;
  /** What to do about a warning or failure. */
  readonly advice?: string;
}

export function pass(check: string, detail: string): Check {
  return { check, status: 'pass', detail };
}

export function skip(check: string, detail: string): Check {
  return { check, status: 'skip', detail };
}

export function warn(check: string, detail: string, advice: string): Check {
  return { check, status: 'warn', detail, advice };
}

export function fail(check: string, detail: string, advice: string): Check {
  return { check, status: 'fail', detail, advice };
}
