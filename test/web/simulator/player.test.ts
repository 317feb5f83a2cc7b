/** Tests that playback can rewind to any time and branch from there. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { decodeStory } from '../../../sim/browser/story-link.ts';
import { Session } from '../../../sim/browser/session.ts';
import type { Simulator } from '../../../src/web/simulator/engine.ts';
import { Player } from '../../../src/web/simulator/player.ts';
import { addressOf } from '../../../src/web/simulator/scenarios.ts';

const FRAME_MS = 16;

/** Returns an in-process simulator that responds like the web worker. */
function simulator(): Simulator {
  let session: Session | undefined;
  return {
    ask: async (request) => {
      if (request.type === 'open') {
        const { story } = request;
        session = new Session(typeof story === 'string' ? decodeStory(story) : story);
      } else if (request.type === 'act') session!.act(request.action);
      else if (request.type === 'advance') session!.advance(request.virtualMs);
      else {
        session = new Session(session!.story);
        session.advance(request.toMs);
      }
      return session!.view();
    },
    end: () => undefined,
  };
}

async function opened(deeds = ''): Promise<Player> {
  const player = new Player(simulator());
  await player.open({ story: addressOf(deeds) });
  player.tick(0);
  player.isPlaying.value = true;
  return player;
}

/** Simulates browser frames, letting the simulator respond after each one. */
async function watch(player: Player, realMs: number, fromMs = 0): Promise<number> {
  for (let nowMs = fromMs + FRAME_MS; nowMs <= fromMs + realMs; nowMs += FRAME_MS) {
    player.tick(nowMs);
    await new Promise(setImmediate);
  }
  return fromMs + realMs;
}

test('simulator playback follows the selected speed and stops when paused', async () => {
  const player = await opened();
  let nowMs = await watch(player, 1600);
  assert.ok(Math.abs(player.view.value!.nowMs - 1600) <= FRAME_MS);
  player.speed.value = 0.05;
  nowMs = await watch(player, 1600, nowMs);
  assert.ok(Math.abs(player.view.value!.nowMs - 1680) <= 2 * FRAME_MS);
  player.isPlaying.value = false;
  const stood = player.view.value!.nowMs;
  await watch(player, 1600, nowMs);
  assert.equal(player.view.value!.nowMs, stood);
});

test('after a rewind, the simulator replays the recorded events and then continues', async () => {
  const player = await opened('500ms+submit+thumbnails;2s+kill+leader');
  let nowMs = await watch(player, 4000);
  const isDead = (): boolean => player.view.value!.machines.some(({ state }) => state === 'down');
  assert.ok(isDead());
  const { address } = player.view.value!;
  await player.goTo(1000);
  assert.ok(!isDead());
  nowMs = await watch(player, 500, nowMs);
  assert.ok(!isDead() && Math.abs(player.view.value!.nowMs - 1500) <= 60);
  await watch(player, 3000, nowMs);
  assert.ok(isDead() && Math.abs(player.view.value!.nowMs - 4500) <= 60);
  assert.equal(player.view.value!.address, address);
});

test('acting on a rewound simulation starts a new branch of its history', async () => {
  const player = await opened('500ms+submit+thumbnails;2s+kill+leader');
  await watch(player, 4000);
  await player.goTo(1000);
  await player.act({ type: 'pause', nodes: [4] });
  assert.equal(player.endMs, 1000);
  assert.match(player.view.value!.address, /do=500ms\+submit\+thumbnails;1000ms\+pause\+5$/);
  await watch(player, 4000, 4000);
  const { machines } = player.view.value!;
  assert.deepEqual(
    machines.map(({ state }) => state),
    ['up', 'up', 'up', 'up', 'paused'],
  );
  const told = player.happened.value.map(({ text }) => text);
  assert.equal(told.filter((text) => text === 'thumbnails starts with 14 modules.').length, 1);
  assert.ok(told.includes('eider is paused.') && !told.includes('anser is killed.'));
});

test('an invalid action reports an error and leaves the simulation usable', async () => {
  const player = await opened();
  await player.act({ type: 'submit', work: 'nothing' });
  assert.match(player.errorMessage.value, /unknown pipeline "nothing"; choose one of thumbnails/);
  await player.act({ type: 'kill', nodes: [1] });
  assert.equal(player.errorMessage.value, '');
  assert.equal(player.view.value!.machines[1]!.state, 'down');
});
