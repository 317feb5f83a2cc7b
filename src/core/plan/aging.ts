/**
 * Priority aging. Higher priorities are served first, but a queue's priority rises while it waits,
 * so no queue starves.
 */
import { PRIORITY_MAX } from '../cell/spec/policy.ts';

/** A queue gains one priority level each time it goes this long without a module being claimed. */
export const AGING_STEP_MS = 30_000;

/**
 * The level that a long-waiting queue finally reaches, above every configurable priority. Queues at
 * this level get one claim each, least recently served first. New queues always start below this
 * level.
 */
export const OVERDUE = PRIORITY_MAX + 1;

/**
 * Returns the effective priority after aging.
 * @param since When the queue last got a claim or became non-empty, whichever is later.
 */
export function levelOf(priority: number, since: number, now: number): number {
  return Math.min(OVERDUE, priority + Math.max(0, Math.floor((now - since) / AGING_STEP_MS)));
}

/** Returns the time at which work that has waited since `since` rises above `level`. */
export function risesAt(priority: number, since: number, level: number): number {
  return level === OVERDUE ? Infinity : since + (level - priority + 1) * AGING_STEP_MS;
}
