/** Tests the wording of each state of the cluster's health. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { safetyOf } from '../../src/core/plan/explain/safety.ts';
import { healthOf, type HealthFacts } from '../../src/core/text/health.ts';
import { describeHealth, type HealthStatus } from '../../src/web/shell/health.ts';

interface Case {
  readonly facts?: Partial<HealthFacts>;
  readonly health?: Partial<NonNullable<HealthStatus['health']>>;
  readonly status?: Partial<HealthStatus>;
}

/** Describes a cluster whose nodes are named by single letters. */
function described(up: string, down: string, { facts, health, status }: Case = {}): string {
  const online = up.split('');
  const offline = down.split('').map((name) => ({ nodeId: name, name, stopped: false }));
  const report = healthOf({
    isStarting: false,
    damage: '',
    quorum: true,
    problems: [],
    online,
    offline,
    takeover: health?.takeover && { ...health.takeover, inMs: health.takeover.inSeconds * 1000 },
    ...facts,
  });
  const voters = 1 + 2 * (status?.lossesTolerated ?? 0);
  const { losses } = safetyOf({
    voters,
    alive: voters,
    standbys: status?.standbys?.length ?? 0,
    machines: online.length,
    oneCopy: false,
    quorum: true,
    takeoverMs: health?.takeoverMs,
  });
  const {
    state,
    title,
    note,
    heading,
    text,
    actions = [],
  } = describeHealth(
    {
      advice: losses,
      lossesTolerated: 0,
      standbys: [],
      health: {
        ...report,
        details: [...report.details],
        online: online.length,
        offline,
        ...health,
      },
      ...(facts?.apart && {
        apart: {
          nodes: facts.apart.names.map((name) => ({ nodeId: name, name })),
          yields: facts.apart.yields,
        },
      }),
      ...status,
    },
    online.map((name) => ({ name, state: 'alive' })),
  );
  return [state, title, note, heading, text, ...actions].join('|');
}

test('a healthy cluster reports its actual fault tolerance', () => {
  const status = { standbys: [{ nodeId: 'b', name: 'b', alive: true }] };
  const health = { takeoverMs: 15_000 };
  assert.deepEqual(
    [
      described('a', ''),
      described('ab', '', { status, health }),
      described('ab', '', { status }),
      described('ab', '', { health }),
      described('abc', '', { status: { lossesTolerated: 1 } }),
      described('abcde', '', { status: { lossesTolerated: 2 } }),
    ],
    [
      'online|1 node online|Ready to run||Single node: if it fails, all work waits until it returns.',
      'online|2 nodes online|Tolerates 1 failure||Either node can fail: the other continues alone after 15 s.',
      'online|2 nodes online|Ready to run||Automatic takeover is off: if the leader fails, all work waits until it returns.',
      'online|2 nodes online|Ready to run||Only the leader stores the log: if it fails, all work waits until it returns.',
      'online|3 nodes online|Tolerates 1 failure||Any one node can fail.',
      'online|5 nodes online|Tolerates 2 failures||Any two nodes can fail.',
    ],
  );
});

test('the web UI describes each cluster problem and its effect on runs', () => {
  const facts = { quorum: false };
  assert.deepEqual(
    [
      described('ab', 'c'),
      described('a', 'b', { facts, health: { takeover: { inSeconds: 7, yields: false } } }),
      described('a', 'bc', { facts, health: { takeover: { inSeconds: 1, yields: true } } }),
      described('a', 'bc', { facts }),
      described('a', 'b', { facts: { apart: { names: ['b'], yields: false } } }),
      described('ab', '', { facts: { apart: { names: ['b'], yields: false } } }),
      described('a', 'bc', { facts: { apart: { names: ['b', 'c'], yields: true } } }),
    ],
    [
      'offline|c is offline|2 of 3 nodes online|c is offline|Runs continue on a and b. Check its power and network. It will rejoin automatically.|If it will not return: `skein node remove c`',
      "warning|Taking over in 7s|Can't reach b|Can't reach b. This node takes over in 7 seconds.|No new modules start until then.",
      "warning|On its own in 1s|1 of 3 nodes reachable|Can't reach b or c. This node accepts new runs in 1 second.|It leaves earlier runs and schedules to the other nodes.",
      "warning|Reconnecting…|1 of 3 nodes reachable|Can't reach b or c|No new modules start until a majority of the voters has elected a leader.",
      'offline|b is offline|1 of 2 nodes online|b is offline. This node has taken over.|Runs continue on a. Exclusive modules that may still be running on b are on hold.|If it is running, check the network and the cluster key: `skein doctor`|Once you have checked that it is off: `skein node vouch b`',
      'warning|2 nodes online|Merging…|b is back online|The two sides are merging.',
      'offline|This node is cut off|1 of 3 nodes reachable|This node is cut off from b and c|They may still be working. New runs start here; earlier runs wait. Everything merges when the network is back. No schedule fires here without b and c.|To check the network and the key: `skein doctor`|If they are off, and their latest work may be repeated: `skein cluster recover --vouch`|If they are permanently lost: `skein cluster recover`',
    ],
  );
});

test("a degraded cluster's banner shows node conditions together with other problems", () => {
  const facts = { problems: ['a has a problem'], leftOut: ['c'] };
  const trouble = {
    nodeId: 'a',
    name: 'a',
    code: 'disk-full',
    text: 'the disk is full',
    forMs: 0,
  } as const;
  assert.match(
    described('ab', '', { facts, status: { troubles: [trouble] } }),
    /\|a: the disk is full\. The cluster key was rotated without c,/,
  );
});
