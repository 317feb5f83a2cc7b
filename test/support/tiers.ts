/**
 * Tests run in two tiers. `npm test` runs the quick tier, and `npm run test:full` runs everything else.
 *
 * A unit test declares its tier with a tag at the end of its name:
 *
 *     test('parses a duration', …)                   quick tier
 *     test('survives 10,000 crashes [full]', …)      full tier
 *     test('agrees with the oracle [both]', …)       both tiers, sized with `byTier(50, 2000)`
 *
 * Subtests run whenever their parent does, so they take no tag. End-to-end files are in the full tier unless
 * `QUICK_END_TO_END` in files.ts lists them. A file that is run by name runs all of its tests at full size.
 */
import type { RunOptions } from 'node:test';

export type Tier = 'quick' | 'full';

/** Returns `quick` in the quick tier and `full` otherwise. The test that uses it must be tagged `[both]`. */
export function byTier<T>(quick: T, full: T): T {
  return process.env['TEST_TIER'] === 'quick' ? quick : full;
}

/** Validates the value of `--tier`. Undefined selects the tests of both tiers. */
export function parseTier(value: string | undefined): Tier | undefined {
  if (value === undefined || value === 'quick' || value === 'full') return value;
  throw new Error(`--tier ${value}: expected quick or full`);
}

/** Returns the options for node:test that select the unit tests of a tier. */
export function tierFilter(tier: Tier | undefined): RunOptions {
  if (tier === 'quick') return { testSkipPatterns: [/\[full\]/] };
  if (tier === 'full') return { testNamePatterns: [/\[(?:full|both)\]/] };
  return {};
}
