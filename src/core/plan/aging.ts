/**
 * Priority with aging. Priorities are strict until a queue has waited too long, so no queue
 * starves.
 */
import { PRIORITY_MAX } from '../cell/spec/policy.ts';

/** A queue gains one priority level for each interval of this length in which it gets no claim. */
export const AGING_STEP_MS = 30_000;

/**
 * The level above all priorities. Queues at this level get one claim each, least recently served
 * first. New work always enters below it.
 */
export const OVERDUE = PRIORITY_MAX + 1;

/**
 * Returns the effective priority after aging.
 * @param since When the queue last got a claim or became non-empty, whichever is later.
 */
export function levelOf(priority: number, since: number, now: number): number {
  return Math.min(OVERDUE, priority + Math.max(0, Math.floor((now - since) / AGING_STEP_MS)));
}
