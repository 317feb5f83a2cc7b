/** Goal: an interactive scenario has the same history however it is played back. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { decodeStory, encodeStory } from '../../../sim/browser/story-link.ts';
import { Session } from '../../../sim/browser/session.ts';
import type { Action, Story } from '../../../sim/browser/story.ts';

const machines = ['anser', 'branta', 'chen'].map((name) => ({ name, slots: 2 }));
const empty: Story = { seed: 'frames', machines, deeds: [] };

function played(): Session {
  const session = new Session(empty);
  session.act({ type: 'submit', work: 'thumbnails' });
  session.advance(3000);
  session.act({ type: 'kill', nodes: [session.view().leader] });
  session.advance(4000);
  return session;
}

test('a scenario produces the same history whether it runs all at once or frame by frame', () => {
  const first = played();
  const again = new Session(first.story);
  for (let frame = 0; frame < 700; frame++) {
    again.advance(10);
    again.view();
  }
  assert.equal(again.nowMs, first.nowMs);
  assert.equal(again.hash, first.hash);
  assert.notEqual(new Session({ ...first.story, seed: 'another' }).hash, first.hash);
});

test('a run succeeds under a new leader after the leader is killed', () => {
  const session = played();
  const before = session.view();
  const dead = before.machines.findIndex(({ state }) => state === 'down');
  assert.ok(dead >= 0 && before.leader >= 0 && before.leader !== dead);
  assert.equal(before.spare, 0);
  assert.ok(before.happened.some(({ text }) => text === 'anser is killed.'));
  session.advance(60_000);
  const after = session.view();
  assert.deepEqual(
    after.runs.map(({ phase }) => phase),
    ['succeeded'],
  );
  assert.match(after.runs[0]?.modules ?? '', /^s{14}$/);
  assert.equal(after.violation, undefined);
});

test('a rewound simulation replays identically unless a different action is taken', () => {
  const { story } = played();
  const wound = new Session(story);
  wound.advance(2000);
  assert.equal(wound.view().ahead, 1);
  const other = new Session(story);
  other.advance(2000);
  other.act({ type: 'pause', nodes: [0] });
  assert.equal(other.view().ahead, 0);
  wound.advance(5000);
  other.advance(5000);
  assert.ok(wound.view().machines.some(({ state }) => state === 'down'));
  assert.ok(other.view().machines.every(({ state }) => state !== 'down'));
});

test("the simulator reproduces a given cluster's leader, voters, offline nodes and running modules", () => {
  const seven = ['anser', 'branta', 'chen', 'dafila', 'eider', 'fulica', 'grus'].map((name) => ({
    name,
    slots: 2,
  }));
  const places = [1, 1, 2, 4, 4, 5];
  const running = places.map((on, at) => ({
    name: `encode-${at}`,
    durationMs: 8000,
    running: { on, ranMs: at * 1000 },
  }));
  const waiting = Array.from({ length: 20 }, (_, at) => ({ name: `next-${at}`, durationMs: 3000 }));
  const story: Story = {
    seed: 'own',
    machines: seven,
    first: [4, 1, 5, 0, 2],
    away: [6],
    deeds: [],
  };
  const session = new Session(story, { film: { steps: [...running, ...waiting] } });
  const { nowMs, leader, machines: shown, runs } = session.view();
  assert.equal(nowMs, 0);
  assert.equal(leader, 4);
  assert.deepEqual(
    shown.map(({ role }) => role),
    ['voter', 'voter', 'voter', 'standby', 'leader', 'voter', 'none'],
  );
  assert.equal(shown[6]?.state, 'down');
  for (const [at, on] of places.entries()) {
    const execution = shown[on]?.executions.find(({ module }) => module === `encode-${at}`);
    assert.ok(Math.abs((execution?.progress ?? -1) - at / 8) < 0.01, `encode-${at} on ${on}`);
  }
  assert.equal(runs[0]?.modules.slice(0, 6), 'cccccc');

  session.act({ type: 'power', nodes: [4] });
  session.advance(60_000);
  const after = session.view();
  assert.notEqual(after.leader, 4);
  assert.ok(
    after.happened.some(({ text }) =>
      text.startsWith('eider is not responding, so 2 modules are requeued'),
    ),
  );
  assert.equal(after.runs[0]?.phase, 'succeeded');
  assert.equal(after.violation, undefined);
});

test('a simulated module waits for the only node that meets its requirements', () => {
  const session = new Session(empty, {
    drawn: {
      steps: [{ name: 'draw', durationMs: 4000, cpu: 2, only: [2], running: { on: 2, ranMs: 0 } }],
    },
  });
  session.act({ type: 'power', nodes: [2] });
  session.advance(20_000);
  assert.equal(session.view().runs[0]?.modules, 'r');
  session.act({ type: 'start', nodes: [2] });
  session.advance(20_000);
  assert.equal(session.view().runs[0]?.phase, 'succeeded');
});

test('the simulator rejects an invalid scenario with an explanation', () => {
  const wrong: readonly (readonly [string, RegExp])[] = [
    ['machines=a:1,a:1', /^machines: duplicate node name "a"$/],
    ['machines=a', /^machines: "a" has no slots; expected name:slots$/],
    ['machines=a:x', /^machines: "a:x" has no slots; expected name:slots$/],
    ['machines=a:2000', /^machines: a has 2000 slots; expected 0 to 1024$/],
    ['machines=a:1&first=2', /^first, away: expected distinct node numbers from 1 to 1, found 2$/],
    ['machines=a:1&first=x', /^first: expected node numbers, such as 1,3$/],
    ['machines=a:1&away=1', /^away: at least one node must be up$/],
    ['do=5s+kill+9', /^do '5s kill 9': unknown node "9"\. The nodes are n1 to n3/],
    ['do=5s+kill+1;4s+start+1', /^do: 4000 ms is earlier than the previous action$/],
    ['do=2h+kill+1', /^do: 7200000 ms is more than 3600000 ms$/],
    ['seed=%', /^the link has invalid URL encoding at "%"$/],
    ['x'.repeat(9000), /^the link is longer than 8000 characters$/],
    [
      'do=1s+submit+nothing',
      /^unknown pipeline "nothing"; choose one of thumbnails, film, letters$/,
    ],
  ];
  for (const [address, message] of wrong)
    assert.throws(() => new Session(decodeStory(address)), { message }, address.slice(0, 40));
});

test('the simulator rejects actions on unknown nodes, so that its shareable URL stays valid', () => {
  const session = new Session(empty);
  const nobody: Action[] = [
    { type: 'kill', nodes: [] },
    { type: 'kill', nodes: [3] },
    { type: 'cut', groups: [[0], []] },
    { type: 'cutOneWay', from: [0], to: [] },
  ];
  for (const action of nobody)
    assert.throws(() => session.act(action), /expected nodes|unknown node/);
  assert.deepEqual(session.story.deeds, []);
});

test('a simulator URL encodes the entire scenario', () => {
  const actions: Action[] = [
    { type: 'submit', work: 'film' },
    { type: 'cut', groups: [[0], [1, 2]] },
    { type: 'cut', groups: [['leader']] },
    { type: 'cutOneWay', from: [0], to: [1, 2] },
    { type: 'heal', groups: [] },
    { type: 'heal', groups: [[0], [1]] },
    { type: 'power', nodes: ['all'] },
    { type: 'start', nodes: ['all'] },
    { type: 'slow', nodes: [1], turnMs: 20 },
    { type: 'sleep', nodes: [2] },
  ];
  const story: Story = {
    seed: 'a&b=c#d',
    machines: [{ name: 'Büro, links:2', slots: 4 }, ...machines],
    first: [2, 0],
    away: [3],
    deeds: actions.map((action, at) => ({ atMs: at * 1500, action })),
  };
  const address = encodeStory(story) ?? '';
  assert.match(address, /^[\w%.:~,;/&=+-]+$/);
  assert.deepEqual(decodeStory(address), story);
  assert.deepEqual(decodeStory(`#${address}`), story);
  const deeds = Array.from({ length: 1000 }, (_, atMs) => ({ atMs, action: actions[1]! }));
  assert.equal(encodeStory({ ...story, deeds }), undefined);
});
