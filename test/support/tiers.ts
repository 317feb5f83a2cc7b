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
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { RunOptions } from 'node:test';

export type Tier = 'quick' | 'full';

const FULL_TIER_TAG = /\[(?:full|both)\]/;
const TEST_DIRECTORY = path.dirname(import.meta.dirname) + path.sep;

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
  if (tier === 'full') return { testNamePatterns: [FULL_TIER_TAG] };
  return {};
}

/** Returns whether a tag of the full tier appears in a file, or in the test helpers that it imports. */
export function mayHaveFullTests(file: string): boolean {
  const reached = new Set([path.resolve(file)]);
  for (const source of reached) {
    const text = readFileSync(source, 'utf8');
    if (FULL_TIER_TAG.test(text)) return true;
    for (const [, relative = ''] of text.matchAll(/'(\.\.?\/[^'\n]+\.ts)'/g)) {
      const helper = path.resolve(path.dirname(source), relative);
      if (helper.startsWith(TEST_DIRECTORY) && existsSync(helper)) reached.add(helper);
    }
  }
  return false;
}
