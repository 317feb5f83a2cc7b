/** Tests that each built-in scenario behaves as its description says, and that its run succeeds. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { decodeStory } from '../../../sim/browser/story-link.ts';
import { Session } from '../../../sim/browser/session.ts';
import type { SessionView } from '../../../sim/browser/view.ts';
import { addressOf, scenarios } from '../../../src/web/simulator/scenarios.ts';
import { statusSummaryOf } from '../../../src/web/simulator/status-summary.ts';

const LOOK_MS = 100;
const END_MS = 60_000;

interface Seen {
  /** One view per 100 ms of simulated time. */
  readonly views: readonly SessionView[];
  readonly told: string;
}

const claims: Readonly<Record<string, (seen: Seen) => void>> = {
  'Leader crash': ({ told }) => {
    assert.match(
      told,
      /is killed\.\n\w+ is elected leader\.\n\w+ is not responding, so \d modules? /,
    );
  },
  'Power outage': ({ views, told }) => {
    assert.ok(views.some(({ machines }) => machines.every(({ state }) => state === 'down')));
    const before = views.findLast(({ nowMs }) => nowMs < 5000)!.runs[0]!.modules;
    assert.ok(before.split('s').length > 2, 'some modules finish before the outage');
    assert.match(told, /thumbnails succeeded after .* \d modules? had to restart/);
  },
  'Network partition': ({ told }) => {
    assert.match(told, /\w+ steps down as leader .*\n\w+ is elected leader[ .]/);
  },
  'One-way network failure': ({ views, told }) => {
    assert.ok(views.some(({ machines }) => machines.some(({ role }) => role === 'candidate')));
    assert.doesNotMatch(told, /leader/);
  },
  'Laptop goes to sleep': ({ told }) => {
    assert.match(told, /is suspended\.\n\w+ is not responding, so \d modules? (?:is|are) requeued/);
  },
  'Frozen leader': ({ views, told }) => {
    assert.match(told, /is paused\.\n\w+ is elected leader after .* without a leader\./);
    assert.ok(views.at(-1)!.machines.filter(({ role }) => role === 'leader').length === 1);
  },
  'Most nodes fail': ({ views }) => {
    assert.ok(views.some((view) => statusSummaryOf(view).text === 'Too few nodes are connected.'));
  },
};

for (const { name, deeds } of scenarios)
  test(name, () => {
    const session = new Session(decodeStory(addressOf(deeds)));
    const views: SessionView[] = [];
    while (session.nowMs < END_MS) {
      session.advance(LOOK_MS);
      views.push(session.view());
    }
    const last = views.at(-1)!;
    assert.equal(last.violation, undefined);
    assert.equal(last.ahead, 0);
    assert.deepEqual(
      last.runs.map(({ phase }) => phase),
      ['succeeded'],
    );
    const told = views.flatMap(({ happened }) => happened.map(({ text }) => text)).join('\n');
    claims[name]!({ views, told });
  });
