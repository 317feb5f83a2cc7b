/** A claim that exceeds the transport's message limit reaches its node in parts. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { playScenario } from '../../../sim/scenarios/play.ts';
import type { Scenario } from '../../../sim/scenarios/scenario.ts';
import { TEXT_VARIABLE } from '../../../sim/workload/behaviour.ts';
import { anyRequires } from '../../../src/core/cell/spec/matching.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { MESSAGE_BYTES_MAX } from '../../../src/protocol/limits.ts';

const SLOTS = 8;
const ITEMS = 50;
const TEXT_LENGTH = 100_000;

const gather: Scenario = {
  name: 'large-claims',
  description: 'modules gather 5 MB of values over a slow link that breaks once',
  proof: { argument: 'The run ends only if the claims arrive whole.' },
  scenery: { nodes: 3, slots: SLOTS, network: { bytesPerMs: 1500 } },
  play(scene) {
    const [each, ...readers] = modulesOf(4, { kind: 'ok', durationMs: 3000 }) as [ModuleSpec];
    const source = { type: 'list', values: Array.from({ length: ITEMS }, (_, at) => at) } as const;
    const key = scene.submit([
      {
        ...each,
        env: { [TEXT_VARIABLE]: String(TEXT_LENGTH) },
        foreach: { source, failFast: true, parallelMax: 0 },
      },
      // Each reader takes a whole node, so two of them run elsewhere than on the leader.
      ...(readers as ModuleSpec[]).map((reader) => ({
        ...reader,
        needs: [0],
        requires: { ...anyRequires, cpu: SLOTS },
      })),
    ]);
    scene.until('the claims', () => scene.runOf(key)?.modules[3]?.phase === 'claimed', 120_000, 10);
    const { leader, cluster } = scene;
    const [cut, other] = scene.others(leader);
    const { onSend } = cluster.network;
    let sentBytes = 0;
    cluster.network.onSend = (from, to, channel, bytes) => {
      onSend?.(from, to, channel, bytes);
      if (from === leader.id && to === other!.id && channel === 'work') sentBytes += bytes.length;
    };
    scene.run(1000);
    scene.crash(cut!);
    scene.boot(cut!);
    scene.demandSuccess(key, 60_000);
    const claims = scene
      .runOf(key)!
      .modules.slice(1, 4)
      .filter(({ nodeId }) => nodeId === other!.id);
    assert.ok(sentBytes > MESSAGE_BYTES_MAX, `${sentBytes} bytes were sent`);
    assert.ok(sentBytes < 1.1 * claims.length * ITEMS * TEXT_LENGTH, 'a claim was sent twice');
  },
};

test('a claim above the message limit is sent once, and again if its node restarts [full]', () => {
  assert.equal(playScenario(gather, { seed: '1', mutants: new Set() }).violation, undefined);
});
