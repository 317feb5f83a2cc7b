/** The request key that a task generates for a job that it starts without a `key`. */

const CHILD_JOB_KEY = /^job-[\da-f]{32}-\d+$/;

/**
 * @param digest The hexadecimal digest of the call.
 * @param count The number of equal calls before it in the same attempt.
 */
export function childJobKey(digest: string, count: number): string {
  return `job-${digest.slice(0, 32)}-${count}`;
}

export function isChildJobKey(key: string): boolean {
  return CHILD_JOB_KEY.test(key);
}
