/**
 * Times the checks for conditions that are reported only if they last. A grace period is written in
 * milliseconds for the default timing profile, and other profiles scale it with their quorum timeout.
 */
import { baseStalledMs, type Timing } from '../../../runtime/init.ts';

/** The value of `baseStalledMs` for which grace periods are written. */
const DEFAULT_QUORUM_TIMEOUT_MS = 15_000;
const CHECKS_PER_QUORUM_TIMEOUT = 3;
const DEFAULT_CHECK_INTERVAL_MS = DEFAULT_QUORUM_TIMEOUT_MS / CHECKS_PER_QUORUM_TIMEOUT;

export function checkIntervalMs(timing: Timing): number {
  return baseStalledMs(timing) / CHECKS_PER_QUORUM_TIMEOUT;
}

/** @param checks The number of consecutive earlier checks that found the condition. */
export function isGraceOver(checks: number, graceMs: number): boolean {
  return checks * DEFAULT_CHECK_INTERVAL_MS >= graceMs;
}
