/** Drills for approvals and events. */
import type { Answer } from '../../src/records/automation/wait.ts';
import type { Stage } from '../runner/stage.ts';
import { modulesOf } from '../workload/modules.ts';
import { gatedRelease } from '../scenarios/automation/long-approval.ts';
import { rejectedApart } from '../scenarios/automation/rejected-apart.ts';
import { auditApart } from '../scenarios/automation/audit-apart.ts';
import { tokensApart } from '../scenarios/automation/tokens-apart.ts';
import { waitModule } from '../workload/waits.ts';
import type { Drill } from './drill.ts';

function answer(stage: Stage, verb: Answer['verb'], name: string): void {
  const { leader } = stage;
  const run = Math.min(...stage.replica(leader).state.runs.keys());
  const write = `answer at ${stage.cluster.kernel.now}`;
  const request = { type: 'answer', run, verb, name, values: {}, by: 'ada', write } as const;
  leader.incarnation?.process.run(() => leader.runtime?.write(request, () => undefined));
  stage.run(100);
}

/** An approval and an event come before their waits. Later, two people contradict each other. */
const hastyAnswers: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    stage.submit([
      ...modulesOf(1, { kind: 'ok', durationMs: 1000 }),
      waitModule('gate', [0]),
      waitModule('scan', [0], { kind: 'event', event: 'scanned' }),
    ]);
    stage.run(200);
    answer(stage, 'approve', 'gate');
    answer(stage, 'signal', 'scanned');
    stage.run(2000);
    answer(stage, 'reject', 'gate');
    answer(stage, 'approve', 'gate');
  },
};

/** All copies of an artifact are lost just before it is approved. */
const approvedAndLost: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    stage.submit(gatedRelease());
    stage.run(2000);
    for (const { blobs } of stage.cluster.nodes)
      for (const cid of blobs.whole.keys()) blobs.lose(cid);
    answer(stage, 'approve', 'gate');
    const isRebuilt = (): boolean => stage.cluster.checkers.copies.invalidated > 0;
    stage.until('the file to be rebuilt', isRebuilt, 60_000, 10);
    stage.run(10_000);
  },
};

export const waitDrills = { hastyAnswers, approvedAndLost, rejectedApart, tokensApart, auditApart };
