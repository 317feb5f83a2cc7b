/** Goal: a cluster with one wrong clock shows correct times, and the affected node reports it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Stage } from '../../sim/runner/stage.ts';
import type { SimNode } from '../../sim/sim-node.ts';

const DAY_MS = 86_400_000;

test('of two nodes, the one whose clock was never set reports the difference', () => {
  const stage = new Stage({ seed: 'unset clock', mutants: new Set() }, { nodes: 2 });
  stage.form();
  const reports = (node: SimNode): boolean =>
    node.runtime!.context.troubles.list().some(({ code }) => code === 'clock-differs');
  const { nodes } = stage.cluster;
  for (const wrong of nodes) {
    const behindMs = wrong.incarnation!.process.wall() - DAY_MS;
    stage.cluster.setWallClock(wrong, -behindMs);
    stage.run(5000);
    assert.deepEqual(
      nodes.map(reports),
      nodes.map((node) => node === wrong),
    );
    stage.cluster.setWallClock(wrong, behindMs);
  }
});

test('a restarted cluster reports and tolerates a node whose clock is eight days ahead', () => {
  const lines: string[] = [];
  const stage = new Stage(
    { seed: 'wrong clock', mutants: new Set(), print: (line) => void lines.push(line) },
    { nodes: 3 },
  );
  stage.form();
  const [wrong, ...others] = stage.cluster.nodes as [SimNode, SimNode, SimNode];
  for (const node of stage.cluster.nodes) stage.crash(node, 'power');
  stage.cluster.setWallClock(wrong, 8 * DAY_MS);
  for (const node of stage.cluster.nodes) stage.boot(node);
  stage.run(5000);
  const notes = lines.filter((line) => line.includes('clock-differs'));
  assert.equal(notes.length, 1, notes.join('\n'));
  assert.match(
    notes[0]!,
    /n1 .*shows 2026-01-09 .* UTC, but 2 of 3 nodes show 2026-01-01 .* UTC: correct it/,
  );
  assert.deepEqual(
    wrong.runtime!.context.troubles.list().map(({ code }) => code),
    ['clock-differs'],
  );
  // Whichever node led first, log time matches the majority of clocks or waits for them.
  const before = stage.replica(stage.leader).logNow;
  const right = others[0].incarnation!.process.wall();
  stage.run(60_000);
  const went = stage.replica(stage.leader).logNow - before;
  assert.ok(Math.abs(before - right) < 2000 || went < 1000, `${before - right} ${went}`);
  stage.cluster.setWallClock(wrong, -8 * DAY_MS);
  stage.run(5000);
  assert.deepEqual(wrong.runtime!.context.troubles.list(), []);
});
