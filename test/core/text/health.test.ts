import assert from 'node:assert/strict';
import test from 'node:test';
import { healthOf, type HealthFacts } from '../../../src/core/text/health.ts';
import { safetyOf } from '../../../src/core/plan/explain/safety.ts';

const healthy: HealthFacts = {
  isStarting: false,
  damage: '',
  quorum: true,
  online: ['a', 'b'],
  offline: [],
  problems: [],
};
const offline = (...names: string[]): HealthFacts['offline'] =>
  names.map((name) => ({ name, stopped: false }));

const cases: readonly (readonly [Partial<HealthFacts>, string, RegExp?])[] = [
  [{}, 'ok: 2 nodes online'],
  [{ problems: ['a reports disk-full'] }, 'warning: 2 nodes online, but a reports disk-full'],
  [{ offline: offline('c') }, 'error: c is offline', /on a and b.*power.*skein node remove c$/],
  [{ offline: [{ name: 'c', stopped: true }] }, 'error: c is offline', /It was shut down/],
  [{ offline: offline('c', 'd', 'e', 'f', 'g') }, 'error: c, d, e and 2 more are offline'],
  [
    { offline: offline('c'), leftOut: ['c'] },
    'error: c is offline',
    /key was rotated without c.*skein join/,
  ],
  [
    { quorum: false, isStalled: true, offline: offline('c') },
    "warning: Can't reach c",
    /No schedule fires here without c.*recover --vouch$/,
  ],
  [
    { isRoaming: true, apart: { names: ['c'], yields: true } },
    'warning: This roaming node is away from its cluster',
  ],
  [{ quorum: false }, "warning: Can't reach the leader"],
  [
    { quorum: false, offline: offline('c'), takeover: { inMs: 6100, yields: false } },
    "warning: Can't reach c. This node takes over in 7 seconds.",
  ],
  [
    { quorum: false, offline: offline('c', 'd'), takeover: { inMs: 0, yields: true } },
    "warning: Can't reach c or d. This node accepts new runs in 1 second.",
    /leaves earlier runs and schedules to the other nodes/,
  ],
  [
    { online: ['a'], offline: offline('c'), apart: { names: ['c'], yields: false } },
    'error: c is offline. This node has taken over.',
    /skein node vouch c$/,
  ],
  [
    { reusedNames: ['a', 'b'], apart: { names: ['a', 'b'], yields: true } },
    'error: This node waits for the earlier nodes named a and b',
    /are new ones.*skein cluster recover --vouch$/,
  ],
  [
    { reusedNames: ['b'], apart: { names: ['b', 'c'], yields: true } },
    'error: This node is cut off from c',
    /also waits for the earlier node named b/,
  ],
  [{ reusedNames: ['b'], offline: offline('b') }, 'error: an earlier b is offline'],
  [{ apart: { names: ['c'], yields: false } }, 'warning: c may still be running', /vouch c$/],
  [
    { offline: offline('c', 'd'), apart: { names: ['c', 'd'], yields: true } },
    'error: This node is cut off from c and d',
    /earlier runs wait.*skein cluster recover$/,
  ],
];

for (const [facts, expected, advice] of cases)
  test(`reports cluster health as "${expected}"`, () => {
    const { severity, summary, details } = healthOf({ ...healthy, ...facts });
    assert.equal(`${severity}: ${summary}`, expected);
    if (advice !== undefined) assert.match(details.join(' '), advice);
  });

test('the health report does not suggest a second node if one is offline, joining or leaving', () => {
  const alone = { voters: 1, alive: 1, standbys: 0, machines: 1, oneCopy: true, quorum: true };
  assert.deepEqual(safetyOf({ ...alone, offline: 1 }), {
    losses: 'no other node is online: if this one fails, all work waits',
    safer: '',
  });
  // The second node is leaving or joining, so `--no-vote` is not the reason.
  assert.equal(safetyOf({ ...alone, machines: 2 }).safer, '');
});

test('the health report suggests `skein join` instead of vouching for a node that rejects connections', () => {
  for (const side of [
    { apart: { names: ['c'], yields: false } },
    { apart: { names: ['c'], yields: true } },
    { quorum: false, isStalled: true },
    { quorum: false, isRoaming: true },
  ]) {
    const facts = { ...healthy, offline: offline('c'), ...side };
    assert.match(healthOf(facts).details.join(), /vouch/);
    const advice = healthOf({ ...facts, rejecting: ['c'] }).details.join();
    assert.match(advice, /skein join/);
    assert.doesNotMatch(advice, /vouch|recover/);
  }
});

test('a restarted node that is locked out is told to join, although it knows no other node', () => {
  const facts = { ...healthy, online: ['a'], quorum: false, isStalled: true };
  assert.match(healthOf(facts).details.join(), /vouch/);
  const { summary, details } = healthOf({ ...facts, isLockedOut: true });
  assert.equal(summary, "Other nodes are rejecting this node's connections");
  assert.match(details.join(), /skein join/);
  assert.doesNotMatch(details.join(), /vouch|recover/);
});

test('health blames the key if as many nodes reject this one as are online', () => {
  const facts = { ...healthy, online: ['a'], offline: offline('c'), rejecting: ['c'] };
  assert.equal(healthOf(facts).summary, "c is rejecting this node's connections");
  assert.equal(healthOf({ ...facts, online: ['a', 'b'] }).summary, 'c is offline');
  assert.equal(healthOf({ ...facts, leftOut: ['c'] }).summary, 'c is offline');
});
