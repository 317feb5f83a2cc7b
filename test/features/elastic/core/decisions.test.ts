/** Working hours, and the rules by which nodes sleep and wake. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { anyRequires, requirementOf } from '../../../../src/core/cell/spec/matching.ts';
import type { Requires } from '../../../../src/core/cell/spec/types.ts';
import type { Demand } from '../../../../src/features/elastic/core/demands.ts';
import { isWithin } from '../../../../src/features/elastic/core/hours.ts';
import {
  sleepSteps,
  type SleepFacts,
  type SleepNode,
} from '../../../../src/features/elastic/core/sleep.ts';
import { isInNetwork, planWakes, WAKES_MAX } from '../../../../src/features/elastic/core/wake.ts';
import { nodeId, type NodeId } from '../../../../src/core/lib/ids.ts';
import { parseHours } from '../../../../src/options/elastic.ts';
import type { Sleeper } from '../../../../src/records/automation/elastic.ts';

test('daily time ranges follow local time across midnight and daylight saving changes', () => {
  const cases = [
    ['19-07', '2026-01-10T17:59:59Z', false],
    ['19-07', '2026-01-10T18:00:00Z', true],
    ['19-07', '2026-01-10T23:00:00Z', true],
    ['19-07', '2026-01-11T06:00:00Z', false],
    ['19-07', '2026-03-29T04:59:00Z', true],
    ['19-07', '2026-03-29T05:00:00Z', false],
    ['19-07', '2026-10-25T05:59:00Z', true],
    // 02:30 does not exist in March, and occurs twice in October.
    ['02:30-04', '2026-03-29T01:00:00Z', true],
    ['02-03', '2026-10-25T00:30:00Z', true],
    ['02-03', '2026-10-25T01:30:00Z', true],
    ['22-24', '2026-01-10T22:59:00Z', true],
    ['22-0', '2026-01-10T23:00:00Z', false],
    ['0-24', '2026-01-10T23:00:00Z', true],
  ] as const;
  for (const [text, time, expected] of cases) {
    const hours = { ...parseHours(text, '--hours'), timezone: 'Europe/Berlin' };
    assert.equal(isWithin(hours, Date.parse(time)), expected, `${text} at ${time}`);
  }
  assert.equal(isWithin({ from: 0, to: 1440, timezone: 'Mars/Olympus' }, 0), false);
  for (const text of ['', '19', '7-7', '24-07', '19-25', '19:60-07', '7pm-7am', '1-2,3-4'])
    assert.throws(() => parseHours(text, '--hours'), /--hours is .* such as 19-07/, text);
});

const [a, b, c] = ['a', 'b', 'c'].map((name) => nodeId(name)) as [NodeId, NodeId, NodeId];

/** Three idle voters, led by `a`, with the given differences. */
function steps(nodes: Record<string, Partial<SleepNode>>, facts: Partial<SleepFacts> = {}): string {
  const idle = { phase: 'awake', isPresent: true, asksToSleep: true, mayVote: true } as const;
  const free = { hasWork: false, isWanted: false, isStuck: false };
  return sleepSteps({
    leader: a,
    nodes: [a, b, c].map((node) => ({ node, ...idle, ...free, ...nodes[node] })),
    voters: new Set([a, b, c]),
    standbys: new Set(),
    isSettled: true,
    isPartitioned: false,
    mayHoldSoleCopies: () => false,
    ...facts,
  })
    .map(({ type, node }) => `${type} ${node}`)
    .join(', ');
}

test('idle nodes go to sleep one at a time, after giving up their vote and replicating their files', () => {
  const alone = { voters: new Set([a]) };
  const preparing = { b: { phase: 'preparing' } } as const;
  assert.equal(steps({}), 'prepare b');
  assert.equal(
    steps({ b: { hasWork: true }, c: { isWanted: true } }),
    'refuse b, refuse c, prepare a',
  );
  assert.equal(steps(preparing), '');
  assert.equal(steps(preparing, { ...alone, isSettled: false }), '');
  assert.equal(steps(preparing, { ...alone, mayHoldSoleCopies: () => true }), '');
  assert.equal(steps(preparing, alone), 'commit b');
  assert.equal(steps({ b: { phase: 'asleep' } }, alone), 'grant b');
  assert.equal(steps({ c: { isPresent: false } }), 'refuse b, refuse a');
  assert.equal(steps({}, { isPartitioned: true }), 'refuse b, refuse c, refuse a');
  const worker = { mayVote: false, asksToSleep: false };
  assert.equal(steps({ b: worker, c: worker }, alone), 'refuse a');
});

function demand(count: number, requires: Partial<Requires> = {}): Demand {
  const action = { type: 'run', command: 'true' } as const;
  return {
    count,
    requirement: requirementOf({ action, requires: { ...anyRequires, ...requires } }),
  };
}

function sleeper(wakes = 0, more: Partial<Sleeper['wakeable']> = {}): Sleeper {
  const system = { os: 'linux', arch: 'x64', slots: 4, memory: 100 };
  const capabilities = { ...system, gpus: [], tools: {}, labels: {}, functions: [] };
  const address = { mac: '02:00:00:00:00:01', network: '10.0.0.0/24' };
  const wakeable = { address, capabilities, onBattery: false, ...more };
  return { name: 'n', phase: 'asleep', idle: '', at: 0, wakes, wakeable };
}

test('autoscaling wakes only as many nodes as the backlog needs, and respects their settings', () => {
  const plan = (wanted: Demand, first: Sleeper, second = sleeper()): string => {
    const offline = [[a, first] as const, [b, second] as const];
    const { waking, left } = planWakes([wanted], offline, 0);
    return `${waking.join('')} ${left[0]?.count ?? 0}`;
  };
  assert.equal(plan(demand(4), sleeper()), 'a 0');
  assert.equal(plan(demand(9), sleeper()), 'ab 1');
  assert.equal(plan(demand(3, { memory: 60 }), sleeper()), 'ab 1');
  assert.equal(plan(demand(1, { labels: ['gpu'] }), sleeper()), ' 1');
  assert.equal(plan(demand(1), sleeper(), sleeper(1)), 'b 0');
  assert.equal(plan(demand(1), sleeper(WAKES_MAX + 1)), 'b 0');
  assert.equal(plan(demand(1), sleeper(0, { onBattery: true })), 'b 0');
  assert.equal(
    plan(demand(1), sleeper(0, { hours: { from: 60, to: 90, timezone: 'UTC' } })),
    'b 0',
  );
  assert.ok(isInNetwork('/ip4/192.168.3.9/tcp/9000', '192.168.0.0/22'));
  assert.ok(!isInNetwork('/ip4/192.168.4.9/tcp/9000', '192.168.0.0/22'));
});
