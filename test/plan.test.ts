/** The build deletes dist/, which tests and static checks read. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { execute } from './support/execute.ts';
import { parseLane } from './support/lanes.ts';
import { planFiles, planTier, STEPS, type Plan } from './support/plan.ts';
import { parseResults } from './support/report.ts';
import type { Tier } from './support/tiers.ts';

function planOf(tier: Tier): Plan {
  const shard = parseLane('--shard');
  return planTier({ tier, names: STEPS[tier], parts: [], checks: ['true'], shard });
}

/** Returns the starts and ends of the plan's steps, in their order. */
async function eventsOf(plan: Plan, failing?: string): Promise<string[]> {
  const events: string[] = [];
  await execute(plan, ({ name }) => {
    events.push(`start ${name}`);
    const outcome = new Promise((resolve) => setImmediate(resolve)).then(() => {
      events.push(`end ${name}`);
      return { name, failed: name === failing, seconds: 0, excerpt: '', ...parseResults('') };
    });
    return { show: () => outcome };
  });
  return events;
}

for (const [name, plan, laterStep] of [
  ['the quick tier', planOf('quick'), 'timeless unit 1/2'],
  ['the full tier', planOf('full'), 'check'],
  ['named files', planFiles(['test/a.test.ts', 'test/e2e/b.e2e.ts']), 'unit'],
] as const)
  test(`no step of ${name} starts before the build has ended`, async () => {
    const events = await eventsOf(plan);
    assert.deepEqual(events.slice(0, 2), ['start build', 'end build']);
    assert.equal(events.lastIndexOf('start build'), 0);
    assert.ok(events.includes(`end ${laterStep}`), events.join('\n'));
  });

test('a failed build leaves out only the end-to-end tests', async () => {
  const all = await eventsOf(planOf('quick'));
  const afterFailure = await eventsOf(planOf('quick'), 'build');
  assert.deepEqual(
    all.filter((event) => !afterFailure.includes(event)),
    ['start e2e', 'end e2e'],
  );
});
